#include "storage/internal/cleaner/compaction.h"

#include <algorithm>
#include <utility>

#include "base/planted.h"
#include "base/result.h"
#include "record/filter.h"
#include "record/linked.h"
#include "record/outline_reader.h"
#include "record/placeholder.h"

namespace moldau::storage::internal {

namespace {

// Calls `use` for each batch until it says false; what that said.
template <class Use>
Result<bool> for_each_batch(const base::SharedBytes& bytes, Use use) {
  record::BatchIterator batches(bytes);
  for (;;) {
    const auto batch = batches.next();
    if (!batch) return error(batch.error());
    if (!batch->has_value()) return true;
    if (const auto whole = (*batch)->check_crc(); !whole) return error(whole.error());
    if (!TRY(use(**batch))) return false;
  }
}

}  // namespace

void Compaction::make_map() {
  if (keys_ == nullptr) keys_ = std::make_unique<OffsetMap>(rules_.keys_max, rules_.secret);
}

// --- First pass ---------------------------------------------------------------------------------

Result<bool> Compaction::add_keys(const base::SharedBytes& batches) {
  make_map();
  return for_each_batch(
      batches, [this](const record::BatchView& batch) -> Result<bool> { return add_batch(batch); });
}

Result<bool> Compaction::add_batch(const record::BatchView& batch) {
  const record::BatchHeader& header = batch.header();
  const bool control = header.attributes.control();
  if (control && header.base_offset >= rules_.first_dirty && txns_.is_unlisted_abort(batch)) {
    unlisted_abort_ = header.base_offset;
    return error(ErrorCode::kCorruptMessage,
                 "the transaction index does not have the transaction of producer " +
                     std::to_string(header.producer_id.value()) + " that was aborted at offset " +
                     std::to_string(header.base_offset.value()) +
                     ": its records would take the place of committed ones");
  }
  const bool over = control ? txns_.is_spent_marker(batch) : txns_.is_aborted(header);
  // Keys of transactions whose end lies behind the full map are in it: see how they end.
  if (full_) return txns_.awaits_marker();
  if (!control && !over && header.last_offset() >= rules_.first_dirty) {
    auto reader =
        record::OutlineReader::open(batch, contexts_, record::OutlineReader::Keys::kWanted);
    if (!reader) return error(reader.error());
    record::RecordView record;
    for (;;) {
      const auto more = reader->next(record);
      if (!more) return error(more.error());
      if (!*more) break;
      if (!record.key.has_value() || record.offset < rules_.first_dirty) continue;
      if (record.offset >= rules_.untouched_from) break;
      full_ = !keys_->put(*record.key, record.offset);
      if (full_) return txns_.awaits_marker();
      reach(record.offset + 1);
    }
  }
  if (header.last_offset() >= rules_.first_dirty) reach(header.next_offset());
  return true;
}

// --- Second pass --------------------------------------------------------------------------------

// Which records of one batch stay.
class CompactedRecords final : public record::RecordChoice {
 public:
  CompactedRecords(Compaction& compaction, const record::BatchHeader& header, bool keep_none)
      : compaction_(&compaction), header_(&header), keep_none_(keep_none) {}

  bool keep(const record::RecordView& record) override {
    if (keep_none_) return false;
    if (header_->attributes.control()) return true;
    if (record.offset < compaction_->end_) {
      if (record.offset < compaction_->rules_.emptied_below) return false;
      const auto newest = record.key ? compaction_->keys_->find(*record.key) : std::nullopt;
      if (newest.has_value() && record.offset < *newest) return false;
    }
    return !is_tombstone(record) || compaction_->keeps_tombstone(*header_, record.offset);
  }

