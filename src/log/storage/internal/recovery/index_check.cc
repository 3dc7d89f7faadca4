#include "storage/internal/recovery/index_check.h"

#include <algorithm>
#include <utility>

namespace moldau::storage::internal {

void IndexCheck::pass(const ScannedBatch& batch) {
  const record::BatchHeader& header = batch.header;
  largest_ = std::max(largest_, header.max_timestamp);
  // Older versions of Apache Kafka note the last offset of several batches with the first of them.
  for (; next_offset_ < offsets_.size() &&
         std::cmp_less_equal(offsets_[next_offset_].position, batch.position);
       ++next_offset_) {
    const OffsetEntry& entry = offsets_[next_offset_];
    if (std::cmp_equal(entry.position, batch.position) &&
        base_ + entry.relative_offset >= header.last_offset()) {
      continue;
    }
    wrong_ = "offset " + std::to_string((base_ + entry.relative_offset).value()) +
             " is not at byte " + std::to_string(entry.position);
  }
  for (; next_time_ < times_.size() &&
         base_ + times_[next_time_].relative_offset <= header.last_offset();
       ++next_time_) {
    const TimeEntry& entry = times_[next_time_];
    if (entry.timestamp == header.max_timestamp.value()) continue;
    wrong_ = "offset " + std::to_string((base_ + entry.relative_offset).value()) +
             " is not of the time " + std::to_string(entry.timestamp);
  }
}

std::string IndexCheck::result(bool finished) const {
  if (skipped_) return {};
  if (!wrong_.empty()) return wrong_;
  if (next_offset_ < offsets_.size() || next_time_ < times_.size()) {
    return "it goes on behind the last batch";
  }
  const std::int64_t last = times_.empty() ? -1 : times_.back().timestamp;
  if (finished && largest_.value() > last) return "the latest time is missing";
  return {};
}

}  // namespace moldau::storage::internal
