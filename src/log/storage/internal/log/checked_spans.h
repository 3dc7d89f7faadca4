// CheckedSpans remembers which batches of a loop's segments had their checksums checked lately, and
// where they lie. While the page cache still has them, the next reader gets them from there without
// a copy and without another check. One loop.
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

// Whole batches that follow each other in a segment.
struct CheckedSpan {
  base::Offset from{0};  // a read from here begins with its first batch
  base::Offset upto{0};
  std::uint64_t position = 0;
  std::size_t bytes = 0;
  bool single = false;  // it is one batch
};

class CheckedSpans {
 public:
  // 3 MB of memory for at least 4 GB of large reads. The oldest go first.
  static constexpr std::size_t kSpansMax = std::size_t{1} << 15;
  // Another process may make the kernel drop the pages and read them again from a damaged disk.
  static constexpr base::Duration kTrustedFor = std::chrono::minutes(5);

  // Never 0. It is another one after forget().
  [[nodiscard]] std::uint64_t number_of(Segment& segment);
  // Leaves out those that overlap what is known.
  void add(Segment& segment, std::span<const CheckedSpan> spans, base::Instant now);
  // The segment's bytes have changed, or have to be read from the disk again.
  static void forget(Segment& segment) { segment.checked_as = 0; }
  void expire(base::Instant now);

  // The first span that begins at `from` or behind it.
  [[nodiscard]] std::optional<CheckedSpan> first_from(const Segment& segment,
                                                      base::Offset from) const;
  // `first` and the spans that follow it without a gap, as one, within both limits.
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
