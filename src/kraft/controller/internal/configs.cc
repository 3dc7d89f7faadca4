#include <algorithm>
#include <charconv>
#include <set>
#include <system_error>
#include <utility>

#include "config/letter_keys.h"
#include "config/link_settings.h"
#include "config/protection.h"
#include "config/providers.h"
#include "config/rack_settings.h"
#include "config/share_settings.h"
#include "config/stored_checks.h"
#include "config/table.h"
#include "config/tier_settings.h"
#include "config/topic_config.h"
#include "controller/internal/decisions.h"
#include "controller/internal/own_state.h"
#include "controller/internal/rack_checks.h"
#include "controller/internal/topic_rules.h"
#include "controller/topic_name.h"
#include "metadata/letter_authors.h"
#include "metadata/reserved_topics.h"
#include "security/jaas.h"

namespace moldau::controller {
namespace {

using metadata::ConfigResource;
using metadata::ConfigValues;
using metadata::ResourceType;
using wire::ErrorCode;

// As Kafka's strings, which have an int16 length.
constexpr std::size_t kStoredValueBytesMax = 32'767;
constexpr std::string_view kMinIsr = "min.insync.replicas";
constexpr std::string_view kCordonedDirs = "cordoned.log.dirs";

enum class Operation : std::int8_t { kSet = 0, kDelete = 1, kAppend = 2, kSubtract = 3 };

// What a request does to one resource: the new value of each key it names, nothing for removed.
using Changed = std::map<std::string, std::optional<std::string>>;

ApiError invalid(std::string message) {
  return {.code = ErrorCode::kInvalidConfig, .message = std::move(message)};
}
ApiError bad_request(std::string message) {
  return {.code = ErrorCode::kInvalidRequest, .message = std::move(message)};
}

bool is_stored(ResourceType type) {
  return type == ResourceType::kTopic || type == ResourceType::kBroker ||
         type == ResourceType::kGroup || type == ResourceType::kClientMetrics;
}

ApiError check_broker_name(std::string_view name) {
  if (name.empty()) return {};
  std::int32_t id = 0;
  const auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), id);
  if (error != std::errc() || end != name.data() + name.size()) {
    return bad_request("Unable to parse broker name as a base 10 number.");
  }
  return id < 0 ? bad_request("Invalid negative broker ID.") : ApiError();
}

ApiError check_name(const ConfigResource& resource) {
  switch (resource.type) {
    case ResourceType::kTopic:
      if (resource.name.empty()) return bad_request("Default topic resources are not allowed.");
      if (auto problem = topic_name_problem(resource.name)) {
        return {.code = ErrorCode::kInvalidTopicException, .message = std::move(*problem)};
      }
      return {};
    case ResourceType::kBroker:
      return check_broker_name(resource.name);
    case ResourceType::kGroup:
      return resource.name.empty() ? bad_request("Default group resources are not allowed.")
                                   : ApiError();
    case ResourceType::kClientMetrics:
      return resource.name.empty() ? bad_request("Subscription name can't be empty") : ApiError();
    default:
      return bad_request("Unexpected resource type.");
  }
}

// Groups and subscriptions need not exist. The name has passed check_name().
ApiError check_existence(const View& view, const ConfigResource& resource) {
  if (resource.type == ResourceType::kTopic) {
    if (view.image().topic(resource.name) != nullptr) return {};
    return {.code = ErrorCode::kUnknownTopicOrPartition,
            .message = "The topic '" + resource.name + "' does not exist."};
  }
  if (resource.type != ResourceType::kBroker || resource.name.empty()) return {};
  std::int32_t id = 0;
  std::from_chars(resource.name.data(), resource.name.data() + resource.name.size(), id);
  const base::BrokerId broker(id);
  const bool known = view.image().broker(broker) != nullptr ||
                     view.image().controllers().contains(broker) || broker == view.settings.node_id;
  if (known) return {};
  return {.code = ErrorCode::kBrokerIdNotRegistered,
          .message = "No node with id " + resource.name + " found."};
}

// Brokers resolve limits that contradict each other, as they do after a change of defaults. So a
// limit of this cluster keeps a mirror neither from its source's settings nor from a failover.
ApiError check_values_of_link(const View& view, const Changed& changed, const ConfigValues& next,
                              const ConfigValues& before) {
  for (const auto& [key, value] : changed) {
    if (!value || config::is_link_key(key)) continue;
    if (auto error = check_topic_configs({}, {{key, *value}}, {}); error.failed()) return error;
  }
  const auto valid = config::check_tier_change(view.layers(), next, before);
  return valid ? ApiError() : invalid(valid.error());
}

