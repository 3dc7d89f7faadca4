// What Storage and the stores tell each other about compaction: which log to take next.
#pragma once

#include <cstdint>

#include "storage/internal/cleaner/dirty_range.h"
#include "storage/internal/cleaner/log_cleaner.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {

struct DirtyLog {
  LogKey key;
  double ratio = 0;
};

}  // namespace moldau::storage::internal