 private:
  Compaction* compaction_;
  const record::BatchHeader* header_;
  bool keep_none_;
};

bool Compaction::has_expired(const record::BatchHeader& header, base::Offset offset) const {
  const auto horizon = header.delete_horizon();
  return horizon.has_value() && rules_.now >= *horizon && offset < purge_limit_;
}

bool Compaction::purges(const record::BatchHeader& header, base::Offset offset) {
  if (!has_expired(header, offset)) return false;
  purged_ = offset + 1;
  return true;
}

bool Compaction::keeps_tombstone(const record::BatchHeader& header, base::Offset offset) {
  const bool spared = std::ranges::binary_search(spared_, offset);
  if (offset < end_) {
    if (base::planted(base::PlantedBug::kTombstonesGoAtOnce)) return false;
    const bool held = offset >= rules_.tombstones_kept_from &&
                      !base::planted(base::PlantedBug::kTombstonesNotHeld);
    if (!held && !spared && purges(header, offset)) return false;
  }
  const base::Timestamp horizon = header.delete_horizon().value_or(rules_.delete_horizon);
  add_to(kept_, Tombstone{.offset = offset, .horizon = spared ? spared_until_ : horizon});
  return true;
}

Result<ExpiredTombstones> Compaction::expired_in(const base::SharedBytes& batches) {
  ExpiredTombstones expired;
  TRY(for_each_batch(batches, [&](const record::BatchView& batch) -> Result<bool> {
    const record::BatchHeader& header = batch.header();
    if (header.attributes.control() || !has_expired(header, header.base_offset)) return true;
    auto reader =
        record::OutlineReader::open(batch, contexts_, record::OutlineReader::Keys::kWanted);
    if (!reader) return error(reader.error());
    for (record::RecordView record;;) {
      const auto more = reader->next(record);
      if (!more) return error(more.error());
      if (!*more) return true;
      if (!is_tombstone(record) || record.offset >= rules_.tombstones_kept_from) continue;
      expired.offsets.push_back(record.offset);
      expired.keys.push_back(base::SharedBytes::copy_of(*record.key));
    }
  }));
  return expired;
}

bool Compaction::may_come_again(const record::BatchHeader& header) const {
  if (!header.has_producer_id()) return false;
  const auto at = std::ranges::lower_bound(rules_.producers, header.producer_id, {},
                                           &LastOfProducer::producer_id);
  if (at == rules_.producers.end() || at->producer_id != header.producer_id) return false;
  const LastOfProducer& last = *at;
  if (!last.data_offset.has_value()) {
    return header.attributes.control() && header.producer_epoch == last.epoch;
  }
  if (header.attributes.control()) return false;
  if (header.last_offset() == *last.data_offset) return true;
  // Whoever has a transaction open gives it up rather than send a batch under another sequence.
  return header.last_offset() >= last.from && !header.attributes.transactional();
}

Result<CleanedBatches> Compaction::clean(const base::SharedBytes& batches) {
  make_map();
  CleanedBatches cleaned;
  base::ByteBuffer out(batches.size());
  TRY(for_each_batch(batches, [&](const record::BatchView& batch) -> Result<bool> {
    TRY(clean_batch(batch, cleaned, out));
    return true;
  }));
  cleaned.bytes = out.freeze();
  return cleaned;
}

Result<void> Compaction::clean_batch(const record::BatchView& batch, CleanedBatches& cleaned,
                                     base::ByteBuffer& out) {
  const record::BatchHeader& header = batch.header();
  const bool control = header.attributes.control();
  const bool over = control ? txns_.is_spent_marker(batch) : txns_.is_aborted(header);
  const bool untouched = header.base_offset >= rules_.untouched_from;
  const bool spent = over && !untouched;
  const bool no_records = spent && (!control || purges(header, header.base_offset));
  const bool keep_empty = untouched || may_come_again(header) ||
                          header.next_offset() == rules_.high_watermark ||
                          record::is_producer_reset(header) ||
                          (record::is_placeholder(header) && header.base_offset >= purge_limit_);
  if (no_records && !keep_empty) {
    cleaned.records_read += static_cast<std::uint64_t>(header.record_count);
    return {};
  }
  CompactedRecords choice(*this, header, no_records);
  auto filtered = record::filter_batch(
      batch, choice,
      {.keep_empty = keep_empty,
       .delete_horizon = untouched ? base::kNoTimestamp : rules_.delete_horizon,
       .needs_horizon = spent && control},
      contexts_);
  if (!filtered) return error(filtered.error());
  cleaned.records_read += static_cast<std::uint64_t>(filtered->records_read);
  cleaned.records_kept += static_cast<std::uint64_t>(filtered->records_kept);
  if (!filtered->batch.has_value()) return {};
  const record::StoredBatch& kept = *filtered->batch;
  record::write_header(kept.header, out.extend(record::kBatchHeaderBytes).data());
  out.append(kept.body.span());
  cleaned.headers.push_back(kept.header);
  return {};
}

}  // namespace moldau::storage::internal
