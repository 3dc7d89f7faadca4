// CheckedSpans: the spans of one segment are neighbours in the map, in the order of their offsets.
#include "storage/internal/log/checked_spans.h"

#include <iterator>

namespace moldau::storage::internal {

std::uint64_t CheckedSpans::number_of(Segment& segment) {
  if (segment.checked_as == 0) segment.checked_as = ++last_number_;
  return segment.checked_as;
}

void CheckedSpans::add(Segment& segment, std::span<const CheckedSpan> spans, base::Instant now) {
  const std::uint64_t number = number_of(segment);
  for (const CheckedSpan& span : spans) {
    const auto after = spans_.lower_bound({number, span.from});
    if (after != spans_.end() && after->first.first == number && after->second.from < span.upto) {
      continue;
    }
    if (after != spans_.begin()) {
      const auto& [key, before] = *std::prev(after);
      if (key.first == number && before.upto > span.from) continue;
    }
    by_age_.emplace_back(now, spans_.emplace_hint(after, std::pair(number, span.from), span));
  }
  expire(now);
}

void CheckedSpans::expire(base::Instant now) {
  while (!by_age_.empty() &&
         (by_age_.size() > kSpansMax || now - by_age_.front().first >= kTrustedFor)) {
    spans_.erase(by_age_.front().second);
    by_age_.pop_front();
  }
}

std::optional<CheckedSpan> CheckedSpans::first_from(const Segment& segment,
                                                    base::Offset from) const {
  const auto found = spans_.lower_bound({segment.checked_as, from});
  if (found == spans_.end() || found->first.first != segment.checked_as) return std::nullopt;
  return found->second;
}

CheckedSpan CheckedSpans::extended(const Segment& segment, CheckedSpan first, base::Offset upto,
                                   std::size_t bytes_max) const {
  for (auto at = spans_.lower_bound({segment.checked_as, first.upto}); at != spans_.end(); ++at) {
    const auto& [key, next] = *at;
    const bool follows =
        key.first == segment.checked_as && next.position == first.position + first.bytes;
    if (!follows || next.upto > upto || first.bytes + next.bytes > bytes_max) break;
    first.upto = next.upto;
    first.bytes += next.bytes;
    first.single = false;
  }
  return first;
}

}  // namespace moldau::storage::internal
