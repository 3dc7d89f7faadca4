#include "links/disputes.h"

#include <algorithm>
#include <iterator>
#include <vector>

#include "base/assert.h"
#include "links/stops.h"

namespace moldau::links {
namespace {

base::Timestamp oldest_time_of(const Batches& batches) {
  base::Timestamp oldest(INT64_MAX);
  for (const record::BatchView& batch : batches) {
    oldest = std::min(oldest, batch.header().max_timestamp);
  }
  return oldest;
}

}  // namespace

void note_disputes(TopicState& next, const LocalTopic& topic, std::string_view link) {
  const std::vector<StoredNote> notes = notes_of(topic, link);
  for (std::size_t i = 0; i < notes.size(); ++i) {
    const std::optional<Stop>& stop = notes[i].note.stop;
    if (stop && is_loss(stop->kind)) add_dispute(next, i, {stop->from.end, stop->to.end});
  }
}

// An import differs from its original only in what as_import() replaces.
HeldBatches::Print HeldBatches::Print::of(const record::BatchView& batch) {
  const base::Offset end = origin_of(batch.header(), {}).end;
  return {.end = end,
          .time = batch.header().max_timestamp,
          .checksum = as_import(batch.stored(), {base::ProducerId(0), end}, end).header.crc};
}

bool HeldBatches::covers(const Batches& wanted) const {
  ASSERT(!wanted.empty());
  return wanted.front().header().next_offset() > from_ &&
         wanted.back().header().next_offset() <= upto_ && oldest_time_of(wanted) >= since_;
}

base::Timestamp HeldBatches::begin(const Batches& wanted, base::Offset upto) {
  ASSERT(!wanted.empty());
  const base::Timestamp oldest = oldest_time_of(wanted);
  // Times that go back could make it begin anew with each fetch.
  since_ = oldest < since_ ? base::Timestamp(INT64_MIN) : oldest;
  from_ = wanted.front().header().base_offset;
  upto_ = std::max(upto, wanted.back().header().next_offset());
  scanned_to_ = base::Offset(0);
  prints_.clear();
  return since_;
}

void HeldBatches::scan(const Batches& batches, base::Offset upto, const Batches& wanted) {
  ASSERT(!wanted.empty());
  for (const record::BatchView& batch : batches) {
    const base::Offset end = origin_of(batch.header(), {}).end;
    if (end > from_ && end <= upto_) prints_.insert(Print::of(batch));
  }
  while (prints_.size() > kHeldBatchesMax &&
         prints_.rbegin()->end > wanted.back().header().next_offset()) {
    upto_ = prints_.rbegin()->end - 1;
    prints_.erase(std::prev(prints_.end()));
  }
  scanned_to_ = upto;
}

bool HeldBatches::has(const record::BatchView& batch) const {
  return prints_.contains(Print::of(batch));
}

}  // namespace moldau::links
