// Reads what the store has of a cluster that is to be restored. Loop 0.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "backup/job.h"
#include "backup/restore_plan.h"
#include "wire/cut.h"
#include "wire/tier_backup.h"

namespace moldau::backup {

struct StoredTopic {
  OldTopic topic;
  std::uint64_t bytes = 0;
  base::Timestamp synced{0};   // of its newest manifest
  base::Timestamp written{0};  // the latest time in its manifests; 0 when they have none
  base::ProducerId highest_producer_id{-1};
  std::map<std::size_t, base::Offset> ends = {};  // of the partitions that have a manifest
  std::string heir = {};                          // a cluster that has taken it over
  std::int64_t switches = 0;                      // metadata::tier_switches() in the backup
  std::optional<wire::Cut::Topic> in_cut = std::nullopt;
};

struct OldCluster {
  bool has_backup = false;
  wire::TierBackup backup;                      // empty when there is none
  std::vector<StoredTopic> topics;              // that the job is about, by name
  std::optional<wire::Cut> cut = std::nullopt;  // at which the restore ends

  [[nodiscard]] base::Timestamp cut_time() const { return cut ? cut->time : base::kNoTimestamp; }
};

// Nothing when the request does not name exactly one cluster of the store; an alarm says why.
rt::Task<Outcome<std::optional<OldCluster>>> read_old_cluster(Job* job);

}  // namespace moldau::backup
