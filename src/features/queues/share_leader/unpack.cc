// All check a batch's checksum first: offsets get archived, and a cut gets a new checksum.
#include "share_leader/unpack.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "record/filter.h"
#include "record/outline_reader.h"

namespace moldau::broker::share_leader {
namespace {

// Appends its records, and moves the outline's end behind them. False when it cannot be read.
bool outline_batch(const base::SharedBytes& bytes, share::Offsets offsets,
                   const OutlineTerms& terms, record::CodecContexts& contexts,
                   share::Outline& outline) {
  const auto batch = record::BatchView::parse(bytes);
  if (!batch || !batch->check_crc()) return false;
  if (batch->header().attributes.control()) return true;
  auto reader = record::OutlineReader::open(*batch, contexts, record::OutlineReader::Keys::kWanted);
  if (!reader) return false;
  for (record::RecordView record;;) {
    const auto more = reader->next(record);
    if (!more || !*more) return more.has_value();
    if (record.offset < terms.from) continue;
    if (record.offset >= outline.offsets.end) return true;
    const bool ascends = outline.records.empty() || outline.records.back().offset < record.offset;
    if (!ascends || !offsets.contains(record.offset)) return false;
    if (outline.records.size() == terms.records_max) {
      outline.offsets.end = record.offset;
      return true;
    }
    const std::uint64_t key =
        record.key ? std::max(base::sip_hash_low(terms.secret, *record.key), share::kNoKey + 1)
                   : share::kNoKey;
    outline.records.push_back({record.offset, record.timestamp, key});
  }
}

std::span<const share::Offsets> beyond(std::span<const share::Offsets> all, base::Offset offset) {
  const auto is_before = [offset](const share::Offsets& one) { return one.end <= offset; };
  return {std::ranges::partition_point(all, is_before), all.end()};
}

// Appends those of `asked` that the batch has no record for. False when it cannot be read.
bool add_removed(const base::SharedBytes& bytes, share::Offsets offsets,
                 std::span<const share::Offsets> asked, record::CodecContexts& contexts,
                 std::vector<share::Offsets>& removed) {
  const auto batch = record::BatchView::parse(bytes);
  if (!batch || !batch->check_crc()) return false;
  auto reader = record::OutlineReader::open(*batch, contexts, record::OutlineReader::Keys::kWanted);
  if (!reader) return false;
  base::Offset at = offsets.first;
  for (record::RecordView record;;) {
    const auto more = reader->next(record);
    if (!more) return false;
    const base::Offset upto = *more ? record.offset : offsets.end;
    if (upto < offsets.first) continue;
    if (upto < at || upto > offsets.end) return false;
    for (const share::Offsets& one : beyond(asked, at)) {
      if (at == upto || one.first >= upto) break;
      removed.push_back({std::max(one.first, at), std::min(one.end, upto)});
    }
    if (!*more) return true;
    at = upto + 1;
  }
}

class AcquiredRecords final : public record::RecordChoice {
 public:
  explicit AcquiredRecords(std::span<const share::Acquired> acquired) : acquired_(acquired) {}

  bool keep(const record::RecordView& record) override {
    const auto range = first_beyond(record.offset);
    return range != acquired_.end() && range->offsets.contains(record.offset);
  }
  [[nodiscard]] std::int64_t count_in(const record::BatchHeader& batch) const {
    std::int64_t count = 0;
    for (auto range = first_beyond(batch.base_offset);
         range != acquired_.end() && range->offsets.first < batch.next_offset(); ++range) {
      count += std::min(range->offsets.end, batch.next_offset()) -
               std::max(range->offsets.first, batch.base_offset);
    }
    return count;
  }

 private:
  [[nodiscard]] std::span<const share::Acquired>::iterator first_beyond(base::Offset offset) const {
    return std::ranges::partition_point(
        acquired_, [offset](const share::Acquired& range) { return range.offsets.end <= offset; });
  }

  std::span<const share::Acquired> acquired_;
};

std::optional<record::StoredBatch> cut_if_sparse(const record::BatchView& batch,
                                                 AcquiredRecords& choice,
                                                 record::CodecContexts& contexts) {
  if (batch.magic() != record::kMagic2) return std::nullopt;
  if (2 * choice.count_in(batch.header()) >= batch.header().record_count) return std::nullopt;
  if (!batch.check_crc()) return std::nullopt;
  auto cut = record::filter_batch(batch, choice, {}, contexts);
  if (!cut) return std::nullopt;
  std::optional<record::StoredBatch> kept = std::move(cut->batch);
  if (kept && kept->size() >= batch.size()) kept.reset();
  return kept;
}

}  // namespace

std::optional<share::Outline> outline_records(const ReadAhead& read, const OutlineTerms& terms) {
  const share::Stretch stretch = read.stretch();
  share::Outline outline{{terms.from, stretch.offsets.end}};
  record::CodecContexts contexts;
  read.for_each_batch([&](const share::LogBatch& batch, const auto& bytes) {
    if (batch.offsets.end <= terms.from || !batch.deliverable) return true;
    if (batch.offsets.first >= outline.offsets.end) return false;
    const std::size_t before = outline.records.size();
    if (batch.awaited) {
      outline.awaited.push_back(batch.offsets);
    } else if (!outline_batch(bytes(), batch.offsets, terms, contexts, outline)) {
      outline.records.resize(before);
      outline.offsets.end = batch.offsets.first;
    }
    return true;
  });
  if (outline.offsets.size() <= 0) return std::nullopt;
  return outline;
}

std::vector<share::Offsets> removed_among(const ReadAhead& read,
                                          std::span<const share::Offsets> offsets) {
  std::vector<share::Offsets> removed;
  record::CodecContexts contexts;
  read.for_each_batch([&](const share::LogBatch& batch, const auto& bytes) {
    offsets = beyond(offsets, batch.offsets.first);
    if (offsets.empty()) return false;
    if (!batch.sparse || !batch.deliverable || batch.awaited) return true;
    if (offsets.front().first >= batch.offsets.end) return true;
    const std::size_t before = removed.size();
    if (!add_removed(bytes(), batch.offsets, offsets, contexts, removed)) removed.resize(before);
    return true;
  });
  return removed;
}

base::ByteChain cut_batches(const base::ByteChain& batches,
                            std::span<const share::Acquired> acquired) {
  AcquiredRecords choice(acquired);
  record::CodecContexts contexts;
  record::BatchIterator rest(batches.flatten());
  base::ByteChain kept;
  while (const std::optional<record::BatchView> batch = rest.next().value_or(std::nullopt)) {
    if (const auto cut = cut_if_sparse(*batch, choice, contexts)) {
      cut->append_to(kept);
    } else {
      kept.append(batch->bytes());
    }
  }
  // A copy, since slices would keep all of the uncut bytes in memory.
  return rest.remaining() == 0 ? base::ByteChain(kept.flatten()) : batches;
}

}  // namespace moldau::broker::share_leader
