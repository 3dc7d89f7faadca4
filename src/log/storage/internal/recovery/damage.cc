#include "storage/internal/recovery/damage.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/result.h"
#include "record/placeholder.h"
#include "rt/work.h"
#include "storage/internal/log/segment_scan.h"

namespace moldau::storage::internal {

namespace {

// So much of a file is searched at a time.
constexpr std::uint64_t kWindowBytes = std::uint64_t{1} << 20;

using MaybeHeader = std::optional<record::BatchHeader>;

class PassedBatches final : public BatchVisitor {
 public:
  struct Last {
    std::uint64_t position = 0;
    base::Offset base{0};
    bool stands_for_lost = false;
  };

  PassedBatches(base::Offset next, const SegmentBounds& bounds)
      : before_last_(next), next_(next), limit_(bounds.limit) {
    if (bounds.last && bounds.dense) never_skipped_ = bounds.durable;
  }

  bool visit(const ScannedBatch& batch) override {
    const base::Offset base = batch.header.base_offset;
    if (batch.header.next_offset() > limit_) return false;
    if (next_ < never_skipped_ && base >= never_skipped_) return false;
    last_ = Last{.position = batch.position,
                 .base = base,
                 .stands_for_lost = record::is_placeholder(batch.header)};
    before_last_ = std::exchange(next_, batch.header.next_offset());
    return true;
  }

  [[nodiscard]] const std::optional<Last>& last() const { return last_; }
  // Where the one before the last ended.
  [[nodiscard]] base::Offset before_last() const { return before_last_; }
  [[nodiscard]] base::Offset next() const { return next_; }

