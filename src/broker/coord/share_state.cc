#include "coord/share_state.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "base/number_text.h"
#include "coord/group_partition.h"

namespace moldau::coord {
namespace {

std::string share_key_text(std::string_view group, const base::Uuid& topic, std::int32_t index) {
  return std::string(group) + ":" + topic.to_string() + ":" + std::to_string(index);
}

}  // namespace

base::PartitionIndex partition_of_share_key(const SharePartitionKey& key, std::int32_t partitions) {
  return partition_of_group(
      base::GroupId(share_key_text(key.group.view(), key.topic.value(), key.partition.value())),
      partitions);
}

std::string canonical_share_key(std::string_view text) {
  const std::size_t second = text.rfind(':');
  if (second == std::string_view::npos) return {};
  const std::size_t first = text.substr(0, second).rfind(':');
  if (first == std::string_view::npos) return {};
  const std::string_view group = text.substr(0, first);
  const std::optional<base::Uuid> topic =
      base::Uuid::parse(text.substr(first + 1, second - first - 1));
  const auto index = base::parse_integer<std::int32_t>(text.substr(second + 1));
  const bool blank =
      std::ranges::all_of(group, [](char c) { return static_cast<unsigned char>(c) <= ' '; });
  if (blank || !topic || !index) return {};
  return share_key_text(group, *topic, *index);
}

std::vector<StateBatch> combine_batches(const std::vector<StateBatch>& batches,
                                        base::Offset start) {
  using Rank = std::pair<std::int16_t, std::int8_t>;  // delivery count, state
  struct Edge {
    std::int64_t at = 0;
    Rank rank;
    int change = 0;
  };
  std::vector<Edge> edges;
  edges.reserve(2 * batches.size());
  for (const StateBatch& batch : batches) {
    if (!batch.is_range() || batch.last < start) continue;
    const Rank rank(batch.delivery_count, batch.delivery_state);
    edges.push_back({.at = std::max(batch.first, start).value(), .rank = rank, .change = 1});
    edges.push_back({.at = batch.last.value() + 1, .rank = rank, .change = -1});
  }
  std::ranges::sort(edges, {}, &Edge::at);
  std::vector<StateBatch> combined;
  std::map<Rank, int> open;
  for (std::size_t i = 0; i + 1 < edges.size(); ++i) {
    const Edge& edge = edges[i];
    if ((open[edge.rank] += edge.change) == 0) open.erase(edge.rank);
    if (edges[i + 1].at == edge.at || open.empty()) continue;
    const auto [count, state] = open.rbegin()->first;
    const base::Offset last(edges[i + 1].at - 1);
    StateBatch* before = combined.empty() ? nullptr : &combined.back();
    if (before != nullptr && before->last.value() + 1 == edge.at &&
        before->delivery_count == count && before->delivery_state == state) {
      before->last = last;
    } else {
      combined.push_back({.first = base::Offset(edge.at),
                          .last = last,
                          .delivery_state = state,
                          .delivery_count = count});
    }
  }
  return combined;
}

}  // namespace moldau::coord
