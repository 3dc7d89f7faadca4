// What a partition asks about the cluster that has written the store, when its own cluster may run
// on an older copy of the disks. Any loop.
#pragma once

#include "base/ids.h"
#include "config/value.h"
#include "objects/store.h"
#include "rt/loop.h"
#include "rt/task.h"

namespace moldau::tiering {

class Original {
 public:
  struct Topic {
    base::TopicId id;
    config::Values written_with;  // the settings in a manifest, which may be newer than a backup
  };

  virtual ~Original() = default;

  // Fails while this cluster's older rules would expose or delete the store's newer records.
  virtual rt::Task<objects::Result<void>> check_rules(rt::Loop* loop, Topic topic) = 0;
  // Whether older settings may have deleted from the disks what the original has kept.
  virtual rt::Task<objects::Result<bool>> has_kept_more(rt::Loop* loop, Topic topic) = 0;
};

}  // namespace moldau::tiering
