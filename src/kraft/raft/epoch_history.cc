#include "raft/epoch_history.h"

#include <algorithm>

#include "wire/quorum_tags.h"

namespace moldau::raft {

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
  wire::EpochHistoryBody body;
  body.spans.reserve(history.size());
  for (const EpochSpan& span : history) {
    body.spans.push_back({.epoch = span.epoch,
                          .start = span.start,
                          .end = span.end,
                          .began = span.began.value_or(base::Timestamp(-1))});
  }
  const base::SharedBytes encoded =
      wire::epoch_history_body_tag(wire::kEpochHistoryTag, body).bytes;
  bytes.insert(bytes.end(), encoded.span().begin(), encoded.span().end());
}

EpochHistory decode_history(base::Bytes bytes) {
  if (bytes.empty()) return {};
  const base::Bytes kept = bytes.first(std::min(bytes.size(), kEpochSpansMax * kEpochSpanBytes));
  const auto body = wire::epoch_history_body_in(
      {{.tag = wire::kEpochHistoryTag, .bytes = base::SharedBytes::copy_of(kept)}},
      wire::kEpochHistoryTag);
  if (!body) return {};
  EpochHistory history;
  for (const auto& [epoch, start, end, began] : body->spans) {
    EpochSpan span{.epoch = epoch, .start = start, .end = end};
    if (began.value() >= 0) span.began = began;
    add_span(history, span, span.end);
  }
  return history;
}

}  // namespace moldau::raft
