// DescribeClientQuotas: answered from the broker's image. Checks and their messages as in
// ClientQuotasImage.java (4.4).
#include <algorithm>
#include <map>
#include <optional>
#include <string>

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "apis/handlers.h"

namespace moldau::broker {
namespace {

// DescribeClientQuotasRequest.java (frozen)
constexpr std::int8_t kMatchExact = 0;
constexpr std::int8_t kMatchDefault = 1;
constexpr std::int8_t kMatchSpecified = 2;

struct QuotaMatch {
  bool any_name = false;
  std::optional<std::string> name;  // nothing: the default entity
};
using QuotaFilter = std::map<std::string, QuotaMatch>;  // by entity type

struct QuotaFilterError {
  wire::ErrorCode code = wire::ErrorCode::kInvalidRequest;
  std::string message;
};

std::expected<QuotaMatch, QuotaFilterError> match_of(
    const wire::DescribeClientQuotasRequest::ComponentData& component) {
  const auto refuse = [](std::string message) {
    return std::unexpected(QuotaFilterError{.message = std::move(message)});
  };
  switch (component.match_type) {
    case kMatchExact:
      if (component.match) return QuotaMatch{.any_name = false, .name = component.match};
      return refuse("Request specified MATCH_TYPE_EXACT, but set match string to null.");
    case kMatchDefault:
      if (!component.match) return QuotaMatch{};
      return refuse("Request specified MATCH_TYPE_DEFAULT, but also specified a match string.");
    case kMatchSpecified:
      if (!component.match) return QuotaMatch{.any_name = true, .name = std::nullopt};
      return refuse("Request specified MATCH_TYPE_SPECIFIED, but also specified a match string.");
    default:
      return refuse("Unknown match type " + std::to_string(component.match_type));
  }
}

std::expected<QuotaFilter, QuotaFilterError> filter_of(
    const wire::DescribeClientQuotasRequest& request) {
  QuotaFilter filter;
  for (const auto& component : request.components) {
    const std::string& type = component.entity_type;
    if (type.empty()) {
      return std::unexpected(QuotaFilterError{.message = "Invalid empty entity type."});
    }
    if (filter.contains(type)) {
      return std::unexpected(QuotaFilterError{
          .message = "Entity type " + type + " cannot appear more than once in the filter."});
    }
    if (type != metadata::kQuotaUser && type != metadata::kQuotaClientId &&
        type != metadata::kQuotaIp) {
      return std::unexpected(QuotaFilterError{.code = wire::ErrorCode::kUnsupportedVersion,
                                              .message = "Unsupported entity type " + type});
    }
    auto match = match_of(component);
    if (!match) return std::unexpected(match.error());
    filter.emplace(type, std::move(*match));
  }
  if (filter.size() > 1 && filter.contains(std::string(metadata::kQuotaIp))) {
    return std::unexpected(QuotaFilterError{
        .message = "Invalid entity filter component combination. IP filter component should not be "
                   "used with user or clientId filter component."});
  }
  return filter;
}

bool fits(const QuotaFilter& filter, bool strict, const metadata::QuotaEntity& entity) {
  if (strict && entity.size() != filter.size()) return false;
  return std::ranges::all_of(filter, [&](const auto& wanted) {
    const auto found = entity.find(wanted.first);
    if (found == entity.end()) return false;
    return wanted.second.any_name || found->second == wanted.second.name;
  });
}

}  // namespace

rt::Task<wire::DescribeClientQuotasResponse> handle_describe_client_quotas(
    ApiContext& shard, RequestContext context, wire::DescribeClientQuotasRequest request) {
  wire::DescribeClientQuotasResponse response;
  const auto refuse = [&](wire::ErrorCode code, std::optional<std::string> message) {
    response.error_code = code;
    response.error_message = std::move(message);
    response.entries = std::nullopt;
  };
  if (!shard.authorizer().authorize(context, Operation::kDescribeConfigs, ResourceType::kCluster,
                                    kClusterResource)) {
    refuse(wire::ErrorCode::kClusterAuthorizationFailed, std::nullopt);
    co_return response;
  }
  auto filter = filter_of(request);
  if (!filter) {
    refuse(filter.error().code, std::move(filter.error().message));
    co_return response;
  }
  // Strict and without a component: nothing has no type at all.
  const ImagePtr image = shard.image();
  for (const auto& [entity, quotas] : image->quotas()) {
    if (!fits(*filter, request.strict, entity)) continue;
    auto& entry = response.entries->emplace_back();
    for (const auto& [type, name] : entity) {
      entry.entity.push_back({.entity_type = type, .entity_name = name, .unknown_tags = {}});
    }
    for (const auto& [key, value] : quotas) {
      entry.values.push_back({.key = key, .value = value, .unknown_tags = {}});
    }
  }
  co_return response;
}

}  // namespace moldau::broker
