#include "record/piecewise_reader.h"

#include <cstdint>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "record/internal/stream_cursor.h"

namespace moldau::record {

class PiecewiseReader::Pieces {
 public:
  Pieces(const BatchView& batch, CodecContexts& contexts, std::size_t bytes_max)
      : header_(batch.header()),
        body_(batch.body()),
        contexts_(&contexts),
        source_(header_.attributes.codec(), body_.span(), contexts, {.bytes_max = bytes_max}),
        in_(source_, contexts),
        left_(header_.record_count) {}

  // The next records, as a batch without compression; nothing behind the last.
  Result<std::optional<RecordReader>> next() {
    BatchHeader header = header_;
    header.attributes.set_codec(Codec::kNone);
    header.record_count = 0;
    base::ByteBuffer records;
    const char* wrong = nullptr;
    if (left_ == 0 && !in_.at_end()) wrong = "the batch is longer than its records";
    for (; left_ > 0 && wrong == nullptr && records.size() < internal::kWindowBytes; --left_) {
      wrong = in_.take_record(records);
      ++header.record_count;
    }
    if (const auto& broken = in_.fault(); broken.has_value()) return std::unexpected(*broken);
    if (wrong != nullptr) return fault(Error::kInvalidRecord, wrong);
    if (header.record_count == 0) return std::nullopt;
    header.set_body_size(records.size());
    return TRY(
        RecordReader::open(StoredBatch{.header = header, .body = records.freeze()}, *contexts_));
  }

 private:
  BatchHeader header_;
  base::SharedBytes body_;
  CodecContexts* contexts_;
  Decompressor source_;
  internal::StreamCursor in_;
  std::int32_t left_;
};

PiecewiseReader::PiecewiseReader() = default;
PiecewiseReader::PiecewiseReader(PiecewiseReader&&) noexcept = default;
PiecewiseReader& PiecewiseReader::operator=(PiecewiseReader&&) noexcept = default;
PiecewiseReader::~PiecewiseReader() = default;

Result<PiecewiseReader> PiecewiseReader::open(const BatchView& batch, CodecContexts& contexts,
                                              std::size_t decompressed_bytes_max) {
  PiecewiseReader reader;
  if (internal::is_stream(batch.header())) {
    reader.pieces_ = std::make_unique<Pieces>(batch, contexts, decompressed_bytes_max);
  } else {
    reader.piece_ = TRY(RecordReader::open(batch, contexts, decompressed_bytes_max));
  }
  return reader;
}

Result<bool> PiecewiseReader::next(RecordView& record) {
  if (piece_.has_value() && TRY(piece_->next(record))) return true;
  if (pieces_ == nullptr) return false;
  piece_.reset();
  piece_ = TRY(pieces_->next());
  if (!piece_.has_value()) return false;
  return piece_->next(record);
}

base::SharedBytes PiecewiseReader::share(base::Bytes part) const {
  ASSERT(piece_.has_value());
  return piece_->share(part);
}

}  // namespace moldau::record
