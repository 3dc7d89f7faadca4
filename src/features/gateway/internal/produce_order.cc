// The two ways in which a batch could overtake another.
#include "gateway/internal/produce_order.h"

#include <algorithm>

#include "record/batch.h"

namespace moldau::broker::gateway {

bool ProduceOrder::has_moved(const metadata::Image& image, const base::TopicIdPartition& id,
                             base::BrokerId leader) const {
  return std::ranges::any_of(images_, [&](const auto& earlier) {
    const metadata::Partition* then = earlier.get() == &image ? nullptr : earlier->partition(id);
    return then != nullptr && then->leader != leader;
  });
}

void ProduceOrder::note_gap(const base::TopicIdPartition& id, base::Bytes batch,
                            base::Instant now) {
  const auto header = record::parse_header(batch);
  if (!header || !header->has_producer_id() || is_behind_gap(id, batch, now)) return;
  if (gaps_.size() >= kGapsMax) {
    std::erase_if(gaps_, [now](const auto& entry) { return entry.second.until <= now; });
    if (gaps_.size() >= kGapsMax) return;
  }
  gaps_[id] = {.producer_id = header->producer_id,
               .producer_epoch = header->producer_epoch,
               .sequence = header->base_sequence,
               .until = now + kGapTime};
}

bool ProduceOrder::is_behind_gap(const base::TopicIdPartition& id, base::Bytes batch,
                                 base::Instant now) {
  const auto found = gaps_.find(id);
  if (found == gaps_.end()) return false;
  const Gap& gap = found->second;
  const auto header = record::parse_header(batch);
  const bool behind = header && now < gap.until && header->producer_id == gap.producer_id &&
                      header->producer_epoch == gap.producer_epoch &&
                      header->base_sequence > gap.sequence;
  if (!behind) gaps_.erase(found);
  return behind;
}

}  // namespace moldau::broker::gateway
