// ProcessStats is what the system knows of the process that a node runs in, for /metrics.
#pragma once

#include <cstdint>

#include "base/time.h"

namespace moldau::rt {

struct ProcessStats {
  base::Timestamp started{0};
  base::Duration cpu{0};
  base::Duration idle_poll{0};  // of that, what idle cores have polled away
  std::uint64_t resident_bytes = 0;
  std::uint64_t heap_used_bytes = 0;  // handed out by the allocator
  std::uint64_t heap_free_bytes = 0;  // that it keeps for the next ones
  std::uint64_t disk_read_bytes = 0;  // of the disks: what the page cache had is not counted
  std::uint64_t disk_written_bytes = 0;
  std::uint64_t open_files = 0;
  std::uint64_t open_files_max = 0;
};

}  // namespace moldau::rt
