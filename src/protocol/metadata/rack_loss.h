// What the loss of one rack, or of one region, would do to the quorum and to a partition. The
// commands, the console and the metrics all judge by this. Pure; any loop.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "metadata/can_commit.h"

namespace moldau::metadata {

// A site is what fails as a whole.
enum class SiteKind : std::uint8_t { kRack, kRegion };

// The broker.rack of each node. It is empty where it is not known.
using NodeRacks = std::map<base::BrokerId, std::string>;
[[nodiscard]] RackOf racks_of_nodes(const NodeRacks& racks [[clang::lifetimebound]]);

// Each field names one such site, or is empty.
struct SiteRisks {
  std::string_view commits_alone;  // Acknowledged records could be lost with it.
  std::string_view needed_now;     // Writes would stop without it.
  std::string_view needed_always;  // They would stop even if every node were in sync.

  [[nodiscard]] bool none() const { return commits_alone.empty() && needed_now.empty(); }
};

class RackLoss {
 public:
  // `racks` has every broker and every voter. The results point into it.
  RackLoss(SiteKind kind, const NodeRacks& racks [[clang::lifetimebound]])
      : kind_(kind), racks_(&racks), rack_of_(racks_of_nodes(racks)) {}

  // False with fewer than two sites, or if a node's rack is unknown. If no rack has a slash, the
  // racks may be zones of one region, so there is no verdict on regions.
  [[nodiscard]] bool has_verdict() const;
  [[nodiscard]] std::string_view site_of(base::BrokerId node) const;

  [[nodiscard]] SiteRisks of_quorum(std::span<const base::BrokerId> voters,
                                    std::span<const base::BrokerId> keeping_up) const;
  // `isr` must be empty if the partition has no leader. `minimum` is the topic's.
  [[nodiscard]] SiteRisks of_partition(std::span<const base::BrokerId> replicas,
                                       std::span<const base::BrokerId> isr,
                                       const Minimum& minimum) const;

 private:
  SiteKind kind_;
  const NodeRacks* racks_;
  RackOf rack_of_;
};

// Whether `members` could commit without any one of them.
[[nodiscard]] bool can_lose_any_member(std::span<const base::BrokerId> members,
                                       const RackOf& rack_of, const Minimum& minimum);

}  // namespace moldau::metadata
