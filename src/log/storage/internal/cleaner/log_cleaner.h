// LogCleaner compacts one log once. It reads the dirty part for its keys, then the log from its
// beginning, and writes what stays into new segments, several old ones into one as long as
// segment.bytes allows; each new segment takes the place of its old ones as soon as it is on the
// disk (segment_swap.h). Reading and writing go in chunks, the work on them runs off the loop, and
// what it reads and writes is kept below a rate. Appends, reads and retention go on; when the log
// is truncated, removed or closed meanwhile, the cleaner gives up, and what it has finished stays.
// The memory of a run is the offset map and a few chunks. The log's loop; one use. Source:
// storage/.../log/Cleaner.java (behaviour).
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/time.h"
#include "rt/disk.h"
#include "rt/task.h"
#include "storage/error.h"
#include "storage/internal/cleaner/batch_chunks.h"
#include "storage/internal/cleaner/compaction.h"
#include "storage/internal/cleaner/dirty_range.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

// What one cleaner may take of the node.
struct CleanerShare {
  std::size_t keys_max = 1;
  std::size_t chunk_bytes = std::size_t{256} << 10;
  // May change during a run; 0: no limit. Outlives it.
  const std::atomic<double>* bytes_per_second = nullptr;
};

class LogCleaner {
 public:
  LogCleaner(LogState& log, CleanerShare share, DirtyRange range);

  // False when it gave up.
  [[nodiscard]] rt::Task<Result<bool>> run();

 private:
  // The new segment of a group, while it is written.
  struct Output {
    SegmentRef segment;
    rt::FileRef file;
    std::uint64_t written_back = 0;
    std::vector<logstate::AbortedTxn> txns;
  };

  [[nodiscard]] rt::Task<Result<bool>> clean();
  [[nodiscard]] rt::Task<Result<bool>> mend_txn_index(Error cause);
  [[nodiscard]] bool gives_up() const;
  [[nodiscard]] rt::Task<Result<base::SharedBytes>> next_chunk(BatchChunks& chunks);
  [[nodiscard]] std::unexpected<Error> damaged(const Error& cause, std::uint64_t before) const;
  void count_read(std::size_t bytes);
  [[nodiscard]] rt::Task<> pace(std::size_t bytes);
  [[nodiscard]] CompactionRules rules() const;
  [[nodiscard]] Result<void> check_space(std::uint64_t bytes) const;
  rt::Task<> await_space(std::uint64_t bytes);
  [[nodiscard]] rt::Task<Result<void>> settle_old_segments();
  [[nodiscard]] rt::Task<Result<void>> find_keys();
  [[nodiscard]] rt::Task<Result<void>> add_aborted(base::Offset from, base::Offset upto);
  [[nodiscard]] std::vector<std::vector<SegmentRef>> groups() const;
  [[nodiscard]] rt::Task<Result<bool>> clean_group(std::vector<SegmentRef> group);
  rt::Task<> spare_needed_tombstones(base::SharedBytes batches);
  [[nodiscard]] rt::Task<Result<void>> clean_segment(SegmentRef segment, Output& output);
  [[nodiscard]] rt::Task<Result<void>> write(CleanedBatches cleaned, Output& output);
  [[nodiscard]] rt::Task<Result<void>> finish(const std::vector<SegmentRef>& group, Output& output);

  LogState* log_;
  CleanerShare share_;
  DirtyRange range_;
  base::Instant began_;
  base::Instant resumed_ = began_;
  base::Duration rest_{0};  // that is owed; below 0 after a late timer
  SegmentRef reading_;
  std::shared_ptr<Compaction> compaction_;
  std::uint64_t left_ = 0;     // bytes to read
  bool judge_failed_ = false;  // it is not asked again in this run
};

}  // namespace moldau::storage::internal
