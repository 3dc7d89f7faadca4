#include "storage/internal/log/recent_bytes.h"

#include <algorithm>
#include <utility>

namespace moldau::storage::internal {

std::size_t RecentBytes::budget(base::Instant now) {
  if (uncounted_ > bytes_max_ / kStepsInLimit) {
    const std::size_t bytes = std::exchange(uncounted_, 0);
    const std::uint64_t before = node_->added_bytes.fetch_add(bytes, std::memory_order_relaxed);
    steps_.push_back({.bytes = bytes, .of_node = before + bytes, .at = now});
    bytes_ += bytes;
  }
  while (!steps_.empty() && !is_recent(steps_.front(), now)) {
    bytes_ -= steps_.front().bytes;
    steps_.pop_front();
  }
  return std::min(bytes_ + uncounted_, bytes_max_);
}

// Of the oldest step.
bool RecentBytes::is_recent(const Step& step, base::Instant now) const {
  if (bytes_ - step.bytes >= bytes_max_) return false;
  return now - step.at < kAge ||
         node_->added_bytes.load(std::memory_order_relaxed) - step.of_node < node_->kept_bytes;
}

}  // namespace moldau::storage::internal
