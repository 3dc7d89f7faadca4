#include "apis/security/letter_orders.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "apis/security/commit_rights.h"
#include "apis/security/residency_gate.h"
#include "config/letter_keys.h"

namespace moldau::broker {
namespace {

using LegacySetting = wire::AlterConfigsRequest::AlterableConfig;
using ChangedSetting = wire::IncrementalAlterConfigsRequest::AlterableConfig;
constexpr std::int8_t kUnsetOperation = 1;

bool gives_value(const LegacySetting&) { return true; }
bool gives_value(const ChangedSetting& setting) {
  return setting.config_operation != kUnsetOperation;
}

// The older request removes what it does not name.
void unsign(std::vector<LegacySetting>&) {}
void unsign(std::vector<ChangedSetting>& settings) {
  settings.push_back({.name = std::string(config::kLettersOrderedByKey),
                      .config_operation = kUnsetOperation,
                      .value = std::nullopt});
}

// With either right it can read every topic, or give itself that right.
bool may_order_all_letters(const BrokerServices& broker, const metadata::Image& image,
                           RequestContext context) {
  context.client_id.clear();  // Only a binding counts, and not what a link claims.
  if (ResidencyGate(broker.shard(0), context, image).client_region()) return false;
  const CommitRights rights(broker, image);
  return rights.allows(context, Operation::kAlter, ResourceType::kCluster, kClusterResource) ||
         rights.allows(context, Operation::kClusterAction, ResourceType::kCluster,
                       kClusterResource);
}

}  // namespace

template <class AlterRequest>
void sign_letter_orders(const BrokerServices& broker, const metadata::Image& image,
                        const RequestContext& context, AlterRequest& request) {
  const auto signs = [](const auto& one) { return one.name == config::kLettersOrderedByKey; };
  const auto orders = [](const auto& one) {
    return config::orders_letters(one.name) && gives_value(one);
  };
  const auto cancels = [](const auto& one) {
    return one.name == config::kLetterTopicKey && !gives_value(one);
  };
  for (auto& resource : request.resources) {
    if (resource.resource_type != std::to_underlying(metadata::ResourceType::kGroup)) continue;
    auto& settings = resource.configs;
    const bool is_signed = std::ranges::any_of(settings, signs);
    const bool is_cancelled = std::ranges::any_of(settings, cancels);
    if (!is_signed && !is_cancelled && std::ranges::none_of(settings, orders)) continue;
    const bool may_all = may_order_all_letters(broker, image, context);
    // A link or a restore brings the name along.
    if (may_all && is_signed) continue;
    std::erase_if(settings, signs);
    if (may_all || is_cancelled) {
      unsign(settings);
      continue;
    }
    settings.emplace_back().name = config::kLettersOrderedByKey;
    settings.back().value = context.principal.to_string() + "@" + context.peer.host;
  }
}

template void sign_letter_orders(const BrokerServices&, const metadata::Image&,
                                 const RequestContext&, wire::AlterConfigsRequest&);
template void sign_letter_orders(const BrokerServices&, const metadata::Image&,
                                 const RequestContext&, wire::IncrementalAlterConfigsRequest&);

std::string letter_order_refusal(const ApiContext& shard, const std::string& ordered_by,
                                 const base::TopicName& source, bool copies) {
  if (ordered_by.empty()) return {};
  const std::size_t at = ordered_by.rfind('@');
  const std::string principal = ordered_by.substr(0, at);
  const std::size_t colon = principal.find(':');
  const ListenerInfo direct;
  RequestContext context;
  context.listener = &direct;
  context.principal = {.type = principal.substr(0, colon), .name = principal.substr(colon + 1)};
  if (at != std::string::npos) context.peer.host = ordered_by.substr(at + 1);
  const Operation needed = copies ? Operation::kRead : Operation::kDescribe;
  const ImagePtr image = shard.image();
  std::string why;
  if (!shard.authorizer().allows(context, needed, ResourceType::kTopic, source.view())) {
    why = "may not " + std::string(name_of(needed)) + " their topic";
  } else if (copies && !ResidencyGate(shard, context, *image).refusal(source.view()).empty()) {
    why = "is bound to a region that their topic's moldau.residency does not allow";
  } else {
    return {};
  }
  return principal + " has ordered them, and " + why + "; set " +
         std::string(config::kLetterTopicKey) +
         " again as a user who may read that topic, or unset it";
}

}  // namespace moldau::broker
