// The requests of a streams group, and its part in those about offsets. Checks come in Kafka's
// order. Pure; one loop. Source: GroupMetadataManager.java, GroupCoordinatorService.java,
// StreamsGroup.java (4.4).
#pragma once

#include <vector>

#include "coord/internal/step.h"
#include "coord/internal/streams_group.h"

namespace moldau::coord {

struct Shard;

void streams_heartbeat(Shard& shard, Step& step, const Caller& caller,
                       const wire::StreamsGroupHeartbeatRequest& request, MissingTopics& missing);

[[nodiscard]] wire::StreamsGroupDescribeResponse describe_streams_groups(
    const Shard& shard, const wire::StreamsGroupDescribeRequest& request);

// A commit may cross a heartbeat. An older epoch is good for the partitions of tasks that the
// member has run since then without a break.
template <class Commit>
[[nodiscard]] bool has_run_since(const StreamsGroup& group, const HeldTasks& held,
                                 const Commit& commit) {
  for (const auto& topic : commit.topics) {
    const SubtopologyId* reader = group.reader_of(topic.name.view());
    for (const auto& partition : topic.partitions) {
      if (reader == nullptr) return false;
      const TaskId task{.subtopology = *reader, .partition = partition.partition_index};
      const TaskCopy* copy = find_copy(held.assigned, TaskRole::kActive, task);
      if (copy == nullptr) copy = find_copy(held.revoking, TaskRole::kActive, task);
      if (copy == nullptr || copy->since_epoch > commit.generation_id_or_member_epoch) return false;
    }
  }
  return true;
}

}  // namespace moldau::coord
