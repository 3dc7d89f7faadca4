// Handles consumer groups when a topic that this cluster wrote before is promoted here again (a
// failback). The members that followed the topic to the other cluster are still in their groups
// here, until their sessions expire. These stale members must not block the link's copy of their
// newer offsets, nor block the same consumers from rejoining. One loop.
#pragma once

#include "base/ids.h"
#include "base/time.h"
#include "coord/internal/shard.h"

namespace moldau::coord {

// Whether a committed offset that a cluster link has copied from another cluster is accepted
// although the group has members in this one. It is accepted while the topic is moving back to this
// cluster, unless it is below the group's offset here.
[[nodiscard]] bool returns_with_topic(const Shard& shard, const base::GroupId& group,
                                      const base::TopicPartition& partition, base::Offset copied);

// Shortens the sessions of a classic group's members, so that those which send no heartbeat soon
// expire. Consumers of the classic protocol return under new member ids.
void doubt_members(Shard& shard, const base::GroupId& group, base::Instant now);

// Flags as possibly stale the members of each classic group that has static members and subscribes
// to a topic whose CopiedTopic::step differs in the `next` image, as when the topic moves back to
// this cluster. Waiting for the link to copy an offset is not enough: a group that has committed
// nothing in the other cluster gets none, but its static members must not be fenced either. Call
// this before the shard takes the `next` image.
void doubt_static_members(Shard& shard, const metadata::Image& next);

}  // namespace moldau::coord
