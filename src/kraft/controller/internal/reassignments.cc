// Moving replicas between brokers (KIP-455). A move first adds the new replicas; the ISR change
// that brings the last of them in sync drops the old ones (partition_change.cc).
#include <algorithm>
#include <map>
#include <utility>

#include "base/planted.h"
#include "controller/internal/decisions.h"
#include "controller/internal/rack_checks.h"

namespace moldau::controller {
namespace {

using Ongoing = wire::ListPartitionReassignmentsResponse::OngoingTopicReassignment;

void add_if_reassigning(Ongoing& ongoing, base::PartitionIndex index,
                        const metadata::Partition* partition) {
  if (partition == nullptr || !partition->reassigning()) return;
  auto& entry = ongoing.partitions.emplace_back();
  entry.partition_index = index;
  entry.replicas = partition->replicas.to_vector();
  entry.adding_replicas = partition->adding_replicas.to_vector();
  entry.removing_replicas = partition->removing_replicas.to_vector();
}

using Brokers = std::vector<base::BrokerId>;
using Reassigned = std::expected<std::optional<wire::PartitionChangeRecord>, ApiError>;

// Those of `brokers` that no running reassignment adds.
Brokers originals_among(const metadata::Replicas& brokers, const metadata::Partition& partition) {
  Brokers originals = brokers.to_vector();
  std::erase_if(originals, [&](auto broker) { return partition.adding_replicas.contains(broker); });
  return originals;
}

bool is_known_complete(const metadata::Partition& partition, base::BrokerId broker) {
  return partition.isr.contains(broker) || partition.eligible_leader_replicas.contains(broker) ||
         partition.last_known_elr.contains(broker);
}

// A target replaces the one of a running reassignment, and is measured against the replicas from
// before that: so a cancel still finds them.
Reassigned begin_reassignment(PartitionChange change, const metadata::Partition& partition,
                              const Brokers& target) {
  Brokers adding;
  for (const base::BrokerId broker : target) {
    if (!partition.replicas.contains(broker) || partition.adding_replicas.contains(broker)) {
      adding.push_back(broker);
    }
  }
  Brokers removing;
  for (const base::BrokerId broker : partition.replicas) {
    if (std::ranges::find(target, broker) != target.end()) continue;
    // One that has not caught up yet has nothing to wait for.
    if (partition.adding_replicas.contains(broker) && !is_known_complete(partition, broker))
      continue;
    removing.push_back(broker);
  }
  std::ranges::sort(adding);
  std::ranges::sort(removing);
  Brokers replicas = target;
  replicas.insert(replicas.end(), removing.begin(), removing.end());
  return change.replicas(std::move(replicas))
      .adding(std::move(adding))
      .removing(std::move(removing))
      .build();
}

// A cancel must leave neither the replicas nor the committed records in too few racks.
ApiError check_racks_after_cancel(const View& view, const metadata::Topic& topic,
                                  const metadata::Partition& partition) {
  const metadata::Minimum minimum = view.minimum(topic);
  ApiError error =
      check_racks(view, topic.name.view(), minimum, originals_among(partition.replicas, partition));
  const bool removes_copy = std::ranges::any_of(
      partition.adding_replicas, [&](auto broker) { return is_known_complete(partition, broker); });
  if (error.failed() || !removes_copy || base::planted(base::PlantedBug::kCancelLeavesOneRack))
    return error;
  const std::string shortage = metadata::rack_shortage(originals_among(partition.isr, partition),
                                                       metadata::racks_in(view.image()), minimum);
  if (shortage.empty()) return {};
  return {.code = wire::ErrorCode::kInvalidReplicaAssignment,
          .message = "The cancel would leave the in-sync replicas of a partition of topic " +
                     topic.name.value() + " " + shortage +
                     ". Wait until the former replicas are in sync, or lower that setting."};
}

Reassigned cancel_reassignment(const View& view, const metadata::Topic& topic,
                               base::PartitionIndex index, const metadata::Partition& partition) {
  if (!partition.reassigning()) {
    return std::unexpected(ApiError{.code = wire::ErrorCode::kNoReassignmentInProgress});
  }
  if (auto error = check_racks_after_cancel(view, topic, partition); error.failed()) {
    return std::unexpected(std::move(error));
  }
  Brokers replicas = originals_among(partition.replicas, partition);
  Brokers isr = originals_among(partition.isr, partition);
  PartitionChange change = change_of(view, topic, index, partition);
  if (view.unclean_election(topic)) change.election(Election::kUnclean);
  // An eligible replica in a failed directory may return with it. One that began anew has left the
  // ELR, but may still be the last leader, or the last member of the ISR.
  Brokers intact = replicas;
  std::erase_if(intact, [&](auto broker) {
    return !partition.eligible_leader_replicas.contains(broker) &&
           metadata::status_of(view.image(), partition, broker).records == metadata::Records::kLost;
  });
  const bool clean = std::ranges::any_of(
      intact, [&](auto broker) { return is_known_complete(partition, broker); });
  if (!clean) {
    if (!view.unclean_election(topic) || intact.empty()) {
      return refuse(wire::ErrorCode::kInvalidReplicaAssignment,
                    "Unable to revert partition assignment for " + topic.name.value() + ":" +
                        std::to_string(index.value()) +
                        " because it would require an unclean leader election.");
    }
    const auto active =
        std::ranges::find_if(intact, [&](auto broker) { return view.is_active(broker); });
    isr = {active == intact.end() ? intact.front() : *active};
  }
  return change.isr(std::move(isr)).replicas(std::move(replicas)).adding({}).removing({}).build();
}

Reassigned reassign(const View& view, const base::TopicName& name,
                    const wire::AlterPartitionReassignmentsRequest::ReassignablePartition& wanted,
                    bool may_change_factor) {
  const metadata::Topic* topic = view.image().topic(name.view());
  if (topic == nullptr) {
    return refuse(wire::ErrorCode::kUnknownTopicOrPartition,
                  "Unable to find a topic named " + name.value() + ".");
  }
  const base::PartitionIndex index = wanted.partition_index;
  const metadata::Partition* partition = topic->partitions.find(index);
  if (partition == nullptr) {
    return refuse(
        wire::ErrorCode::kUnknownTopicOrPartition,
        "Unable to find partition " + name.value() + ":" + std::to_string(index.value()) + ".");
  }
  if (!wanted.replicas) return cancel_reassignment(view, *topic, index, *partition);
  if (auto error = check_replicas(view, *wanted.replicas, partition->replicas); error.failed()) {
    return std::unexpected(std::move(error));
  }
  if (auto error = check_residency(view, name.view(), residency_of(view, *topic), *wanted.replicas);
      error.failed()) {
    return std::unexpected(std::move(error));
  }
  if (auto error = check_racks(view, name.view(), view.minimum(*topic), *wanted.replicas);
      error.failed()) {
    return std::unexpected(std::move(error));
  }
  const std::size_t factor = partition->replicas.size() - partition->adding_replicas.size();
  if (!may_change_factor && factor != wanted.replicas->size()) {
    return refuse(wire::ErrorCode::kInvalidReplicationFactor,
                  "The replication factor is changed from " + std::to_string(factor) + " to " +
                      std::to_string(wanted.replicas->size()));
  }
  return begin_reassignment(change_of(view, *topic, index, *partition), *partition,
                            *wanted.replicas);
}

}  // namespace

Decision<wire::AlterPartitionReassignmentsResponse> alter_reassignments(
    const View& view, const wire::AlterPartitionReassignmentsRequest& request) {
  Decision<wire::AlterPartitionReassignmentsResponse> decision;
  decision.response.error_message = std::nullopt;
  decision.response.allow_replication_factor_change = request.allow_replication_factor_change;
  // Each change is decided on the same state, so two of one partition would not fit together.
  std::map<std::pair<std::string_view, base::PartitionIndex>, int> named;
  for (const auto& topic : request.topics) {
    for (const auto& wanted : topic.partitions)
      ++named[{topic.name.view(), wanted.partition_index}];
  }
  for (const auto& topic : request.topics) {
    auto& results = decision.response.responses.emplace_back();
    results.name = topic.name;
    for (const auto& wanted : topic.partitions) {
      Reassigned change;
      if (named[{topic.name.view(), wanted.partition_index}] > 1) {
        change = refuse(wire::ErrorCode::kInvalidRequest,
                        "The request names this partition more than once.");
      } else if (decision.records.size() == kRecordsInDecisionMax) {
        change = refuse(wire::ErrorCode::kPolicyViolation,
                        "One request can reassign " + std::to_string(kRecordsInDecisionMax) +
                            " partitions: send the rest in another.");
      } else {
        change = reassign(view, topic.name, wanted, request.allow_replication_factor_change);
      }
      auto& result = results.partitions.emplace_back();
      result.partition_index = wanted.partition_index;
      result.error_code = change ? wire::ErrorCode::kNone : change.error().code;
      result.error_message = change ? std::nullopt : change.error().message;
      if (!change) continue;
      if (auto record = std::move(*change))
        decision.records.push_back(view.record(std::move(*record)));
    }
  }
  return decision;
}

Decision<wire::ListPartitionReassignmentsResponse> list_reassignments(
    const View& view, const wire::ListPartitionReassignmentsRequest& request) {
  Decision<wire::ListPartitionReassignmentsResponse> decision;
  decision.response.error_message = std::nullopt;
  const auto add = [&](Ongoing ongoing) {
    if (!ongoing.partitions.empty()) decision.response.topics.push_back(std::move(ongoing));
  };
  if (!request.topics) {
    for (const auto& [id, topic] : view.image().topics()) {
      Ongoing ongoing{.name = topic->name, .partitions = {}, .unknown_tags = {}};
      for (const auto& [index, partition] : topic->partitions) {
        add_if_reassigning(ongoing, index, &partition);
      }
      add(std::move(ongoing));
    }
    return decision;
  }
  for (const auto& wanted : *request.topics) {
    const metadata::Topic* topic = view.image().topic(wanted.name.view());
    if (topic == nullptr) continue;
    Ongoing ongoing{.name = topic->name, .partitions = {}, .unknown_tags = {}};
    for (const base::PartitionIndex index : wanted.partition_indexes) {
      add_if_reassigning(ongoing, index, topic->partitions.find(index));
    }
    add(std::move(ongoing));
  }
  return decision;
}

}  // namespace moldau::controller
