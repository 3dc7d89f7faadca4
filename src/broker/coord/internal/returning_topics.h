// A topic that this cluster has written before is promoted again. The members that have followed it
// to the other cluster are still in their groups here, until their sessions end. They must neither
// keep their own newer offsets out, nor stand in their own way when they return. One loop.
#pragma once

#include "base/ids.h"
#include "base/time.h"
#include "coord/internal/shard.h"

namespace moldau::coord {

// Whether a link's copy of an offset counts although the group has members here.
[[nodiscard]] bool returns_with_topic(const Shard& shard, const base::GroupId& group,
                                      const base::TopicPartition& partition, base::Offset copied);

// Members of the classic protocol return under other ids. Those that send no heartbeat soon go.
void doubt_members(Shard& shard, const base::GroupId& group, base::Instant now);

// A group that has committed nothing meanwhile gets no copy, and its static members must not be
// fenced either. Call it before the shard takes the `next` image.
void doubt_static_members(Shard& shard, const metadata::Image& next);

}  // namespace moldau::coord
