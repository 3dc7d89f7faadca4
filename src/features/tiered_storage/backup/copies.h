// Waiting for the leaders of tiered partitions: until they serve, and until their records are in
// the store. Loop 0.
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
  std::string name;  // of the partition
  // kNoOffset: the high watermark that its leader first reports.
  base::Offset offset = base::kNoOffset;
  PartitionReport last = {};
  bool of_groups = false;  // a partition of __consumer_offsets
};
using Goals = std::map<base::TopicIdPartition, Goal>;

enum class Reach : std::uint8_t { kServed, kStable, kCopied };

// Of the tiered topics that the job is about.
[[nodiscard]] Goals tiered_partitions(Job& job);

// Yields the partitions that have not reached their goal when none of them has moved for the job's
// patience. Those of a topic that is deleted meanwhile are taken out of the goals.
rt::Task<std::vector<base::TopicIdPartition>> await_goals(Job* job, Goals* goals, Reach reach);

// A clause about a partition that has not reached its goal.
[[nodiscard]] std::string why_behind(const Goal& goal);

}  // namespace moldau::backup
