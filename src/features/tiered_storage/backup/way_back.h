// Brings a cluster whose disks are older than the store up to date in place, with the steps of
// `moldau tier restore`. Each log takes records from the store up to the cut (end offsets that
// split no transaction) in the original cluster's last backup. The groups get their offsets when
// the cluster becomes the store's owner (`--take-over`). Loop 0.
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

  // The original cluster's backup and cut. Its `topics` is empty.
  OldCluster old;
  std::int32_t life = 0;
  // Why a cluster with transactions has no cut, or only one that is older than its backup.
  std::string held_back;
  std::map<base::TopicId, wire::Cut::Topic> in_cut;
};

rt::Task<Outcome<WayBack>> find_way_back(Job* job, NewestBackup last);

// Prepares this cluster to become the store's owner. It reports the partitions that do not reach
// the cut of the original cluster's backup, and raises the groups' offsets to those of that backup.
// Returns false, with a finding that says why, if an application would repeat its transactions.
// `reports` must have each tiered partition.
rt::Task<Outcome<bool>> end_way_back(Job* job, const WayBack* way, const Rules* inherited,
                                     PartitionReports reports);

}  // namespace moldau::backup
