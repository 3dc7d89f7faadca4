#include "storage/closed_log.h"

#include <cstddef>
#include <limits>
#include <map>
#include <utility>

#include "base/result.h"
#include "storage/internal/cleaner/batch_chunks.h"
#include "storage/internal/file_names.h"
#include "storage/internal/log/segment_scan.h"
#include "storage/internal/recovery/damage.h"

namespace moldau::storage {
namespace {

constexpr std::size_t kClosedLogChunkBytes = std::size_t{1} << 20;

struct AllBatches final : internal::BatchVisitor {
  bool visit(const internal::ScannedBatch&) override { return true; }
};

}  // namespace

ClosedLog::ClosedLog(rt::Loop& loop, base::Offset durable) : loop_(&loop), durable_(durable) {}
ClosedLog::~ClosedLog() = default;

rt::Task<Result<std::unique_ptr<ClosedLog>>> ClosedLog::open(rt::Loop& loop, std::string path,
                                                             base::Offset durable) {
  const std::string swapped = std::string(internal::kLogSuffix).append(internal::kSwapSuffix);
  const auto entries = co_await loop.disk().list(path);
  if (!entries) co_return io_error("list", path, entries.error());
  std::multimap<base::Offset, std::string> segments;  // equal ones in the order of their coming
  for (const std::string_view suffix : {std::string_view(swapped), internal::kLogSuffix}) {
    for (const rt::DirectoryEntry& entry : *entries) {
      const auto offset = internal::offset_of_file(entry.name, suffix);
      if (offset) segments.emplace(*offset, path + "/" + entry.name);
    }
  }
  std::unique_ptr<ClosedLog> log(new ClosedLog(loop, durable));
  for (auto& [offset, segment] : segments) {
    log->segments_.push_back({.path = std::move(segment), .base = offset});
  }
  co_return log;
}

rt::Task<Result<void>> ClosedLog::open_segment(SegmentFile segment) {
  auto file = co_await loop_->disk().open(segment.path, rt::OpenMode::kRead);
  if (!file) co_return io_error("open", segment.path, file.error());
  const auto size = co_await loop_->disk().size(*file);
  if (!size) co_return io_error("look at", segment.path, size.error());
  AllBatches all;
  const auto whole = CO_TRY(
      co_await scan_segment(*loop_, *file, {.upto = *size, .offset_min = segment.base}, all));
  if (whole.position == *size) {
    parts_.push_back({.file = std::move(*file), .from = 0, .upto = *size});
    co_return Result<void>();
  }
  // Offsets in the index of a segment have 31 bits.
  const base::Offset limit = segment.base + std::numeric_limits<std::int32_t>::max();
  // Where others follow it a crash has left nothing.
  const bool last = segments_.empty();
  co_return co_await find_parts(std::move(*file), {.bytes = *size,
                                                   .base = segment.base,
                                                   .limit = limit,
                                                   .durable = last ? durable_ : limit,
                                                   .last = last});
}

rt::Task<Result<void>> ClosedLog::find_parts(rt::FileRef file, internal::SegmentBounds bounds) {
  const auto damaged = CO_TRY(co_await find_damage(*loop_, file, bounds));
  std::uint64_t from = 0;
  for (const internal::DamagedRange& range : damaged) {
    LOG_ERROR(loop_->log(), "storage",
              "{path} is damaged from byte {position} to {end} ({fault}): the batches there are "
              "passed over",
              file->path(), range.position, range.end, range.fault);
    parts_.push_back({.file = file, .from = from, .upto = range.position});
    from = range.end;
  }
  AllBatches all;
  const auto rest =
      CO_TRY(co_await scan_segment(*loop_, file, {.from = from, .upto = bounds.bytes}, all));
  parts_.push_back({.file = std::move(file), .from = from, .upto = rest.position});
  co_return Result<void>();
}

rt::Task<Result<base::SharedBytes>> ClosedLog::next() {
  for (;;) {
    if (chunks_ != nullptr) {
      base::SharedBytes batches = CO_TRY(co_await chunks_->next());
      if (!batches.empty()) co_return batches;
      chunks_.reset();
    }
    if (!parts_.empty()) {
      Part part = std::move(parts_.front());
      parts_.pop_front();
      chunks_ = std::make_unique<internal::BatchChunks>(*loop_, std::move(part.file), part.from,
                                                        part.upto, kClosedLogChunkBytes);
      continue;
    }
    if (segments_.empty()) co_return base::SharedBytes();
    SegmentFile segment = std::move(segments_.front());
    segments_.pop_front();
    CO_TRY(co_await open_segment(std::move(segment)));
  }
}

}  // namespace moldau::storage
