#include "storage/internal/recovery/stale_segments.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <ranges>

#include "base/crc32c.h"
#include "base/result.h"
#include "storage/internal/file_names.h"
#include "storage/internal/log/segment_scan.h"
#include "storage/internal/own_file.h"

namespace moldau::storage::internal {
namespace {

// Finds where a segment ends. No checksum covers offsets, so those of the last batch count only if
// it follows the one before, or an index has them too.
class ProvenEnd final : public BatchVisitor {
 public:
  ProvenEnd(base::Offset base, base::Offset indexed) : next_(base), end_(base), indexed_(indexed) {}
  bool visit(const ScannedBatch& batch) override {
    const record::BatchHeader& header = batch.header;
    const bool proven = header.base_offset == next_ || header.base_offset <= indexed_;
    end_ = proven ? header.next_offset() : next_;
    next_ = header.next_offset();
    return true;
  }
  [[nodiscard]] base::Offset end() const { return end_; }

 private:
  base::Offset next_;
  base::Offset end_;
  base::Offset indexed_;
};

rt::Task<Result<base::Offset>> proven_end(rt::Loop* loop, std::string directory,
                                          SegmentRef segment) {
  const base::Offset base = segment->base_offset;
  const std::string stem = directory + "/" + file_name(base, "");
  OffsetEntry last;
  if (const auto file =
          co_await read_own_file(loop->disk(), stem + std::string(kOffsetIndexSuffix))) {
    const auto entries = decode_offset_entries(file->span(), segment->size);
    if (entries && !entries->empty()) last = entries->back();
  }
  std::int32_t indexed = last.relative_offset;
  if (const auto file =
          co_await read_own_file(loop->disk(), stem + std::string(kTimeIndexSuffix))) {
    const auto entries = decode_time_entries(file->span());
    if (entries && !entries->empty()) indexed = std::max(indexed, entries->back().relative_offset);
  }
  const std::string path = stem + std::string(kLogSuffix);
  const auto file = co_await loop->disk().open(path, rt::OpenMode::kRead);
  if (!file) co_return io_error("open", path, file.error());
  ProvenEnd find(base, base + indexed);
  const auto from = static_cast<std::uint64_t>(last.position);
  CO_TRY(co_await scan_segment(
      *loop, *file, {.from = from, .upto = segment->size, .crc_from = from, .offset_min = base},
      find));
  co_return find.end();
}

// The base of the segment that followed this one after its compaction, or else its own.
base::Offset end_by_note(std::string_view note, const ListedLog& log, std::size_t index) {
  const Segment& segment = *log.segments[index];
  const std::size_t line = note.find(file_name(segment.base_offset, kLogSuffix));
  if (line == std::string_view::npos) return segment.base_offset;
  for (std::size_t i = index + 1; i < log.segments.size(); ++i) {
    const Segment& next = *log.segments[i];
    if (note.substr(line).starts_with(
            line_of_end(segment.base_offset, next.base_offset, segment.size, segment.modified))) {
      return next.base_offset;
    }
    // After a truncation the log may have filled the gap with new segments.
    if (next.modified >= segment.modified || next.base_offset >= log.compacted_upto) break;
  }
  return segment.base_offset;
}

// A log may have thousands of segments, and a start does not read them all.
bool may_overlap_next(const ListedLog& log, std::size_t index) {
  constexpr std::size_t kNewestRead = 4;
  const Segment& next = *log.segments[index + 1];
  // What has taken a segment's place was written later than that.
  if (log.segments[index]->modified > next.modified) return true;
  if (next.base_offset <= log.start) return false;
  if (next.base_offset < log.compacted_upto) return true;
  return log.ends_there &&
         (next.base_offset > log.end || index + kNewestRead >= log.segments.size());
}

}  // namespace

std::string line_of_end(base::Offset base, base::Offset end, std::uint64_t size,
                        base::Timestamp modified) {
  // Some ways to copy keep only whole seconds.
  const std::string text = file_name(base, kLogSuffix) + " " + std::to_string(end.value()) + " " +
                           std::to_string(size) + " " + std::to_string(modified.value() / 1000);
  return text + " " + std::to_string(base::crc32c(base::as_bytes(text))) + "\n";
}

rt::Task<Result<std::vector<StaleSegment>>> find_stale_segments(rt::Loop* loop, ListedLog log) {
  std::vector<StaleSegment> stale;
  std::optional<base::SharedBytes> note;
  std::vector<SegmentRef>& segments = log.segments;
  for (std::size_t i = 0; i + 1 < segments.size(); ++i) {
    if (!may_overlap_next(log, i)) continue;
    const base::Offset proven = CO_TRY(co_await proven_end(loop, log.path, segments[i]));
    if (!note && segments[i]->modified > segments[i + 1]->modified) {
      const std::string path = log.path + "/" + std::string(kEndsNoteName);
      note = (co_await read_own_file(loop->disk(), path)).value_or(base::SharedBytes());
    }
    const base::Offset end = note ? std::max(proven, end_by_note(note->text(), log, i)) : proven;
    const auto next = segments.begin() + static_cast<std::ptrdiff_t>(i) + 1;
    auto kept = std::ranges::lower_bound(next, segments.end(), end, {}, &Segment::base_offset);
    const bool follows = kept != segments.end() && (*kept)->base_offset == end;
    if (log.ends_there && end == log.end && !follows) kept = segments.end();
    if (kept == next) continue;
    const base::Offset needed = kept == segments.end() ? log.end : (*kept)->base_offset;
    if (needed > std::max({end, log.compacted_upto, log.start})) {
      co_return error(
          ErrorCode::kKafkaStorageError,
          log.path + " is not served: " + file_name(segments[i]->base_offset, kLogSuffix) +
              " overlaps " + file_name((*next)->base_offset, kLogSuffix) +
              ", and does not replace it. If the directory is a copy, make it again with rsync "
              "--delete; otherwise move the file that does not belong to the log away");
    }
    for (const SegmentRef& segment : std::ranges::subrange(next, kept)) {
      stale.push_back({.segment = segment, .overlaps = segment->base_offset < proven});
    }
    segments.erase(next, kept);
  }
  co_return stale;
}

}  // namespace moldau::storage::internal
