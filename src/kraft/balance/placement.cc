#include "balance/placement.h"

#include <algorithm>

#include "config/residency.h"

namespace moldau::balance {

BrokerIds PlacedPartition::target() const {
  BrokerIds ids = replicas;
  for (const base::BrokerId broker : removing) std::erase(ids, broker);
  return ids;
}

std::size_t leader_rank(const std::vector<std::string>& leader_racks,
                        const std::optional<std::string>& rack) {
  if (!rack || rack->empty()) return leader_racks.size();
  const std::string_view region = config::region_of_rack(rack);
  const auto listed = std::ranges::find_if(
      leader_racks, [&](const std::string& name) { return name == rack || name == region; });
  return static_cast<std::size_t>(listed - leader_racks.begin());
}

bool is_excluded(const std::vector<std::string>& patterns, std::string_view topic) {
  return std::ranges::any_of(patterns, [topic](std::string_view pattern) {
    return pattern.ends_with('*') ? topic.starts_with(pattern.substr(0, pattern.size() - 1))
                                  : topic == pattern;
  });
}

std::string broker_list(const BrokerIds& ids) {
  std::string text;
  for (const base::BrokerId id : ids) {
    text += (text.empty() ? "" : ",") + std::to_string(id.value());
  }
  return text;
}

}  // namespace moldau::balance
