#include "storage/internal/recovery/lost_markers.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "base/endian.h"
#include "base/result.h"
#include "logstate/aborted_txn.h"
#include "record/control.h"
#include "storage/internal/file_names.h"
#include "storage/internal/own_file.h"

namespace moldau::storage::internal {

namespace {

using Markers = std::map<base::Offset, record::EndedTxn>;

// So much of a range is searched: larger ones hold other things than bits that have turned.
constexpr std::uint64_t kSearchedBytes = std::uint64_t{1} << 20;
// A marker has one small record.
constexpr std::size_t kMarkerBytesMax = 2 * record::kPlaceholderBytes;

// Where a batch of one record was, its offset, length and format are known, whatever became of
// them.
void restore_known_fields(base::MutableBytes batch, base::Offset offset) {
  base::store_be(batch.data(), offset.value());
  base::store_be(batch.data() + sizeof(std::int64_t),
                 static_cast<std::int32_t>(batch.size() - record::kLogOverheadBytes));
  batch[record::kMagicPosition] = std::byte{record::kMagic2};
}

void add_if_marker(const base::SharedBytes& bytes, const DamagedRange& range, Markers& markers) {
  const auto header = record::parse_header(bytes.span());
  if (!header || !header->attributes.control() || !header->has_producer_id()) return;
  if (header->base_offset < range.from || header->base_offset >= range.upto) return;
  if (header->size() > std::min(bytes.size(), kMarkerBytesMax)) return;
  const auto marker =
      record::read_end_txn(*header, bytes.slice(record::kBatchHeaderBytes, header->body_size()));
  const bool readable = marker && marker->has_value();
  // Else it may be records, with one bit that has turned.
  if (!readable && header->base_sequence != base::kNoSequence) return;
  // When that cannot be read any more, the index knows whether it was an abort.
  const bool committed = !readable || (*marker)->committed;
  markers[header->base_offset] = {.producer_id = header->producer_id, .committed = committed};
}

Markers markers_in(const base::SharedBytes& bytes, const DamagedRange& range) {
  Markers markers;
  for (std::size_t at = 0; at + record::kBatchHeaderBytes <= bytes.size(); ++at) {
    if (bytes.span()[at + record::kMagicPosition] != std::byte{record::kMagic2}) continue;
    add_if_marker(bytes.slice(at), range, markers);
  }
  return markers;
}

rt::Task<Result<Markers>> read_markers(rt::Disk& disk, rt::FileRef segment, DamagedRange range) {
  const auto size = static_cast<std::size_t>(std::min(range.bytes(), kSearchedBytes));
  if (size == 0) co_return Markers();
  base::ByteBuffer buffer(size);
  const base::MutableBytes into = buffer.extend(size);
  const auto count = co_await disk.read_at(segment, range.position, into);
  if (!count) co_return io_error("read", segment->path(), count.error());
  buffer.shrink(*count);
  const bool one = range.upto - range.from == 1 && *count >= record::kPlaceholderBytes;
  if (one && *count <= kMarkerBytesMax) restore_known_fields(into.first(*count), range.from);
  co_return markers_in(buffer.freeze(), range);
}

}  // namespace

rt::Task<Result<std::vector<LostMarker>>> find_lost_markers(rt::Disk& disk, rt::FileRef segment,
                                                            DamagedRange range) {
  Markers markers = CO_TRY(co_await read_markers(disk, segment, range));
  std::string path = segment->path();
  path.replace(path.size() - kLogSuffix.size(), kLogSuffix.size(), kTxnIndexSuffix);
  const auto index = co_await read_own_file(disk, path);
  std::vector<logstate::AbortedTxn> aborted;
  if (index) {
    // One that is damaged is written anew from the batches.
    aborted = logstate::decode_aborted_txns(index->span()).value_or(std::move(aborted));
  } else if (index.error().code != rt::IoErrorCode::kNotFound) {
    co_return io_error("read", path, index.error());
  }
  for (const auto& txn : aborted) {
    if (txn.last_offset < range.from || txn.last_offset >= range.upto) continue;
    markers[txn.last_offset] = {.producer_id = txn.producer_id, .committed = false};
  }
  std::vector<LostMarker> found;
  for (const auto& [offset, txn] : markers) found.push_back({.offset = offset, .txn = txn});
  co_return std::move(found);
}

}  // namespace moldau::storage::internal
