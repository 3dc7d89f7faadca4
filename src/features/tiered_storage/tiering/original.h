// A cluster may run on an older copy of the disks of the cluster that wrote the store, its
// original. Through this interface a partition asks about that original before it takes records
// from the store. Any loop.
#pragma once

#include "base/ids.h"
#include "config/value.h"
#include "objects/store.h"
#include "rt/loop.h"
#include "rt/task.h"
#include "tier/manifest.h"

namespace moldau::tiering {

class Original {
 public:
  struct Topic {
    base::TopicId id;
    // The topic's settings in a manifest, which may be newer than those in a backup.
    config::Values written_with;
  };

  // Describes a local log that has fewer records than a manifest of the original.
  struct Resumption {
    base::TopicIdPartition id;
    tier::Manifest manifest;
    // Below this offset, the log has the manifest's batches.
    base::Offset from{0};
    bool in_transaction = false;
    // True if the log's disk was rolled back, although the cluster's era lacks no step and so does
    // not show it.
    bool unnoticed = false;
  };

  virtual ~Original() = default;

  // Fails while this cluster's older ACLs, users or settings would expose or delete the store's
  // newer records.
  virtual rt::Task<objects::Result<void>> check_rules(rt::Loop* loop, Topic topic) = 0;
  // Returns the offset up to which the log may take records from the store: as far as `moldau tier
  // restore` would, and at least to log.from. If an `unnoticed` log shows that the cluster was
  // rolled back, the call begins an era as a copy, and fails.
  virtual rt::Task<objects::Result<base::Offset>> end_for(rt::Loop* loop, Resumption log) = 0;
  // Returns whether this cluster's older settings may have deleted records from its disks that the
  // original has kept.
  virtual rt::Task<objects::Result<bool>> has_kept_more(rt::Loop* loop, Topic topic) = 0;
};

}  // namespace moldau::tiering
