#include "storage/internal/log/page_window.h"

#include <algorithm>
#include <utility>

namespace moldau::storage::internal {

void PageWindow::synced(const SegmentRef& segment, bool needed) {
  if (!bytes_max_.has_value()) return;
  const std::uint64_t upto = segment->synced / kStepBytes * kStepBytes;
  // What was there when the log was opened is not in the page cache for its writing.
  const std::uint64_t from = segment->windowed.value_or(upto);
  segment->windowed = std::max(from, upto);
  if (upto <= from) return;
  const Queued range{.segment = segment, .position = from, .length = upto - from};
  if (needed) {
    kept_.push_back(range);
    bytes_ += range.length;
  } else {
    unneeded_.push_back(range);
  }
}

void PageWindow::skip(Segment& segment, std::uint64_t upto) {
  segment.windowed = std::max(segment.windowed.value_or(0), upto / kStepBytes * kStepBytes);
}

PageWindow::Queued PageWindow::take_next() {
  std::deque<Queued>& queue = unneeded_.empty() ? kept_ : unneeded_;
  const Queued taken = queue.front();
  queue.pop_front();
  if (&queue == &kept_) bytes_ -= taken.length;
  return taken;
}

std::optional<PageRange> PageWindow::next() {
  while (has_next()) {
    const Queued oldest = take_next();
    SegmentRef segment = oldest.segment.lock();
    // A segment whose file was closed has not been used for long: the kernel's own order will do.
    if (segment == nullptr || segment->deleted || segment->file == nullptr) continue;
    return PageRange{
        .segment = std::move(segment), .position = oldest.position, .length = oldest.length};
  }
  return std::nullopt;
}

}  // namespace moldau::storage::internal