 private:
  std::optional<Last> last_;
  base::Offset before_last_;
  base::Offset next_;
  base::Offset limit_;
  base::Offset never_skipped_{0};  // the records right below were there
};

// Whether a crash may have left it.
bool is_torn_end(const SegmentBounds& bounds, base::Offset from) {
  return from >= bounds.durable && (bounds.last || bounds.durable < bounds.limit);
}

MaybeHeader check_batch(const base::SharedBytes& bytes) {
  const auto batch = record::BatchView::parse(bytes);
  if (!batch || !batch->check_crc()) return std::nullopt;
  return batch->header();
}

// Nothing when no whole batch begins there.
rt::Task<Result<MaybeHeader>> whole_batch_at(rt::Loop& loop, rt::FileRef file,
                                             std::uint64_t file_bytes, std::uint64_t position) {
  std::array<std::byte, record::kHeaderToMagicBytes> begin;
  if (position + begin.size() > file_bytes) co_return MaybeHeader();
  const auto count = co_await loop.disk().read_at(file, position, begin);
  if (!count) co_return io_error("read", file->path(), count.error());
  const auto size = record::peek_batch_size(base::Bytes(begin).first(*count));
  if (!size || !size->has_value() || **size > file_bytes - position) co_return MaybeHeader();
  base::ByteBuffer buffer(**size);
  const auto whole = co_await loop.disk().read_at(file, position, buffer.extend(**size));
  if (!whole) co_return io_error("read", file->path(), whole.error());
  buffer.shrink(*whole);
  co_return co_await rt::run_work(loop, [bytes = buffer.freeze()] { return check_batch(bytes); });
}

// Mostly only a body is damaged: then the next batch is where the length says, and it goes on with
// the offset that the header says. Anything else may be a header that skips whole batches.
rt::Task<Result<std::optional<FoundBatch>>> next_by_length(rt::Loop& loop, rt::FileRef file,
                                                           std::uint64_t file_bytes,
                                                           std::uint64_t position) {
  std::array<std::byte, record::kBatchHeaderBytes> begin;
  const auto count = co_await loop.disk().read_at(file, position, begin);
  if (!count) co_return io_error("read", file->path(), count.error());
  const base::Bytes bytes = base::Bytes(begin).first(*count);
  const auto size = record::peek_batch_size(bytes);
  if (!size || !size->has_value()) co_return std::nullopt;
  const std::uint64_t behind = position + **size;
  const MaybeHeader next = CO_TRY(co_await whole_batch_at(loop, file, file_bytes, behind));
  if (!next) co_return std::nullopt;
  const auto damaged = record::parse_header(bytes);
  // Of formats 0 and 1 only the length tells.
  const bool follows = damaged
                           ? next->base_offset == damaged->next_offset()
                           : damaged.error().code == record::Error::kUnsupportedForMessageFormat;
  if (!follows) co_return std::nullopt;
  co_return FoundBatch{.position = behind, .header = *next};
}

// Where a header of a batch may begin. Its offsets must fit in between, which those of a batch that
// is the value of a record hardly do.
std::vector<std::size_t> likely_batches(base::Bytes bytes, const SegmentBounds& bounds,
                                        base::Offset from) {
  std::vector<std::size_t> likely;
  for (std::size_t at = 0; at + record::kBatchHeaderBytes <= bytes.size(); ++at) {
    if (bytes[at + record::kMagicPosition] != std::byte{record::kMagic2}) continue;
    const auto header = record::parse_header(bytes.subspan(at));
    if (!header || header->base_offset <= from || header->next_offset() > bounds.limit) continue;
    likely.push_back(at);
  }
  return likely;
}

// The offsets of the batch at range.position and of the last one before it overlap: which of them
// is wrong. With the end of the range when that is known by it.
void blame(DamagedRange& range, const PassedBatches& whole, const record::BatchHeader& here) {
  if (!whole.last().has_value() || here.base_offset >= whole.next()) return;
  if (whole.last()->base == whole.before_last()) return;  // It follows the one before.
  const std::uint64_t position = std::exchange(range.position, whole.last()->position);
  range.from = whole.before_last();
  const base::Offset behind = range.from + (whole.next() - whole.last()->base);
  if (here.base_offset != behind) return;  // Both, for all that is known.
  range.end = position;
  range.upto = behind;
}

// Records that the last batch stands for, where the whole ones end or behind that: the journal had
// them, and a replay has put them where they had been.
rt::Task<Result<std::optional<FoundBatch>>> find_returned(rt::Loop& loop, rt::FileRef file,
                                                          SegmentBounds bounds,
                                                          const PassedBatches& whole,
                                                          std::uint64_t position,
                                                          MaybeHeader here) {
  if (!whole.last().has_value() || !whole.last()->stands_for_lost) co_return std::nullopt;
  const base::Offset from = whole.last()->base;
  bounds.limit = whole.next();
  if (!here) co_return co_await find_batch_behind(loop, file, bounds, position, from);
  if (here->base_offset <= from || here->next_offset() > bounds.limit) co_return std::nullopt;
  co_return FoundBatch{.position = position, .header = *here};
}

// What begins where the whole batches end. Without its end when it is what a crash leaves.
rt::Task<Result<DamagedRange>> find_range(rt::Loop& loop, rt::FileRef file, SegmentBounds bounds,
                                          const PassedBatches& whole, ScanEnd end) {
  DamagedRange range{.position = end.position, .from = whole.next(), .fault = end.fault};
  if (range.fault.empty()) range.fault = "its offsets have no place there";
  const MaybeHeader here = CO_TRY(co_await whole_batch_at(loop, file, bounds.bytes, end.position));
  if (const auto returned =
          CO_TRY(co_await find_returned(loop, file, bounds, whole, end.position, here))) {
    co_return DamagedRange{.position = whole.last()->position,
                           .end = returned->position,
                           .from = whole.last()->base,
                           .upto = returned->header.base_offset,
                           .fault = range.fault};
  }
  if (here) blame(range, whole, *here);
  if (range.end > 0 || is_torn_end(bounds, range.from)) co_return range;
  const auto next =
      CO_TRY(co_await find_batch_behind(loop, file, bounds, end.position, range.from));
  range.end = next ? next->position : bounds.bytes;
  range.upto = next ? next->header.base_offset
                    : std::max(range.from, std::min(bounds.limit, bounds.durable));
  co_return range;
}

}  // namespace

std::unexpected<Error> damage_error(std::string_view path, std::uint64_t position,
                                    std::string_view fault) {
  std::string message("log file ");
  message.append(path).append(" is damaged at byte ").append(std::to_string(position));
  message.append(": ").append(fault);
  return error(ErrorCode::kCorruptMessage, std::move(message));
}

rt::Task<Result<std::optional<FoundBatch>>> find_batch_behind(rt::Loop& loop, rt::FileRef file,
                                                              SegmentBounds bounds,
                                                              std::uint64_t position,
                                                              base::Offset from) {
  const auto next = CO_TRY(co_await next_by_length(loop, file, bounds.bytes, position));
  if (next && next->header.base_offset > from && next->header.next_offset() <= bounds.limit) {
    co_return next;
  }
  std::uint64_t at = position + 1;
  while (at + record::kBatchHeaderBytes <= bounds.bytes) {
    const auto size = static_cast<std::size_t>(std::min(kWindowBytes, bounds.bytes - at));
    base::ByteBuffer buffer(size);
    const auto count = co_await loop.disk().read_at(file, at, buffer.extend(size));
    if (!count) co_return io_error("read", file->path(), count.error());
    buffer.shrink(*count);
    const std::vector<std::size_t> likely =
        co_await rt::run_work(loop, [bytes = buffer.freeze(), bounds, from] {
          return likely_batches(bytes.span(), bounds, from);
        });
    for (const std::size_t offset : likely) {
      const MaybeHeader header =
          CO_TRY(co_await whole_batch_at(loop, file, bounds.bytes, at + offset));
      if (header) co_return FoundBatch{.position = at + offset, .header = *header};
    }
    at += size - (record::kBatchHeaderBytes - 1);
  }
  co_return std::nullopt;
}

rt::Task<Result<std::vector<DamagedRange>>> find_damage(rt::Loop& loop, rt::FileRef file,
                                                        SegmentBounds bounds) {
  std::vector<DamagedRange> ranges;
  std::uint64_t position = 0;
  base::Offset next = bounds.base;
  while (position < bounds.bytes) {
    PassedBatches whole(next, bounds);
    const ScanEnd end = CO_TRY(co_await scan_segment(
        loop, file,
        {.from = position, .upto = bounds.bytes, .crc_from = position, .offset_min = next}, whole));
    next = whole.next();
    if (end.position >= bounds.bytes) break;
    DamagedRange range = CO_TRY(co_await find_range(loop, file, bounds, whole, end));
    if (is_torn_end(bounds, range.from)) co_return ranges;
    position = range.end;
    next = range.upto;
    ranges.push_back(std::move(range));
  }
  const base::Offset expected = std::min(bounds.limit, bounds.durable);
  if (bounds.reaches_end && next < expected) {
    ranges.push_back({.position = bounds.bytes,
                      .end = bounds.bytes,
                      .from = next,
                      .upto = expected,
                      .fault = "the file is too short"});
  }
  co_return ranges;
}

}  // namespace moldau::storage::internal
