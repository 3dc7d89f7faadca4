#include "storage/internal/log/log_reader.h"

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <utility>

#include "base/endian.h"
#include "base/result.h"
#include "record/placeholder.h"
#include "rt/work.h"
#include "storage/internal/file_names.h"
#include "storage/internal/log/direct_reads.h"
#include "storage/internal/log/epoch_check.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/recovery/log_mending.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {

namespace {

// One read of the disk; a larger answer takes several fetches.
constexpr std::size_t kDiskReadBytesMax = std::size_t{16} << 20;
// What is read besides, since an index entry points up to an interval before the batch.
constexpr std::size_t kIndexSlackBytes = 16384;
// One read of headers: an index entry's interval, by default.
constexpr std::size_t kHeadersBytes = 4096;
// What is checked on the loop; more would keep others waiting.
constexpr std::size_t kCheckedAtOnceBytes = std::size_t{2} << 20;
// One read of small batches that are checked ahead. A large batch is read alone.
constexpr std::size_t kAheadPieceBytes = std::size_t{512} << 10;
// Kafka's default message.max.bytes. A larger batch waits for a fetch, which has memory for it.
constexpr std::size_t kAheadBatchBytesMax = (std::size_t{1} << 20) + record::kLogOverheadBytes;

Error out_of_range(const LogState& log, base::Offset offset) {
  return error(ErrorCode::kOffsetOutOfRange, "offset " + std::to_string(offset.value()) + " of " +
                                                 log.path + " is not in [" +
                                                 std::to_string(log.log_start.value()) + ", " +
                                                 std::to_string(log.end.value()) + "]")
      .error();
}

// The number of the first cached batch that ends at or after `offset`.
std::uint64_t find_in_tail(const LogTail& tail, base::Offset offset) {
  std::uint64_t low = tail.begin_number();
  std::uint64_t high = tail.end_number();
  while (low < high) {
    const std::uint64_t middle = low + (high - low) / 2;
    if (tail.at(middle).last_offset < offset) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}

// Where a read begins, and what the batch there must be like.
struct ReadStart {
  std::uint64_t position = 0;
  base::Offset offset_min{0};
  bool from_index = false;  // it does not end above the wanted offset
};

// Bytes of a segment as they were read, and which batches of them go out.
struct Slice {
  base::SharedBytes batches;
  base::Offset next_offset{0};
  std::uint64_t next_position = 0;
  base::Offset passed{0};  // where the batch before that position ends
  std::size_t wanted = 0;  // size of the first batch, when it is not whole in what was read
  std::optional<record::BatchHeader> unread;  // of that batch, if its header is whole
  std::size_t withheld = 0;
  std::size_t next_bytes = 0;  // of the batch at next_position, if its header was read
  bool reached_end = false;    // every batch that was read lies before the wanted offset
  bool after_gap = false;      // the first batch begins above the wanted offset
  std::optional<record::LostOffsets> lost;  // `batches` is one placeholder without its record
  std::vector<CheckedSpan> spans;           // of `batches`
  // A consumer's fetch removes empty batches, and cannot look into a mapping.
  bool has_empty = false;
  bool direct = false;  // it has not come through the page cache
};

struct SliceFault {
  std::uint64_t position = 0;
  std::string text;
};

// Cuts the answer out of what was read, which begins at start.position. What goes out is checked:
// who reads it may not do that, and the disk may have changed it since it was written.
class SliceCut {
 public:
  SliceCut(base::SharedBytes bytes, ReadStart start, base::Offset limit, ReadRequest request,
           std::size_t span_bytes)
      : bytes_(std::move(bytes)),
        start_(start),
        limit_(limit),
        request_(request),
        span_bytes_(span_bytes),
        batches_(bytes_) {
    slice_.next_offset = request.from;
    slice_.next_position = start.position;
    slice_.passed = start.offset_min;
  }

  [[nodiscard]] std::expected<Slice, SliceFault> run() {
    while (!done_) {
      const std::size_t at = batches_.position();
      const auto next = batches_.next();
      if (!next && !found_) return fault(at, next.error().message);
      done_ = !next;
      if (!next || !next->has_value()) break;
      if (std::string wrong = take(**next, at); !wrong.empty()) return fault(at, std::move(wrong));
    }
    if (!done_ && batches_.remaining() > 0) {
      if (std::string wrong = look_at_rest(); !wrong.empty()) {
        return fault(batches_.position(), std::move(wrong));
      }
    }
    slice_.batches = bytes_.slice(from_, upto_ - from_);
    if (found_ && bytes_.size() - upto_ >= record::kBatchHeaderBytes) {
      const auto next = record::parse_header(bytes_.span().subspan(upto_));
      if (next && !is_misplaced(*next, upto_)) slice_.next_bytes = next->size();
    }
    slice_.reached_end = !found_ && !done_ && batches_.remaining() == 0;
    return std::move(slice_);
  }

 private:
  [[nodiscard]] std::unexpected<SliceFault> fault(std::size_t at, std::string text) const {
    return std::unexpected(SliceFault{.position = start_.position + at, .text = std::move(text)});
  }

  [[nodiscard]] bool is_misplaced(const record::BatchHeader& header, std::size_t at) const {
    const bool misled = at == 0 && start_.from_index && header.last_offset() > request_.from;
    return header.base_offset < slice_.passed || header.next_offset() > limit_ || misled;
  }

  // What is wrong with the batch at `at`; empty when nothing is.
  std::string take(const record::BatchView& batch, std::size_t at) {
    const record::BatchHeader& header = batch.header();
    if (is_misplaced(header, at)) {
      return "offset " + std::to_string(header.base_offset.value()) + " has no place there";
    }
    const bool is_empty = record::is_placeholder(header) && header.record_count == 0;
    if (header.last_offset() < request_.from) {
      slice_.passed = header.next_offset();
      slice_.next_position = start_.position + batches_.position();
      return {};
    }
    const std::size_t size =
        is_empty ? record::kPlaceholderBytes : batches_.position() - (found_ ? from_ : at);
    const bool first = !found_ && request_.at_least_one_batch;
    done_ = header.last_offset() >= request_.upto || (size > request_.bytes_max && !first) ||
            (is_empty && found_);
    if (done_) return {};
    if (const auto whole = batch.check_crc(); !whole) {
      done_ = found_;
      return found_ ? std::string() : whole.error().message;
    }
    add_to_spans(header, at);
    if (header.record_count == 0) slice_.has_empty = true;
    if (!found_) {
      from_ = at;
      slice_.after_gap = header.base_offset > request_.from;
    }
    found_ = true;
    upto_ = batches_.position();
    slice_.next_offset = header.next_offset();
    slice_.passed = slice_.next_offset;
    slice_.next_position = start_.position + upto_;
    if (is_empty) {
      slice_.lost = {.from = header.base_offset,
                     .upto = header.next_offset(),
                     .leader_epoch = header.partition_leader_epoch};
      done_ = true;
    }
    return {};
  }

  void add_to_spans(const record::BatchHeader& header, std::size_t at) {
    const bool begins = !found_ || slice_.spans.back().bytes >= span_bytes_;
    if (begins) {
      slice_.spans.push_back({.from = std::min(slice_.next_offset, header.base_offset),
                              .position = start_.position + at});
    }
    CheckedSpan& span = slice_.spans.back();
    span.upto = header.next_offset();
    span.bytes += batches_.position() - at;
    span.single = begins;
  }

  // Of a batch that is not whole in what was read the offset may be, which the one before must fit.
  std::string look_at_rest() {
    const base::Bytes rest = bytes_.span().subspan(batches_.position());
    if (!found_) {
      const auto size = record::peek_batch_size(rest);
      if (!size) return size.error().message;
      slice_.wanted = size->value_or(record::kBatchHeaderBytes);
      slice_.next_position = start_.position + batches_.position();
      if (rest.size() < record::kBatchHeaderBytes) return {};
      const auto header = record::parse_header(rest);
      if (header && !is_misplaced(*header, batches_.position())) slice_.unread = *header;
    } else if (rest.size() >= sizeof(std::int64_t) &&
               base::Offset(base::load_be<std::int64_t>(rest.data())) < slice_.passed) {
      return "the offset before it has no place there";
    }
    return {};
  }

  base::SharedBytes bytes_;
  ReadStart start_;
  base::Offset limit_;
  ReadRequest request_;
  std::size_t span_bytes_;
  record::BatchIterator batches_;
  Slice slice_;
  std::size_t from_ = 0;
  std::size_t upto_ = 0;
  bool found_ = false;
  bool done_ = false;  // the next batch does not belong to the answer
};

const ReadCursor* cursor_at(const LogState& log, const Segment& segment, base::Offset offset) {
  for (const ReadCursor& cursor : log.cursors) {
    if (cursor.offset == offset && cursor.segment_base == segment.base_offset) return &cursor;
  }
  return nullptr;
}

// Of the batch that a read from there begins with; 0 unless the read before has seen it.
std::size_t known_batch_bytes(const LogState& log, const Segment& segment, base::Offset offset) {
  const ReadCursor* cursor = cursor_at(log, segment, offset);
  return cursor == nullptr ? 0 : cursor->batch_bytes;
}

rt::Task<Result<ReadStart>> find_start(LogState& log, SegmentRef segment, base::Offset offset) {
  if (const ReadCursor* cursor = cursor_at(log, *segment, offset)) {
    co_return ReadStart{.position = cursor->position, .offset_min = cursor->passed};
  }
  const std::uint64_t position = CO_TRY(co_await position_for(log, segment, offset));
  co_return ReadStart{
      .position = position, .offset_min = segment->base_offset, .from_index = position > 0};
}

// Where the segment's offsets end.
base::Offset limit_of(const LogState& log, const SegmentRef& segment) {
  const Segment* above = log.segment_after(segment);
  return above == nullptr ? log.end : above->base_offset;
}

// Whether the slice's unread batch stays on the disk, since it would not go out. It may be large.
bool leaves_unread(Slice& slice, const ReadRequest& request) {
  if (!slice.unread) return false;
  if (slice.unread->last_offset() >= request.upto) return true;
  if (slice.wanted <= request.bytes_max) return false;
  if (!request.at_least_one_batch) return true;
  if (slice.wanted > request.first_bytes_max) slice.withheld = slice.wanted;
  return slice.withheld > 0;
}

// Fewer where the file ends.
rt::Task<Result<base::SharedBytes>> read_bytes(LogState* log, rt::FileRef file,
                                               std::uint64_t position, std::size_t size) {
  base::ByteBuffer buffer(size);
  const auto count = co_await disk_of(*log).read_at(file, position, buffer.extend(size));
  if (!count) co_return io_error("read", file->path(), count.error());
  buffer.shrink(*count);
  log->store->stats.bytes_read += *count;
  co_return buffer.freeze();
}

rt::Task<std::expected<Slice, SliceFault>> cut_slice(LogState* log, base::SharedBytes bytes,
                                                     ReadStart start, base::Offset limit,
                                                     ReadRequest request) {
  const auto cut = [=, span_bytes = log->store->options.span_bytes] {
    return SliceCut(bytes, start, limit, request, span_bytes).run();
  };
  if (bytes.size() <= kCheckedAtOnceBytes) co_return cut();
  co_return co_await rt::run_work(*log->store->loop, cut);
}

// Nothing when the file has to be read, which also deals with whatever is unusual.
rt::Task<std::optional<Slice>> take_read_ahead(LogState* log, SegmentRef segment,
                                               ReadRequest request) {
  const ReadCursor* cursor = cursor_at(*log, *segment, request.from);
  if (cursor == nullptr || !avoids_page_cache(*log, *segment, request.from, request)) {
    co_return std::nullopt;
  }
  if (cursor->batch_bytes > std::max(request.bytes_max, request.first_bytes_max)) {
    co_return std::nullopt;
  }
  const ReadStart start{.position = cursor->position, .offset_min = cursor->passed};
  const std::uint64_t number = segment->checked_as;
  const base::SharedBytes bytes =
      co_await log->store->reads_ahead.take(segment.get(), start.position);
  if (bytes.empty() || segment->deleted) co_return std::nullopt;
  auto slice = co_await cut_slice(log, bytes, start, limit_of(*log, segment), request);
  if (!slice || slice->batches.empty() || number != segment->checked_as) co_return std::nullopt;
  log->store->loop->mark("read ahead directly");
  if (segment->file != nullptr) log->store->open_files.touch(*segment);
  slice->batches = slice->batches.compacted();
  slice->direct = true;
  co_return std::move(*slice);
}

void read_ahead_of(LogState& log, Segment& segment, const Slice& slice,
                   const ReadRequest& request) {
  const bool in_tail = !log.tail().empty() && slice.next_offset >= log.tail().front().base_offset;
  if (in_tail || !log.is_open() || slice.next_offset >= request.mapped_upto) {
    return log.store->reads_ahead.drop(segment);
  }
  log.store->reads_ahead.expect(segment, {.position = slice.next_position,
                                          .batch_bytes = slice.next_bytes,
                                          .fetch_bytes = request.bytes_max});
}

// Means nothing when the log was truncated or the segment replaced meanwhile.
rt::Task<Result<Slice>> read_segment(LogState& log, SegmentRef segment, ReadRequest request) {
  // Its file, and even the log's directory, may not exist yet.
  if (segment->written == 0 && !log.dense()) {
    co_return Slice{.next_offset = request.from, .next_position = 0, .reached_end = true};
  }
  const std::uint64_t truncations = log.truncations;
  if (auto ahead = co_await take_read_ahead(&log, segment, request)) co_return std::move(*ahead);
  if (truncations != log.truncations || segment->deleted) co_return Slice();
  ReadStart start = CO_TRY(co_await find_start(log, segment, request.from));
  const rt::FileRef file = CO_TRY(co_await open_segment(log, segment));
  std::size_t wanted = std::min(request.bytes_max, kDiskReadBytesMax) + kIndexSlackBytes;
  std::uint64_t indexed = start.from_index ? start.position : 0;
  // A fetch offers what is left of its limit to each further partition, where it often is less than
  // a batch. So the first read only looks for the size.
  bool probes = !request.at_least_one_batch &&
                request.bytes_max >= log.store->options.mapped_bytes_min &&
                known_batch_bytes(log, *segment, request.from) == 0;
  for (;;) {
    if (start.position >= segment->written) {
      co_return Slice{
          .next_offset = request.from, .next_position = start.position, .reached_end = true};
    }
    const std::uint64_t left = segment->written - start.position;
    probes = probes && left > log.store->options.mapped_bytes_min;
    const std::size_t size = std::min<std::uint64_t>(probes ? kIndexSlackBytes : wanted, left);
    base::SharedBytes bytes = co_await try_direct_read(
        &log, segment, {.file = file, .position = start.position, .length = size}, request);
    const bool direct = !bytes.empty();
    if (!direct) bytes = CO_TRY(co_await read_bytes(&log, file, start.position, size));
    auto slice = co_await cut_slice(&log, bytes, start, limit_of(log, segment), request);
    if (truncations != log.truncations || segment->deleted) co_return Slice();
    if (!slice) {
      co_return note_damage(log, segment, slice.error().position, slice.error().text);
    }
    slice->direct = direct;
    const bool too_large = slice->unread && slice->wanted > request.bytes_max;
    if (std::exchange(probes, false) && !too_large) continue;
    // If the index names the very offset that is missing, the batch there has a damaged base
    // offset. Only its overlap with the batch before shows that.
    if (slice->after_gap && indexed > 0) {
      const std::uint64_t before = CO_TRY(co_await position_for(log, segment, request.from - 1));
      if (before < std::exchange(indexed, 0)) {
        start = {.position = before, .offset_min = segment->base_offset};
        continue;
      }
    }
    const bool again =
        slice->wanted > 0 || (slice->reached_end && slice->next_position < segment->written);
    if (!again) co_return std::move(*slice);
    if (slice->wanted > segment->written - slice->next_position || bytes.size() < size) {
      co_return note_damage(log, segment, slice->next_position, "the file ends within a batch");
    }
    if (slice->unread && slice->unread->last_offset() < request.from) {
      start = {.position = slice->next_position + slice->wanted,
               .offset_min = slice->unread->next_offset()};
      continue;
    }
    if (leaves_unread(*slice, request)) co_return std::move(*slice);
    start = {.position = slice->next_position, .offset_min = slice->passed};
    // With the offset of the batch behind it.
    wanted = std::max(wanted, slice->wanted + record::kLogOverheadBytes);
  }
}

// All as of the read that began it: the task starts a turn later.
struct AheadPlan {
  std::unique_ptr<UseOfLog> use;
  SegmentRef segment;
  rt::FileRef file;
  std::uint64_t checked_as = 0;
  std::uint64_t truncations = 0;
  ReadStart start;
  std::uint64_t end_position = 0;
  base::Offset upto{0};
};

// Adds batches to the checked spans. It ends silently at whatever is unusual: the reader's own read
// will deal with that.
rt::Task<> check_ahead(LogState* log, AheadPlan plan) {
  StoreState& store = *log->store;
  const SegmentRef& segment = plan.segment;
  const std::size_t span_bytes = store.options.span_bytes;
  ReadStart start = plan.start;
  // The first read brings a header alone, and each other one the header behind its batches.
  ReadRequest piece{.from = start.offset_min, .upto = plan.upto, .at_least_one_batch = false};
  while (start.position < std::min(plan.end_position, segment->written) && piece.from < plan.upto) {
    const std::size_t size = std::min<std::uint64_t>(piece.bytes_max + record::kBatchHeaderBytes,
                                                     segment->written - start.position);
    const auto bytes = co_await read_bytes(log, plan.file, start.position, size);
    if (!bytes || bytes->size() < size || !log->is_open() || segment->deleted) break;
    if (plan.truncations != log->truncations || plan.checked_as != segment->checked_as) break;
    const auto slice = SliceCut(*bytes, start, limit_of(*log, segment), piece, span_bytes).run();
    if (!slice || slice->has_empty || (slice->batches.empty() && piece.bytes_max > 0)) break;
    if (!find_suspect_epochs(*log, slice->batches).empty()) break;
    store.stats.bytes_checked += slice->batches.size();
    store.checked_spans.add(*segment, slice->spans, store.loop->now());
    store.checks_ahead.reach(*log, slice->next_offset);
    if (!slice->batches.empty()) store.loop->mark("checked ahead");
    const auto next =
        record::peek_batch_size(bytes->span().subspan(slice->next_position - start.position));
    if (!next || !next->has_value() || **next > kAheadBatchBytesMax) break;
    start = {.position = slice->next_position, .offset_min = slice->passed};
    piece.from = slice->next_offset;
    piece.bytes_max = **next >= span_bytes ? **next : kAheadPieceBytes;
  }
  store.checks_ahead.end(*log);
  log->wake();
}

// While the reader is busy with `served`, the disk brings what it will probably ask for next.
void begin_check_ahead(LogState& log, const SegmentRef& segment, const CheckedSpan& served,
                       const ReadRequest& request) {
  const bool is_large =
      segment->readers.direct || request.bytes_max >= direct_read_bytes_min(log.store->options);
  if (is_large && avoids_page_cache(log, *segment, served.upto, request)) return;
  base::Offset upto = std::min(request.upto, request.mapped_upto);
  if (!log.tail().empty()) upto = std::min(upto, log.tail().front().base_offset);
  const std::size_t bytes = served.bytes + std::min(request.bytes_max, kDiskReadBytesMax);
  const CheckedSpans& spans = log.store->checked_spans;
  const CheckedSpan known = spans.extended(*segment, served, upto, bytes);
  if (known.bytes + log.store->options.mapped_bytes_min > bytes || known.upto >= upto) return;
  // A span that is too long to count, or one of another reader.
  const auto other = spans.first_from(*segment, known.upto);
  if (other && other->position < served.position + bytes) return;
  if (!log.store->checks_ahead.try_begin(log, served.upto, known.upto)) return;
  AheadPlan plan{.use = std::make_unique<UseOfLog>(log),
                 .segment = segment,
                 .file = segment->file,
                 .checked_as = segment->checked_as,
                 .truncations = log.truncations,
                 .start = {.position = known.position + known.bytes, .offset_min = known.upto},
                 .end_position = served.position + bytes,
                 .upto = upto};
  log.store->scope.spawn(check_ahead(&log, std::move(plan)));
}

// The answer from batches that were checked before; nothing when the file has to be read.
std::optional<ReadResult> read_checked(LogState& log, const SegmentRef& segment,
                                       const CheckedSpan& first, const ReadRequest& request) {
  const base::Offset upto = std::min(request.upto, request.mapped_upto);
  if (first.from != request.from || first.upto > upto || segment->file == nullptr) {
    return std::nullopt;
  }
  if (first.bytes > request.bytes_max) {
    if (!first.single) return std::nullopt;
    if (!request.at_least_one_batch) return ReadResult{.next_offset = request.from};
    if (first.bytes > request.first_bytes_max) {
      return ReadResult{.next_offset = request.from, .withheld_bytes = first.bytes};
    }
  }
  const CheckedSpan all = log.store->checked_spans.extended(
      *segment, first, upto, std::min(request.bytes_max, kDiskReadBytesMax));
  if (all.bytes < log.store->options.mapped_bytes_min) return std::nullopt;
  base::SharedBytes mapped = disk_of(log).map_cached(
      {.file = segment->file, .position = all.position, .length = all.bytes});
  if (mapped.empty()) {
    // The kernel reads ahead, so other spans will come from the disk unchecked too.
    CheckedSpans::forget(*segment);
    return std::nullopt;
  }
  log.store->open_files.touch(*segment);
  begin_check_ahead(log, segment, all, request);
  return ReadResult{.batches = base::ByteChain(std::move(mapped)), .next_offset = all.upto};
}

// The same, if a span begins at the offset. Else the request is changed to end where the next span
// begins, so that the reader's next request finds it.
std::optional<ReadResult> try_checked(LogState& log, const SegmentRef& segment,
                                      ReadRequest& request) {
  if (request.from >= request.mapped_upto) return std::nullopt;
  CheckedSpans& spans = log.store->checked_spans;
  spans.expire(log.store->loop->now());
  const auto next = spans.first_from(*segment, request.from);
  if (!next) return std::nullopt;
  if (next->from > request.from && log.dense() &&
      request.bytes_max >= log.store->options.span_bytes) {
    request.upto = std::min(request.upto, next->from);
  }
  return read_checked(log, segment, *next, request);
}

// What was just read and checked: as a mapping where that is allowed, which saves the copy into the
// socket.
ReadResult result_of(LogState& log, const SegmentRef& segment, const Slice& slice,
                     const ReadRequest& request) {
  log.store->stats.bytes_checked += slice.batches.size();
  base::SharedBytes batches;
  if (slice.direct) read_ahead_of(log, *segment, slice, request);
  // The check of a direct read says nothing of what the page cache has, or will read.
  const bool may_map = !slice.direct && !slice.has_empty && !slice.spans.empty();
  if (may_map && slice.batches.size() >= log.store->options.mapped_bytes_min &&
      slice.next_offset <= request.mapped_upto) {
    log.store->checked_spans.add(*segment, slice.spans, log.store->loop->now());
    if (segment->file != nullptr) {
      batches = disk_of(log).map_cached({.file = segment->file,
                                         .position = slice.spans.front().position,
                                         .length = slice.batches.size()});
    }
  }
  if (!batches.empty()) {
    const CheckedSpan served{.from = slice.spans.front().from,
                             .upto = slice.next_offset,
                             .position = slice.spans.front().position,
                             .bytes = batches.size()};
    begin_check_ahead(log, segment, served, request);
  }
  return {.batches = base::ByteChain(batches.empty() ? slice.batches : batches),
          .next_offset = slice.next_offset};
}

// The file has no room for the record of a small placeholder, which some clients need. To pass over
// it would hide the loss from followers, and they would never ask for the records.
base::SharedBytes batches_to_send(const Slice& slice) {
  return slice.lost ? record::placeholder_batch(*slice.lost, record::kPlaceholderBytes)
                    : slice.batches;
}

// A consumer ends at a corrupt message, and tries again after this.
Error as_retriable(const LogState& log, Error cause) {
  if (cause.code == ErrorCode::kCorruptMessage && !log.is_metadata) {
    cause.code = ErrorCode::kKafkaStorageError;
  }
  return cause;
}

using FoundHeader = std::optional<record::BatchHeader>;

// Nothing when the segment has no batch that ends at or after `offset`. Means nothing as above.
rt::Task<Result<FoundHeader>> find_header(LogState& log, SegmentRef segment, base::Offset offset,
                                          std::uint64_t* where = nullptr) {
  const std::uint64_t truncations = log.truncations;
  std::uint64_t position = CO_TRY(co_await position_for(log, segment, offset));
  const rt::FileRef file = CO_TRY(co_await open_segment(log, segment));
  while (position + record::kBatchHeaderBytes <= segment->written) {
    std::array<std::byte, kHeadersBytes> bytes;
    const auto count = co_await disk_of(log).read_at(file, position, bytes);
    if (!count) co_return io_error("read", file->path(), count.error());
    if (truncations != log.truncations || segment->deleted) break;
    if (*count < record::kBatchHeaderBytes) break;
    std::size_t at = 0;
    while (at + record::kBatchHeaderBytes <= *count) {
      const auto header = record::parse_header(base::Bytes(bytes).first(*count).subspan(at));
      if (!header && header.error().code == record::Error::kUnsupportedForMessageFormat) {
        co_return error(header.error());
      }
      if (!header) co_return note_damage(log, segment, position + at, header.error().message);
      if (where != nullptr) *where = position + at;
      if (header->last_offset() >= offset) co_return FoundHeader(*header);
      at += header->size();
    }
    position += at;
  }
  co_return FoundHeader();
}

// A log that starts anew has no segment, and still its old offsets, until its files are removed.
rt::Task<Result<void>> await_restart(LogState* log) {
  while (log->segments.empty() && !log->failed()) co_await log->changed.wait();
  if (log->segments.empty()) co_return std::unexpected(*log->failure);
  co_return Result<void>();
}

}  // namespace

std::optional<Result<ReadResult>> read_from_tail(const LogState& log, const ReadRequest& request) {
  log.tail_cache().note_read(log, log.store->loop->now());
  if (request.from < log.log_start || request.from > log.end) {
    return std::unexpected(out_of_range(log, request.from));
  }
  ReadResult result{.next_offset = request.from, .from_cache = true};
  if (request.from >= request.upto || request.from == log.end) return result;
  // A log that fails drops what was not durable, and keeps its end. An empty result would tell the
  // reader to ask again, or that compaction has taken these records.
  if (log.failed() && request.from >= log.durable_end) return std::unexpected(*log.failure);
  const LogTail& tail = log.tail();
  if (tail.empty() || request.from < tail.front().base_offset) return std::nullopt;
  if (request.from_files && request.from < log.written_end) return std::nullopt;
  for (std::uint64_t number = find_in_tail(tail, request.from); number < tail.end_number();
       ++number) {
    const TailBatch& batch = tail.at(number);
    if (batch.last_offset >= request.upto) break;
    const bool first = result.batches.empty() && request.at_least_one_batch;
    if (result.batches.size() + batch.size() > request.bytes_max && !first) break;
    // A response would keep it in memory when the cache has dropped it.
    if (batch.size() > std::max(request.bytes_max, request.first_bytes_max)) {
      result.withheld_bytes = batch.size();
      break;
    }
    result.batches.append(batch.header);
    result.batches.append(batch.body);
    result.next_offset = batch.last_offset + 1;
  }
  ++log.store->stats.reads_cached;
  return result;
}

rt::Task<Result<ReadResult>> read_from_disk(LogState& log, ReadRequest request) {
  Mending mending(log);
  while (log.store->checks_ahead.brings(log, request.from)) co_await log.changed.wait();
  for (;;) {
    if (auto cached = read_from_tail(log, request); cached.has_value())
      co_return std::move(*cached);
    if (log.segments.empty()) {
      CO_TRY(co_await await_restart(&log));
      continue;
    }
    SegmentRef segment = log.segment_for(request.from);
    if (segment == nullptr) segment = log.segments.front();
    ReadRequest part = request;
    if (auto checked = try_checked(log, segment, part)) {
      note_disk_read(log, *segment, request, checked->next_offset);
      co_return std::move(*checked);
    }
    if (!part.at_least_one_batch && known_batch_bytes(log, *segment, part.from) > part.bytes_max) {
      co_return ReadResult{.next_offset = request.from};
    }
    const std::uint64_t truncations = log.truncations;
    const auto slice = co_await read_segment(log, segment, part);
    if (truncations != log.truncations || segment->deleted) continue;  // Look again.
    if (!slice) {
      if (co_await mending.helps(slice.error().code)) continue;
      co_return std::unexpected(as_retriable(log, slice.error()));
    }
    note_disk_read(log, *segment, request, slice->next_offset);
    if (slice->reached_end) {
      const Segment* above = log.segment_after(segment);
      // The offset lies in a gap, and the batch behind it is not written yet.
      if (!log.dense() && !log.tail().empty()) {
        const base::Offset cached = log.tail().front().base_offset;
        if (cached > request.from && (above == nullptr || cached < above->base_offset)) {
          request.from = cached;
          continue;
        }
      }
      if (above == nullptr) co_return ReadResult{.next_offset = request.from};
      const base::Offset next = above->base_offset;
      if (request.from < next && log.dense()) {
        const auto missing =
            note_damage(log, segment, slice->next_position, "the end of the segment is missing");
        if (co_await mending.helps(missing.error().code)) continue;
      }
      // Compaction took the rest of this segment, or all of it: go on with the next one.
      request.from = std::max(request.from, next);
      continue;
    }
    if (slice->unread) {
      co_return ReadResult{.next_offset = request.from, .withheld_bytes = slice->withheld};
    }
    log.remember_cursor({.offset = slice->next_offset,
                         .segment_base = segment->base_offset,
                         .position = slice->next_position,
                         .passed = slice->passed,
                         .batch_bytes = slice->next_bytes});
    const base::SharedBytes batches = batches_to_send(*slice);
    std::vector<SuspectBatch> doubted = find_suspect_epochs(log, batches);
    if (doubted.empty() && !slice->lost) co_return result_of(log, segment, *slice, request);
    // Never as a mapping or a checked span: those show the file as it is.
    base::SharedBytes corrected = co_await correct_epochs(&log, batches, std::move(doubted));
    if (truncations != log.truncations || request.from < log.log_start) continue;
    co_return ReadResult{.batches = base::ByteChain(std::move(corrected)),
                         .next_offset = slice->next_offset};
  }
}

rt::Task<std::optional<BatchPart>> read_batch_part(LogState* log, base::Offset offset,
                                                   std::size_t position, std::size_t size) {
  if (offset < log->log_start || offset >= log->end) co_return std::nullopt;
  const LogTail& tail = log->tail();
  if (!tail.empty() && offset >= tail.front().base_offset) {
    const TailBatch& batch = tail.at(find_in_tail(tail, offset));
    const auto header = record::parse_header(batch.header.span());
    if (!header || position >= batch.body.size()) co_return std::nullopt;
    size = std::min(size, batch.body.size() - position);
    co_return BatchPart{.header = *header, .bytes = batch.body.slice(position, size)};
  }
  const SegmentRef segment = log->segment_for(offset);
  if (segment == nullptr) co_return std::nullopt;
  std::uint64_t where = 0;
  const FoundHeader header =
      (co_await find_header(*log, segment, offset, &where)).value_or(FoundHeader());
  if (!header || position >= header->body_size()) co_return std::nullopt;
  const auto file = co_await open_segment(*log, segment);
  if (!file) co_return std::nullopt;
  size = std::min(size, header->body_size() - position);
  base::ByteBuffer buffer(size);
  const auto count = co_await disk_of(*log).read_at(
      *file, where + record::kBatchHeaderBytes + position, buffer.extend(size));
  if (count != size || segment->deleted) co_return std::nullopt;
  log->last_disk_read = log->store->loop->now();
  co_return BatchPart{.header = *header, .bytes = buffer.freeze()};
}

// From its time index when it is not in memory.
rt::Task<Result<void>> learn_largest(LogState& log, SegmentRef segment) {
  if (segment->deleted || segment->largest_known || segment == log.segments.back())
    co_return Result<void>();
  if (!segment->index_loaded) {
    const auto loaded = co_await load_index(log, segment);
    if (segment->deleted) co_return Result<void>();
    CO_TRY(loaded);
    log.store->keep_index(segment);
  }
  const base::Timestamp largest = segment->index.max_timestamp();
  const base::Offset offset = segment->index.max_timestamp_offset();
  // An index that is cut short is in order, too, and retention would go by it: the last batch
  // tells.
  const auto last = co_await find_header(log, segment, limit_of(log, segment) - 1);
  if (segment->deleted || segment->largest_known) co_return Result<void>();
  if (!last && last.error().code != ErrorCode::kUnsupportedForMessageFormat) {
    co_return std::unexpected(last.error());
  }
  if (last && last->has_value() && (*last)->max_timestamp > largest) {
    co_return note_damage(log, segment, segment->size, "its time index is too short");
  }
  segment->largest_known = true;
  segment->largest_timestamp = largest;
  segment->largest_timestamp_offset = offset;
  co_return Result<void>();
}

rt::Task<Result<base::Offset>> offset_before_timestamp(LogState& log, SegmentRef segment,
                                                       base::Timestamp timestamp) {
  const auto entry = CO_TRY(co_await time_entry_before(log, segment, timestamp));
  if (!entry) co_return segment->base_offset;
  const base::Offset offset = segment->base_offset + entry->relative_offset;
  const auto header = co_await read_header(log, offset);
  if (!header && header.error().code != ErrorCode::kUnsupportedForMessageFormat) {
    co_return std::unexpected(header.error());
  }
  // An entry that says something else than its batch is damaged: the whole segment is looked at.
  const bool agrees =
      !header || (header->has_value() && (*header)->max_timestamp.value() == entry->timestamp);
  co_return agrees ? offset : segment->base_offset;
}

rt::Task<Result<std::optional<record::BatchHeader>>> read_header(LogState& log,
                                                                 base::Offset offset) {
  Mending mending(log);
  while (offset < log.end) {
    const LogTail& tail = log.tail();
    if (!tail.empty() && offset >= tail.front().base_offset) {
      const auto header = record::parse_header(tail.at(find_in_tail(tail, offset)).header.span());
      if (!header) co_return error(header.error());
      co_return FoundHeader(*header);
    }
    if (log.segments.empty()) {
      CO_TRY(co_await await_restart(&log));
      continue;
    }
    SegmentRef segment = log.segment_for(offset);
    if (segment == nullptr) segment = log.segments.front();
    const std::uint64_t truncations = log.truncations;
    const auto found = co_await find_header(log, segment, offset);
    if (truncations != log.truncations || segment->deleted) continue;  // Look again.
    if (!found && co_await mending.helps(found.error().code)) continue;
    if (!found || *found) co_return found;
    // Compaction took the rest of this segment.
    const Segment* above = log.segment_after(segment);
    if (above == nullptr) break;
    offset = std::max(offset, above->base_offset);
  }
  co_return FoundHeader();
}

}  // namespace moldau::storage::internal
