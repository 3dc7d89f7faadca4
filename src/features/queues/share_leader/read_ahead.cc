// Walks the headers of batches that may lie across the slices of a chain.
#include "share_leader/read_ahead.h"

#include <algorithm>
#include <limits>
#include <map>
#include <utility>

#include "base/endian.h"
#include "base/planted.h"
#include "record/batch.h"
#include "record/placeholder.h"

namespace moldau::broker::share_leader {
namespace {

// Only goes forward.
class ChainCursor {
 public:
  explicit ChainCursor(const base::ByteChain& chain) : parts_(chain.parts()) {}

  // Calls visit(slice, from, size) for the pieces of those bytes, which the chain must have.
  template <class Visit>
  void visit(std::size_t position, std::size_t size, Visit visit) {
    while (position >= passed_ + parts_.front().size()) {
      passed_ += parts_.front().size();
      parts_ = parts_.subspan(1);
    }
    std::size_t from = position - passed_;
    for (auto part = parts_.begin(); size > 0; ++part) {
      const std::size_t piece = std::min(size, part->size() - from);
      visit(*part, std::exchange(from, 0), piece);
      size -= piece;
    }
  }

 private:
  std::span<const base::SharedBytes> parts_;
  std::size_t passed_ = 0;
};

class AbortedRanges {
 public:
  explicit AbortedRanges(std::span<const logstate::AbortedTxn> aborted) {
    if (base::planted(base::PlantedBug::kAbortedAcquired)) return;
    for (const logstate::AbortedTxn& txn : aborted) {
      first_by_last_[{txn.producer_id, txn.last_offset}] = txn.first_offset;
    }
  }
  [[nodiscard]] bool contain(const record::BatchHeader& batch) const {
    const auto txn = first_by_last_.lower_bound({batch.producer_id, batch.base_offset});
    return batch.attributes.transactional() && txn != first_by_last_.end() &&
           txn->first.first == batch.producer_id && txn->second <= batch.last_offset();
  }

 private:
  std::map<std::pair<base::ProducerId, base::Offset>, base::Offset> first_by_last_;
};

// `from`: where the batch before it ends.
std::optional<share::LogBatch> outline_of(base::Bytes head, base::Offset from,
                                          const AbortedRanges& aborted, bool awaits) {
  constexpr base::Offset kOffsetMax{std::numeric_limits<std::int64_t>::max() / 2};
  const auto size = record::peek_batch_size(head);
  if (!size) return std::nullopt;
  const std::size_t bytes = size->value_or(0);
  if (bytes == 0 || head.size() <= record::kHeaderToMagicBytes) return std::nullopt;
  const base::Offset offset(base::load_be<std::int64_t>(head.data()));
  if (offset < base::Offset(0) || offset > kOffsetMax) return std::nullopt;
  if (std::to_integer<std::int8_t>(head[record::kMagicPosition]) != record::kMagic2) {
    // A compressed message of the old formats names only its last offset.
    const record::BatchAttributes attributes{
        std::to_integer<std::uint8_t>(head[record::kHeaderToMagicBytes])};
    return share::LogBatch{
        .offsets = {attributes.compressed() ? std::min(from, offset) : offset, offset + 1},
        .bytes = bytes,
        .sparse = attributes.compressed()};
  }
  if (head.size() < record::kBatchHeaderBytes) return std::nullopt;
  const auto header = record::parse_header(head);
  if (!header) return std::nullopt;
  const bool marker = header->attributes.control();
  return share::LogBatch{
      .offsets = {offset, header->next_offset()},
      .bytes = bytes,
      .deliverable = header->record_count > 0 && (marker || !aborted.contain(*header)),
      .awaited = awaits && record::is_placeholder(*header),
      .marker = marker,
      .sparse = header->record_count < header->next_offset() - offset};
}

}  // namespace

std::optional<ReadAhead> ReadAhead::of(share::Offsets read, base::ByteChain bytes,
                                       std::span<const logstate::AbortedTxn> aborted, bool awaits) {
  const AbortedRanges aborted_ranges(aborted);
  ReadAhead ahead;
  ahead.offsets_ = read;
  ChainCursor cursor(bytes);
  base::Offset end = read.first;
  for (std::size_t position = 0; position < bytes.size();) {
    record::HeaderBytes head;
    std::size_t filled = 0;
    cursor.visit(position, std::min(head.size(), bytes.size() - position),
                 [&](const base::SharedBytes& part, std::size_t from, std::size_t size) {
                   std::copy_n(part.data() + from, size, head.data() + filled);
                   filled += size;
                 });
    const auto batch = outline_of(std::span(head).first(filled), end, aborted_ranges, awaits);
    if (!batch || batch->bytes > bytes.size() - position) return std::nullopt;
    if (position > 0 && batch->offsets.first < end) return std::nullopt;
    ahead.batches_.push_back(*batch);
    ahead.positions_.push_back(position);
    position += batch->bytes;
    end = batch->offsets.end;
  }
  ahead.bytes_ = std::move(bytes);
  return ahead;
}

void ReadAhead::append_batches(std::span<const std::size_t> places, base::ByteChain& to) const {
  ChainCursor cursor(bytes_);
  for (std::size_t i = 0; i < places.size(); ++i) {
    const std::size_t position = positions_[places[i]];
    while (i + 1 < places.size() && places[i + 1] == places[i] + 1) ++i;
    cursor.visit(position, positions_[places[i]] + batches_[places[i]].bytes - position,
                 [&to](const base::SharedBytes& part, std::size_t from, std::size_t size) {
                   to.append(part.slice(from, size));
                 });
  }
}

void ReadAhead::for_each_batch(const Visit& visit) const {
  ChainCursor cursor(bytes_);
  std::size_t place = 0;
  const std::function<base::SharedBytes()> bytes = [&] {
    base::ByteChain batch;
    cursor.visit(positions_[place], batches_[place].bytes,
                 [&batch](const base::SharedBytes& part, std::size_t from, std::size_t size) {
                   batch.append(part.slice(from, size));
                 });
    return batch.flatten();
  };
  while (place < batches_.size() && visit(batches_[place], bytes)) ++place;
}

}  // namespace moldau::broker::share_leader
