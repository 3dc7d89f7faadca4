#include "raft/epoch_history.h"

#include <algorithm>

#include "base/endian.h"

namespace moldau::raft {
namespace {

// Where the fields start, after the epoch.
constexpr std::size_t kSpanStart = 4;
constexpr std::size_t kSpanEnd = 12;
constexpr std::size_t kSpanBegan = 20;

}  // namespace

void add_span(EpochHistory& history, EpochSpan span, base::Offset limit) {
  span.end = std::min(span.end, limit);
  if (span.start < base::Offset(0) || span.start >= span.end) return;
  const auto at =
      std::ranges::lower_bound(history, span.epoch, std::ranges::less{}, &EpochSpan::epoch);
  if (at == history.end() || at->epoch != span.epoch) {
    history.insert(at, span);
    if (history.size() > kEpochSpansMax) history.erase(history.begin());
    return;
  }
  at->start = std::min(at->start, span.start);
  at->end = std::max(at->end, span.end);
  if (!at->began) at->began = span.began;
}

std::optional<base::Offset> find_conflict(const EpochHistory& ours, const EpochHistory& theirs) {
  for (const EpochSpan& own : ours) {
    for (const EpochSpan& other : theirs) {
      // Within one log, epochs grow with the offsets.
      if (other.epoch > own.epoch && other.start < own.end) return std::max(own.start, other.start);
      if (other.epoch < own.epoch && other.end > own.start) return own.start;
      if (other.epoch == own.epoch && own.began && other.began && own.began != other.began) {
        return own.start;
      }
    }
  }
  return std::nullopt;
}

void append_history(std::vector<std::byte>& bytes, const EpochHistory& history) {
  for (const EpochSpan& span : history) {
    bytes.resize(bytes.size() + kEpochSpanBytes);
    std::byte* const out = &bytes[bytes.size() - kEpochSpanBytes];
    base::store_be(out, span.epoch.value());
    base::store_be(out + kSpanStart, span.start.value());
    base::store_be(out + kSpanEnd, span.end.value());
    base::store_be(out + kSpanBegan, span.began.value_or(base::Timestamp(-1)).value());
  }
}

EpochHistory decode_history(base::Bytes bytes) {
  EpochHistory history;
  for (std::size_t i = 0; i < std::min(bytes.size() / kEpochSpanBytes, kEpochSpansMax); ++i) {
    const std::byte* const in = &bytes[i * kEpochSpanBytes];
    EpochSpan span{.epoch = base::LeaderEpoch(base::load_be<std::int32_t>(in)),
                   .start = base::Offset(base::load_be<std::int64_t>(in + kSpanStart)),
                   .end = base::Offset(base::load_be<std::int64_t>(in + kSpanEnd))};
    if (const auto began = base::load_be<std::int64_t>(in + kSpanBegan); began >= 0) {
      span.began = base::Timestamp(began);
    }
    add_span(history, span, span.end);
  }
  return history;
}

}  // namespace moldau::raft
