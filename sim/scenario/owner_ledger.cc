// Compares the proved spans of a partition's owners.
#include "sim/scenario/owner_ledger.h"

#include <algorithm>

namespace moldau::sim {

OwnerLedger::Tenure OwnerLedger::given(const std::string& owner, base::PartitionIndex partition) {
  std::vector<Span>& spans = spans_[partition];
  spans.push_back({.owner = owner, .from = next_moment(), .until = 0});
  return spans.size() - 1;
}

void OwnerLedger::commit_taken(base::PartitionIndex partition, Tenure tenure, Moment sent) {
  ++taken_;
  std::vector<Span>& spans = spans_[partition];
  Span& own = spans.at(tenure);
  own.until = std::max(own.until, sent);
  for (const Span& other : spans) {
    if (&other == &own || other.from > own.until || own.from > other.until) continue;
    problems_->add("group " + name_ + ": partition " + std::to_string(partition.value()) +
                   " has two owners, " + other.owner + " and " + own.owner);
  }
}

bool OwnerLedger::has_commit_after(base::PartitionIndex partition, Moment moment) const {
  const auto found = spans_.find(partition);
  return found != spans_.end() &&
         std::ranges::any_of(found->second, [&](const Span& span) { return span.until > moment; });
}

}  // namespace moldau::sim
