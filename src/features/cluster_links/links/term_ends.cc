#include "links/term_ends.h"

#include <algorithm>
#include <iterator>

#include "base/planted.h"

namespace moldau::links {
namespace {

// Elections of a term's writer of which this log has no trace.
constexpr std::int32_t kUnseenElectionsMax = 1'000;

base::Offset start_of_term(const logstate::EpochEntry& term, const TermFacts& facts,
                           const logstate::LeaderEpochCache& log) {
  const std::vector<logstate::EpochEntry>& epochs = log.entries();
  const auto first = std::ranges::lower_bound(epochs, term.epoch, {}, &logstate::EpochEntry::epoch);
  const base::Offset in_log = first == epochs.end() ? facts.log_end : first->start_offset;
  if (term.start_offset == base::kNoOffset) return in_log;
  // A mirror that has learned of the term late has given its records earlier epochs.
  const base::Offset start =
      first == epochs.begin() ? term.start_offset : std::max(term.start_offset, in_log);
  // An unclean election may have moved the start back.
  return facts.writes && term == facts.terms.back() ? std::min(start, in_log) : start;
}

// Two clusters that are promoted without knowing of each other begin at different epochs. The lower
// one counts as an earlier term at the other. The higher one lies further within the other's term
// than that has got, and its consumer has read nothing of that term either.
base::Offset end_of_rival(base::LeaderEpoch requested, const TermFacts& facts,
                          const logstate::LeaderEpochCache& log) {
  constexpr auto kEpoch = &logstate::EpochEntry::epoch;
  const auto next = std::ranges::upper_bound(facts.terms, requested, {}, kEpoch);
  if (next == facts.terms.begin() || requested >= facts.above_rivals) return kOpenTermEnd;
  const logstate::EpochEntry& term = *std::prev(next);
  const bool last = next == facts.terms.end();
  base::LeaderEpoch reached = facts.leader_epoch;
  if (!last) {
    const auto later = std::ranges::lower_bound(log.entries(), next->epoch, {}, kEpoch);
    if (later == log.entries().begin()) return kOpenTermEnd;
    reached = std::prev(later)->epoch;
  }
  const std::int32_t margin = last && facts.writes ? kEpochsAboveWriterMax : kUnseenElectionsMax;
  if (reached < term.epoch || requested.value() - reached.value() <= margin) return kOpenTermEnd;
  return start_of_term(term, facts, log);
}

}  // namespace

std::optional<base::Offset> end_by_terms(base::LeaderEpoch requested, const TermFacts& facts,
                                         const logstate::LeaderEpochCache& log) {
  if (base::planted(base::PlantedBug::kEpochEndsFromLog)) return std::nullopt;
  base::Offset end = end_of_rival(requested, facts, log);
  // A mirror may be promoted before it has reached the start of the term that it knows of.
  for (const logstate::EpochEntry& term : facts.terms) {
    if (requested < term.epoch && term.epoch <= facts.leader_epoch) {
      end = std::min(end, start_of_term(term, facts, log));
    }
  }
  const bool rewound = requested <= facts.rewound_epoch;
  if (end != kOpenTermEnd) {
    const base::Offset truncated_at =
        log.end_offset_for(facts.rewound_epoch, facts.log_end).end_offset;
    return rewound && truncated_at != base::kNoOffset ? std::min(end, truncated_at) : end;
  }
  if (!facts.writes) {
    return rewound && requested < facts.leader_epoch ? std::nullopt : std::optional(end);
  }
  // A mirror has at least the epochs of its source, and more after elections of its own.
  return requested > facts.leader_epoch ? std::optional(facts.log_end) : std::nullopt;
}

}  // namespace moldau::links
