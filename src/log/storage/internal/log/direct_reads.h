// DirectReads decides which fetches bypass the page cache: those of a segment's only reader, while
// producers write. Filling fresh pages would take CPU and disk time from the producers, for bytes
// that nobody reads again (docs/internals/decisions/0025-checked-once.md). It keeps no bytes, so a
// wrong guess changes only the speed. One loop.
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

// The recent fetches from one segment, which show whether it has more than one reader.
struct SegmentReaders {
  base::Offset served_upto{0};
  base::Instant served_at;
  base::Instant cached_until;  // no direct reads before this time
  bool direct = false;         // the last large read bypassed the page cache
};

class DirectReads {
 public:
  // The limit on direct reads at a time. Each takes a thread and may take a buffer. Further readers
  // use the page cache.
  static constexpr std::size_t kMax = 4;
  static constexpr base::Duration kBusyFor = std::chrono::milliseconds(200);
  static constexpr base::Duration kSharedFor = std::chrono::minutes(5);
  static constexpr base::Duration kDeclinedFor = std::chrono::seconds(10);

  // The loop counts as busy while at least `busy_bytes` are appended to its logs in each kBusyFor.
  explicit DirectReads(std::size_t busy_bytes) : busy_bytes_(busy_bytes) {}

  void note_append(std::size_t bytes, base::Instant now);
  static void note_served(SegmentReaders& readers, base::Offset from, base::Offset upto,
                          base::Instant now);
  // Reports whether a fetch at `from` should bypass the page cache.
  [[nodiscard]] bool suits(const SegmentReaders& readers, base::Offset from,
                           base::Instant now) const;

  void begin() { ++running_; }
  // Ends a direct read. `read` is false if the disk declined it; the segment's readers then use the
  // page cache for kDeclinedFor.
  void end(SegmentReaders& readers, bool read, base::Instant now);

 private:
  std::size_t busy_bytes_;
  std::size_t appended_bytes_ = 0;
  base::Instant counted_from_;
  base::Instant busy_until_;
  std::size_t running_ = 0;
};

// Reports whether the request should bypass the page cache. Only a fetch does, and never when the
// operator leaves the page cache to the kernel.
[[nodiscard]] bool avoids_page_cache(const LogState& log, const Segment& segment, base::Offset from,
                                     const ReadRequest& request);
// Returns the size of the smallest direct read. A smaller read needs the kernel's read-ahead.
[[nodiscard]] std::size_t direct_read_bytes_min(const LogStoreOptions& options);
// Reads the range directly from the disk. Returns no bytes if the caller must read it through the
// page cache instead.
[[nodiscard]] rt::Task<base::SharedBytes> try_direct_read(LogState* log,
                                                          std::shared_ptr<Segment> segment,
                                                          rt::FileRange range, ReadRequest request);
// Records that the request got the segment's records below `upto`, directly or through the page
// cache.
void note_disk_read(LogState& log, Segment& segment, const ReadRequest& request, base::Offset upto);

}  // namespace moldau::storage::internal