// Before Kafka's check of the values, whose advice would not help with a reserved topic.
ApiError check_reserved_tier(const View& view, std::string_view topic, const ConfigValues& next,
                             const ConfigValues& before) {
  const auto is_tiered = [](const ConfigValues& values) {
    return config::resolve_topic({}, values).remote_storage;
  };
  const auto error = metadata::check_reserved(
      view.image(), topic,
      {.kind = metadata::TopicUse::Kind::kEndTiering, .auditing = view.settings.audit});
  if (!error || !is_tiered(before) || is_tiered(next)) return {};
  return {.code = error->code, .message = error->message};
}

// A request can reach the controller without the node that would have tried it.
std::expected<void, std::string> check_jaas_values(const config::Values& values) {
  for (const auto& [key, text] : values) {
    if (!key.ends_with("sasl.jaas.config")) continue;
    if (const auto entry = security::parse_jaas_config(text); !entry) {
      return std::unexpected(key + " cannot be read: " + entry.error());
    }
  }
  return {};
}

// Only a new name is judged, so that a stored one blocks no other change of its group.
ApiError check_letter_topic(const View& view, const ConfigValues& next,
                            const ConfigValues& before) {
  const std::string key(config::kDeadLetterTopicKey);
  if (config::text_at(next, key) == config::text_at(before, key)) return {};
  const config::ShareGroupSettings group = config::resolve_share_group(view.layers(), next);
  const std::string& name = group.dead_letter_topic;
  if (name.empty()) return {};
  if (!name.starts_with(group.dead_letter_prefix)) {
    return invalid(key + " must begin with " + group.dead_letter_prefix +
                   ". Choose another name, or set errors.deadletterqueue.topic.name.prefix for all "
                   "brokers.");
  }
  if (const auto why = topic_name_problem(name)) return invalid(key + ": " + *why);
  if (view.image().feature_level(metadata::kShareFeature) == metadata::kShareDeadLettersLevel - 1) {
    return invalid(key +
                   " would have no effect at share.version=1. First run: moldau cluster features "
                   "upgrade share.version=2");
  }
  return {};
}

ApiError check_values(const View& view, const Context& context, const ConfigResource& resource,
                      const Changed& changed, const ConfigValues& next,
                      const ConfigValues& before) {
  switch (resource.type) {
    case ResourceType::kTopic:
      if (const auto epoch = next.find("moldau.fork.epoch"); epoch != next.end()) {
        const auto former = before.find(epoch->first);
        if (former == before.end() || former->second != epoch->second) {
          return invalid("moldau.fork.epoch is given when a fork is made, and cannot be changed.");
        }
      }
      if (auto error = check_reserved_tier(view, resource.name, next, before); error.failed()) {
        return error;
      }
      if (context.by_link) return check_values_of_link(view, changed, next, before);
      return check_topic_configs(view.layers(), next, before);
    case ResourceType::kGroup: {
      const auto valid = config::check_group(view.layers(), next);
      if (!valid) return invalid(valid.error());
      if (auto error = check_letter_topic(view, next, before); error.failed()) return error;
      return check_own_keys(view, resource.type, next);
    }
    case ResourceType::kClientMetrics: {
      const auto valid = config::check_client_metrics(next);
      if (valid) return {};
      return valid.error().invalid_request ? bad_request(valid.error().message)
                                           : invalid(valid.error().message);
    }
    case ResourceType::kBroker: {
      // Only what is set now is judged: what is stored may come from another Kafka. Whether a
      // broker acts on it, that broker has said before it forwarded the request.
      config::Values set;
      for (const auto& [key, value] : changed) {
        if (value) set[key] = *value;
      }
      auto valid = config::check_dynamic_broker(set, resource.name.empty());
      if (valid) valid = config::check_stored_references(set);
      if (valid) valid = check_jaas_values(set);
      return valid ? ApiError() : bad_request(valid.error());
    }
    default:
      return {};
  }
}

