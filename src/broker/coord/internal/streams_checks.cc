#include "coord/internal/streams_checks.h"

#include <algorithm>
#include <set>
#include <string_view>

#include "base/result.h"
#include "coord/internal/consumer_group.h"

namespace moldau::coord {
namespace {

using StreamsBeatRequest = wire::StreamsGroupHeartbeatRequest;

std::unexpected<GroupError> invalid_streams_beat(std::string why) {
  return group_error(wire::ErrorCode::kInvalidRequest, std::move(why));
}

OrGroupError<void> check_joining(const StreamsBeatRequest& request) {
  if (request.rebalance_timeout_ms.count() == -1) {
    return invalid_streams_beat("RebalanceTimeoutMs must be provided in first request.");
  }
  for (const auto& [name, tasks] : {std::pair("ActiveTasks", &request.active_tasks),
                                    std::pair("StandbyTasks", &request.standby_tasks),
                                    std::pair("WarmupTasks", &request.warmup_tasks)}) {
    const auto& list = *tasks;
    if (list && list->empty()) continue;
    return invalid_streams_beat(std::string(name) + " must be empty when (re-)joining.");
  }
  if (!request.topology)
    return invalid_streams_beat("Topology must be non-null when (re-)joining.");
  for (const auto& part : request.topology->subtopologies) {
    for (const auto& topic : part.state_changelog_topics) {
      if (topic.partitions == 0) continue;
      return group_error(wire::ErrorCode::kStreamsInvalidTopology,
                         "Changelog topic " + topic.name.value() +
                             " must have an undefined partition count, but it is set to " +
                             std::to_string(topic.partitions) + ".");
    }
  }
  return {};
}

// Kafka cannot load the record of a member that has a tag twice.
OrGroupError<void> check_client_tags(const StreamsBeatRequest& request) {
  if (!request.client_tags) return {};
  std::set<std::string_view> keys;
  for (const auto& tag : *request.client_tags) {
    if (keys.insert(tag.key).second) continue;
    return invalid_streams_beat("ClientTags has the key " + tag.key + " twice.");
  }
  return {};
}

// What is said to be owned is copied, and a member cannot have more.
OrGroupError<void> check_task_counts(const StreamsBeatRequest& request) {
  std::size_t most = 0;
  for (const auto* tasks : {&request.active_tasks, &request.standby_tasks, &request.warmup_tasks}) {
    const auto& lists = *tasks;
    if (!lists) continue;
    std::size_t count = 0;
    for (const auto& list : *lists) count += std::max<std::size_t>(list.partitions.size(), 1);
    most = std::max(most, count);
  }
  if (request.task_offsets) most = std::max(most, request.task_offsets->size());
  if (request.task_end_offsets) most = std::max(most, request.task_end_offsets->size());
  if (most <= kStreamsPartitionsMax) return {};
  return invalid_streams_beat("The heartbeat lists " + std::to_string(most) +
                              " tasks, and a group has at most " +
                              std::to_string(kStreamsPartitionsMax) + ".");
}

}  // namespace

OrGroupError<void> check_form(const StreamsBeatRequest& request) {
  const auto has_regex = [](const auto& part) { return !part.source_topic_regex.empty(); };
  if (request.topology && std::ranges::any_of(request.topology->subtopologies, has_regex)) {
    return invalid_streams_beat("Regular expressions for source topics are not supported yet.");
  }
  if (is_blank(request.member_id)) return invalid_streams_beat("MemberId can't be empty.");
  if (is_blank(request.group_id.view())) return invalid_streams_beat("GroupId can't be empty.");
  if (request.instance_id && is_blank(*request.instance_id)) {
    return invalid_streams_beat("InstanceId can't be empty.");
  }
  if (request.rack_id && is_blank(*request.rack_id)) {
    return invalid_streams_beat("RackId can't be empty.");
  }
  const std::int32_t epoch = request.member_epoch;
  if (epoch == 0) TRY(check_joining(request));
  if (epoch == kAwayEpoch && !request.instance_id) {
    return invalid_streams_beat("InstanceId can't be null.");
  }
  if (epoch < kAwayEpoch) {
    return invalid_streams_beat("MemberEpoch is " + std::to_string(epoch) +
                                ", but must be greater than or equal to -2.");
  }
  if (request.active_tasks.has_value() != request.standby_tasks.has_value() ||
      request.active_tasks.has_value() != request.warmup_tasks.has_value()) {
    return invalid_streams_beat("If one task-type is non-null, all must be non-null.");
  }
  if (epoch != 0 && request.topology) {
    return invalid_streams_beat("Topology can only be provided when (re-)joining.");
  }
  TRY(check_client_tags(request));
  return check_task_counts(request);
}

OrGroupError<void> check_size(const Topology& topology) {
  const std::size_t bytes = encoded_size(topology, 0);
  const std::size_t parts = topology.subtopologies.size();
  if (bytes <= kTopologyBytesMax && parts <= kSubtopologiesMax) return {};
  return group_error(wire::ErrorCode::kStreamsInvalidTopology,
                     "The topology has " + std::to_string(parts) + " subtopologies in " +
                         std::to_string(bytes) + " bytes, and the limits are " +
                         std::to_string(kSubtopologiesMax) + " and " +
                         std::to_string(kTopologyBytesMax) +
                         ". Split the application, or use group.protocol=classic.");
}

OrGroupError<void> check_epoch(const HeldTasks& held, std::int32_t said, const TaskCopies* owned) {
  if (said == held.epoch) return {};
  if (said < held.epoch && said == held.previous_epoch && owned != nullptr &&
      std::ranges::includes(held.assigned, *owned)) {
    return {};
  }
  return group_error(wire::ErrorCode::kFencedMemberEpoch,
                     std::string("The streams group member has a ") +
                         (said > held.epoch ? "greater" : "smaller") + " member epoch (" +
                         std::to_string(said) + ") than the one known by the group coordinator (" +
                         std::to_string(held.epoch) +
                         "). The member must abandon all its partitions and rejoin.");
}

OrGroupError<void> check_tasks(const StreamsBeatRequest& request, const StreamsLayout& layout) {
  if (!layout.ready()) return {};
  for (const auto* tasks : {&request.active_tasks, &request.standby_tasks, &request.warmup_tasks}) {
    const auto& lists = *tasks;
    if (!lists) continue;
    for (const auto& list : *lists) {
      const std::string& id = list.subtopology_id;
      const auto part = layout.subtopologies.find(id);
      if (part == layout.subtopologies.end()) {
        return invalid_streams_beat("Subtopology " + id + " does not exist in the topology.");
      }
      for (const base::PartitionIndex partition : list.partitions) {
        if (partition.value() >= 0 && partition.value() < part->second.tasks) continue;
        return invalid_streams_beat("Task " + std::to_string(partition.value()) +
                                    " for subtopology " + id +
                                    " is invalid. Number of tasks for this subtopology: " +
                                    std::to_string(part->second.tasks));
      }
    }
  }
  return {};
}

OrGroupError<TaskOffsets> task_offsets_in(
    const std::vector<StreamsBeatRequest::TaskOffset>& listed) {
  TaskOffsets offsets;
  for (const auto& told : listed) {
    const TaskId task{.subtopology = std::make_shared<const std::string>(told.subtopology_id),
                      .partition = told.partition};
    if (offsets.emplace(task, told.offset).second) continue;
    return invalid_streams_beat("Task offsets contain a duplicate entry for subtopology " +
                                told.subtopology_id + " and partition " +
                                std::to_string(told.partition.value()) + ".");
  }
  return offsets;
}

}  // namespace moldau::coord
