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
#include "wire/tier_groups.h"

namespace moldau::backup {

struct StoredTopic {
  OldTopic topic;
  std::uint64_t bytes = 0;
  // The latest time at which the store had all stable records of one of the topic's partitions
  // (Manifest::synced).
  base::Timestamp synced{0};
  // The latest time of a sync or an upload in the topic's manifests, or 0 if they have none.
  base::Timestamp written{0};
  base::ProducerId highest_producer_id{-1};
  // The end offsets of the partitions that have a manifest, by partition index.
  std::map<std::size_t, base::Offset> ends = {};
  // The id of the cluster that has become the owner of the topic's objects in an earlier restore.
  // Empty if none has.
  std::string heir = {};
  // The backup's value of metadata::tier_switches(), a counter that rises when the topic's tiered
  // storage is turned off.
  std::int64_t switches = 0;
  std::optional<wire::Cut::Topic> in_cut = std::nullopt;
};

struct OldCluster {
  bool has_backup = false;
  // The backup of the metadata. It is empty unless `has_backup` is set.
  wire::TierBackup backup;
  // The topics that the job covers, sorted by name.
  std::vector<StoredTopic> topics;
  // The cut at which the restore ends: an end offset for each partition that splits no transaction.
  std::optional<wire::Cut> cut = std::nullopt;
  // The offsets to restore, with the old ids of the topics. kNoOffset stands for a partition's
  // start.
  std::vector<wire::TierGroups::Group> groups = {};

  [[nodiscard]] base::Timestamp cut_time() const { return cut ? cut->time : base::kNoTimestamp; }
};

// Reads the backup and the manifests of the requested cluster. Returns nullopt, with a finding that
// says why, if the request does not name exactly one cluster in the store.
rt::Task<Outcome<std::optional<OldCluster>>> read_old_cluster(Job* job);

}  // namespace moldau::backup
