#include "record/filter.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/varint.h"
#include "record/internal/header_codec.h"
#include "record/internal/packer.h"
#include "record/internal/record_codec.h"
#include "record/internal/stream_cursor.h"
#include "record/outline_reader.h"

namespace moldau::record {

namespace {

// Differences of timestamps wrap, as in Java.
std::int64_t distance(base::Timestamp to, base::Timestamp from) {
  return static_cast<std::int64_t>(static_cast<std::uint64_t>(to.value()) -
                                   static_cast<std::uint64_t>(from.value()));
}

// The header of the new batch, but for its size and checksum.
BatchHeader header_for(const BatchHeader& old, const std::vector<RecordView>& kept,
                       std::optional<base::Timestamp> horizon) {
  BatchHeader header = old;
  header.magic = kMagic2;
  header.attributes.keep_produced();
  if (old.magic != kMagic2) {
    // An old batch is known by its last offset only.
    header.base_offset = kept.front().offset;
    header.last_offset_delta = static_cast<std::int32_t>(kept.back().offset - header.base_offset);
  }
  header.record_count = static_cast<std::int32_t>(kept.size());
  header.base_timestamp = horizon.value_or(kept.front().timestamp);
  if (horizon.has_value()) header.attributes.bits |= BatchAttributes::kDeleteHorizonBit;
  if (header.attributes.timestamp_type() == TimestampType::kCreateTime) {
    header.max_timestamp = std::ranges::max(kept, {}, &RecordView::timestamp).timestamp;
  }
  return header;
}

bool gets_horizon(const BatchHeader& header, bool has_tombstone, const FilterOptions& options) {
  return !header.delete_horizon().has_value() && options.delete_horizon != base::kNoTimestamp &&
         (has_tombstone || options.needs_horizon);
}

StoredBatch sealed(BatchHeader header, base::SharedBytes body) {
  header.set_body_size(body.size());
  header.crc = checksum(header, body.span());
  return {.header = header, .body = std::move(body)};
}

Result<StoredBatch> pack(BatchHeader header, base::ByteBuffer records, CodecContexts& contexts) {
  if (!header.attributes.compressed()) return sealed(header, records.freeze());
  base::ByteBuffer packed;
  TRY(compress({.codec = header.attributes.codec()}, records.span(), contexts, packed));
  return sealed(header, packed.freeze());
}

Result<StoredBatch> build(const BatchHeader& old, const std::vector<RecordView>& kept,
                          std::optional<base::Timestamp> horizon, CodecContexts& contexts) {
  const BatchHeader header = header_for(old, kept, horizon);
  std::size_t size = 0;
  for (const RecordView& record : kept) size += record.size;
  base::ByteBuffer records(size);
  for (const RecordView& record : kept) {
    internal::append_record(
        {.timestamp_delta = distance(record.timestamp, header.base_timestamp),
         .offset_delta = static_cast<std::int32_t>(record.offset - header.base_offset),
         .key = record.key,
         .value = record.value,
         .header_count = record.header_count,
         .headers = {},
         .encoded_headers = record.header_bytes},
        records);
  }
  return pack(header, std::move(records), contexts);
}

// What stays of a batch that is too large to be unpacked at once.
struct LargeChoice {
  std::vector<bool> keeps;  // by record
  std::int32_t count = 0;
  bool has_tombstone = false;
  std::vector<RecordView> ends;  // the first, and the one with the largest timestamp
};

// A record's length, attributes, timestamp delta and offset delta.
constexpr std::size_t kRecordHeadBytesMax =
    (2 * base::kVarint32BytesMax) + 1 + base::kVarint64BytesMax;

Result<LargeChoice> choose_of_large(const BatchView& batch, RecordChoice& choice,
                                    CodecContexts& contexts) {
  auto reader = TRY(OutlineReader::open(batch, contexts, OutlineReader::Keys::kWanted));
  LargeChoice chosen;
  for (RecordView record; TRY(reader.next(record));) {
    chosen.keeps.push_back(choice.keep(record));
    if (!chosen.keeps.back()) continue;
    ++chosen.count;
    chosen.has_tombstone = chosen.has_tombstone || !record.value.has_value();
    if (chosen.ends.empty()) chosen.ends.assign(2, {.timestamp = record.timestamp});
    chosen.ends.back().timestamp = std::max(chosen.ends.back().timestamp, record.timestamp);
  }
  return chosen;
}

void append_record_head(std::int64_t timestamp_delta, std::int32_t offset_delta, std::size_t rest,
                        base::ByteBuffer& out) {
  const std::size_t size =
      1 + base::varlong_size(timestamp_delta) + base::varint_size(offset_delta) + rest;
  std::array<std::byte, kRecordHeadBytesMax> head{};
  std::byte* at = head.data();
  at += base::write_varint(at, static_cast<std::int32_t>(size)) + 1;  // No attributes.
  at += base::write_varlong(at, timestamp_delta);
  at += base::write_varint(at, offset_delta);
  out.append(base::Bytes(head.data(), at));
}

// Gives the records of the batch with `header` to take(), piece by piece.
template <class Take>
Result<void> rewrite_large(const BatchView& batch, const LargeChoice& chosen,
                           const BatchHeader& header, CodecContexts& contexts, const Take& take) {
  const BatchHeader& old = batch.header();
  const bool own_time = old.attributes.timestamp_type() == TimestampType::kCreateTime;
  const base::SharedBytes body = batch.body();
  Decompressor source(old.attributes.codec(), body.span(), contexts);
  internal::StreamCursor in(source, contexts);
  base::ByteBuffer records;
  for (const bool keeps : chosen.keeps) {
    internal::RecordFields fields;
    bool whole = in.next_head(fields) == nullptr;
    if (whole && keeps) {
      const base::Timestamp time = own_time
                                       ? base::Timestamp(internal::wrapping_sum(
                                             old.base_timestamp.value(), fields.timestamp_delta))
                                       : old.max_timestamp;
      append_record_head(distance(time, header.base_timestamp), fields.offset_delta, in.remaining(),
                         records);
    }
    if (whole && !keeps) whole = in.skip(in.remaining());
    while (whole && in.remaining() > 0) {
      whole = in.take(std::min(in.remaining(), internal::kWindowBytes), records);
      if (records.size() < internal::kWindowBytes) continue;
      TRY(take(records.span()));
      records.shrink(0);
    }
    if (!whole) return fault(Error::kInvalidRecord, "a record is cut off");
  }
  return take(records.span());
}

Result<StoredBatch> build_of_large(const BatchView& batch, const LargeChoice& chosen,
                                   std::optional<base::Timestamp> horizon,
                                   CodecContexts& contexts) {
  BatchHeader header = header_for(batch.header(), chosen.ends, horizon);
  header.record_count = chosen.count;
  const Codec codec = header.attributes.codec();
  std::size_t total = 0;
  const auto measure = [&total](base::Bytes piece) {
    total += piece.size();
    return Result<void>();
  };
  if (codec == Codec::kZstd) TRY(rewrite_large(batch, chosen, header, contexts, measure));
  auto packer = TRY(internal::Packer::open(codec, total, contexts));
  const auto add = [&packer](base::Bytes piece) { return packer.add(piece); };
  TRY(rewrite_large(batch, chosen, header, contexts, add));
  return sealed(header, TRY(packer.finish()));
}

Result<FilteredBatch> filter_large(const BatchView& batch, RecordChoice& choice,
                                   const FilterOptions& options, CodecContexts& contexts) {
  const LargeChoice chosen = TRY(choose_of_large(batch, choice, contexts));
  FilteredBatch result{.records_read = static_cast<std::int32_t>(chosen.keeps.size()),
                       .records_kept = chosen.count};
  std::optional<base::Timestamp> horizon = batch.header().delete_horizon();
  const bool new_horizon = gets_horizon(batch.header(), chosen.has_tombstone, options);
  if (new_horizon) horizon = options.delete_horizon;
  if (chosen.count == 0) {
    if (options.keep_empty) result.batch = empty_batch(batch.header());
  } else if (!new_horizon && result.records_kept == result.records_read) {
    result.batch = batch.stored();
  } else {
    result.batch = TRY(build_of_large(batch, chosen, horizon, contexts));
  }
  return result;
}

}  // namespace

StoredBatch empty_batch(const BatchHeader& header) {
  BatchHeader empty = header;
  empty.magic = kMagic2;
  empty.attributes.keep_produced();
  empty.attributes.set_codec(Codec::kNone);
  empty.base_timestamp = base::kNoTimestamp;
  empty.record_count = 0;
  empty.set_body_size(0);
  empty.crc = checksum(empty, {});
  return {.header = empty, .body = {}};
}

Result<FilteredBatch> filter_batch(const BatchView& batch, RecordChoice& choice,
                                   const FilterOptions& options, CodecContexts& contexts) {
  const BatchHeader& header = batch.header();
  const bool streams = header.magic == kMagic2 && header.attributes.known_codec();
  auto whole = RecordReader::open(batch, contexts,
                                  streams ? options.whole_bytes_max : kDecompressedBytesMax);
  // Any other fault than its size shows there again.
  if (!whole && streams) return filter_large(batch, choice, options, contexts);
  auto reader = TRY(std::move(whole));
  FilteredBatch result;
  std::vector<RecordView> kept;
  bool has_tombstone = false;
  for (RecordView record; TRY(reader.next(record));) {
    ++result.records_read;
    if (!choice.keep(record)) continue;
    has_tombstone = has_tombstone || !record.value.has_value();
    kept.push_back(record);
  }
  result.records_kept = static_cast<std::int32_t>(kept.size());
  if (kept.empty()) {
    if (options.keep_empty) result.batch = empty_batch(header);
    return result;
  }
  std::optional<base::Timestamp> horizon = header.delete_horizon();
  const bool new_horizon = gets_horizon(header, has_tombstone, options);
  if (new_horizon) horizon = options.delete_horizon;
  if (header.magic == kMagic2 && !new_horizon && result.records_kept == result.records_read) {
    result.batch = batch.stored();
  } else {
    result.batch = TRY(build(header, kept, horizon, contexts));
  }
  return result;
}

namespace {

class RecordsBelow final : public RecordChoice {
 public:
  explicit RecordsBelow(base::Offset end) : end_(end) {}
  bool keep(const RecordView& record) override { return record.offset < end_; }

 private:
  base::Offset end_;
};

}  // namespace

Result<base::SharedBytes> cut_batch(const BatchView& batch, base::Offset end,
                                    base::Timestamp horizon) {
  TRY(batch.check_crc());
  RecordsBelow choice(end);
  CodecContexts contexts;
  const FilterOptions options{.delete_horizon = horizon};
  auto kept = TRY(filter_batch(batch, choice, options, contexts)).batch;
  if (!kept) return base::SharedBytes();
  kept->header.last_offset_delta = static_cast<std::int32_t>(end - 1 - kept->header.base_offset);
  kept->header.crc = checksum(kept->header, kept->body.span());
  return kept->flatten();
}

}  // namespace moldau::record
