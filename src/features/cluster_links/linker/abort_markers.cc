#include "linker/abort_markers.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "base/planted.h"
#include "record/control.h"
#include "record/linked.h"

namespace moldau::linker {
namespace {

record::StoredBatch abort_marker_at(base::Offset offset, const logstate::ProducerEntry& entry,
                                    base::ProducerEpoch epoch, base::Timestamp time) {
  record::StoredBatch marker =
      record::end_txn_batch({.committed = false,
                             .coordinator_epoch = std::max(entry.coordinator_epoch, 0),
                             .producer_id = entry.producer_id,
                             .producer_epoch = epoch,
                             .timestamp = time});
  marker.header.base_offset = offset;
  return marker;
}

bool has_written_only_below(const logstate::ProducerEntry& entry, base::Offset offset) {
  return entry.last_batch() != nullptr && entry.inherited_at(offset) &&
         entry.last_batch()->last_offset < offset;
}

}  // namespace

std::vector<record::StoredBatch> abort_markers(const logstate::ProducerState& producers,
                                               base::Offset first, base::Timestamp now) {
  std::vector<record::StoredBatch> markers;
  for (const auto& [began, id] : producers.open_transactions()) {
    const logstate::ProducerEntry& entry = *producers.find(id);
    markers.push_back(abort_marker_at(std::exchange(first, first + 1), entry, entry.epoch, now));
  }
  return markers;
}

bool needs_promotion_markers(const logstate::ProducerState& producers, base::Offset promoted_at,
                             base::Offset forked_at) {
  if (base::planted(base::PlantedBug::kProducersReset)) promoted_at = base::kNoOffset;
  return std::ranges::any_of(producers.producers(), [&](const auto& one) {
    return !one.second.inherited_at(promoted_at) || has_written_only_below(one.second, forked_at);
  });
}

std::vector<record::StoredBatch> promotion_markers(const logstate::ProducerState& producers,
                                                   base::Offset first, base::Timestamp now,
                                                   base::Offset forked_at) {
  std::vector<record::StoredBatch> markers;
  for (const auto& [began, id] : producers.open_transactions()) {
    const logstate::ProducerEntry& entry = *producers.find(id);
    // As at a timeout. By the epoch a coordinator tells this abort from the producer's earlier
    // ones.
    const base::ProducerEpoch next(
        static_cast<std::int16_t>(std::min(entry.epoch.value() + 1, INT16_MAX)));
    markers.push_back(abort_marker_at(std::exchange(first, first + 1), entry, next, now));
  }
  // These have written only the source of a fork, and will number their batches here from 0. The
  // reset drops the batches of a producer that has had a marker.
  for (const auto& [id, entry] : producers.producers()) {
    if (!has_written_only_below(entry, forked_at)) continue;
    markers.push_back(abort_marker_at(std::exchange(first, first + 1), entry, entry.epoch, now));
  }
  const bool forgets = base::planted(base::PlantedBug::kProducersReset);
  markers.push_back(record::end_txn_batch(
      {.committed = true,
       .producer_id = record::kResetProducerId,
       .producer_epoch = forgets ? base::ProducerEpoch(0) : record::kResetByPromotion,
       .timestamp = now}));
  markers.back().header.base_offset = first;
  return markers;
}

bool insert_abort_markers(const logstate::ProducerState& producers,
                          std::set<base::ProducerId> purged, base::Offset from,
                          std::vector<record::StoredBatch>& batches) {
  const std::size_t wanted = purged.size();
  std::vector<base::Offset> unused;
  std::vector<record::StoredBatch> markers;
  const auto abort_in_hole = [&](base::ProducerId id) {
    if (markers.size() == unused.size()) return unused.empty();
    const logstate::ProducerEntry& entry = *producers.find(id);
    // The present time would mislead a search by time for the records that follow.
    markers.push_back(
        abort_marker_at(unused[markers.size()], entry, entry.epoch, entry.last_timestamp));
    return true;
  };
  for (record::StoredBatch& batch : batches) {
    const record::BatchHeader header = batch.header;
    for (; from < header.base_offset && unused.size() < wanted; from = from + 1) {
      unused.push_back(from);
    }
    from = header.next_offset();
    if (purged.erase(header.producer_id) == 0) continue;
    if (header.attributes.control() && header.record_count == 0) {
      // With the same epoch and time it passes for the source's batch in a proof.
      batch = abort_marker_at(header.base_offset, *producers.find(header.producer_id),
                              header.producer_epoch, header.max_timestamp);
    } else if (!abort_in_hole(header.producer_id)) {
      return false;
    }
  }
  for (const base::ProducerId id : purged) {
    if (!abort_in_hole(id)) return false;
  }
  for (record::StoredBatch& marker : markers) batches.push_back(std::move(marker));
  std::ranges::sort(batches, {}, [](const auto& one) { return one.header.base_offset; });
  return true;
}

}  // namespace moldau::linker
