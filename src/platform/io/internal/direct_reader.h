// DirectReader reads with direct I/O, bypassing the page cache, into large pages that are reused.
// It declines where the page cache is the better way
// (docs/internals/decisions/0025-checked-once.md). Any thread that does not run a loop.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <sys/types.h>

#include "base/bytes.h"
#include "base/time.h"
#include "io/internal/direct_buffers.h"
#include "rt/disk.h"

namespace moldau::io::internal {

// Tracks whether a disk is fast enough for direct I/O, with which a second reader of the same data
// has to read it from the disk again. After kSlowReadsMax slow reads in a row, the disk counts as
// slow for kSlowFor. One fast read resets the count, since the slow ones may only have waited for a
// CPU core.
class ReadPace {
 public:
  static constexpr std::size_t kSlowReadsMax = 64;
  static constexpr base::Duration kSlowFor = std::chrono::minutes(5);

  void note(std::size_t bytes, base::Instant began, base::Instant ended);
  [[nodiscard]] bool is_slow(base::Instant now) const { return now < slow_until_; }

 private:
  std::size_t slow_reads_ = 0;  // the number of consecutive slow reads
  base::Instant slow_until_;
};

class DirectReader {
 public:
  explicit DirectReader(DirectBuffers& buffers) : buffers_(&buffers) {}

  // See rt::Disk::read_directly().
  [[nodiscard]] base::SharedBytes read(const rt::FileRange& range);

 private:
  [[nodiscard]] bool is_slow(dev_t device);
  [[nodiscard]] base::SharedBytes read_blocks(int direct, dev_t device, const rt::FileRange& range);

  DirectBuffers* buffers_;
  std::mutex mutex_;
  std::map<dev_t, ReadPace> paces_;
};

}  // namespace moldau::io::internal
