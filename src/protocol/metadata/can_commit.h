// can_commit() is the one predicate that says whether a set of replicas may commit a record.
// Leaders, the controller and the tools all use it, because eligible leader replicas are safe only
// while all of them agree. The functions are pure, and run on any loop.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string_view>
#include <utility>

#include "base/ids.h"
#include "config/replication_floor.h"

namespace moldau::metadata {

// How many replicas there are, and in how many different racks and regions.
struct Spread {
  std::int32_t replicas = 0;
  std::int32_t racks = 0;
  std::int32_t regions = 0;

  friend bool operator==(const Spread&, const Spread&) = default;
};

// The replicas, racks and regions that a commit needs. A minimum of 1 rack or region is no
// restriction: brokers without a rack meet it.
struct Minimum {
  std::int32_t replicas = 1;  // min.insync.replicas
  std::int32_t racks = 1;     // moldau.min.insync.racks
  std::int32_t regions = 1;   // moldau.min.insync.regions
  // Nobody has set min.insync.replicas, so a partition with fewer than three replicas commits on
  // one.
  bool by_replicas = false;

  [[nodiscard]] constexpr bool has_rack_rule() const { return racks > 1 || regions > 1; }
  // Returns this minimum for a partition with `count` replicas. Only the number of replicas is
  // capped, never the racks or regions.
  [[nodiscard]] constexpr Minimum capped_at(std::size_t count) const {
    if (by_replicas && std::cmp_less(count, config::kSafeReplicas)) count = std::min(count, 1UZ);
    Minimum capped = *this;
    if (std::cmp_less(count, replicas)) capped.replicas = static_cast<std::int32_t>(count);
    return capped;
  }
  // Returns a minimum with the same racks and regions that any number of replicas meets.
  [[nodiscard]] constexpr Minimum racks_only() const { return {0, racks, regions}; }

  friend bool operator==(const Minimum&, const Minimum&) = default;
};

[[nodiscard]] constexpr bool can_commit(const Spread& members, const Minimum& minimum) {
  return members.replicas >= minimum.replicas && std::max(members.racks, 1) >= minimum.racks &&
         std::max(members.regions, 1) >= minimum.regions;
}

// Returns the region of a broker.rack: the part before the slash, or all of it if it has none.
[[nodiscard]] constexpr std::string_view region_of(std::string_view rack) {
  return rack.substr(0, rack.find('/'));
}

// Returns a broker's whole broker.rack, or an empty view if it has none or is unknown.
using RackOf = std::function<std::string_view(base::BrokerId)>;

// Counts the replicas, racks and regions of `members`, without allocating. A broker without a rack
// adds a replica, but no rack and no region.
[[nodiscard]] Spread spread_of(std::span<const base::BrokerId> members, const RackOf& rack_of);

}  // namespace moldau::metadata
