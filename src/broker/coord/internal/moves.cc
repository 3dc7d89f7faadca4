// Moves committed offsets between two partitions of __consumer_offsets. Both steps may be repeated,
// so a move that a crash interrupts is simply made again.
#include <utility>

#include "base/assert.h"
#include "coord/group_coordinator.h"
#include "coord/group_partition.h"
#include "coord/internal/groups.h"
#include "coord/internal/idle_times.h"
#include "coord/internal/offsets.h"
#include "coord/internal/present_topic.h"
#include "coord/internal/shard.h"

namespace moldau::coord {
namespace {

bool is_served(const StoredGroup& group) { return group.type != GroupType::kShare; }

void adopt_moved(Shard& shard, Step& step, const MovedOffsets& moved) {
  if (shard.durable.group(moved.group) == nullptr && !moved.offsets.empty()) {
    // The group may have had members until now, however old its commits are.
    wire::GroupMetadataValue empty;
    empty.protocol.reset();
    empty.leader.reset();
    empty.current_state_timestamp = step.moment.wall;
    empty.unknown_tags = idle_times_of_new_group(step.moment);
    step.records.emplace_back(
        GroupRecord{.group = moved.group, .value = to_stored(std::move(empty))});
  }
  for (const auto& [at, value] : moved.offsets) {
    shard.copy_readers.doubt(moved.group, at);
    const CommittedOffset* own = present_offset(shard, moved.group, at.topic, at.partition);
    if (own != nullptr && own->commit_timestamp >= value.commit_timestamp) continue;
    step.records.emplace_back(
        OffsetRecord{.key = {.group = moved.group, .topic = at.topic, .partition = at.partition},
                     .value = value});
  }
  if (shard.durable.group(moved.group) == nullptr && !step.records.empty()) {
    step.sequels.emplace_back(GroupCreated{.group = moved.group});
  }
}

void forget_moved(Shard& shard, Step& step, const MovedOffsets& moved) {
  const StoredGroup* stored = shard.durable.group(moved.group);
  if (stored == nullptr) return;
  for (const auto& [at, value] : moved.offsets) {
    if (shard.durable.offsets(moved.group, at.topic, at.partition) == nullptr) continue;
    step.records.emplace_back(offset_tombstone(moved.group, at.topic, at.partition));
  }
  std::size_t count = 0;
  for (const auto& [topic, partitions] : shard.durable.entry(moved.group)->topics) {
    for (const auto& [partition, timeline] : partitions) {
      if (timeline.latest() != nullptr) ++count;
    }
  }
  if (count == step.records.size() && is_served(*stored)) {
    delete_group(shard, step, moved.group);
  }
}

wire::OffsetCommitValue value_to_move(const CommittedOffset& offset) {
  return {.offset = offset.offset,
          .leader_epoch = offset.leader_epoch,
          .metadata = offset.metadata,
          .commit_timestamp = offset.commit_timestamp,
          .expire_timestamp = offset.expire_timestamp,
          .topic_id = offset.topic_id,
          .unknown_tags = {}};
}

}  // namespace

Output GroupCoordinator::move(Token token, const MovedOffsets& moved, MoveStep move_step,
                              const Moment& moment) {
  Shard& shard = *shard_;
  ASSERT(shard.active);
  Step step(moment);
  wire::DeleteGroupsResponse response;
  response.results.emplace_back().group_id = moved.group;
  if (shard.appends.full()) {
    response.results.front().error_code = wire::ErrorCode::kCoordinatorNotAvailable;
    step.answers.push_back({.token = token, .response = std::move(response)});
  } else {
    (move_step == MoveStep::kAdopt ? adopt_moved : forget_moved)(shard, step, moved);
    step.held_back.push_back({.token = token, .response = std::move(response)});
  }
  return finish(shard, std::move(step));
}

std::vector<MovedOffsets> GroupCoordinator::misplaced(base::PartitionIndex own,
                                                      std::int32_t partitions) const {
  std::vector<MovedOffsets> found;
  for (const auto& [group, entry] : shard_->durable.groups()) {
    const StoredGroup* stored = entry.group.latest();
    if (stored == nullptr || partition_of_group(group, partitions) == own) continue;
    found.push_back({.group = group, .offsets = {}});
    for (const auto& [topic, timelines] : entry.topics) {
      for (const auto& [partition, timeline] : timelines) {
        const PartitionOffsets* offsets = timeline.latest();
        if (offsets == nullptr) continue;
        const std::optional<CommittedOffset>& committed = offsets->committed;
        if (!committed) continue;
        wire::OffsetCommitValue value = value_to_move(*committed);
        // The other coordinator may have loaded before the topic was created, so it needs the id.
        if (PresentTopic(*shard_, topic).is(value.topic_id))
          value.topic_id = *shard_->image->topic_names().find(topic.view());
        if (found.back().offsets.size() == kOffsetsInMoveMax) {
          found.push_back({.group = group, .offsets = {}});
        }
        found.back().offsets.emplace_back(
            base::TopicPartition{.topic = topic, .partition = partition}, std::move(value));
      }
    }
    // The records of other kinds of groups stay where they are.
    if (found.back().offsets.empty() && !is_served(*stored)) found.pop_back();
  }
  return found;
}

}  // namespace moldau::coord
