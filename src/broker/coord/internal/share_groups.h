// Share groups, as the rest of the coordinator sees them. Pure; one loop. Source:
// GroupMetadataManager.java, GroupCoordinatorService.java (4.4); KIP-932.
#pragma once

#include <optional>
#include <string_view>

#include "coord/internal/consumer_group.h"
#include "coord/internal/step.h"

namespace moldau::coord {

struct Shard;

// The latest state; null unless it is a share group.
[[nodiscard]] const ConsumerGroup* share_group(const Shard& shard, const base::GroupId& id);
[[nodiscard]] inline std::string_view share_group_state(const ConsumerGroup& group) {
  return group.members().empty() ? "Empty" : "Stable";
}

void serve_share_group(Shard& shard, Step& step, const Caller& caller, const ShareRequest& request);
[[nodiscard]] wire::ShareGroupDescribeResponse describe_share_groups(
    const Shard& shard, const wire::ShareGroupDescribeRequest& request);
// The initialized partitions; nothing unless it is a share group.
[[nodiscard]] std::optional<Places> share_partitions(const Shard& shard, const base::GroupId& id);

// Gives each member of the records its deadline, and drops those of others.
void watch_share_members(Shard& shard, Step& step, const base::GroupId& id);
// Of the group that wakes first.
void run_share_timers(Shard& shard, Step& step);
// The records of a step will not be committed in time, so nobody does its work.
void abandon_share_work(Shard& shard, const SharesChanged& changed);

// These two add records without replaying them, so they may be called in a walk over the groups.
// The tombstones of a group without members, in the order in which Kafka can replay them.
void forget_share_group(Shard& shard, Step& step, const base::GroupId& id);
void forget_deleted_share_topics(const Shard& shard, Step& step, const base::GroupId& id);

}  // namespace moldau::coord
