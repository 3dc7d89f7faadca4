// IndexShare is what the key indexes of one loop share, and the limits on all of them together.
#pragma once

#include <algorithm>
#include <cstddef>

#include "record/compression.h"
#include "rt/loop.h"
#include "rt/sync.h"

namespace moldau::lookup {

// Entries in memory, of 24 to 32 bytes. A loop's indexes share the first, within the other two.
// In a small container the first and the last shrink alike.
inline constexpr std::size_t kLoopEntriesMax = std::size_t{512} << 10;
inline constexpr std::size_t kTableEntriesMax = std::size_t{128} << 10;
inline constexpr std::size_t kTableEntriesMin = 1024;
inline constexpr std::size_t kTableEntryBytes = 32;
// Full tables of one index that wait for their files; then the index waits for them.
inline constexpr std::size_t kSealedTablesMax = 2;
// The filters and fences of a loop's runs. Further runs are searched on the disk.
inline constexpr std::size_t kLoopFilterBytesMax = std::size_t{256} << 20;
// Further ones are opened for each read.
inline constexpr std::size_t kOpenRunsMax = 512;
inline constexpr std::size_t kIndexReadsMax = 16;
inline constexpr std::size_t kIndexStepsMin = 4;
inline constexpr std::size_t kIndexMergesMax = 2;
inline constexpr std::size_t kIndexDownloadsMax = 4;

// Of one loop; less in a small container.
struct IndexLimits {
  std::size_t entries_max = kLoopEntriesMax;
  std::size_t filter_bytes_max = kLoopFilterBytesMax;
};

struct IndexShare {
  explicit IndexShare(rt::Loop& on, IndexLimits most = {})
      : loop(&on),
        limits(most),
        reads(on, kIndexReadsMax),
        merges(on, kIndexMergesMax),
        steps(on, std::max(kIndexReadsMax * most.entries_max / kLoopEntriesMax, kIndexStepsMin)),
        downloads(on, kIndexDownloadsMax) {}

  rt::Loop* loop;
  IndexLimits limits;
  rt::Semaphore reads;   // of logs, for their keys
  rt::Semaphore merges;  // and rebuilds after compaction
  // Of indexes that take in a piece of their log, which may be far more than their tables hold.
  rt::Semaphore steps;
  // The same for pieces in tiered storage, so that a slow store holds up no other index.
  rt::Semaphore downloads;
  record::CodecContexts contexts;
  std::size_t indexes = 0;
  std::size_t open_files = 0;
  std::size_t filter_bytes = 0;
  std::size_t sealed_entries = 0;
};

}  // namespace moldau::lookup