// With ELR the cluster has one min.insync.replicas; cordons need records of a later level.
ApiError check_guarded(const View& view, const ConfigResource& resource, const Changed& changed) {
  if (resource.type != ResourceType::kBroker) return {};
  const auto min_isr = changed.find(std::string(kMinIsr));
  if (view.image().elr_enabled() && min_isr != changed.end()) {
    // A sole broker can have a stored value of its own, which an operator must be able to remove.
    const bool removes_stored =
        !min_isr->second && view.image().configs(resource.type, resource.name).contains(kMinIsr);
    if (!resource.name.empty() && !removes_stored) {
      return invalid("Broker-level min.insync.replicas cannot be altered while ELR is enabled.");
    }
    if (resource.name.empty() && !min_isr->second) {
      return invalid("Cluster-level min.insync.replicas cannot be removed while ELR is enabled.");
    }
  }
  if (changed.contains(std::string(kCordonedDirs)) && !view.version().cordoned_log_dirs()) {
    return invalid(
        "The cordoned.log.dirs configuration value cannot be set because it requires "
        "metadata.version >= 4.3-IV0");
  }
  return {};
}

// Which directories a broker has, only that broker knows: without it some can be let go, and no
// more.
bool cordons_more(const ConfigValues& before, const Changed& changed) {
  const auto value = changed.find(std::string(kCordonedDirs));
  if (value == changed.end() || !value->second) return false;
  const auto stored = before.find(kCordonedDirs);
  const auto now = config::split_list(stored == before.end() ? "" : stored->second);
  return std::ranges::any_of(config::split_list(*value->second), [&](const std::string& dir) {
    return std::ranges::find(now, dir) == now.end();
  });
}

// Beside Apache Kafka no topic can have a rule, so none could be created any more.
ApiError check_default_rule(const View& view, const ConfigValues& next,
                            const ConfigValues& before) {
  const std::string_view rule = config::text_at(next, config::kDefaultResidencyKey);
  if (rule.empty() || rule == config::text_at(before, config::kDefaultResidencyKey)) return {};
  return check_own_keys(view, ResourceType::kTopic,
                        {{std::string(config::kDefaultResidencyKey), std::string(rule)}});
}

ApiError check_change(const View& view, const Context& context, const ConfigResource& resource,
                      const Changed& changed, bool releases_holds) {
  const ConfigValues& before = view.image().configs(resource.type, resource.name);
  if (auto error = check_guarded(view, resource, changed); error.failed()) return error;
  if (resource.type == ResourceType::kBroker && !context.forwarded &&
      cordons_more(before, changed)) {
    return invalid(
        "When updating cordoned.log.dirs via controllers,  the new value must be a subset of the "
        "current configuration value.");
  }
  ConfigValues next = before;
  for (const auto& [key, value] : changed) {
    if (!value) {
      next.erase(key);
    } else if (value->size() > kStoredValueBytesMax) {
      return invalid(
          "The configuration value cannot be added because it exceeds the maximum value size of " +
          std::to_string(kStoredValueBytesMax) + " bytes.");
    } else {
      next[key] = *value;
    }
  }
  if (auto error = check_name(resource); error.failed()) return error;
  if (auto error = check_values(view, context, resource, changed, next, before); error.failed())
    return error;
  if (auto error = check_existence(view, resource); error.failed()) return error;
  if (resource.type == ResourceType::kBroker && resource.name.empty()) {
    if (auto error = check_tier_id(view, next, before); error.failed()) return error;
  }
  if (resource.type == ResourceType::kBroker) return check_default_rule(view, next, before);
  if (resource.type != ResourceType::kTopic) return {};
  const std::size_t partitions = view.image().topic(resource.name)->partitions.size();
  const config::Layers layers = view.layers();
  const TopicProposal change{.image = view.image(),
                             .layers = layers,
                             .name = resource.name,
                             .kind = TopicProposal::Kind::kAlter,
                             .author = author_of(context),
                             .before = {before, partitions},
                             .after = {next, partitions}};
  const ApiError error = check_protected_change(context, change, releases_holds);
  return error.failed() ? error : check_topic_rules(view, change);
}

void add_records(const View& view, const ConfigResource& resource, const Changed& changed,
                 std::vector<metadata::Record>& records) {
  const ConfigValues& before = view.image().configs(resource.type, resource.name);
  for (const auto& [key, value] : changed) {
    const auto now = before.find(key);
    const bool same = value ? now != before.end() && now->second == *value : now == before.end();
    // A broker reads its files again when it sees a record, even one that changes nothing.
    if (same && resource.type != ResourceType::kBroker) continue;
    wire::ConfigRecord record;
    record.resource_type = static_cast<std::int8_t>(resource.type);
    record.resource_name = resource.name;
    record.name = key;
    record.value = value;
    records.push_back(view.record(std::move(record)));
    if (key.ends_with("cleanup.policy")) {
      view.add_link_notes(records, records.size() - 1);
    }
    if (resource.type != ResourceType::kBroker || key != kCordonedDirs || value != "*") continue;
    for (const auto& [id, broker] : view.image().brokers()) {
      if (std::to_string(id.value()) == resource.name)
        cordon_directories(view, broker, broker.log_dirs, records);
    }
  }
}

