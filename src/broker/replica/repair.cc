#include "replica/repair.h"

#include <algorithm>

namespace moldau::replica {

std::vector<base::BrokerId> other_candidates(const RepairFacts& facts) {
  std::vector<base::BrokerId> others = facts.isr;
  others.insert(others.end(), facts.eligible.begin(), facts.eligible.end());
  std::erase(others, facts.self);
  for (const base::BrokerId id : facts.exhausted) std::erase(others, id);
  return others;
}

RepairStep next_repair_step(const RepairFacts& facts) {
  if (!facts.has_leader) {
    // An operator's unclean election leaves this replica as the only candidate.
    const bool is_last = other_candidates(facts).empty();
    if (is_last && facts.is_filled) return RepairStep::kGoOnWhole;
    if (facts.awaits_response) return RepairStep::kAskAgain;
    return is_last || facts.unclean_election ? RepairStep::kLeadWithLoss : RepairStep::kWaitForCopy;
  }
  if (std::ranges::count(facts.isr, facts.self) > 0) return RepairStep::kLeaveIsr;
  if (std::ranges::count(facts.eligible, facts.self) > 0) return RepairStep::kLeaveElr;
  return facts.may_be_joining ? RepairStep::kFenceJoin : RepairStep::kCopyFromLeader;
}

// A follower may start late because it has lost files unnoticed. So a second one has to agree, if
// the partition has one; otherwise the caller sets the records aside.
bool may_repeat(const MissedDeletion& deletion) {
  return deletion.agreeing >= std::min<std::size_t>(2, deletion.followers) && !deletion.still_held;
}

}  // namespace moldau::replica
