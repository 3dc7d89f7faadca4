#include "storage/internal/recovery/dropped_records.h"

#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/result.h"
#include "record/placeholder.h"
#include "storage/internal/file_names.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/log/segment_scan.h"
#include "storage/internal/recovery/quarantine.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {
namespace {

class SkipPlaceholders final : public BatchVisitor {
 public:
  bool visit(const ScannedBatch& batch) override { return record::is_placeholder(batch.header); }
};

std::string dropped_path(const LogState& log, const DroppedRecords& records, std::uint64_t bytes) {
  const base::LeaderEpoch epoch =
      log.epochs.epoch_for_offset(records.last).value_or(base::kNoLeaderEpoch);
  return log.committer->directory().path() + "/" +
         dropped_file_name(records, dropped_history(log.topic_id, epoch, bytes));
}

rt::Task<Result<void>> copy_dropped(LogState* log, rt::FileRef file, FilePart part,
                                    std::string path) {
  SpaceBudget& space = log->committer->space();
  // A small tail fits into the reserve, so that a replica on a full disk can follow a new leader.
  const std::uint64_t bytes = part.upto - part.from;
  if (!space.has(bytes,
                 bytes < space.reserve_bytes() ? SpaceUse::kInternal : SpaceUse::kOptional)) {
    co_return space.refusal(log->committer->directory().path());
  }
  // In the log's directory, where a start removes it.
  const std::string unfinished = log->path + "/dropped.tmp";
  const auto copied = co_await copy_file_part(&disk_of(*log), file, part, unfinished, path);
  if (!copied) std::ignore = co_await disk_of(*log).remove(unfinished);
  co_return copied;
}

struct DroppedPart {
  SegmentRef segment;
  FilePart bytes;
  base::Offset from{0};
  base::Offset upto{0};
  bool whole = true;  // the file is about to be removed, and nothing writes to it any more
};

DroppedPart all_of_segment(const LogState& log, const SegmentRef& segment) {
  const Segment* next = log.segment_after(segment);
  return {.segment = segment,
          .bytes = {.from = 0, .upto = segment->written},
          .from = segment->base_offset,
          .upto = next == nullptr ? log.end : next->base_offset};
}

rt::Task<Result<void>> keep_segment_part(LogState* log, DroppedPart part, Keep keep) {
  const SegmentRef segment = part.segment;
  if (!segment->exists || part.bytes.from >= part.bytes.upto) co_return Result<void>();
  const rt::FileRef file = CO_TRY(co_await open_segment(*log, segment));
  SkipPlaceholders skip;
  const ScanEnd records_begin = CO_TRY(co_await scan_segment(
      *log->store->loop, file,
      {.from = part.bytes.from, .upto = part.bytes.upto, .crc_from = kNoCrc}, skip));
  if (records_begin.position >= part.bytes.upto) co_return Result<void>();
  const DroppedRecords records{.partition = log->partition.to_string(),
                               .first = part.from,
                               .last = part.upto - 1,
                               .keep = keep};
  const std::string path = dropped_path(*log, records, part.bytes.upto - part.bytes.from);
  rt::Disk& disk = disk_of(*log);
  if (co_await disk.info(path)) co_return Result<void>();
  if (part.whole && co_await disk.link(log->file_path(segment->base_offset, kLogSuffix), path)) {
    segment->shared = true;
  } else {
    CO_TRY(co_await copy_dropped(log, file, part.bytes, path));
  }
  // In this order: whoever has seen the bytes also lists the file.
  ++*log->store->files_dropped;
  log->committer->directory().awaited_bytes() += part.bytes.upto - part.bytes.from;
  log->store->loop->mark("dropped records kept");
  if (keep == Keep::kCommitted) {
    LOG_WARN(log->store->loop->log(), "storage",
             "{directory} drops the offsets {first_offset} to {last_offset}, which may be on no "
             "other replica: they are kept in {path}",
             log->path, records.first, records.last, path);
  } else {
    LOG_INFO(log->store->loop->log(), "storage",
             "{directory} drops the offsets {first_offset} to {last_offset}, which it does not "
             "know to be committed: they are kept in {path} for up to a week",
             log->path, records.first, records.last, path);
  }
  co_return Result<void>();
}

rt::Task<Result<void>> sync_dropped_names(LogState* log) {
  const auto synced = co_await log->committer->names().run();
  if (!synced) co_return sync_error(*log, log->committer->directory().path(), synced.error());
  co_return Result<void>();
}

}  // namespace

rt::Task<Result<void>> keep_dropped(LogState* log, DroppedTail tail, Keep keep) {
  if (keep == Keep::kNothing || log->size_bytes() == 0) co_return Result<void>();
  co_await log->gate.enter();
  const Gate::Pass pass(log->gate);
  // So far only the journal may have the newest records on the disk.
  CO_TRY(co_await sync_log(*log));
  const std::vector<SegmentRef> segments = log->segments;
  for (const SegmentRef& segment : segments) {
    if (tail.cut != nullptr && segment->base_offset < tail.cut->base_offset) continue;
    DroppedPart part = all_of_segment(*log, segment);
    if (tail.cut != nullptr && segment->base_offset == tail.cut->base_offset) {
      part.bytes.from = tail.position;
      part.from = tail.from;
      part.whole = false;
    }
    CO_TRY(co_await keep_segment_part(log, part, keep));
  }
  co_return co_await sync_dropped_names(log);
}

rt::Task<Result<void>> keep_head(LogState* log, DroppedHead head) {
  std::vector<DroppedPart> parts;
  for (const SegmentRef& segment : log->segments) {
    if (segment->base_offset > head.cut->base_offset) break;
    DroppedPart& part = parts.emplace_back(all_of_segment(*log, segment));
    if (segment == head.cut) {
      part.bytes.upto = head.position;
      part.upto = head.upto;
    }
    part.whole = log->is_finished(segment) && part.bytes.upto == segment->written;
  }
  CO_TRY(co_await sync_log(*log));
  for (const DroppedPart& part : parts) {
    CO_TRY(co_await keep_segment_part(log, part, Keep::kCommitted));
  }
  co_return co_await sync_dropped_names(log);
}

}  // namespace moldau::storage::internal
