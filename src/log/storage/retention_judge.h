// RetentionJudge lets a feature keep records beyond retention.ms. The leader asks it right before
// retention would delete them. The log's loop.
#pragma once

#include "base/ids.h"
#include "base/time.h"
#include "rt/task.h"

namespace moldau::storage {

class RetentionJudge {
 public:
  // Returns how much longer the partition's records below `end` stay; at most a thousand years.
  [[nodiscard]] virtual rt::Task<base::Milliseconds64> extension(base::TopicIdPartition partition,
                                                                 base::Offset end) const = 0;

 protected:
  ~RetentionJudge() = default;
};

}  // namespace moldau::storage
