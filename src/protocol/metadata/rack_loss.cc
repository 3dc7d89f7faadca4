#include "metadata/rack_loss.h"

#include <algorithm>
#include <set>
#include <vector>

#include "metadata/rack_rules.h"

namespace moldau::metadata {

RackOf racks_of_nodes(const NodeRacks& racks) {
  return [&racks](base::BrokerId id) {
    const auto found = racks.find(id);
    return found == racks.end() ? std::string_view() : std::string_view(found->second);
  };
}

bool has_regions(const NodeRacks& racks) {
  std::set<std::string_view> regions;
  bool named = false;
  for (const auto& [id, rack] : racks) {
    if (!rack.empty()) regions.insert(region_of(rack));
    named = named || rack.contains('/');
  }
  return named && regions.size() > 1;
}

bool RackLoss::has_verdict() const {
  std::set<std::string_view> sites;
  bool named = kind_ == SiteKind::kRack;
  for (const auto& [id, rack] : *racks_) {
    sites.insert(site_of(id));
    named = named || rack.contains('/');
  }
  return named && sites.size() > 1 && !sites.contains("");
}

std::string_view RackLoss::site_of(base::BrokerId node) const {
  return kind_ == SiteKind::kRack ? rack_of_(node) : region_of(rack_of_(node));
}

SiteRisks RackLoss::of_quorum(std::span<const base::BrokerId> voters,
                              std::span<const base::BrokerId> keeping_up) const {
  const auto majority = static_cast<std::int32_t>(voters.size() / 2 + 1);
  return of_partition(voters, keeping_up, {.replicas = majority});
}

SiteRisks RackLoss::of_partition(std::span<const base::BrokerId> replicas,
                                 std::span<const base::BrokerId> isr,
                                 const Minimum& minimum) const {
  const Minimum capped = minimum.capped_at(replicas.size());
  SiteRisks risks;
  std::vector<base::BrokerId> part;
  for (const base::BrokerId replica : replicas) {
    const std::string_view site = site_of(replica);
    if (site.empty()) continue;
    const auto commits = [&](std::span<const base::BrokerId> members, bool inside) {
      part.assign(members.begin(), members.end());
      std::erase_if(part, [&](base::BrokerId id) { return (site_of(id) == site) != inside; });
      return can_commit(spread_of(part, rack_of_), capped);
    };
    // All of the site's replicas count: they can catch up, and the ISR can then shrink to them.
    // A site in the ISR is named first, since one outside of it may be lost already.
    const bool in_isr = std::ranges::find(isr, replica) != isr.end();
    if ((in_isr || risks.commits_alone.empty()) && commits(replicas, true)) {
      risks.commits_alone = site;
    }
    if (commits(isr, false)) continue;
    risks.needed_now = site;
    if (!commits(replicas, false)) risks.needed_always = site;
  }
  // A partition whose brokers are all unregistered takes no writes, whichever site is lost.
  if (isr.empty() && risks.needed_now.empty() && !racks_->empty()) {
    risks.needed_now = site_of(racks_->begin()->first);
  }
  return risks;
}

bool can_lose_any_member(std::span<const base::BrokerId> members, const RackOf& rack_of,
                         const Minimum& minimum) {
  if (members.empty()) return false;
  // Without a rule on racks, all members count the same.
  const auto leavers = minimum.has_rack_rule() ? members : members.first(1);
  return std::ranges::all_of(leavers, [&](base::BrokerId leaver) {
    return can_commit_without(members, leaver, rack_of, minimum);
  });
}

}  // namespace moldau::metadata
