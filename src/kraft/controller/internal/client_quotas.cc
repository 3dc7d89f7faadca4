// Quotas of users, client ids and addresses. Source: ClientQuotaControlManager.java,
// QuotaConfig.java (4.4); KIP-546, KIP-612.
#include <cmath>
#include <limits>
#include <set>
#include <utility>

#include "base/text.h"
#include "controller/internal/decisions.h"

namespace moldau::controller {
namespace {

using metadata::QuotaEntity;
using wire::ErrorCode;
using Entry = wire::AlterClientQuotasRequest::EntryData;

// What a request does to one entity: the new value of each key it names, nothing for removed.
using QuotaChanges = std::map<std::string, std::optional<double>>;

ApiError invalid_quota(std::string message) {
  return {.code = ErrorCode::kInvalidRequest, .message = std::move(message)};
}

std::string to_text(const QuotaEntity& entity) {
  std::string text;
  for (const auto& [type, name] : entity) {
    base::append_listed(text, type + "=" + name.value_or("null"));
  }
  return "ClientQuotaEntity(entries={" + text + "})";
}

ApiError check_entity(const QuotaEntity& entity) {
  if (entity.empty()) return invalid_quota("Invalid empty client quota entity");
  for (const auto& [type, name] : entity) {
    if (type != metadata::kQuotaUser && type != metadata::kQuotaClientId &&
        type != metadata::kQuotaIp) {
      return invalid_quota("Unhandled client quota entity type: " + type);
    }
    if (name && name->empty()) return invalid_quota("Empty " + type + " not supported");
  }
  if (entity.size() > 1 && entity.contains(std::string(metadata::kQuotaIp))) {
    return invalid_quota(
        "Invalid quota entity combination, IP entity should not be combined with User or ClientId");
  }
  return {};
}

// The largest value of a key; integral keys take whole numbers only.
struct QuotaKey {
  std::string_view name;
  bool of_address;
  bool integral;
  double max;
};
constexpr double kAnyDouble = std::numeric_limits<double>::infinity();
constexpr QuotaKey kQuotaKeys[] = {
    {metadata::kProducerByteRate, false, true, 9223372036854775807.0},
    {metadata::kConsumerByteRate, false, true, 9223372036854775807.0},
    {metadata::kRequestPercentage, false, false, kAnyDouble},
    {metadata::kControllerMutationRate, false, false, kAnyDouble},
    {metadata::kConnectionCreationRate, true, true, 2147483647.0},
};

ApiError check_value(const QuotaEntity& entity, const std::string& name, double value) {
  const bool of_address = entity.contains(std::string(metadata::kQuotaIp));
  const QuotaKey* key = nullptr;
  for (const QuotaKey& each : kQuotaKeys) {
    if (each.name == name && each.of_address == of_address) key = &each;
  }
  if (key == nullptr) return invalid_quota("Invalid configuration key " + name);
  // Not a number is not greater either.
  if (!(value > 0)) return invalid_quota("Quota " + name + " must be greater than 0");
  if (value > key->max) {
    return invalid_quota("Proposed value for " + name + " is too large for " +
                         (of_address ? "an INT." : "a LONG."));
  }
  constexpr double kWholeEnough = 1e-6;
  if (key->integral && std::fmod(value, 1.0) > kWholeEnough) {
    return invalid_quota(name + " cannot be a fractional value.");
  }
  return {};
}

ApiError alter_entity(const View& view, const QuotaEntity& entity, const QuotaChanges& changes,
                      std::vector<metadata::Record>& records) {
  if (auto error = check_entity(entity); error.failed()) return error;
  const metadata::Quotas* now = view.image().quotas().find(entity);
  std::vector<metadata::Record> changed;
  for (const auto& [key, value] : changes) {
    if (value) {
      if (auto error = check_value(entity, key, *value); error.failed()) return error;
    }
    const auto current = now == nullptr ? metadata::Quotas::const_iterator() : now->find(key);
    const bool is_set = now != nullptr && current != now->end();
    if (value ? is_set && current->second == *value : !is_set) continue;
    wire::ClientQuotaRecord record;
    for (const auto& [type, name] : entity) {
      record.entity.push_back({.entity_type = type, .entity_name = name, .unknown_tags = {}});
    }
    record.key = key;
    record.value = value.value_or(0);
    record.remove = !value;
    changed.push_back(view.record(std::move(record)));
  }
  if (auto error = view.admit(changed, 0, Claim::kAdministration); error.failed()) return error;
  for (auto& record : changed) records.push_back(std::move(record));
  return {};
}

void add_entry(wire::AlterClientQuotasResponse& response, const QuotaEntity& entity,
               const ApiError& error) {
  auto& entry = response.entries.emplace_back();
  entry.error_code = error.code;
  entry.error_message = error.message;
  for (const auto& [type, name] : entity) {
    entry.entity.push_back({.entity_type = type, .entity_name = name, .unknown_tags = {}});
  }
}

}  // namespace

Decision<wire::AlterClientQuotasResponse> alter_client_quotas(
    const View& view, const wire::AlterClientQuotasRequest& request) {
  Decision<wire::AlterClientQuotasResponse> decision;
  std::map<QuotaEntity, ApiError> results;  // Kafka, too, answers once for each entity.
  for (const Entry& entry : request.entries) {
    QuotaEntity entity;
    for (const auto& part : entry.entity) entity[part.entity_type] = part.entity_name;
    QuotaChanges changes;
    bool twice = results.contains(entity);
    for (const auto& op : entry.ops) {
      const auto value = op.remove ? std::nullopt : std::optional(op.value);
      twice = !changes.emplace(op.key, value).second || twice;
    }
    results[entity] = twice ? invalid_quota("Ignoring duplicate entity " + to_text(entity))
                            : alter_entity(view, entity, changes, decision.records);
  }
  if (decision.records.size() > kRecordsInDecisionMax) {
    decision.records.clear();
    for (auto& [entity, error] : results) {
      error = {.code = ErrorCode::kPolicyViolation,
               .message = "Unable to perform excessively large batch operation."};
    }
  }
  for (const auto& [entity, error] : results) add_entry(decision.response, entity, error);
  if (request.validate_only) decision.records.clear();
  return decision;
}

}  // namespace moldau::controller
