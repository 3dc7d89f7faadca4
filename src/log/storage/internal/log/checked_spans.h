// CheckedSpans remembers which batches of a loop's segments had their checksums verified recently,
// and where they lie. While the page cache still has these batches, the next reader gets them from
// there without a copy and without another check. One loop.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <utility>

#include "base/ids.h"
#include "base/time.h"
#include "storage/internal/log/segment.h"

namespace moldau::storage::internal {

// A CheckedSpan is a run of complete batches that follow each other in a segment.
struct CheckedSpan {
  base::Offset from{0};  // a read from this offset begins with the span's first batch
  base::Offset upto{0};
  std::uint64_t position = 0;
  std::size_t bytes = 0;
  bool single = false;  // the span is exactly one batch
};

class CheckedSpans {
 public:
  // This many spans take 3 MB of memory, and cover at least 4 GB of large reads. The oldest are
  // dropped first.
  static constexpr std::size_t kSpansMax = std::size_t{1} << 15;
  // A span expires after this time, because another process may make the kernel drop the pages and
  // read them again from a damaged disk.
  static constexpr base::Duration kTrustedFor = std::chrono::minutes(5);

  // Returns the number that identifies the segment's present content. It is never 0, and changes
  // after forget().
  [[nodiscard]] std::uint64_t number_of(Segment& segment);
  // Adds the spans, except those that overlap a known one.
  void add(Segment& segment, std::span<const CheckedSpan> spans, base::Instant now);
  // Invalidates the segment's spans, because its bytes have changed or must be read from the disk
  // again.
  static void forget(Segment& segment) { segment.checked_as = 0; }
  void expire(base::Instant now);

  // Returns the first span that begins at or after `from`, if there is one.
  [[nodiscard]] std::optional<CheckedSpan> first_from(const Segment& segment,
                                                      base::Offset from) const;
  // Returns `first` merged with the spans that follow it without a gap, as far as the result stays
  // within `upto` and `bytes_max`.
  [[nodiscard]] CheckedSpan extended(const Segment& segment, CheckedSpan first, base::Offset upto,
                                     std::size_t bytes_max) const;
  [[nodiscard]] std::size_t size() const { return spans_.size(); }

 private:
  using Spans = std::map<std::pair<std::uint64_t, base::Offset>, CheckedSpan>;

  Spans spans_;  // by Segment::checked_as and first offset
  std::deque<std::pair<base::Instant, Spans::iterator>> by_age_;
  std::uint64_t last_number_ = 0;
};

}  // namespace moldau::storage::internal
