// Waits for the leaders of tiered partitions: until they serve, or until their records are in the
// store. Loop 0.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "backup/job.h"
#include "backup/reports.h"
#include "base/ids.h"

namespace moldau::backup {

struct Goal {
  // The partition's name, for messages.
  std::string name;
  // The offset to reach. kNoOffset means the high watermark that the leader first reports.
  base::Offset offset = base::kNoOffset;
  PartitionReport last = {};
};
using Goals = std::map<base::TopicIdPartition, Goal>;

enum class Reach : std::uint8_t { kServed, kStable, kCopied };

// Returns a Goal, an offset to wait for, for each partition of the tiered topics that the job
// covers.
[[nodiscard]] Goals tiered_partitions(Job& job);

// Waits until each partition has reached its goal's offset, or until none has advanced for
// Job::patience(). `reach` selects the offset that must get there: the end offset that the leader
// serves, the last stable offset, or the end of the uploaded records. Returns the partitions that
// are still behind. Partitions of a topic that is deleted meanwhile are removed from `goals`.
rt::Task<std::vector<base::TopicIdPartition>> await_goals(Job* job, Goals* goals, Reach reach);

// Returns a clause that says why a partition has not reached its goal.
[[nodiscard]] std::string why_behind(const Goal& goal);

}  // namespace moldau::backup
