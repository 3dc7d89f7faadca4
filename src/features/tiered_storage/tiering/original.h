// What a partition asks about the cluster that has written the store, when its own cluster may run
// on an older copy of the disks. Any loop.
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
    config::Values written_with;  // the settings in a manifest, which may be newer than a backup
  };

  // A log that has less than a manifest of the original.
  struct Resumption {
    base::TopicIdPartition id;
    tier::Manifest manifest;
    base::Offset from{0};  // the log has the manifest's batches below it
    bool in_transaction = false;
    bool unnoticed = false;  // its disk has gone back, and lacks no step of the era
  };

  virtual ~Original() = default;

  // Fails while this cluster's older rules would expose or delete the store's newer records.
  virtual rt::Task<objects::Result<void>> check_rules(rt::Loop* loop, Topic topic) = 0;
  // How far it may go on: as far as `moldau tier restore` would, and at least to `from`. If an
  // unnoticed log shows that the cluster has gone back, it begins an era as a copy, and fails.
  virtual rt::Task<objects::Result<base::Offset>> end_for(rt::Loop* loop, Resumption log) = 0;
  // Whether older settings may have deleted from the disks what the original has kept.
  virtual rt::Task<objects::Result<bool>> has_kept_more(rt::Loop* loop, Topic topic) = 0;
};

}  // namespace moldau::tiering
