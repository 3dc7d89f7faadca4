// Disks that are behind the store come back by the steps of `moldau tier restore`, in place: each
// log goes on to the cut of the original's last backup, and the take-over gives the groups their
// offsets. Loop 0.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "backup/job.h"
#include "backup/old_cluster.h"
#include "backup/reports.h"
#include "backup/rules.h"
#include "tiering/original.h"

namespace moldau::backup {

struct WayBack {
  rt::Task<objects::Result<base::Offset>> end_for(Job* job,
                                                  tiering::Original::Resumption log) const;

  OldCluster old;  // without topics
  std::int32_t life = 0;
  std::string held_back;  // why a cluster with transactions has no cut, or an older one
  std::map<base::TopicId, wire::Cut::Topic> in_cut;
};

rt::Task<Outcome<WayBack>> find_way_back(Job* job, NewestBackup last);

// Before a take-over: names what does not reach the cut, and raises the groups' offsets. False when
// a job would repeat its transactions; an alarm says why. `reports` has each tiered partition.
rt::Task<Outcome<bool>> end_way_back(Job* job, const WayBack* way, const Rules* inherited,
                                     PartitionReports reports);

}  // namespace moldau::backup