// The value after APPEND or SUBTRACT.
std::expected<std::string, ApiError> edit_list(const ConfigResource& resource,
                                               const std::string& key, Operation operation,
                                               const std::optional<std::string>& now,
                                               const std::string& operand) {
  // Kafka knows only the lists of topics and brokers here.
  const bool topic = resource.type == ResourceType::kTopic;
  const bool broker = resource.type == ResourceType::kBroker;
  const config::Key* known =
      topic || broker
          ? config::find_key(topic ? config::Scope::kTopic : config::Scope::kBroker, key)
          : nullptr;
  if (known == nullptr || known->type != config::Type::kList) {
    return std::unexpected(invalid(std::string("Can't ") +
                                   (operation == Operation::kAppend ? "APPEND" : "SUBTRACT") +
                                   " to key " + key + " because its type is not LIST."));
  }
  return config::edit_list(
      now ? std::string_view(*now) : known->default_text().value_or(""), operand,
      operation == Operation::kAppend ? config::ListEdit::kAppend : config::ListEdit::kSubtract);
}

using Incremental = wire::IncrementalAlterConfigsRequest::AlterConfigsResource;
using Legacy = wire::AlterConfigsRequest::AlterConfigsResource;

std::expected<Changed, ApiError> changes_of(const View& view, const ConfigResource& resource,
                                            const Incremental& request) {
  const ConfigValues& before = view.image().configs(resource.type, resource.name);
  Changed changed;
  for (const auto& config : request.configs) {
    if (changed.contains(config.name)) {
      return std::unexpected(bad_request("Error due to duplicate config keys"));
    }
    if (config.config_operation < 0 || config.config_operation > 3) {
      return std::unexpected(bad_request("Unknown operation type " +
                                         std::to_string(config.config_operation) +
                                         " is not supported."));
    }
    const auto operation = static_cast<Operation>(config.config_operation);
    if (operation == Operation::kDelete) {
      changed[config.name] = std::nullopt;
      continue;
    }
    if (!config.value) {
      return std::unexpected(bad_request("Null value not supported for : " + config.name));
    }
    if (operation == Operation::kSet) {
      changed[config.name] = *config.value;
      continue;
    }
    const auto at = before.find(config.name);
    const auto now = at == before.end() ? std::nullopt : std::optional(at->second);
    auto value = edit_list(resource, config.name, operation, now, *config.value);
    if (!value) return std::unexpected(value.error());
    // An empty list of holds would still keep the cluster from a downgrade.
    const bool ends = config.name == config::kHoldsKey && value->empty();
    changed[config.name] = ends ? std::nullopt : std::optional(std::move(*value));
  }
  return changed;
}

// The older request replaces everything: what it does not name is removed. But a tool that sets the
// retention must not lift a residency rule, the default one, the regions of principals, a
// minimum of racks, or the protection of records.
std::expected<Changed, ApiError> changes_of(const View& view, const ConfigResource& resource,
                                            const Legacy& request) {
  Changed changed;
  for (const auto& [key, value] : view.image().configs(resource.type, resource.name)) {
    if (config::is_link_key(key) || key.starts_with(config::kResidencyKey)) continue;
    if (config::is_rack_minimum_key(key) || config::is_protection_key(key)) continue;
    changed[key] = std::nullopt;
  }
  // The cluster has this one of its own accord, and cannot be without it.
  if (resource.type == ResourceType::kBroker && resource.name.empty() &&
      view.image().elr_enabled()) {
    changed.erase(std::string(kMinIsr));
  }
  for (const auto& config : request.configs) {
    if (!config.value)
      return std::unexpected(invalid("Null value not supported for configs: " + config.name));
    changed[config.name] = *config.value;
  }
  return changed;
}

bool releases_holds(const Incremental& request) {
  return std::ranges::any_of(request.configs, [](const auto& setting) {
    return setting.name == config::kHoldsKey &&
           setting.config_operation == std::to_underlying(Operation::kSubtract);
  });
}
bool releases_holds(const Legacy&) { return false; }

