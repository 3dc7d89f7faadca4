#include <algorithm>
#include <utility>

#include "controller/internal/decisions.h"
#include "metadata/replica_status.h"
#include "wire/log_end.h"
#include "wire/replication_tags.h"

namespace moldau::controller {
namespace {

using base::BrokerId;
using metadata::LeaderRecoveryState;
using metadata::Partition;
using wire::ErrorCode;
using PartitionData = wire::AlterPartitionRequest::PartitionData;
using BrokerState = wire::AlterPartitionRequest::BrokerState;

// Version 2 names the members, version 3 their epochs too.
std::vector<BrokerState> requested_isr(const PartitionData& data) {
  std::vector<BrokerState> isr = data.new_isr_with_epochs;
  for (const BrokerId broker : data.new_isr) {
    isr.push_back({.broker_id = broker, .broker_epoch = base::kNoBrokerEpoch, .unknown_tags = {}});
  }
  return isr;
}

bool is_valid_isr(const Partition& partition, const std::vector<BrokerState>& isr) {
  std::vector<BrokerId> seen;
  for (const auto& member : isr) {
    if (!partition.replicas.contains(member.broker_id)) return false;
    if (std::ranges::find(seen, member.broker_id) != seen.end()) return false;
    seen.push_back(member.broker_id);
  }
  // The leader is always in sync with itself.
  return std::ranges::find(seen, partition.leader) != seen.end();
}

bool is_eligible(const View& view, const BrokerState& member) {
  const auto* broker = view.image().broker(member.broker_id);
  if (broker == nullptr || !broker->active()) return false;
  return member.broker_epoch == base::kNoBrokerEpoch || member.broker_epoch == broker->epoch;
}

ErrorCode check_alteration(const View& view, BrokerId sender, const Partition* partition,
                           const PartitionData& data) {
  if (partition == nullptr) return ErrorCode::kUnknownTopicOrPartition;
  // A leader that knows more than we do has heard of a newer controller.
  if (data.leader_epoch > partition->leader_epoch) return ErrorCode::kNotController;
  if (data.partition_epoch > partition->partition_epoch) return ErrorCode::kNotController;
  if (data.leader_epoch < partition->leader_epoch) return ErrorCode::kFencedLeaderEpoch;
  if (sender != partition->leader) return ErrorCode::kInvalidRequest;
  if (data.partition_epoch < partition->partition_epoch) return ErrorCode::kInvalidUpdateVersion;
  const auto isr = requested_isr(data);
  if (!is_valid_isr(*partition, isr)) return ErrorCode::kInvalidRequest;
  if (data.leader_recovery_state < 0 || data.leader_recovery_state > 1) {
    return ErrorCode::kInvalidRequest;
  }
  const auto recovery = static_cast<LeaderRecoveryState>(data.leader_recovery_state);
  const bool recovering = recovery == LeaderRecoveryState::kRecovering;
  if (recovering && isr.size() > 1) return ErrorCode::kInvalidRequest;
  if (recovering && partition->leader_recovery_state == LeaderRecoveryState::kRecovered) {
    return ErrorCode::kInvalidRequest;
  }
  const bool eligible =
      std::ranges::all_of(isr, [&](const auto& member) { return is_eligible(view, member); });
  return eligible ? ErrorCode::kNone : ErrorCode::kIneligibleReplica;
}

// Whether a delayed copy of an ineligible request could succeed, once its brokers are unfenced.
bool may_become_eligible(const View& view, const PartitionData& data) {
  return std::ranges::all_of(requested_isr(data), [&](const BrokerState& member) {
    const auto* broker = view.image().broker(member.broker_id);
    return member.broker_epoch == base::kNoBrokerEpoch ||
           (broker != nullptr && member.broker_epoch == broker->epoch);
  });
}

// As it is, this record only raises the partition epoch.
wire::PartitionChangeRecord empty_change(const metadata::Topic& topic, base::PartitionIndex index) {
  wire::PartitionChangeRecord record;
  record.topic_id = topic.id;
  record.partition_id = index;
  return record;
}

// The leader has found that it lacks records of the successor, and has stopped committing. The
// members of its ISR have no more than it has, so none of them stays eligible if those records are
// committed. Otherwise they do: mostly the records are the tail of a crash, and the successor alone
// could still lose its disk or find it damaged.
std::optional<wire::PartitionChangeRecord> elect_successor(const View& view,
                                                           const metadata::Topic& topic,
                                                           base::PartitionIndex index,
                                                           const wire::Successor& successor) {
  const Partition& partition = *topic.partitions.find(index);
  const BrokerId id = successor.broker;
  // The leader wants its consumers to check their positions again, which a new epoch makes them do.
  if (id == partition.leader) {
    wire::PartitionChangeRecord record = empty_change(topic, index);
    record.leader = id;
    return record;
  }
  if (!partition.replicas.contains(id) || !view.is_active(id) ||
      view.image().broker(id)->epoch != successor.epoch) {
    return std::nullopt;
  }
  // The end of a move would remove replicas that may have more than the successor.
  Partition unmoved = partition;
  unmoved.adding_replicas = {};
  unmoved.removing_replicas = {};
  PartitionChange change = change_of(view, topic, index, unmoved);
  // The broker reports the directory again.
  if (metadata::is_offline(*view.image().broker(id), partition)) {
    change.directory(id, base::kDirectoryUnassigned);
  }
  if (successor.committed) change.unclean_shutdown(partition.isr.to_vector());
  return change.isr({id}).build();
}

wire::AlterPartitionResponse::PartitionData alter_one(const View& view, BrokerId sender,
                                                      const metadata::Topic& topic,
                                                      const PartitionData& data,
                                                      std::vector<metadata::Record>& records) {
  wire::AlterPartitionResponse::PartitionData answer;
  answer.partition_index = data.partition_index;
  const Partition* partition = topic.partitions.find(data.partition_index);
  answer.error_code = check_alteration(view, sender, partition, data);
  if (const auto successor = wire::successor_in(data.unknown_tags);
      successor && answer.error_code == ErrorCode::kNone) {
    auto record = elect_successor(view, topic, data.partition_index, *successor);
    answer.error_code = record ? ErrorCode::kNewLeaderElected : ErrorCode::kIneligibleReplica;
    // After the error the leader may commit again, so a delayed copy of the request has to fail.
    records.push_back(view.record(record.value_or(empty_change(topic, data.partition_index))));
    return answer;
  }
  if (answer.error_code == ErrorCode::kIneligibleReplica && may_become_eligible(view, data)) {
    // After this error the leader commits without the member, so the error has to be final.
    records.push_back(view.record(empty_change(topic, data.partition_index)));
  }
  if (answer.error_code != ErrorCode::kNone) return answer;
  PartitionChange change = change_of(view, topic, data.partition_index, *partition);
  if (view.unclean_election(topic)) change.election(Election::kUnclean);
  std::vector<BrokerId> isr;
  for (const auto& member : requested_isr(data)) isr.push_back(member.broker_id);
  change.isr(std::move(isr))
      .recovery_state(static_cast<LeaderRecoveryState>(data.leader_recovery_state));
  Partition next = *partition;
  if (auto record = change.build()) {
    if (auto merged = metadata::merge(*partition, *record)) next = *merged;
    const bool other_leader =
        record->leader != sender && record->leader != metadata::kNoLeaderChange;
    records.push_back(view.record(std::move(*record)));
    if (other_leader) {
      // The change completed a reassignment and took the leadership from the sender: it is done,
      // and the sender must look for the new leader.
      answer.error_code = ErrorCode::kNewLeaderElected;
      return answer;
    }
  }
  answer.leader_id = next.leader;
  answer.leader_epoch = next.leader_epoch;
  answer.isr = next.isr.to_vector();
  answer.leader_recovery_state = static_cast<std::int8_t>(next.leader_recovery_state);
  answer.partition_epoch = next.partition_epoch;
  return answer;
}

enum class ElectionType : std::uint8_t { kPreferred, kUnclean };

std::optional<wire::PartitionChangeRecord> nominate_withdrawn(const View& view,
                                                              const metadata::Topic& topic,
                                                              base::PartitionIndex index,
                                                              const Partition& partition) {
  for (const auto* replicas :
       {&partition.isr, &partition.eligible_leader_replicas, &partition.replicas}) {
    for (const BrokerId replica : *replicas) {
      if (auto record = nominate_if_withdrawn(view, topic, index, partition, replica))
        return record;
    }
  }
  return std::nullopt;
}

// Then no backup is known that an election without a comparison of logs could pass over.
bool has_only_new_disks(const View& view, const Partition& partition) {
  constexpr metadata::ReplicaStatus kRunsWithoutItsDisk{.records = metadata::Records::kLost,
                                                        .presence = metadata::Presence::kActive};
  if (partition.replicas.size() == 1 || !partition.eligible_leader_replicas.empty()) return false;
  return std::ranges::all_of(partition.replicas, [&](BrokerId replica) {
    return metadata::status_of(view.image(), partition, replica) == kRunsWithoutItsDisk &&
           partition.directory_of(replica) != base::kDirectoryLost;
  });
}

std::string why_none_is_elected(const View& view, const Partition& partition) {
  std::string text = "Eligible topic partition leaders are not available.";
  const bool has_lost = std::ranges::any_of(partition.replicas, [&](BrokerId replica) {
    const metadata::ReplicaStatus status = metadata::status_of(view.image(), partition, replica);
    return metadata::may_lead(status, Election::kDesignated).has_value();
  });
  if (has_lost) {
    text += " A replica is on an empty, restored or failed disk: run `moldau cluster elect`.";
  }
  return text;
}

ApiError elect_one(const View& view, const metadata::Topic* topic, std::string_view name,
                   base::PartitionIndex index, ElectionType type,
                   std::optional<BrokerId> designated, std::vector<metadata::Record>& records) {
  if (topic == nullptr) {
    return {.code = ErrorCode::kUnknownTopicOrPartition,
            .message = "No such topic as " + std::string(name)};
  }
  const Partition* partition = topic->partitions.find(index);
  if (partition == nullptr) {
    return {.code = ErrorCode::kUnknownTopicOrPartition,
            .message =
                "No such partition as " + std::string(name) + "-" + std::to_string(index.value())};
  }
  const bool unclean = type == ElectionType::kUnclean;
  if (unclean ? partition->has_leader() : partition->has_preferred_leader()) {
    return {.code = ErrorCode::kElectionNotNeeded,
            .message = "Leader election not needed for topic partition."};
  }
  if (unclean && !designated && has_only_new_disks(view, *partition)) {
    designated = partition->preferred_replica();
  }
  if (designated) return elect_designated(view, *topic, index, *designated, records);
  auto record = change_of(view, *topic, index, *partition)
                    .election(unclean ? Election::kRequested : Election::kPreferred)
                    .build();
  if (!record && unclean) record = nominate_withdrawn(view, *topic, index, *partition);
  if (!record) {
    if (unclean) {
      return {.code = ErrorCode::kEligibleLeadersNotAvailable,
              .message = why_none_is_elected(view, *partition)};
    }
    return {.code = ErrorCode::kPreferredLeaderNotAvailable,
            .message = "The preferred leader was not available."};
  }
  records.push_back(view.record(std::move(*record)));
  return {};
}

std::vector<base::TopicIdPartition> partitions_where(
    const View& view, const std::function<bool(const Partition&)>& wanted) {
  std::vector<base::TopicIdPartition> found;
  for (const auto& [topic_id, topic] : view.image().topics()) {
    for (const auto& [index, partition] : topic->partitions) {
      if (wanted(partition)) found.push_back({.topic_id = topic_id, .partition = index});
    }
  }
  return found;
}

void add_result(wire::ElectLeadersResponse::ReplicaElectionResult& results,
                base::PartitionIndex index, const ApiError& error) {
  wire::ElectLeadersResponse::PartitionResult result;
  result.partition_id = index;
  result.error_code = error.code;
  result.error_message = error.message;
  results.partition_result.push_back(std::move(result));
}

}  // namespace

std::optional<wire::PartitionChangeRecord> nominate_if_withdrawn(const View& view,
                                                                 const metadata::Topic& topic,
                                                                 base::PartitionIndex index,
                                                                 const Partition& partition,
                                                                 BrokerId replica) {
  const metadata::ReplicaStatus status = metadata::status_of(view.image(), partition, replica);
  if (metadata::may_lead(status, Election::kRequested) != metadata::Mandate::kNominated) {
    return std::nullopt;
  }
  wire::PartitionChangeRecord record = empty_change(topic, index);
  record.isr = std::vector{replica};
  if (!partition.eligible_leader_replicas.empty()) record.eligible_leader_replicas.emplace();
  record.leader_recovery_state = static_cast<std::int8_t>(LeaderRecoveryState::kRecovering);
  return record;
}

wire::ElectLeadersResponse refuse_election(const wire::ElectLeadersRequest& request, ErrorCode code,
                                           const std::optional<std::string>& message) {
  wire::ElectLeadersResponse response;
  response.error_code = code;
  if (!request.topic_partitions) return response;
  for (const auto& wanted : *request.topic_partitions) {
    auto& results = response.replica_election_results.emplace_back();
    results.topic = wanted.topic;
    for (const auto index : wanted.partitions) {
      add_result(results, index, {.code = code, .message = message});
    }
  }
  return response;
}

PartitionChange change_of(const View& view, const metadata::Topic& topic,
                          base::PartitionIndex index, const Partition& partition,
                          std::function<bool(BrokerId)> is_active) {
  PartitionChange::Rules rules{
      .whereabouts =
          [&view, is_active = std::move(is_active)](BrokerId broker,
                                                    const base::DirectoryId& directory) {
            metadata::ReplicaLocation found =
                metadata::location_of_replica(view.image(), broker, directory);
            if (is_active) found.active = is_active(broker);
            return found;
          },
      .default_directory = [&view](BrokerId broker) { return view.default_directory(broker); },
      .version = view.version(),
      .minimum = view.minimum(topic).capped_at(partition.replicas.size()),
      .rack_of = metadata::racks_in(view.image()),
      // An empty ISR is left from a time with ELR, and only its rules find a leader again.
      .elr_enabled = view.image().elr_enabled() || (partition.isr.empty() && view.version().elr())};
  return {partition, {.topic_id = topic.id, .partition = index}, std::move(rules)};
}

void move_leaders(const View& view, const Departure& departure,
                  const std::vector<base::TopicIdPartition>& partitions,
                  std::vector<metadata::Record>& records) {
  const auto is_active = [&](BrokerId broker) {
    if (broker == departure.removed) return false;
    return broker == departure.added || view.is_active(broker);
  };
  // Records are large to move. The broker's own follow these.
  constexpr std::size_t kRecordsBehind = 8;
  records.reserve(records.size() + partitions.size() + kRecordsBehind);
  for (const auto& id : partitions) {
    const metadata::Topic* topic = view.image().topic(id.topic_id);
    const Partition* partition = topic == nullptr ? nullptr : topic->partitions.find(id.partition);
    if (partition == nullptr) continue;
    PartitionChange change = change_of(view, *topic, id.partition, *partition, is_active);
    if (view.unclean_election(*topic)) change.election(Election::kUnclean);
    const BrokerId gone = departure.removed;
    if (departure.comeback && partition->replicas.contains(gone)) {
      const Kept kept = kept_after(*departure.comeback, partition->directory_of(gone),
                                   partition->replicas.size() > 1);
      if (kept != Kept::kAll) change.unclean_shutdown({gone});
      if (kept == Kept::kUnknown) change.directory(gone, base::kDirectoryLost);
    }
    std::vector<BrokerId> isr = partition->isr.to_vector();
    std::erase(isr, gone);
    if (auto record = change.isr(std::move(isr)).build()) {
      records.push_back(view.record(std::move(*record)));
    }
  }
}

void elect_missing_leaders(const View& view, const Departure& departure,
                           std::vector<metadata::Record>& records) {
  std::vector<base::TopicIdPartition> leaderless;
  for (const auto& [id, present] : view.state.without_leader) leaderless.push_back(id);
  move_leaders(view, departure, leaderless, records);
}

std::vector<base::TopicIdPartition> partitions_with_isr_member(const View& view, BrokerId broker) {
  return partitions_where(
      view, [&](const Partition& partition) { return partition.isr.contains(broker); });
}

std::vector<base::TopicIdPartition> partitions_with_replica(const View& view, BrokerId broker) {
  return partitions_where(
      view, [&](const Partition& partition) { return partition.replicas.contains(broker); });
}

std::vector<base::TopicIdPartition> partitions_with_candidate(const View& view, BrokerId broker) {
  return partitions_where(view, [&](const Partition& partition) {
    return partition.isr.contains(broker) || partition.eligible_leader_replicas.contains(broker) ||
           partition.last_known_elr.contains(broker);
  });
}

Decision<wire::AlterPartitionResponse> alter_partition(const View& view,
                                                       const wire::AlterPartitionRequest& request) {
  Decision<wire::AlterPartitionResponse> decision;
  const ApiError stale = view.check_broker_epoch(request.broker_id, request.broker_epoch);
  if (stale.failed()) {
    decision.response.error_code = stale.code;
    return decision;
  }
  for (const auto& of_topic : request.topics) {
    wire::AlterPartitionResponse::TopicData answer;
    answer.topic_id = of_topic.topic_id;
    const metadata::Topic* topic = view.image().topic(of_topic.topic_id);
    for (const auto& data : of_topic.partitions) {
      if (topic == nullptr) {
        wire::AlterPartitionResponse::PartitionData unknown;
        unknown.partition_index = data.partition_index;
        unknown.error_code = ErrorCode::kUnknownTopicId;
        answer.partitions.push_back(std::move(unknown));
        continue;
      }
      answer.partitions.push_back(
          alter_one(view, request.broker_id, *topic, data, decision.records));
    }
    decision.response.topics.push_back(std::move(answer));
  }
  return decision;
}

Decision<wire::ElectLeadersResponse> elect_leaders(const View& view,
                                                   const wire::ElectLeadersRequest& request) {
  Decision<wire::ElectLeadersResponse> decision;
  if (request.topic_partitions && request.topic_partitions->empty()) return decision;  // as Kafka
  const auto designated = request.election_type == wire::kDesignatedElection
                              ? wire::designated_leader_in(request.unknown_tags)
                              : std::nullopt;
  if (!designated && (request.election_type < 0 || request.election_type > 1)) {
    decision.response =
        refuse_election(request, ErrorCode::kInvalidRequest,
                        "Unknown election type " + std::to_string(request.election_type));
    return decision;
  }
  const auto type = request.election_type == 0 ? ElectionType::kPreferred : ElectionType::kUnclean;
  if (request.topic_partitions) {
    for (const auto& wanted : *request.topic_partitions) {
      wire::ElectLeadersResponse::ReplicaElectionResult results;
      results.topic = wanted.topic;
      const metadata::Topic* topic = view.image().topic(wanted.topic.view());
      for (const auto index : wanted.partitions) {
        add_result(
            results, index,
            elect_one(view, topic, wanted.topic.view(), index, type, designated, decision.records));
      }
      decision.response.replica_election_results.push_back(std::move(results));
    }
    return decision;
  }
  // All partitions: those that need no election are not named.
  for (const auto& [name, id] : view.image().topic_names()) {
    wire::ElectLeadersResponse::ReplicaElectionResult results;
    results.topic = base::TopicName(name);
    const metadata::Topic* topic = view.image().topic(id);
    for (const auto& [index, partition] : topic->partitions) {
      const ApiError error =
          elect_one(view, topic, name, index, type, designated, decision.records);
      if (error.code != ErrorCode::kElectionNotNeeded) add_result(results, index, error);
    }
    decision.response.replica_election_results.push_back(std::move(results));
  }
  return decision;
}

std::vector<metadata::Record> rebalance_leaders(const View& view, std::size_t count_max) {
  std::vector<metadata::Record> records;
  for (const auto& [id, present] : view.state.without_preferred_leader) {
    if (records.size() >= count_max) break;
    const metadata::Topic* topic = view.image().topic(id.topic_id);
    const Partition* partition = view.image().partition(id);
    if (topic == nullptr || partition == nullptr) continue;
    auto record =
        change_of(view, *topic, id.partition, *partition).election(Election::kPreferred).build();
    if (record) records.push_back(view.record(std::move(*record)));
  }
  return records;
}

std::vector<metadata::Record> elect_unclean_leaders(const View& view, std::size_t count_max) {
  std::vector<metadata::Record> records;
  for (const auto& [id, present] : view.state.without_leader) {
    if (records.size() >= count_max) break;
    const metadata::Topic* topic = view.image().topic(id.topic_id);
    if (topic == nullptr || !view.unclean_election(*topic)) continue;
    auto record = change_of(view, *topic, id.partition, *view.image().partition(id))
                      .election(Election::kUnclean)
                      .build();
    if (record) records.push_back(view.record(std::move(*record)));
  }
  return records;
}

}  // namespace moldau::controller
