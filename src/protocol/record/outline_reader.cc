#include "record/outline_reader.h"

#include <utility>

#include "base/result.h"
#include "record/internal/header_codec.h"
#include "record/internal/stream_cursor.h"

namespace moldau::record {

struct OutlineReader::Stream {
  Stream(const BatchView& batch, CodecContexts& contexts, Keys wanted)
      : header(batch.header()),
        body(batch.body()),
        keys(wanted),
        source(header.attributes.codec(), body.span(), contexts),
        in(source, contexts) {}

  // Null, or what is wrong.
  const char* read(RecordView& record) {
    internal::RecordFields fields;
    if (const char* wrong = in.next_head(fields); wrong != nullptr) return wrong;
    const bool own_time = header.attributes.timestamp_type() == TimestampType::kCreateTime;
    record = {.offset = base::Offset(
                  internal::wrapping_sum(header.base_offset.value(), fields.offset_delta)),
              .timestamp = own_time ? base::Timestamp(internal::wrapping_sum(
                                          header.base_timestamp.value(), fields.timestamp_delta))
                                    : header.max_timestamp,
              .size = in.remaining()};
    if (keys == Keys::kWanted) {
      if (!in.varint(fields.key_size)) return "a record is cut off";
      key.shrink(0);
      if (fields.has_key()) {
        if (!in.take(static_cast<std::size_t>(fields.key_size), key))
          return "a record's key is longer than the record";
        record.key = key.span();
      }
      if (!in.varint(fields.value_size)) return "a record is cut off";
      if (fields.value_size >= 0) record.value = base::Bytes();
    }
    return in.skip(in.remaining()) ? nullptr : "a record is longer than its batch";
  }

  BatchHeader header;
  base::SharedBytes body;
  Keys keys;
  Decompressor source;
  internal::StreamCursor in;
  base::ByteBuffer key;
  std::int32_t count = 0;
};

OutlineReader::OutlineReader() = default;
OutlineReader::OutlineReader(OutlineReader&&) noexcept = default;
OutlineReader& OutlineReader::operator=(OutlineReader&&) noexcept = default;
OutlineReader::~OutlineReader() = default;

Result<OutlineReader> OutlineReader::open(const BatchView& batch, CodecContexts& contexts,
                                          Keys keys) {
  OutlineReader reader;
  if (internal::is_stream(batch.header())) {
    reader.stream_ = std::make_unique<Stream>(batch, contexts, keys);
  } else {
    reader.whole_ = TRY(RecordReader::open(batch, contexts));
  }
  return reader;
}

Result<bool> OutlineReader::next(RecordView& record) {
  if (whole_.has_value()) return whole_->next(record);
  Stream& stream = *stream_;
  const bool more = stream.count < stream.header.record_count;
  const char* wrong = nullptr;
  if (more) {
    wrong = stream.read(record);
    ++stream.count;
  } else if (!stream.in.at_end()) {
    wrong = "the batch is longer than its records";
  }
  if (const auto& broken = stream.in.fault(); broken.has_value()) return std::unexpected(*broken);
  if (wrong != nullptr) return fault(Error::kInvalidRecord, wrong);
  return more;
}

}  // namespace moldau::record
