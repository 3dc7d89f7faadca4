#include "storage/internal/cleaner/batch_chunks.h"

#include <algorithm>
#include <string>

#include "base/result.h"
#include "record/batch.h"

namespace moldau::storage::internal {

namespace {

struct WholeBatches {
  std::size_t bytes = 0;
  std::size_t wanted = 0;  // by the next one
};

record::Result<WholeBatches> whole_batches(base::Bytes bytes) {
  WholeBatches whole;
  for (;;) {
    const auto size = TRY(record::peek_batch_size(bytes.subspan(whole.bytes)));
    whole.wanted = size.value_or(record::kBatchHeaderBytes);
    if (!size.has_value() || *size > bytes.size() - whole.bytes) return whole;
    whole.bytes += *size;
  }
}

}  // namespace

rt::Task<Result<base::SharedBytes>> BatchChunks::next() {
  std::size_t wanted = chunk_bytes_;
  while (at_ < upto_) {
    const auto size = static_cast<std::size_t>(std::min<std::uint64_t>(wanted, upto_ - at_));
    base::ByteBuffer buffer(size);
    const auto count = co_await loop_->disk().read_at(file_, at_, buffer.extend(size));
    if (!count) co_return io_error("read", file_->path(), count.error());
    buffer.shrink(*count);
    const auto whole = whole_batches(buffer.span());
    if (!whole || (whole->bytes == 0 && (*count < size || whole->wanted > upto_ - at_))) {
      co_return error(ErrorCode::kCorruptMessage,
                      whole ? "the file ends within a batch" : whole.error().message);
    }
    if (whole->bytes > 0) {
      at_ += whole->bytes;
      co_return buffer.freeze().slice(0, whole->bytes);
    }
    wanted = whole->wanted;
  }
  co_return base::SharedBytes();
}

}  // namespace moldau::storage::internal
