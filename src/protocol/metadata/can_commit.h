// The one predicate that says whether some replicas may commit a record. Leaders, the controller
// and the tools all ask it, because eligible leaders are safe only while they agree. Pure; any
// loop.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string_view>
#include <utility>

#include "base/ids.h"

namespace moldau::metadata {

// How many replicas there are, and in how many different racks and regions.
struct Spread {
  std::int32_t replicas = 0;
  std::int32_t racks = 0;
  std::int32_t regions = 0;

  friend bool operator==(const Spread&, const Spread&) = default;
};

// What a commit needs. For racks and regions, 1 is no rule: brokers without a rack meet it.
struct Minimum {
  std::int32_t replicas = 1;  // min.insync.replicas
  std::int32_t racks = 1;     // moldau.min.insync.racks
  std::int32_t regions = 1;   // moldau.min.insync.regions

  [[nodiscard]] constexpr bool has_rack_rule() const { return racks > 1 || regions > 1; }
  // The minimum of a partition with `count` replicas. Racks and regions are never capped.
  [[nodiscard]] constexpr Minimum capped_at(std::size_t count) const {
    return {std::cmp_less(count, replicas) ? static_cast<std::int32_t>(count) : replicas, racks,
            regions};
  }
  // The same racks and regions with any number of replicas.
  [[nodiscard]] constexpr Minimum racks_only() const { return {0, racks, regions}; }

  friend bool operator==(const Minimum&, const Minimum&) = default;
};

[[nodiscard]] constexpr bool can_commit(const Spread& members, const Minimum& minimum) {
  return members.replicas >= minimum.replicas && std::max(members.racks, 1) >= minimum.racks &&
         std::max(members.regions, 1) >= minimum.regions;
}

// A region is what stands before the slash of a rack, or all of it.
[[nodiscard]] constexpr std::string_view region_of(std::string_view rack) {
  return rack.substr(0, rack.find('/'));
}

// Returns a broker's whole broker.rack, or an empty view if it has none or is unknown.
using RackOf = std::function<std::string_view(base::BrokerId)>;

// A broker without a rack adds a replica, but no rack and no region. It does not allocate.
[[nodiscard]] Spread spread_of(std::span<const base::BrokerId> members, const RackOf& rack_of);

}  // namespace moldau::metadata
