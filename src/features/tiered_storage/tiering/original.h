// A cluster may have been started from an older copy of the disks of the cluster that wrote the
// object store, which is called its original. Before a partition of such a cluster takes the newer
// records from the store, it asks through this interface whether and how far it may. Any loop.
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
    // The topic's settings as a manifest records them. They may be newer than those in the store's
    // backup of the original's metadata.
    config::Values written_with;
  };

  // Describes a local log that has fewer records than a manifest of the original.
  struct Resumption {
    base::TopicIdPartition id;
    tier::Manifest manifest;
    // Below this offset, the log and the manifest have the same batches.
    base::Offset from{0};
    bool in_transaction = false;
    // True if the log's disk was rolled back to an earlier state, although the cluster's check for
    // restored disks (docs/internals/eras.md) has not detected that.
    bool unnoticed = false;
  };

  virtual ~Original() = default;

  // Fails while this cluster's ACLs, users or settings, which are older than the original's, would
  // expose or delete the newer records in the store.
  virtual rt::Task<objects::Result<void>> check_rules(rt::Loop* loop, Topic topic) = 0;
  // Returns the offset up to which the log may take records from the store: as far as `moldau tier
  // restore` would, and at least to log.from. If an `unnoticed` log shows that the whole cluster
  // was rolled back, the call fails, after recording in the metadata that this cluster runs on
  // copied disks and so may only read the store (docs/internals/eras.md).
  virtual rt::Task<objects::Result<base::Offset>> end_for(rt::Loop* loop, Resumption log) = 0;
  // Returns whether this cluster's older settings may have deleted records from its disks that the
  // original has kept.
  virtual rt::Task<objects::Result<bool>> has_kept_more(rt::Loop* loop, Topic topic) = 0;
};

}  // namespace moldau::tiering
