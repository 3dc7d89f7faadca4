// TombstoneJudge lets a feature keep tombstones beyond delete.retention.ms. Compaction asks it on
// each replica, right before it would purge them. The log's loop.
#pragma once

#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "rt/task.h"
#include "storage/error.h"

namespace moldau::storage {

class TombstoneJudge {
 public:
  // Returns for each key whether its tombstone in the partition is still needed. After an error all
  // tombstones stay, and a later run asks again.
  [[nodiscard]] virtual rt::Task<Result<std::vector<bool>>> needed(
      base::TopicPartition partition, std::vector<base::SharedBytes> keys) = 0;

 protected:
  ~TombstoneJudge() = default;
};

}  // namespace moldau::storage
