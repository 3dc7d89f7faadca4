#include "links/common_batch.h"

#include <algorithm>

#include "links/continuity.h"
#include "record/piecewise_reader.h"

namespace moldau::links {
namespace {

// The rest of a longer range is passed over, so that a large table does not hold up its link.
constexpr int kFetchesInRangeMax = 16;
constexpr std::int64_t kRangeFetchBytesMax = 1 << 20;
constexpr std::int64_t kRangeBytesPerOffset = 1 << 10;

// Of two batches at the same offsets, the first record that compaction has left in both decides.
bool share_a_record(const record::BatchView& own, const record::BatchView& theirs) {
  record::CodecContexts own_contexts;
  record::CodecContexts their_contexts;
  auto ours = record::PiecewiseReader::open(own, own_contexts);
  auto others = record::PiecewiseReader::open(theirs, their_contexts);
  if (!ours || !others) return false;
  const auto same = [](std::optional<base::Bytes> one, std::optional<base::Bytes> other) {
    return one && other ? std::ranges::equal(*one, *other) : !one && !other;
  };
  record::RecordView other;
  for (record::RecordView one; ours->next(one).value_or(false);) {
    while (other.offset < one.offset) {
      if (!others->next(other).value_or(false)) return false;
    }
    if (other.offset != one.offset) continue;
    return one.timestamp == other.timestamp && same(one.key, other.key) &&
           same(one.value, other.value);
  }
  return false;
}

bool is_common_batch(const record::BatchView& own, const record::BatchView& theirs) {
  Mark mark = Mark::of(own.header());
  // Each cluster has its own epochs, and a producer may give all its records one time.
  mark.epoch = base::kNoLeaderEpoch;
  mark.time = base::kNoTimestamp;
  const Continuity found = judge_continuity(mark, {.batch = theirs.header()});
  return found == Continuity::kSameBatch ||
         (found == Continuity::kUntested && share_a_record(own, theirs));
}

}  // namespace

CommonBatchSearch::CommonBatchSearch(base::Offset start, base::Offset end)
    : start_(std::min(start, end)), end_(end), from_(end), upto_(end), cursor_(end) {
  widen();
}

void CommonBatchSearch::widen() {
  upto_ = from_;
  width_ = std::min(upto_ - start_, std::max<std::int64_t>(end_ - upto_, 1));
  cursor_ = from_ = upto_ - width_;
  fetches_ = 0;
}

std::optional<base::Offset> CommonBatchSearch::next() const {
  return cursor_ < upto_ ? std::optional(cursor_) : std::nullopt;
}

std::int32_t CommonBatchSearch::fetch_bytes() const {
  return static_cast<std::int32_t>(std::min(width_, kRangeFetchBytesMax / kRangeBytesPerOffset) *
                                   kRangeBytesPerOffset);
}

void CommonBatchSearch::take(const Batches& own, const Batches& theirs) {
  const auto end_of = [](const record::BatchView& batch) { return batch.header().next_offset(); };
  for (const record::BatchView& batch : own) {
    const base::Offset end = end_of(batch);
    if (end <= common_ || end > end_) continue;
    const auto there = std::ranges::lower_bound(theirs, end, {}, end_of);
    if (there != theirs.end() && is_common_batch(batch, *there)) common_ = end;
  }
  if (own.empty() || theirs.empty() || ++fetches_ == kFetchesInRangeMax) {
    cursor_ = upto_;
  } else {
    cursor_ = std::max({cursor_ + 1, std::min(end_of(own.back()), end_of(theirs.back())),
                        own.front().header().base_offset, theirs.front().header().base_offset});
  }
  if (cursor_ >= upto_ && common_ == base::Offset(0)) widen();
}

}  // namespace moldau::links
