// ClosedLog reads the batches of a log that nobody has opened, from its segments as they lie on the
// disk: nothing is recovered, cut or written. What a recovery would cut off is passed over, and so
// is damage, which the node's log names; what lies behind damage comes. A segment that compaction
// was about to put in place comes before those that it replaces, so that offsets may come twice.
// Memory: a few MiB, or one batch when that is larger. One loop.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "base/bytes.h"
#include "base/ids.h"
#include "rt/disk.h"
#include "rt/loop.h"
#include "rt/task.h"
#include "storage/error.h"

namespace moldau::storage {

namespace internal {
class BatchChunks;
struct SegmentBounds;
}  // namespace internal

class ClosedLog {
 public:
  // `path`: the log's directory. `durable`: all below was on the disk, as far as anybody has noted.
  [[nodiscard]] static rt::Task<Result<std::unique_ptr<ClosedLog>>> open(rt::Loop& loop,
                                                                         std::string path,
                                                                         base::Offset durable);
  ~ClosedLog();

  // The next batches, whole and with right checksums; empty at the end.
  [[nodiscard]] rt::Task<Result<base::SharedBytes>> next();

 private:
  struct SegmentFile {
    std::string path;
    base::Offset base{0};
  };
  // Whole batches, one after the other.
  struct Part {
    rt::FileRef file;
    std::uint64_t from = 0;
    std::uint64_t upto = 0;
  };
  explicit ClosedLog(rt::Loop& loop, base::Offset durable);
  [[nodiscard]] rt::Task<Result<void>> open_segment(SegmentFile segment);
  [[nodiscard]] rt::Task<Result<void>> find_parts(rt::FileRef file, internal::SegmentBounds bounds);

  rt::Loop* loop_;
  base::Offset durable_;
  std::deque<SegmentFile> segments_;  // that are still to come
  std::deque<Part> parts_;            // of the one before them
  std::unique_ptr<internal::BatchChunks> chunks_;
};

}  // namespace moldau::storage
