// Computes what the loss of one rack, or of one region, would do to the quorum and to a partition.
// The commands, the console and the metrics all use this. It is pure, and runs on any loop.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "metadata/can_commit.h"

namespace moldau::metadata {

// A "site" is a rack or a region: a group of nodes that can fail together.
enum class SiteKind : std::uint8_t { kRack, kRegion };

// Maps each node to its broker.rack, which is empty if it is not known.
using NodeRacks = std::map<base::BrokerId, std::string>;
[[nodiscard]] RackOf racks_of_nodes(const NodeRacks& racks [[clang::lifetimebound]]);

// Returns whether some rack has a slash, and the racks are in several regions.
[[nodiscard]] bool has_regions(const NodeRacks& racks);

// How many other replicas of a partition are in a broker's region, and in its rack. New topics and
// moves take the broker with the least Crowd: regions count first.
struct Crowd {
  int region = 0;  // It is 0 unless the brokers have regions.
  int rack = 0;
  auto operator<=>(const Crowd&) const = default;
};

// The racks or regions whose loss would do harm. Each field names one such site, or is empty.
struct SiteRisks {
  std::string_view commits_alone;  // Acknowledged records could be lost with this site.
  std::string_view needed_now;     // Writes would stop without this site.
  // Writes would stop without this site even if every node were in sync.
  std::string_view needed_always;

  [[nodiscard]] bool none() const { return commits_alone.empty() && needed_now.empty(); }
};

class RackLoss {
 public:
  // `racks` must list every broker and every voter. The results point into it.
  RackLoss(SiteKind kind, const NodeRacks& racks [[clang::lifetimebound]])
      : kind_(kind), racks_(&racks), rack_of_(racks_of_nodes(racks)) {}

  // Returns whether the loss of a site can be judged. It cannot with fewer than two sites, or if a
  // node's rack is unknown. If no rack has a slash, the racks may be zones of one region, so
  // regions cannot be judged.
  [[nodiscard]] bool has_verdict() const;
  [[nodiscard]] std::string_view site_of(base::BrokerId node) const;

  [[nodiscard]] SiteRisks of_quorum(std::span<const base::BrokerId> voters,
                                    std::span<const base::BrokerId> keeping_up) const;
  // Returns the sites on which a partition depends. `isr` must be empty if the partition has no
  // leader. `minimum` is the topic's minimum for a commit.
  [[nodiscard]] SiteRisks of_partition(std::span<const base::BrokerId> replicas,
                                       std::span<const base::BrokerId> isr,
                                       const Minimum& minimum) const;

 private:
  SiteKind kind_;
  const NodeRacks* racks_;
  RackOf rack_of_;
};

// Returns whether `members` could still commit after losing any one of them.
[[nodiscard]] bool can_lose_any_member(std::span<const base::BrokerId> members,
                                       const RackOf& rack_of, const Minimum& minimum);

}  // namespace moldau::metadata
