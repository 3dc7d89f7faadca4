#include "storage/internal/log/segment_scan.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/result.h"
#include "rt/work.h"

namespace moldau::storage::internal {

namespace {

constexpr std::uint64_t kChunkBytesMax = std::uint64_t{1} << 20;
// Of small batches what is read first: large ones may follow, which need not be read.
constexpr std::uint64_t kFirstChunkBytes = std::uint64_t{16} << 10;
// So little is parsed and checked in less time than it takes to hand it to another thread.
constexpr std::size_t kParsedInPlaceMax = std::size_t{16} << 10;

struct Chunk {
  std::vector<ScannedBatch> batches;
  std::uint64_t consumed = 0;
  std::uint64_t wanted = 0;  // bytes that the next batch needs, when it is not whole here
  std::string fault;
  bool out_of_order = false;
};

// `bytes` starts at `position` of the file.
Chunk parse_bytes(const base::SharedBytes& bytes, std::uint64_t position, std::uint64_t crc_from,
                  base::Offset offset_min) {
  Chunk chunk;
  record::BatchIterator batches(bytes);
  for (;;) {
    chunk.consumed = batches.position();
    const auto next = batches.next();
    if (!next) {
      chunk.fault = next.error().message;
      return chunk;
    }
    if (!next->has_value()) break;
    const record::BatchView& view = **next;
    ScannedBatch batch{.header = view.header(),
                       .position = position + chunk.consumed,
                       .size = view.size(),
                       .marker = std::nullopt};
    if (batch.header.base_offset < offset_min) {
      chunk.fault = "offset " + std::to_string(batch.header.base_offset.value()) + " after " +
                    std::to_string(offset_min.value() - 1);
      chunk.out_of_order = true;
      return chunk;
    }
    if (batch.position >= crc_from) {
      if (const auto checked = view.check_crc(); !checked) {
        chunk.fault = checked.error().message;
        return chunk;
      }
    }
    if (view.magic() == record::kMagic2 && batch.header.attributes.control()) {
      auto marker = record::read_end_txn(batch.header, view.body());
      if (marker) batch.marker = std::move(*marker);
    }
    offset_min = batch.header.next_offset();
    chunk.batches.push_back(std::move(batch));
  }
  if (batches.remaining() == 0) return chunk;
  const auto size = record::peek_batch_size(bytes.slice(chunk.consumed).span());
  if (!size) {
    chunk.fault = size.error().message;
  } else {
    chunk.wanted = size->value_or(record::kHeaderToMagicBytes);
  }
  return chunk;
}

rt::Task<Chunk> parse_chunk(rt::Loop& loop, base::SharedBytes bytes, std::uint64_t position,
                            std::uint64_t crc_from, base::Offset offset_min) {
  if (bytes.size() <= kParsedInPlaceMax) {
    co_return parse_bytes(bytes, position, crc_from, offset_min);
  }
  co_return co_await rt::run_work(loop, [bytes = std::move(bytes), position, crc_from, offset_min] {
    return parse_bytes(bytes, position, crc_from, offset_min);
  });
}

// The batch at the position by its header; nothing unless it is large and all is well with it: what
// else there may be is for parse_chunk() to say.
rt::Task<Result<std::optional<ScannedBatch>>> large_batch_at(rt::Loop& loop, rt::FileRef file,
                                                             std::uint64_t position,
                                                             std::uint64_t upto,
                                                             base::Offset offset_min) {
  const std::optional<ScannedBatch> none;
  if (upto - position < kSkippedBatchBytes) co_return none;
  record::HeaderBytes bytes{};
  const auto count = co_await loop.disk().read_at(file, position, bytes);
  if (!count) co_return io_error("read", file->path(), count.error());
  if (*count < bytes.size()) co_return none;
  const auto header = record::parse_header(bytes);
  if (!header || header->attributes.control() || header->base_offset < offset_min) co_return none;
  if (header->size() < kSkippedBatchBytes || header->size() > upto - position) co_return none;
  co_return ScannedBatch{
      .header = *header, .position = position, .size = header->size(), .marker = std::nullopt};
}

}  // namespace

rt::Task<Result<ScanEnd>> scan_segment(rt::Loop& loop, rt::FileRef file, ScanOptions options,
                                       BatchVisitor& visitor) {
  std::uint64_t position = options.from;
  std::uint64_t chunk_bytes = kFirstChunkBytes;
  base::Offset offset_min = options.offset_min;
  bool skips_bodies = true;  // the next batch is large, or the last ones were
  while (position < options.upto) {
    if (skips_bodies && position < options.crc_from) {
      const auto batch =
          CO_TRY(co_await large_batch_at(loop, file, position, options.upto, offset_min));
      if (batch.has_value()) {
        if (!visitor.visit(*batch)) co_return ScanEnd{.position = position, .fault = {}};
        offset_min = batch->header.next_offset();
        position += batch->size;
        chunk_bytes = kFirstChunkBytes;
        continue;
      }
    }
    const auto asked = static_cast<std::size_t>(std::min(chunk_bytes, options.upto - position));
    base::ByteBuffer buffer(asked);
    const auto count = co_await loop.disk().read_at(file, position, buffer.extend(asked));
    if (!count) co_return io_error("read", file->path(), count.error());
    buffer.shrink(*count);
    if (*count < asked) options.upto = position + *count;  // The file ends here.
    const Chunk chunk =
        co_await parse_chunk(loop, buffer.freeze(), position, options.crc_from, offset_min);
    for (const ScannedBatch& batch : chunk.batches) {
      if (!visitor.visit(batch)) co_return ScanEnd{.position = batch.position, .fault = {}};
      offset_min = batch.header.next_offset();
    }
    position += chunk.consumed;
    skips_bodies = chunk.wanted >= kSkippedBatchBytes ||
                   chunk.consumed >= chunk.batches.size() * kSkippedBatchBytes;
    chunk_bytes = std::min(kChunkBytesMax, 4 * chunk_bytes);
    if (!chunk.fault.empty()) {
      co_return ScanEnd{
          .position = position, .fault = chunk.fault, .out_of_order = chunk.out_of_order};
    }
    if (chunk.wanted == 0) continue;
    if (chunk.wanted > options.upto - position) {
      co_return ScanEnd{.position = position, .fault = "the last batch is cut short"};
    }
    chunk_bytes = std::max(chunk_bytes, chunk.wanted);
  }
  co_return ScanEnd{.position = position, .fault = {}};
}

}  // namespace moldau::storage::internal
