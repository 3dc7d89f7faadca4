#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/text.h"
#include "config/describe.h"
#include "config/own_topics.h"
#include "config/replication_floor.h"
#include "config/tier_settings.h"
#include "config/topic_config.h"
#include "controller/broker_defaults.h"
#include "controller/internal/decisions.h"
#include "controller/internal/fork_isr.h"
#include "controller/internal/rack_checks.h"
#include "controller/internal/topic_rules.h"
#include "controller/topic_name.h"
#include "metadata/default_copies.h"
#include "metadata/fork_notes.h"
#include "metadata/reserved_topics.h"
#include "security/fork_ticket.h"
#include "wire/fork_source.h"

namespace moldau::controller {
namespace {

using wire::ErrorCode;
using Creatable = wire::CreateTopicsRequest::CreatableTopic;
using Result = wire::CreateTopicsResponse::CreatableTopicResult;

constexpr std::string_view kMetadataTopic = "__cluster_metadata";
constexpr std::string_view kTransactionStateTopic = "__transaction_state";
constexpr std::string_view kShareGroupStateTopic = "__share_group_state";
// Up to so many, the cluster's own topics are created also beyond moldau.metadata.bytes.
constexpr std::size_t kOwnPartitionsAlways = 1'000;
// What the settings of one new topic take in a response, roughly.
constexpr std::size_t kListedSettingsBytes = 8 << 10;

struct Plan {
  std::vector<Assignment> assignments;
  config::Values configs;
  std::optional<base::TopicId> id = std::nullopt;  // nothing: by chance
};

Result refusal(const base::TopicName& name, ApiError error) {
  Result result;
  result.name = name;
  result.error_code = error.code;
  result.error_message = std::move(error.message);
  return result;
}

ApiError check_new_name(const View& view, const std::string& name) {
  if (view.image().topic(name) != nullptr) {
    return {.code = ErrorCode::kTopicAlreadyExists,
            .message = "Topic '" + name + "' already exists."};
  }
  if (auto problem = topic_name_problem(name)) {
    return {.code = ErrorCode::kInvalidTopicException, .message = std::move(*problem)};
  }
  if (!has_collision_characters(name)) return {};
  const auto* colliding = view.state.colliding_names.find(unified_topic_name(name));
  if (colliding == nullptr) return {};
  return {.code = ErrorCode::kInvalidTopicException,
          .message = "Topic '" + name + "' collides with existing topic: " + *colliding->begin()};
}

// Only brokers can ask as a link, and of their topics only a restored one has a ticket.
bool is_restored(const Context& context, const Creatable& topic) {
  return context.by_link && std::ranges::any_of(topic.configs, [](const auto& config) {
           return config.name == security::kForkTicketKey;
         });
}

// The topic has run with its settings, so only what the restore has added is judged.
ApiError check_restored_configs(const config::Layers& layers, const config::Values& values) {
  if (const auto valid = config::check_tier_change(layers, values, {}); !valid) {
    return {.code = ErrorCode::kInvalidConfig, .message = valid.error()};
  }
  const auto epoch = values.find("moldau.fork.epoch");
  return epoch == values.end() ? ApiError() : check_topic_configs({}, {*epoch}, {});
}

std::expected<config::Values, ApiError> new_configs(const config::Layers& layers,
                                                    const Creatable& topic, bool restored) {
  config::Values values;
  std::string nulls;
  for (const auto& config : topic.configs) {
    if (config.name == security::kForkTicketKey) continue;
    if (config.value) {
      values[config.name] = *config.value;
    } else {
      base::append_listed(nulls, config.name, ",");
    }
  }
  if (!nulls.empty()) {
    return std::unexpected(
        ApiError{.code = ErrorCode::kInvalidConfig,
                 .message = "Null value not supported for topic configs: " + nulls});
  }
  ApiError error =
      restored ? check_restored_configs(layers, values) : check_topic_configs(layers, values, {});
  if (error.failed()) return std::unexpected(std::move(error));
  return values;
}

std::expected<std::vector<Assignment>, ApiError> manual_assignments(const View& view,
                                                                    const Creatable& topic) {
  if (topic.replication_factor != -1) {
    return refuse(ErrorCode::kInvalidRequest,
                  "A manual partition assignment was specified, but replication factor was not set "
                  "to -1.");
  }
  if (topic.num_partitions != -1) {
    return refuse(ErrorCode::kInvalidRequest,
                  "A manual partition assignment was specified, but numPartitions was not set to "
                  "-1.");
  }
  std::map<std::int32_t, Assignment> by_index;
  std::optional<std::size_t> replication_factor;
  for (const auto& wanted : topic.assignments) {
    const std::int32_t index = wanted.partition_index.value();
    if (by_index.contains(index)) {
      return refuse(
          ErrorCode::kInvalidReplicaAssignment,
          "Found multiple manual partition assignments for partition " + std::to_string(index));
    }
    auto assignment = check_assignment(view, wanted.broker_ids, replication_factor, index);
    if (!assignment) return std::unexpected(assignment.error());
    replication_factor = wanted.broker_ids.size();
    by_index[index] = std::move(*assignment);
  }
  std::vector<Assignment> assignments;
  for (auto& [index, assignment] : by_index) {
    if (index != static_cast<std::int32_t>(assignments.size())) {
      return refuse(ErrorCode::kInvalidReplicaAssignment,
                    "partitions should be a consecutive 0-based integer sequence");
    }
    assignments.push_back(std::move(assignment));
  }
  return assignments;
}

// For internal topics and those of links, the number in the request comes from a broker's file.
std::int32_t replicas_of_new_topic(const View& view, const Context& context,
                                   const config::Layers& layers, const Creatable& topic,
                                   const config::Residency& rule) {
  const bool internal = metadata::is_clusters_own(topic.name.view());
  const bool given = topic.replication_factor != -1;
  if (given && !internal && !context.by_link) return topic.replication_factor;
  std::int32_t replicas = topic.replication_factor;
  if (!given || (!internal && !is_restored(context, topic))) {
    const auto chosen = default_replicas(view.settings, view.image());
    if (!chosen) {
      replicas = std::max(replicas, metadata::replicas_as_far_as_brokers(view.image(), rule));
    } else if (!given) {
      replicas = *chosen;
    }
  }
  return std::max(replicas, std::min(config::replication_floor(layers),
                                     metadata::brokers_with_room(view.image(), rule)));
}

// The broker has sent the minimum that suits the replicas that it asked for.
void raise_min_isr_of_coordinators(const config::Layers& layers, const Creatable& topic,
                                   Plan& plan) {
  if ((topic.name.view() != kTransactionStateTopic && topic.name.view() != kShareGroupStateTopic) ||
      config::replication_floor(layers) < config::kSafeReplicas ||
      std::ssize(plan.assignments.front().replicas) < config::kSafeReplicas)
    return;
  if (config::resolve_topic(layers, plan.configs).min_insync_replicas < config::kSafeMinIsr) {
    plan.configs["min.insync.replicas"] = std::to_string(config::kSafeMinIsr);
  }
}

std::expected<std::vector<Assignment>, ApiError> assignments_of(const View& view,
                                                                const Context& context,
                                                                const config::Layers& layers,
                                                                const Creatable& topic,
                                                                const config::Values& settings) {
  if (!topic.assignments.empty()) return manual_assignments(view, topic);
  if (topic.replication_factor < -1 || topic.replication_factor == 0) {
    return refuse(ErrorCode::kInvalidReplicationFactor,
                  "Replication factor must be larger than 0, or -1 to use the default value.");
  }
  if (topic.num_partitions < -1 || topic.num_partitions == 0) {
    return refuse(ErrorCode::kInvalidPartitions,
                  "Number of partitions was set to an invalid non-positive value.");
  }
  const std::int32_t partitions = topic.num_partitions == -1
                                      ? default_partitions(view.settings, view.image())
                                      : topic.num_partitions;
  const std::int32_t replication_factor =
      replicas_of_new_topic(view, context, layers, topic, config::Residency::of_topic(settings));
  // A restart must neither refuse a topic whose creator named no number, nor cost it a replica.
  const bool on_stopping = topic.replication_factor == -1 || context.by_link ||
                           metadata::find_reserved(view.image(), topic.name.view()) != nullptr;
  auto placed = place(view, partitions, replication_factor, context.chance, settings, on_stopping);
  if (placed) return placed;
  return refuse(placed.error().code, "Unable to replicate the partition " +
                                         std::to_string(replication_factor) +
                                         " time(s): " + placed.error().message.value_or(""));
}

std::int64_t requested_partitions(const View& view, const Creatable& topic) {
  if (!topic.assignments.empty()) return static_cast<std::int64_t>(topic.assignments.size());
  return topic.num_partitions == -1 ? default_partitions(view.settings, view.image())
                                    : std::max(topic.num_partitions, 0);
}

metadata::Minimum minimum_of_plan(const View& view, const config::Layers& layers,
                                  const Plan& plan) {
  return metadata::minimum_with(view.image(), plan.configs,
                                config::resolve_topic(layers, plan.configs));
}

Result success(const View& view, const config::Layers& layers, const Creatable& topic,
               const base::TopicId& id, const Plan& plan, bool with_settings) {
  Result result;
  result.name = topic.name;
  result.topic_id = id;
  result.error_message = std::nullopt;
  result.num_partitions = static_cast<std::int32_t>(plan.assignments.size());
  result.replication_factor = static_cast<std::int16_t>(plan.assignments.front().replicas.size());
  result.configs.emplace();
  if (!with_settings) {
    result.topic_config_error_code = ErrorCode::kPolicyViolation;
    return result;
  }
  auto entries = config::describe_topic(layers, plan.configs);
  const metadata::Minimum minimum = minimum_of_plan(view, layers, plan);
  config::show_default(entries, config::kMinIsrKey,
                       minimum.capped_at(plan.assignments.front().replicas.size()).replicas);
  for (auto& entry : entries) {
    wire::CreateTopicsResponse::CreatableTopicConfigs config;
    config.name = std::move(entry.name);
    config.value = std::move(entry.value);
    config.read_only = entry.read_only;
    config.config_source = static_cast<std::int8_t>(entry.source);
    config.is_sensitive = entry.sensitive;
    result.configs->push_back(std::move(config));
  }
  return result;
}

// TopicRecord, its configs, its partitions: in this order, so that a reader of a cut log is
// consistent.
void add_records(const View& view, const config::Layers& layers, const base::TopicName& name,
                 const base::TopicId& id, const Plan& plan,
                 std::vector<metadata::Record>& records) {
  wire::TopicRecord topic;
  topic.name = name;
  topic.topic_id = id;
  records.push_back(view.record(std::move(topic)));
  for (const auto& [key, value] : plan.configs) {
    wire::ConfigRecord config;
    config.resource_type = static_cast<std::int8_t>(metadata::ResourceType::kTopic);
    config.resource_name = name.value();
    config.name = key;
    config.value = value;
    records.push_back(view.record(std::move(config)));
  }
  const metadata::Minimum minimum = minimum_of_plan(view, layers, plan);
  for (auto& record : partition_records(view, id, 0, plan.assignments, minimum)) {
    records.push_back(std::move(record));
  }
}

// A fork has the id under which its replicas have staged their files.
ApiError plan_fork(const View& view, const Context& context, const config::Layers& layers,
                   const Creatable& topic, Plan& plan) {
  if (plan.configs.contains("moldau.fork.epoch")) {
    const base::LeaderEpoch first(config::resolve_topic(layers, plan.configs).fork_epoch);
    for (Assignment& assignment : plan.assignments) assignment.leader_epoch = first;
  }
  const auto given = std::ranges::find_if(
      topic.configs, [](const auto& config) { return config.name == security::kForkTicketKey; });
  if (given == topic.configs.end()) return {};
  const auto ticket = security::parse_fork_ticket(given->value.value_or(""));
  if (ticket) plan.id = security::fork_topic_id(ticket->secret, topic.name);
  if (!ticket || !plan.id || view.image().topic(*plan.id) != nullptr) {
    return {.code = ErrorCode::kInvalidConfig,
            .message = "Only `moldau topic fork` can set moldau.fork.ticket."};
  }
  view.settings.links->note_fork(view.image(), wire::fork_source_in(topic.unknown_tags),
                                 plan.configs);
  return narrow_fork_isr(
      view, context, {.ticket = *ticket, .receipts = wire::fork_receipts_in(topic.unknown_tags)},
      minimum_of_plan(view, layers, plan), plan.assignments);
}

void add_fork_note(const View& view, const Context& context, const Creatable& topic,
                   const base::TopicId& id, std::vector<metadata::Record>& records) {
  const metadata::Topic* source = view.image().topic(wire::fork_source_in(topic.unknown_tags));
  if (source == nullptr) return;
  for (wire::ConfigRecord& note : metadata::note_new_fork(
           view.image(), *source,
           {.id = id, .time = context.wall_now, .name = topic.name.value(), .sources = {}})) {
    records.push_back(view.record(std::move(note)));
  }
}

std::expected<Plan, ApiError> plan_topic(const View& view, const Context& context,
                                         const config::Layers& layers, const Creatable& topic) {
  if (auto error = check_new_name(view, topic.name.value()); error.failed()) {
    return std::unexpected(std::move(error));
  }
  const bool restored = is_restored(context, topic);
  auto configs = new_configs(layers, topic, restored);
  if (!configs) return std::unexpected(configs.error());
  // The cluster's own topics hold what is metadata, and coordinators must be placed in any case.
  if (!restored && !metadata::is_clusters_own(topic.name.view()))
    add_default_residency(layers, *configs);
  const config::Values none;
  const TopicProposal change{
      .image = view.image(),
      .layers = layers,
      .name = topic.name.view(),
      .kind = TopicProposal::Kind::kCreate,
      .author = restored ? TopicProposal::Author::kRestore : author_of(context),
      .before = {none, 0},
      .after = {*configs, static_cast<std::size_t>(requested_partitions(view, topic))}};
  if (auto error = check_protected_change(context, change, false); error.failed()) {
    return std::unexpected(std::move(error));
  }
  if (auto error = check_topic_rules(view, change); error.failed()) {
    return std::unexpected(std::move(error));
  }
  if (const auto* own = metadata::reserved_row(change.name); own != nullptr && own->records) {
    config::add_needed_settings(*own->records, *configs);
  }
  const config::Residency rule = config::Residency::of_topic(*configs);
  auto assignments = assignments_of(view, context, layers, topic, *configs);
  if (!assignments) return std::unexpected(assignments.error());
  for (const auto& manual : topic.assignments) {
    if (auto error = check_residency(view, topic.name.view(), rule, manual.broker_ids);
        error.failed()) {
      return std::unexpected(std::move(error));
    }
  }
  cap_inherited_minimum(view, assignments->front().replicas.size(), *configs);
  if (auto error =
          check_new_racks(view, change.name, *configs, *assignments, topic.assignments.empty());
      error.failed()) {
    return std::unexpected(std::move(error));
  }
  if (!context.may_change(assignments->size())) return std::unexpected(over_quota());
  Plan plan{.assignments = std::move(*assignments), .configs = std::move(*configs)};
  raise_min_isr_of_coordinators(layers, topic, plan);
  if (auto error = plan_fork(view, context, layers, topic, plan); error.failed()) {
    return std::unexpected(std::move(error));
  }
  return plan;
}

// The topics of a request that may be looked at one by one, and the names that may not.
struct Sorted {
  std::vector<const Creatable*> topics;
  std::set<std::string> twice;
  bool metadata_topic = false;
  std::int64_t partitions = 0;
};

Sorted sort_out(const View& view, const wire::CreateTopicsRequest& request) {
  Sorted sorted;
  std::set<std::string> once;
  for (const auto& topic : request.topics) {
    if (!once.insert(topic.name.value()).second) sorted.twice.insert(topic.name.value());
  }
  for (const auto& topic : request.topics) {
    if (sorted.twice.contains(topic.name.value())) continue;
    if (topic.name.view() == kMetadataTopic) {
      sorted.metadata_topic = true;
      continue;
    }
    sorted.topics.push_back(&topic);
    sorted.partitions += requested_partitions(view, topic);
  }
  return sorted;
}

wire::CreateTopicsResponse refuse_all(const wire::CreateTopicsRequest& request, ErrorCode code,
                                      const std::string& message) {
  wire::CreateTopicsResponse response;
  for (const auto& topic : request.topics) {
    response.topics.push_back(refusal(topic.name, {.code = code, .message = message}));
  }
  return response;
}

}  // namespace

Decision<wire::CreateTopicsResponse> create_topics(const View& view, const Context& context,
                                                   const wire::CreateTopicsRequest& request) {
  Decision<wire::CreateTopicsResponse> decision;
  const Sorted sorted = sort_out(view, request);
  if (sorted.partitions > kPartitionsInRequestMax) {
    decision.response = refuse_all(request, ErrorCode::kPolicyViolation,
                                   "Excessively large number of partitions per request.");
    return decision;
  }
  const config::Layers layers = view.layers();
  std::size_t partitions = 0;
  std::size_t created = 0;
  for (const Creatable* topic : sorted.topics) {
    auto plan = plan_topic(view, context, layers, *topic);
    if (plan) {
      auto error = check_partition_count(view, partitions + plan->assignments.size());
      if (error.failed()) plan = std::unexpected(std::move(error));
    }
    if (!plan) {
      decision.response.topics.push_back(refusal(topic->name, std::move(plan.error())));
      continue;
    }
    const base::TopicId id = plan->id.value_or(base::TopicId(base::Uuid::random(context.chance)));
    const std::size_t first = decision.records.size();
    add_records(view, layers, topic->name, id, *plan, decision.records);
    if (plan->id) add_fork_note(view, context, *topic, id, decision.records);
    if (!metadata::is_clusters_own(topic->name.view()) ||
        plan->assignments.size() > kOwnPartitionsAlways) {
      if (auto error = view.admit(decision.records, first, Claim::kBulk); error.failed()) {
        decision.response.topics.push_back(refusal(topic->name, std::move(error)));
        continue;
      }
    }
    partitions += plan->assignments.size();
    const bool with_settings = ++created <= view.response_bytes_max() / kListedSettingsBytes;
    decision.response.topics.push_back(success(view, layers, *topic, id, *plan, with_settings));
  }
  for (const auto& name : sorted.twice) {
    decision.response.topics.push_back(
        refusal(base::TopicName(name),
                {.code = ErrorCode::kInvalidRequest, .message = "Duplicate topic name."}));
  }
  if (sorted.metadata_topic) {
    decision.response.topics.push_back(
        refusal(base::TopicName(kMetadataTopic),
                {.code = ErrorCode::kInvalidRequest,
                 .message = "Creation of internal topic __cluster_metadata is prohibited."}));
  }
  if (decision.records.size() > kRecordsInCreationMax) {
    decision.records.clear();
    decision.response = refuse_all(request, ErrorCode::kPolicyViolation,
                                   "Unable to perform excessively large batch operation.");
  }
  if (request.validate_only) decision.records.clear();
  return decision;
}

}  // namespace moldau::controller
