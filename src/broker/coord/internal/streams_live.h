// The soft state of the streams groups, which is lost with the leadership: deadlines, what members
// have yet to hear, and what they have told that Kafka stores nowhere. One owner; one loop.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "coord/internal/live_consumers.h"
#include "coord/internal/memory.h"
#include "coord/internal/streams_assignor.h"
#include "coord/internal/streams_layout.h"

namespace moldau::coord {

struct ToldOffsets {
  TaskOffsets offsets;
  std::shared_ptr<const MemoryCharge> charge;
};

struct LiveStreamsMember : LiveConsumer {
  // The group's epoch of endpoints begins anew with each coordinator, so it cannot tell this.
  bool heard_endpoints = false;
  ToldOffsets task_offsets;
  ToldOffsets task_end_offsets;
};

struct LiveStreamsGroup {
  std::map<std::string, LiveStreamsMember, std::less<>> members;
  std::shared_ptr<const StreamsLayout> layout;  // null until the first heartbeat
  std::uint64_t topics_version = 0;             // against which the layout was last checked
  base::Instant assigns_from;                   // the end of the initial delay
  std::optional<std::string> shutdown_by;       // the member that asked for it first
  std::int32_t endpoints_epoch = 0;
  std::optional<wire::LastRebalance> last_rebalance;
  // The tasks of members that have left stay charged until the others have them.
  std::shared_ptr<const MemoryCharge> vacated;
  bool lacks_room = false;  // for its next target
  base::Instant queued = base::kNever;
};

using LiveStreamsGroups = LiveTable<LiveStreamsGroup>;

}  // namespace moldau::coord
