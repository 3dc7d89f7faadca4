// Reads keys and records out of batches.
#include "lookup/internal/key_scan.h"

#include <algorithm>
#include <utility>

#include "base/crc32c.h"
#include "base/result.h"
#include "base/varint.h"
#include "record/control.h"
#include "record/outline_reader.h"
#include "record/piecewise_reader.h"
#include "record/reader.h"

namespace moldau::lookup::internal {
namespace {

// A smaller batch is read whole at no greater cost than one of its records.
constexpr std::size_t kPlacedBatchBytesMin = 4096;

record::Result<void> scan_plain(const ReadBatch& batch, base::Offset from, const base::SipKey& seed,
                                record::CodecContexts& contexts, std::vector<KeyEntry>& entries) {
  using record::RecordReader;
  const record::BatchHeader& header = batch.header;
  auto reader =
      TRY(batch.whole ? RecordReader::open(*batch.whole, contexts)
                      : RecordReader::open({.header = header, .body = batch.body}, contexts));
  const bool placed = header.magic == record::kMagic2 && header.size() >= kPlacedBatchBytesMin &&
                      header.record_count > 1;
  const base::Bytes body = batch.body.span();
  std::size_t position = 0;
  for (record::RecordView one; TRY(reader.next(one)); position += one.size) {
    if (!one.key || one.offset < from) continue;
    std::optional<RecordPlace> place;
    if (placed && position < RecordPlace::kMask) {
      place = {.position = static_cast<std::uint32_t>(position),
               .check = base::crc32c(body.subspan(position, one.size)) & RecordPlace::kMask};
    }
    entries.emplace_back() = KeyEntry(key_hash(seed, *one.key), one.offset, one.timestamp, place);
  }
  return {};
}

record::Result<void> scan_compressed(const record::BatchView& batch, base::Offset from,
                                     const base::SipKey& seed, record::CodecContexts& contexts,
                                     std::vector<KeyEntry>& entries) {
  using record::OutlineReader;
  auto reader = TRY(OutlineReader::open(batch, contexts, OutlineReader::Keys::kWanted));
  for (record::RecordView one; TRY(reader.next(one));) {
    if (!one.key || one.offset < from) continue;
    entries.emplace_back(key_hash(seed, *one.key), one.offset, one.timestamp, std::nullopt);
  }
  return {};
}

// Nothing unless each batch is a header and an uncompressed body.
std::optional<std::vector<ReadBatch>> plain_batches_in(const base::ByteChain& chain) {
  std::vector<ReadBatch> batches;
  for (auto parts = chain.parts(); !parts.empty(); parts = parts.subspan(2)) {
    if (parts.size() < 2 || parts[0].size() != record::kBatchHeaderBytes) return std::nullopt;
    const auto header = record::parse_header(parts[0].span());
    if (!header || header->body_size() != parts[1].size() || header->attributes.compressed()) {
      return std::nullopt;
    }
    batches.push_back({.header = *header, .body = parts[1], .whole = std::nullopt});
  }
  return batches;
}

// Copies, so that a response does not keep the whole batch.
KeyedRecord keyed_record(const record::BatchHeader& header, const record::RecordView& one,
                         base::Bytes key) {
  const auto copy = [](base::Bytes bytes) { return base::SharedBytes::copy_of(bytes); };
  KeyedRecord made{.key = copy(key),
                   .version = {.offset = one.offset, .timestamp = one.timestamp},
                   .in_transaction_of = std::nullopt};
  if (one.value) made.version.value = copy(*one.value);
  for (const record::HeaderView& view : one.headers()) {
    Version::Header& added = made.version.headers.emplace_back();
    added.key = copy(base::as_bytes(view.key));
    if (view.value) added.value = copy(*view.value);
  }
  if (header.attributes.transactional()) made.in_transaction_of = header.producer_id;
  return made;
}

}  // namespace

std::uint64_t key_hash(const base::SipKey& seed, base::Bytes key) {
  return base::sip_hash_low(seed, key) >> (64 - kHashBits);
}

record::Result<std::vector<ReadBatch>> batches_in(const base::ByteChain& chain) {
  if (auto plain = plain_batches_in(chain)) return std::move(*plain);
  std::vector<ReadBatch> batches;
  record::BatchIterator all(chain.flatten());
  while (const std::optional<record::BatchView> batch = TRY(all.next())) {
    batches.push_back({.header = batch->header(), .body = batch->body(), .whole = batch});
  }
  return batches;
}

bool has_compressed(std::span<const ReadBatch> batches) {
  return std::ranges::any_of(
      batches, [](const ReadBatch& batch) { return batch.header.attributes.compressed(); });
}

record::Result<ScannedKeys> scan_keys(std::span<const ReadBatch> batches, base::Offset from,
                                      const base::SipKey& seed, std::size_t entries_max) {
  ScannedKeys scanned{.entries = {}, .upto = from};
  std::size_t records = 0;
  for (const ReadBatch& batch : batches) {
    records += static_cast<std::size_t>(batch.header.record_count);
  }
  scanned.entries.reserve(std::min(records, entries_max));
  record::CodecContexts contexts;
  for (const ReadBatch& batch : batches) {
    if (scanned.entries.size() >= entries_max) break;
    const record::BatchHeader& header = batch.header;
    if (header.attributes.control()) {
      const auto marker = record::read_end_txn(header, batch.body).value_or(std::nullopt);
      scanned.has_abort = scanned.has_abort || (marker && !marker->committed);
    } else if (batch.whole && header.attributes.compressed()) {
      TRY(scan_compressed(*batch.whole, from, seed, contexts, scanned.entries));
    } else {
      TRY(scan_plain(batch, from, seed, contexts, scanned.entries));
    }
    scanned.upto = header.next_offset();
    scanned.bytes += header.size();
  }
  return scanned;
}

record::Result<std::optional<KeyedRecord>> record_in_batch(const record::BatchView& batch,
                                                           base::Offset offset,
                                                           record::CodecContexts& contexts,
                                                           std::size_t unpacked_bytes_max) {
  const record::BatchHeader& header = batch.header();
  const bool later = header.magic == record::kMagic2 && header.base_offset > offset;
  if (later || header.attributes.control()) return std::nullopt;
  auto reader = TRY(record::PiecewiseReader::open(batch, contexts, unpacked_bytes_max));
  for (record::RecordView one; TRY(reader.next(one)) && one.offset <= offset;) {
    if (one.offset == offset && one.key) return keyed_record(header, one, *one.key);
  }
  return std::nullopt;
}

std::optional<std::size_t> claimed_record_size(base::Bytes bytes) {
  const auto length = base::read_varint(bytes);
  if (!length || length->value < 0) return std::nullopt;
  return length->size + static_cast<std::size_t>(length->value);
}

std::optional<KeyedRecord> record_of_entry(const KeyEntry& entry, record::BatchHeader header,
                                           base::SharedBytes bytes,
                                           record::CodecContexts& contexts) {
  const std::optional<RecordPlace> place = entry.place();
  if (!place || header.attributes.compressed() || header.attributes.control() ||
      (base::crc32c(bytes.span()) & RecordPlace::kMask) != place->check) {
    return std::nullopt;
  }
  header.record_count = 1;
  header.set_body_size(bytes.size());
  auto reader = record::RecordReader::open(
      record::StoredBatch{.header = header, .body = std::move(bytes)}, contexts);
  record::RecordView one;
  if (!reader || !reader->next(one).value_or(false) || !one.key) return std::nullopt;
  // Both depend on the header, which nobody has checked.
  if (one.offset != entry.offset() || KeyEntry::stored_time(one.timestamp) != entry.time()) {
    return std::nullopt;
  }
  return keyed_record(header, one, *one.key);
}

}  // namespace moldau::lookup::internal