// The handler of the request has put the authors into it.
template <class Resource>
ApiError add_letter_authors(const View& view, const Resource& wanted, const Changed& changed,
                            std::vector<metadata::Record>& records) {
  if (wanted.resource_type != std::to_underlying(ResourceType::kGroup)) return {};
  Changed authors;
  for (const auto& [key, value] : changed) {
    if (config::is_dead_letter_key(key)) authors[key] = std::nullopt;
  }
  for (const auto& setting : wanted.configs) {
    if (!authors.contains(setting.name) || !changed.at(setting.name)) continue;
    std::string author = metadata::letter_author_in(setting.unknown_tags);
    if (author.size() > kStoredValueBytesMax) {
      return invalid("The principal's name is too long to be stored. Set it as another user.");
    }
    if (!author.empty()) authors[setting.name] = std::move(author);
  }
  const auto type = static_cast<ResourceType>(metadata::kLetterAuthorsResourceType);
  add_records(view, {.type = type, .name = wanted.resource_name}, authors, records);
  return {};
}

template <class Response, class Resource>
auto answer_of(const Resource& resource, ApiError error) {
  typename Response::AlterConfigsResourceResponse answer;
  answer.error_code = error.code;
  answer.error_message = std::move(error.message);
  answer.resource_type = resource.resource_type;
  answer.resource_name = resource.resource_name;
  return answer;
}

template <class Response, class Request>
Decision<Response> alter(const View& view, const Context& context, const Request& request) {
  Decision<Response> decision;
  std::set<std::pair<std::int8_t, std::string>> seen;
  std::set<std::pair<std::int8_t, std::string>> twice;
  for (const auto& resource : request.resources) {
    const std::pair key(resource.resource_type, resource.resource_name);
    if (!seen.insert(key).second) twice.insert(key);
  }
  std::set<std::pair<std::int8_t, std::string>> answered;
  metadata::Image accepted = view.image();
  for (const auto& wanted : request.resources) {
    const std::pair key(wanted.resource_type, wanted.resource_name);
    if (twice.contains(key)) {
      if (answered.insert(key).second) {
        decision.response.responses.push_back(
            answer_of<Response>(wanted, bad_request("Duplicate resource.")));
      }
      continue;
    }
    const ConfigResource resource{.type = static_cast<ResourceType>(wanted.resource_type),
                                  .name = wanted.resource_name};
    ApiError error;
    if (!is_stored(resource.type)) {
      error = {.code = ErrorCode::kUnsupportedVersion,
               .message = "Unknown resource type " + std::to_string(wanted.resource_type) + "."};
    } else if (auto changed = changes_of(view, resource, wanted); !changed) {
      error = changed.error();
    } else {
      error = check_change(view, context, resource, *changed, releases_holds(wanted));
      const std::size_t first = decision.records.size();
      if (!error.failed()) error = add_letter_authors(view, wanted, *changed, decision.records);
      if (!error.failed()) {
        add_records(view, resource, *changed, decision.records);
        error = view.admit(decision.records, first, Claim::kAdministration);
      }
      if (!error.failed()) {
        error = check_changed_minimums(view, resource, std::span(decision.records).subspan(first),
                                       accepted);
      }
      if (error.failed()) decision.records.resize(first);
    }
    decision.response.responses.push_back(answer_of<Response>(wanted, std::move(error)));
  }
  if (decision.records.size() > kRecordsInDecisionMax) {
    decision.records.clear();
    for (auto& answer : decision.response.responses) {
      answer.error_code = ErrorCode::kPolicyViolation;
      answer.error_message = "Unable to perform excessively large batch operation.";
    }
  }
  if (request.validate_only) decision.records.clear();
  return decision;
}

}  // namespace

ApiError check_topic_configs(const config::Layers& layers, const config::Values& overrides,
                             const config::Values& before) {
  const auto valid = config::check_topic(layers, overrides, before);
  return valid ? ApiError() : invalid(valid.error());
}

Decision<wire::IncrementalAlterConfigsResponse> incremental_alter_configs(
    const View& view, const Context& context, const wire::IncrementalAlterConfigsRequest& request) {
  return alter<wire::IncrementalAlterConfigsResponse>(view, context, request);
}

Decision<wire::AlterConfigsResponse> alter_configs(const View& view, const Context& context,
                                                   const wire::AlterConfigsRequest& request) {
  return alter<wire::AlterConfigsResponse>(view, context, request);
}

}  // namespace moldau::controller
