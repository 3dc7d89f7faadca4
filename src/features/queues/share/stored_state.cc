// Overlaps and truncation.
#include "share/stored_state.h"

#include <algorithm>
#include <set>
#include <utility>

namespace moldau::share {

std::vector<StoredRange> disjoint_ranges(const Stored& stored) {
  using Rank = std::pair<std::int16_t, State>;
  struct Edge {
    base::Offset at;
    bool opens;
    Rank rank;
  };
  std::vector<Edge> edges;
  for (const StoredRange& range : stored.ranges) {
    const base::Offset first = std::max(range.offsets.first, stored.start);
    if (first >= range.offsets.end) continue;
    edges.push_back({first, true, {range.count, range.state}});
    edges.push_back({range.offsets.end, false, {range.count, range.state}});
  }
  std::ranges::sort(edges, {}, &Edge::at);
  std::vector<StoredRange> ranges;
  std::multiset<Rank> open;
  base::Offset from = stored.start;
  for (const Edge& edge : edges) {
    if (!open.empty() && from < edge.at) {
      ranges.push_back({{from, edge.at}, open.rbegin()->second, open.rbegin()->first});
    }
    from = edge.at;
    if (edge.opens) {
      open.insert(edge.rank);
    } else {
      open.erase(open.find(edge.rank));
    }
  }
  return ranges;
}

std::optional<Stored> without_truncated(const Stored& stored, base::Offset epoch_end,
                                        base::Offset log_end) {
  // Without the mark the state may reach beyond its epoch rightly: an admin has set the start
  // offset, or Kafka's leader has gone on in a later epoch.
  const bool of_its_epoch = std::ranges::any_of(stored.ranges, &StoredRange::is_end_mark);
  const base::Offset end = of_its_epoch ? std::min(epoch_end, log_end) : log_end;
  bool truncated = stored.start > end;
  Stored kept{.start = std::min(stored.start, end), .complete = 0, .ranges = {}};
  for (StoredRange range : disjoint_ranges(stored)) {
    if (range.is_end_mark()) continue;
    truncated = truncated || range.offsets.end > end;
    range.offsets.end = std::min(range.offsets.end, end);
    if (range.offsets.size() > 0) kept.ranges.push_back(range);
  }
  if (!truncated) return std::nullopt;
  return kept;
}

}  // namespace moldau::share
