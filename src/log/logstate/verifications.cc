#include "logstate/verifications.h"

#include <algorithm>

namespace moldau::logstate {

std::uint64_t Verifications::begin(const TxnOpening& opening) {
  const Key key(opening.producer_id, opening.epoch);
  const base::Sequence sequence = opening.adds ? base::Sequence(0) : opening.sequence;
  if (const auto known = entries_.find(key); known != entries_.end()) {
    known->second.first_sequence = std::min(known->second.first_sequence, sequence);
    return known->second.guard;
  }
  if (entries_.size() >= kVerificationsMax) {
    entries_.erase(by_age_.begin()->second);
    by_age_.erase(by_age_.begin());
  }
  ++last_guard_;
  entries_.emplace(key,
                   Entry{.guard = last_guard_, .first_sequence = sequence, .adds = opening.adds});
  by_age_.emplace(last_guard_, key);
  return last_guard_;
}

bool Verifications::holds(base::ProducerId producer, base::ProducerEpoch epoch,
                          std::uint64_t guard) const {
  const auto found = entries_.find({producer, epoch});
  return found != entries_.end() && found->second.guard == guard;
}

bool Verifications::overtakes(base::ProducerId producer, base::ProducerEpoch epoch,
                              base::Sequence sequence) const {
  const auto found = entries_.find({producer, epoch});
  return found != entries_.end() && sequence > found->second.first_sequence;
}

void Verifications::marker_appended(base::ProducerId producer, base::ProducerEpoch epoch) {
  const base::ProducerEpoch lowest(std::numeric_limits<std::int16_t>::min());
  auto at = entries_.lower_bound({producer, lowest});
  while (at != entries_.end() && at->first <= Key(producer, epoch)) {
    // In version 2 a marker has the epoch of the next transaction, whose batch may wait already.
    if (at->first.second == epoch && at->second.adds) return;
    by_age_.erase(at->second.guard);
    at = entries_.erase(at);
  }
}

void Verifications::clear() {
  entries_.clear();
  by_age_.clear();
}

}  // namespace moldau::logstate
