#include <algorithm>
#include <set>
#include <utility>

#include "base/text.h"
#include "config/topic_config.h"
#include "controller/internal/decisions.h"
#include "controller/internal/placement.h"
#include "controller/internal/rack_checks.h"
#include "controller/internal/topic_rules.h"
#include "metadata/snapshot.h"

namespace moldau::controller {
namespace {

using base::BrokerId;
using wire::ErrorCode;

std::vector<BrokerId> active_of(const View& view, const std::vector<BrokerId>& brokers) {
  std::vector<BrokerId> active;
  for (const BrokerId broker : brokers) {
    if (view.is_active(broker)) active.push_back(broker);
  }
  return active;
}

ApiError check_growth(const View& view, const Context& context, const metadata::Topic& topic,
                      std::int32_t count) {
  const std::string_view name = topic.name.view();
  const config::Values& settings = view.image().configs(metadata::ResourceType::kTopic, name);
  return check_topic_rules(view, {.image = view.image(),
                                  .layers = view.layers(),
                                  .name = name,
                                  .kind = TopicProposal::Kind::kGrow,
                                  .author = author_of(context),
                                  .before = {settings, topic.partitions.size()},
                                  .after = {settings, static_cast<std::size_t>(count)}});
}

std::expected<std::vector<Assignment>, ApiError> more_partitions(
    const View& view, const Context& context,
    const wire::CreatePartitionsRequest::CreatePartitionsTopic& wanted) {
  const metadata::Topic* topic = view.image().topic(wanted.name.view());
  // Without a message, as Kafka leaves out those that only repeat the code.
  if (topic == nullptr) {
    return std::unexpected(
        ApiError{.code = ErrorCode::kUnknownTopicOrPartition, .message = std::nullopt});
  }
  const auto now = static_cast<std::int32_t>(topic->partitions.size());
  if (wanted.count == now) {
    return refuse(ErrorCode::kInvalidPartitions,
                  "Topic already has " + std::to_string(now) + " partition(s).");
  }
  if (wanted.count < now) {
    return refuse(ErrorCode::kInvalidPartitions,
                  "The topic " + wanted.name.value() + " currently has " + std::to_string(now) +
                      " partition(s); " + std::to_string(wanted.count) +
                      " would not be an increase.");
  }
  if (auto error = check_growth(view, context, *topic, wanted.count); error.failed()) {
    return std::unexpected(std::move(error));
  }
  const std::int32_t additional = wanted.count - now;
  if (wanted.assignments && wanted.assignments->size() != static_cast<std::size_t>(additional)) {
    return refuse(
        ErrorCode::kInvalidReplicaAssignment,
        "Attempted to add " + std::to_string(additional) + " additional partition(s), but only " +
            std::to_string(wanted.assignments->size()) + " assignment(s) were specified.");
  }
  if (additional > kPartitionsInRequestMax) {
    return refuse(ErrorCode::kPolicyViolation,
                  "Excessively large number of partitions per request.");
  }
  if (!context.may_change(static_cast<std::size_t>(additional))) {
    return std::unexpected(over_quota());
  }
  if (topic->partitions.empty()) {
    return refuse(ErrorCode::kUnknownServerError,
                  "Topic " + wanted.name.value() + " has no partitions.");
  }
  // While it moves, a partition has its old replicas and its new ones.
  const metadata::Partition& model = (*topic->partitions.begin()).value;
  const auto replication_factor = model.replicas.size() - model.removing_replicas.size();
  const config::Residency rule = residency_of(view, *topic);
  if (!wanted.assignments) {
    return place(view, additional, static_cast<std::int32_t>(replication_factor), context.chance,
                 view.image().configs(metadata::ResourceType::kTopic, wanted.name.view()), false);
  }
  std::vector<Assignment> assignments;
  std::int32_t index = now;
  for (const auto& manual : *wanted.assignments) {
    auto assignment = check_assignment(view, manual.broker_ids, replication_factor, index++);
    if (!assignment) return std::unexpected(assignment.error());
    if (auto error = check_residency(view, topic->name.view(), rule, manual.broker_ids);
        error.failed()) {
      return std::unexpected(std::move(error));
    }
    assignments.push_back(std::move(*assignment));
  }
  return assignments;
}

wire::CreatePartitionsResponse::CreatePartitionsTopicResult result_of(const base::TopicName& name,
                                                                      ApiError error) {
  wire::CreatePartitionsResponse::CreatePartitionsTopicResult result;
  result.name = name;
  result.error_code = error.code;
  result.error_message = std::move(error.message);
  return result;
}

// Nothing is committed below the minimum ISR, so replicas on fenced brokers lack nothing. Without
// them, the loss of one disk would leave the partition to an unclean election. A partition that
// begins with records, in a fork, never begins below the minimum (fork_isr.h).
metadata::Replicas first_eligible(const View& view, const Assignment& assignment,
                                  const metadata::Minimum& minimum) {
  const metadata::RackOf racks = metadata::racks_in(view.image());
  const metadata::Minimum needed = minimum.capped_at(assignment.replicas.size());
  if (metadata::can_commit(metadata::spread_of(assignment.isr, racks), needed)) return {};
  std::vector<BrokerId> eligible = assignment.replicas;
  for (const BrokerId broker : assignment.isr) std::erase(eligible, broker);
  std::ranges::sort(eligible);
  return metadata::Replicas(eligible);
}

}  // namespace

std::vector<metadata::Record> partition_records(const View& view, const base::TopicId& topic,
                                                std::int32_t first,
                                                const std::vector<Assignment>& assignments,
                                                const metadata::Minimum& minimum) {
  std::vector<metadata::Record> records;
  records.reserve(assignments.size());
  for (const auto& assignment : assignments) {
    metadata::Partition partition;
    partition.replicas = metadata::Replicas(assignment.replicas);
    partition.isr = metadata::Replicas(assignment.isr);
    if (view.image().elr_enabled()) {
      partition.eligible_leader_replicas = first_eligible(view, assignment, minimum);
    }
    partition.leader = assignment.isr.front();
    partition.leader_epoch = assignment.leader_epoch;
    std::vector<base::DirectoryId> directories;
    for (const BrokerId broker : assignment.replicas) {
      directories.push_back(view.default_directory(broker));
    }
    partition.directories = metadata::Directories(directories);
    records.push_back(view.record(
        metadata::to_record(partition, topic, base::PartitionIndex(first++), view.version())));
  }
  return records;
}

ApiError check_partition_count(const View& view, std::size_t more) {
  const std::size_t max = view.partitions_max();
  const std::size_t now = view.image().partition_count();
  if (now + more <= max) return {};
  view.note_full(&FullLimits::partitions);
  return {.code = ErrorCode::kPolicyViolation,
          .message = "The cluster has " + std::to_string(now) + " partitions and may have " +
                     std::to_string(max) +
                     "; delete topics, or raise moldau.partitions.max on the controllers."};
}

std::expected<std::vector<Assignment>, ApiError> place(const View& view, std::int32_t partitions,
                                                       std::int32_t replication_factor,
                                                       base::Rng& chance,
                                                       const config::Values& settings,
                                                       bool on_stopping) {
  const config::Residency rule = config::Residency::of_topic(settings);
  std::vector<UsableBroker> brokers;
  std::vector<UsableBroker> stopping;
  for (const auto& [id, broker] : view.image().brokers()) {
    const bool leaving = broker.in_controlled_shutdown && !broker.fenced;
    if (!broker.has_uncordoned_dirs()) continue;
    if (!rule.allows(config::region_of_rack(broker.rack))) continue;
    (leaving ? stopping : brokers)
        .push_back({.id = id, .rack = broker.rack, .fenced = broker.fenced || leaving});
  }
  if (on_stopping && std::cmp_less(brokers.size(), replication_factor)) {
    brokers.insert(brokers.end(), stopping.begin(), stopping.end());
  }
  if (rule.restricts() && std::cmp_less(brokers.size(), replication_factor)) {
    return refuse(ErrorCode::kInvalidReplicationFactor,
                  "Only " + base::counted(brokers.size(), "broker is", "brokers are") +
                      " in the regions of " + std::string(config::kResidencyKey) + "=" +
                      rule.list() +
                      "; a broker's region stands before the slash in its broker.rack.");
  }
  const metadata::Minimum minimum = metadata::minimum_with(view.image(), settings, 1);
  const RackLayout layout{.min_racks = minimum.racks,
                          .min_regions = minimum.regions,
                          .leader_racks = metadata::leader_racks_with(view.image(), settings)};
  auto placed = place_replicas(brokers, partitions, replication_factor, chance, layout);
  if (!placed) return refuse(ErrorCode::kInvalidReplicationFactor, placed.error());
  std::vector<Assignment> assignments;
  assignments.reserve(placed->size());
  for (auto& replicas : *placed) {
    auto isr = active_of(view, replicas);
    if (isr.empty()) {
      return refuse(ErrorCode::kInvalidReplicationFactor,
                    "All brokers are currently fenced or in controlled shutdown.");
    }
    assignments.push_back({.replicas = std::move(replicas), .isr = std::move(isr)});
  }
  return assignments;
}

ApiError check_replicas(const View& view, const std::vector<BrokerId>& brokers,
                        const metadata::Replicas& holders) {
  const auto includes = [](const std::string& what) {
    return ApiError{.code = ErrorCode::kInvalidReplicaAssignment,
                    .message = "The manual partition assignment includes " + what};
  };
  if (brokers.empty()) return includes("an empty replica list.");
  // By id: of several mistakes Kafka names the one with the smallest.
  std::vector<BrokerId> sorted = brokers;
  std::ranges::sort(sorted);
  std::set<BrokerId> seen;
  for (const BrokerId broker : sorted) {
    const std::string id = std::to_string(broker.value());
    const auto* registration = view.image().broker(broker);
    if (registration == nullptr) {
      return includes("broker " + id + ", but no such broker is registered.");
    }
    if (!registration->has_uncordoned_dirs() && !holders.contains(broker)) {
      return includes("broker " + id + ", but all its log directories are cordoned.");
    }
    if (!seen.insert(broker).second) return includes("the broker " + id + " more than once.");
  }
  return {};
}

std::expected<Assignment, ApiError> check_assignment(const View& view,
                                                     const std::vector<BrokerId>& brokers,
                                                     std::optional<std::size_t> replication_factor,
                                                     std::int32_t partition) {
  constexpr ErrorCode kInvalid = ErrorCode::kInvalidReplicaAssignment;
  if (auto error = check_replicas(view, brokers); error.failed()) {
    return std::unexpected(std::move(error));
  }
  if (replication_factor && *replication_factor != brokers.size()) {
    return refuse(kInvalid, "The manual partition assignment includes a partition with " +
                                std::to_string(brokers.size()) +
                                " replica(s), but this is not consistent with previous partitions, "
                                "which have " +
                                std::to_string(*replication_factor) + " replica(s).");
  }
  Assignment assignment{.replicas = brokers, .isr = active_of(view, brokers)};
  if (assignment.isr.empty()) {
    return refuse(kInvalid,
                  "All brokers specified in the manual partition assignment for partition " +
                      std::to_string(partition) + " are fenced or in controlled shutdown.");
  }
  return assignment;
}

Decision<wire::CreatePartitionsResponse> create_partitions(
    const View& view, const Context& context, const wire::CreatePartitionsRequest& request) {
  Decision<wire::CreatePartitionsResponse> decision;
  std::set<std::string> once;
  std::set<std::string> twice;
  for (const auto& topic : request.topics) {
    if (!once.insert(topic.name.value()).second) twice.insert(topic.name.value());
  }
  for (const auto& name : twice) {
    decision.response.results.push_back(
        result_of(base::TopicName(name),
                  {.code = ErrorCode::kInvalidRequest, .message = "Duplicate topic name."}));
  }
  for (const auto& wanted : request.topics) {
    if (twice.contains(wanted.name.value())) continue;
    auto assignments = more_partitions(view, context, wanted);
    ApiError error = assignments ? ApiError() : assignments.error();
    if (assignments && decision.records.size() + assignments->size() > kRecordsInDecisionMax) {
      error = {.code = ErrorCode::kPolicyViolation,
               .message = "Unable to perform excessively large batch operation."};
    } else if (assignments) {
      error = check_partition_count(view, decision.records.size() + assignments->size());
    }
    const auto& configs = view.image().configs(metadata::ResourceType::kTopic, wanted.name.view());
    if (!error.failed()) {
      error = check_new_racks(view, wanted.name.view(), configs, *assignments, !wanted.assignments);
    }
    if (!error.failed()) {
      const metadata::Topic* topic = view.image().topic(wanted.name.view());
      const auto first = static_cast<std::int32_t>(topic->partitions.size());
      // Batches of earlier epochs would count as those of a fork's source, or of an earlier term.
      const base::LeaderEpoch forked(config::resolve_topic(view.layers(), configs).fork_epoch);
      const base::LeaderEpoch epoch = std::max(forked, view.settings.links->first_epoch(configs));
      for (Assignment& assignment : *assignments) assignment.leader_epoch = epoch;
      const std::size_t first_record = decision.records.size();
      for (auto& record :
           partition_records(view, topic->id, first, *assignments, view.minimum(*topic))) {
        decision.records.push_back(std::move(record));
      }
      error = view.admit(decision.records, first_record, Claim::kBulk);
    }
    decision.response.results.push_back(result_of(wanted.name, std::move(error)));
  }
  if (request.validate_only) decision.records.clear();
  return decision;
}

}  // namespace moldau::controller
