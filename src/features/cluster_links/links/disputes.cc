#include "links/disputes.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "links/stops.h"
#include "record/filter.h"
#include "record/outline_reader.h"

namespace moldau::links {
namespace {

base::Offset origin_end_of(const record::BatchView& batch) {
  return origin_of(batch.header(), {}).end;
}

class OutsideRanges final : public record::RecordChoice {
 public:
  bool keep(const record::RecordView& record) override {
    return std::ranges::none_of(ranges, [&](const auto& range) {
      return range.first <= record.offset && record.offset <= range.second;
    });
  }

  std::vector<std::pair<base::Offset, base::Offset>> ranges;
};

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
  const record::BatchHeader& header = batch.header();
  Print print{.end = origin_end_of(batch), .span = header.last_offset_delta};
  print.last = print.span;
  if (header.record_count > header.last_offset_delta) {
    print.checksum = as_import(batch.stored(), {base::ProducerId(0), print.end}, {}).header.crc;
    return print;
  }
  // A part that cannot be read counts as all of the batch, so that no record comes twice.
  record::CodecContexts contexts;
  auto reader = record::OutlineReader::open(batch, contexts, record::OutlineReader::Keys::kWanted);
  record::RecordView record;
  if (reader && reader->next(record).value_or(false)) {
    print.first = print.last = record.offset - header.base_offset;
    while (reader->next(record).value_or(false)) print.last = record.offset - header.base_offset;
  }
  return print;
}

void HeldBatches::look_for(const Batches& wanted, base::ProducerId origin) {
  ASSERT(!wanted.empty());
  const auto [lowest, highest] = std::ranges::minmax(wanted | std::views::transform(origin_end_of));
  if (origin != origin_ || lowest < from_ || highest > upto_) *this = {};
  origin_ = origin;
  from_ = lowest;
  wanted_upto_ = highest;
  prints_.erase(prints_.begin(), prints_.lower_bound({.end = lowest}));
}

void HeldBatches::skip_to(base::Offset offset, base::Timestamp time) {
  if (offset <= scanned_to_) return;
  scanned_to_ = offset;
  since_ = std::max(since_, time);
}

bool HeldBatches::rewind_for(const Batches& wanted) {
  const auto may_be_skipped = [&](const record::BatchView& batch) {
    return batch.header().max_timestamp < since_ && !has(batch);
  };
  if (std::ranges::none_of(wanted, may_be_skipped)) return false;
  // All of the log, or times that go back could make it begin anew with each fetch.
  since_ = base::Timestamp(INT64_MIN);
  scanned_to_ = base::Offset(0);
  return true;
}

void HeldBatches::scan(const Batches& batches, base::Offset upto, base::ProducerId own_origin) {
  for (const record::BatchView& batch : batches) {
    const record::BatchHeader& header = batch.header();
    const record::Origin origin = origin_of(header, own_origin);
    if (header.attributes.control() || header.record_count == 0 ||
        (origin_ != base::kNoProducerId && origin.id != origin_)) {
      continue;
    }
    if (origin.end >= from_ && origin.end <= upto_) prints_.insert(Print::of(batch));
  }
  while (prints_.size() > kHeldBatchesMax && prints_.rbegin()->end > wanted_upto_) {
    upto_ = prints_.rbegin()->end - 1;
    prints_.erase(std::prev(prints_.end()));
  }
  scanned_to_ = upto;
}

std::vector<HeldBatches::Print> HeldBatches::namesakes(const record::BatchView& batch) const {
  const Print print{.end = origin_end_of(batch), .span = batch.header().last_offset_delta};
  return {prints_.lower_bound(print),
          prints_.upper_bound({.end = print.end, .span = print.span, .checksum = INT64_MAX})};
}

bool HeldBatches::has(const record::BatchView& batch) const {
  const Print print = Print::of(batch);
  std::int64_t lacked = print.first;
  for (const Print& held : namesakes(batch)) {
    const bool is_other = held.checksum >= 0 && print.checksum >= 0 && held != print;
    if (!is_other && held.first <= lacked) lacked = std::max(lacked, held.last + 1);
  }
  return lacked > print.last;
}

std::expected<record::BatchView, std::string> HeldBatches::lacking_part(
    const record::BatchView& batch, record::CodecContexts& contexts) const {
  const base::Offset base = batch.header().base_offset;
  OutsideRanges choice;
  for (const Print& held : namesakes(batch)) {
    if (held.checksum < 0) choice.ranges.emplace_back(base + held.first, base + held.last);
  }
  if (choice.ranges.empty()) return batch;
  const record::FilteredBatch kept =
      record::filter_batch(batch, choice, {.keep_empty = true}, contexts)
          .value_or(record::FilteredBatch());
  if (kept.batch) {
    if (auto part = record::BatchView::parse(kept.batch->flatten())) return std::move(*part);
  }
  return unreadable_batch(batch);
}

}  // namespace moldau::links
