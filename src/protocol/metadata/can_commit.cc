#include "metadata/can_commit.h"

namespace moldau::metadata {

Spread spread_of(std::span<const base::BrokerId> members, const RackOf& rack_of) {
  Spread spread{.replicas = static_cast<std::int32_t>(members.size())};
  for (std::size_t i = 0; i < members.size(); ++i) {
    const std::string_view rack = rack_of(members[i]);
    bool new_rack = !rack.empty();
    bool new_region = !region_of(rack).empty();
    for (std::size_t earlier = 0; earlier < i && new_rack; ++earlier) {
      const std::string_view other = rack_of(members[earlier]);
      new_rack = other != rack;
      new_region = new_region && region_of(other) != region_of(rack);
    }
    spread.racks += new_rack ? 1 : 0;
    spread.regions += new_region ? 1 : 0;
  }
  return spread;
}

}  // namespace moldau::metadata
