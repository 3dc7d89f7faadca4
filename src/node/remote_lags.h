// Asks another broker how far groups are behind in partitions that it leads. The connection lasts
// for one scrape of the metrics. Loop 0.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "rt/task.h"

namespace moldau::broker {

class Broker;

// The time of a record costs the fetch of its batch. Further times follow in later scrapes.
inline constexpr std::size_t kRemoteLagFetchesMax = 64;

// How a group stands in a partition; its record's time may be known from the last scrape.
struct LogStanding {
  std::size_t number = 0;  // of the listed offset
  base::TopicIdPartition id;
  base::Offset committed;
  base::Offset from;  // before it, from `committed` on, are only markers and aborted records
  std::optional<base::Offset> oldest;  // first record there that was not read; none: at the end
  std::optional<base::Timestamp> time;
  bool settled = false;                // no abort can take the oldest record away any more
  base::Offset start{0};               // of the log
  base::Offset end = base::kNoOffset;  // -1: the partition does not serve
};

// Fills in what the leader reports in time.
rt::Task<std::vector<LogStanding>> look_at_leader(Broker* broker, base::BrokerId leader,
                                                  std::vector<LogStanding> standings);

}  // namespace moldau::broker
