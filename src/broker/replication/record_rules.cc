#include "replication/record_rules.h"

#include <algorithm>
#include <cstdint>

namespace moldau::broker {

void PostponedBatches::postpone(const record::BatchHeader& header, base::Instant now) {
  if (!header.has_producer_id()) return;
  if (first_.size() >= kProducersMax && !first_.contains(header.producer_id)) {
    first_.erase(
        std::ranges::min_element(first_, {}, [](const auto& entry) { return entry.second.until; }));
  }
  first_.insert_or_assign(header.producer_id, First{.epoch = header.producer_epoch,
                                                    .sequence = header.base_sequence,
                                                    .until = now + kKeptFor});
}

void PostponedBatches::settle(const record::BatchHeader& header) {
  const auto at = first_.find(header.producer_id);
  if (at == first_.end()) return;
  // The retry of an earlier batch, whose response was lost, settles nothing.
  if (header.producer_epoch > at->second.epoch || header.base_sequence == at->second.sequence) {
    first_.erase(at);
  }
}

bool PostponedBatches::overtakes(const record::BatchHeader& header, base::Instant now) const {
  const auto at = first_.find(header.producer_id);
  if (at == first_.end() || at->second.epoch != header.producer_epoch || now >= at->second.until) {
    return false;
  }
  // Sequence numbers begin again after 2^31 - 1.
  const std::uint32_t ahead = (static_cast<std::uint32_t>(header.base_sequence.value()) -
                               static_cast<std::uint32_t>(at->second.sequence.value())) &
                              0x7FFFFFFFU;
  return ahead > 0 && ahead < (1U << 30);
}

}  // namespace moldau::broker
