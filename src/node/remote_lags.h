// Asks another broker how far consumer groups lag in the partitions that it leads. The connection
// lasts for one reading, unless the caller keeps it. It runs on loop 0.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "client/channel.h"
#include "rt/stop.h"
#include "rt/task.h"

namespace moldau::broker {

class Broker;

// One scrape fetches at most this many batches from a broker to learn record timestamps. Groups
// that are far behind come first. The remaining timestamps are fetched in later scrapes.
inline constexpr std::size_t kRemoteLagFetchesMax = 64;

// A group's position in one partition. `time` is the timestamp of its oldest unread record, and may
// be known from the previous scrape.
struct LagPosition {
  std::size_t number = 0;  // The index of this entry in the list of committed offsets.
  std::size_t group = 0;   // The index of its group's first entry in that list.
  base::TopicIdPartition id;
  base::Offset committed;
  // The search for the oldest unread record starts here. From `committed` up to this offset there
  // are only transaction markers and aborted records.
  base::Offset from;
  // The offset of the oldest unread record; nullopt if the group has reached the end.
  std::optional<base::Offset> oldest;
  std::optional<base::Timestamp> time;
  // True if no transaction abort can remove the oldest unread record any more.
  bool settled = false;
  base::Offset start{0};               // The log start offset.
  base::Offset end = base::kNoOffset;  // The end offset; -1 if the partition is unavailable.
  // Nobody has asked for this lag, so it is not worth a download from tiered storage.
  bool unasked = false;
};

// Connections that last from one reading to the next, because each new one is a login in the audit
// trail. Their owner closes and joins them.
struct LeaderChannels {
  rt::StopToken token;  // ends a reading that is under way
  std::map<base::BrokerId, std::unique_ptr<client::Channel>> by_leader;
};

// Returns `standings`, updated with the offsets and timestamps that `leader` reports before the
// timeout. `kept` may be null.
rt::Task<std::vector<LagPosition>> look_at_leader(Broker* broker, base::BrokerId leader,
                                                  std::vector<LagPosition> standings,
                                                  LeaderChannels* kept);

}  // namespace moldau::broker
