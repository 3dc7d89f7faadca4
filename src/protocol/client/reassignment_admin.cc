#include "client/reassignment_admin.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "client/attempts.h"
#include "client/internal/refusal.h"
#include "wire/alter_partition_reassignments_request.h"
#include "wire/alter_partition_reassignments_response.h"
#include "wire/elect_leaders_request.h"
#include "wire/elect_leaders_response.h"
#include "wire/list_partition_reassignments_request.h"
#include "wire/list_partition_reassignments_response.h"
#include "wire/log_end.h"
#include "wire/topic_entry.h"

namespace moldau::client {
namespace {

// A controller limits the records that one request may write.
constexpr std::size_t kPartitionsPerRequest = 1000;

template <class Response, class Request>
rt::Task<ClientResult<Response>> call_controller(Cluster* cluster, Request request) {
  for (Attempts attempts(*cluster);;) {
    auto response =
        CO_TRY(attempts.track(co_await cluster->call_any<Response>(request, attempts.deadline())));
    if (response.error_code == wire::ErrorCode::kNone) co_return response;
    attempts.note(wire::to_string(response.error_code));
    if (!wire::is_retriable(response.error_code) || !co_await attempts.pause()) {
      co_return std::unexpected(
          internal::refusal(std::string(Request::kName), response.error_code));
    }
  }
}

template <class Result>
PartitionError partition_error(const base::TopicPartition& partition, const Result& result) {
  return {
      .partition = partition,
      .error = internal::refusal(partition.to_string(), result.error_code, result.error_message)};
}

}  // namespace

rt::Task<ReassignmentAdmin::Rejected> ReassignmentAdmin::alter(
    std::vector<Reassignment> reassignments, bool keep_factor) {
  std::ranges::sort(reassignments, {}, &Reassignment::partition);
  std::vector<PartitionError> rejected;
  for (std::size_t at = 0; at < reassignments.size();) {
    wire::AlterPartitionReassignmentsRequest request;
    request.allow_replication_factor_change = !keep_factor;
    const std::size_t end = std::min(reassignments.size(), at + kPartitionsPerRequest);
    for (; at < end; ++at) {
      const auto& [id, replicas] = reassignments[at];
      wire::entry_of_topic(request.topics, id.topic)
          .partitions.push_back({.partition_index = id.partition, .replicas = replicas});
    }
    const auto response =
        CO_TRY(co_await call_controller<wire::AlterPartitionReassignmentsResponse>(
            cluster_, std::move(request)));
    for (const auto& topic : response.responses) {
      for (const auto& result : topic.partitions) {
        if (result.error_code == wire::ErrorCode::kNone ||
            result.error_code == wire::ErrorCode::kNoReassignmentInProgress) {
          continue;
        }
        rejected.push_back(partition_error({topic.name, result.partition_index}, result));
      }
    }
  }
  co_return rejected;
}

rt::Task<ClientResult<std::vector<OngoingReassignment>>> ReassignmentAdmin::list() {
  const auto response = CO_TRY(co_await call_controller<wire::ListPartitionReassignmentsResponse>(
      cluster_, wire::ListPartitionReassignmentsRequest()));
  std::vector<OngoingReassignment> ongoing;
  for (const auto& topic : response.topics) {
    for (const auto& partition : topic.partitions) {
      ongoing.push_back({.partition = {topic.name, partition.partition_index},
                         .replicas = partition.replicas,
                         .adding = partition.adding_replicas,
                         .removing = partition.removing_replicas});
    }
  }
  std::ranges::sort(ongoing, {}, &OngoingReassignment::partition);
  co_return ongoing;
}

rt::Task<ReassignmentAdmin::Rejected> ReassignmentAdmin::elect_leaders(
    std::vector<base::TopicPartition> partitions, std::optional<base::BrokerId> designated) {
  std::ranges::sort(partitions);
  std::vector<PartitionError> rejected;
  for (std::size_t at = 0; at < partitions.size();) {
    std::vector<wire::ElectLeadersRequest::TopicPartitions> topics;
    const std::size_t end = std::min(partitions.size(), at + kPartitionsPerRequest);
    for (; at < end; ++at) {
      const base::TopicPartition& id = partitions[at];
      wire::entry_of_topic(topics, id.topic).partitions.push_back(id.partition);
    }
    wire::ElectLeadersRequest request{.topic_partitions = std::move(topics)};
    if (designated) {
      request.election_type = wire::kDesignatedElection;
      request.unknown_tags.push_back(wire::designated_leader_tag(*designated));
    }
    const auto response =
        CO_TRY(co_await call_controller<wire::ElectLeadersResponse>(cluster_, std::move(request)));
    for (const auto& topic : response.replica_election_results) {
      for (const auto& result : topic.partition_result) {
        if (result.error_code == wire::ErrorCode::kNone ||
            (result.error_code == wire::ErrorCode::kElectionNotNeeded && !designated)) {
          continue;
        }
        rejected.push_back(partition_error({topic.topic, result.partition_id}, result));
      }
    }
  }
  co_return rejected;
}

}  // namespace moldau::client
