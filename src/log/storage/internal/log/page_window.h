// PageWindow decides how much of what a loop's logs have written stays in the page cache. A log
// that only grows takes a fresh page for each 4 KiB until all memory is page cache, and a fresh
// page costs several times the write into it; giving back what lies far behind keeps a stream in
// the same pages (docs/internals/decisions/0001-disk-backends.md has the figures). Only ranges that
// are on the disk are queued, oldest first, in whole steps of kStepBytes. What nobody needs, since
// readers of its log keep up with the tail cache or there are none, is given back at once; of the
// rest the oldest, beyond the budget. Readers further behind than that read from the disk. A hint
// only: what is given back twice, or dirty again after a truncation, does no harm. One loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>

#include "storage/internal/log/segment.h"

namespace moldau::storage::internal {

struct PageRange {
  SegmentRef segment;
  std::uint64_t position = 0;
  std::uint64_t length = 0;
};

class PageWindow {
 public:
  static constexpr std::uint64_t kStepBytes = std::uint64_t{1} << 20;

  // No budget: nothing is ever given back.
  explicit PageWindow(std::optional<std::size_t> bytes_max) : bytes_max_(bytes_max) {}

  // The segment is on the disk up to segment->synced. `needed`: a reader is behind the tail cache.
  void synced(const SegmentRef& segment, bool needed);
  // It has nothing in the page cache of what was written last, up to there.
  static void skip(Segment& segment, std::uint64_t upto);
  // The next range to give back. Segments that are gone are passed over: their pages went with
  // their files.
  [[nodiscard]] std::optional<PageRange> next();
  [[nodiscard]] bool has_next() const { return !unneeded_.empty() || over_budget(); }
  // What is kept.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  struct Queued {
    std::weak_ptr<Segment> segment;
    std::uint64_t position = 0;
    std::uint64_t length = 0;
  };

  [[nodiscard]] bool over_budget() const { return bytes_ > bytes_max_.value_or(0); }
  [[nodiscard]] Queued take_next();

  std::optional<std::size_t> bytes_max_;
  std::size_t bytes_ = 0;
  std::deque<Queued> kept_;
  std::deque<Queued> unneeded_;
};

}  // namespace moldau::storage::internal
