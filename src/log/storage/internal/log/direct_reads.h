// DirectReads decides which fetches read past the page cache: those of a segment's only reader,
// while producers write. Filling fresh pages would take the cores and the disk from the producers,
// for bytes that nobody reads again (docs/internals/decisions/0025-checked-once.md). It keeps no
// bytes, so a wrong guess changes only the speed. One loop.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>

#include "base/ids.h"
#include "base/time.h"
#include "rt/disk.h"

namespace moldau::storage {
struct LogStoreOptions;
struct ReadRequest;
}  // namespace moldau::storage

namespace moldau::storage::internal {

struct LogState;
struct Segment;

// What fetches have done with one segment.
struct SegmentReaders {
  base::Offset served_upto{0};
  base::Instant served_at;
  base::Instant cached_until;  // reads go through the page cache
  bool direct = false;         // the last large read did not
};

class DirectReads {
 public:
  // Each takes a thread and may take a buffer. Further readers use the page cache.
  static constexpr std::size_t kMax = 4;
  static constexpr base::Duration kBusyFor = std::chrono::milliseconds(200);
  static constexpr base::Duration kSharedFor = std::chrono::minutes(5);
  static constexpr base::Duration kDeclinedFor = std::chrono::seconds(10);

  // The loop is busy while its logs get `busy_bytes` in each kBusyFor.
  explicit DirectReads(std::size_t busy_bytes) : busy_bytes_(busy_bytes) {}

  void note_append(std::size_t bytes, base::Instant now);
  static void note_served(SegmentReaders& readers, base::Offset from, base::Offset upto,
                          base::Instant now);
  [[nodiscard]] bool suits(const SegmentReaders& readers, base::Offset from,
                           base::Instant now) const;

  void begin() { ++running_; }
  // Not `read`: the disk has declined.
  void end(SegmentReaders& readers, bool read, base::Instant now);

 private:
  std::size_t busy_bytes_;
  std::size_t appended_bytes_ = 0;
  base::Instant counted_from_;
  base::Instant busy_until_;
  std::size_t running_ = 0;
};

// Only a fetch does, and not when the operator leaves the page cache to the kernel.
[[nodiscard]] bool avoids_page_cache(const LogState& log, const Segment& segment, base::Offset from,
                                     const ReadRequest& request);
// A small read needs the kernel's read-ahead.
[[nodiscard]] std::size_t direct_read_bytes_min(const LogStoreOptions& options);
// Empty when the range is to be read through the page cache.
[[nodiscard]] rt::Task<base::SharedBytes> try_direct_read(LogState* log,
                                                          std::shared_ptr<Segment> segment,
                                                          rt::FileRange range, ReadRequest request);
// The request has got the segment's records below `upto`, in either way.
void note_disk_read(LogState& log, Segment& segment, const ReadRequest& request, base::Offset upto);

}  // namespace moldau::storage::internal
