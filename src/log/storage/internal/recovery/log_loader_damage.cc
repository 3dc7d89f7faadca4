// What LogLoader takes for damage, and what for the end that a crash leaves.
#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "storage/internal/dirs/checkpoint_file.h"
#include "storage/internal/file_names.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/recovery/log_loader.h"
#include "storage/internal/recovery/quarantine.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {

// All below was on the disk, as far as anybody has noted.
base::Offset LogLoader::noted_end() const {
  const LogState& log = *log_;
  const base::Offset none(0);
  if (log.is_metadata) return found_.high_watermark.value_or(none);
  if (found_.end.has_value()) return *found_.end;
  // A clean stop leaves a snapshot of the producers there, and no damage changes a file's name.
  if (clean_ && !log.producer_snapshots.empty()) return log.producer_snapshots.back();
  if (clean_) return found_.recovery_point.value_or(none);
  // Apache Kafka notes a truncation only after it.
  if (log.committer->directory().left_by_others()) return none;
  const base::Offset watermark = log.synced_writes() ? found_.high_watermark.value_or(none) : none;
  return std::max({found_.recovery_point.value_or(none), found_.cleaned_upto.value_or(none),
                   found_.journaled_upto.value_or(none), watermark});
}

SegmentBounds LogLoader::bounds_of(std::size_t index) const {
  const LogState& log = *log_;
  const base::Offset base = log.segments[index]->base_offset;
  const bool last = index + 1 == log.segments.size();
  // Offsets in the index of a segment have 31 bits.
  const base::Offset limit =
      last ? found_.end.value_or(base + std::numeric_limits<std::int32_t>::max())
           : log.segments[index + 1]->base_offset;
  const bool ends_at_durable = clean_ || !log.committer->directory().left_by_others();
  return {.base = base,
          .limit = limit,
          .durable = clean_ && !last ? limit : std::max(noted_end_, log.recovery_point),
          .dense = dense_,
          .reaches_end = dense_ || (last && ends_at_durable),
          .last = last};
}

// Offsets and epochs are outside of the checksums.
std::string LogLoader::misfit(const record::BatchHeader& header) const {
  if (header.base_offset != next_offset_) {
    return "a batch starts at offset " + std::to_string(header.base_offset.value()) + ", where " +
           std::to_string(next_offset_.value()) + " comes next";
  }
  if (header.partition_leader_epoch < epoch_before_) {
    return "the epoch of a batch is lower than that of the one before";
  }
  return {};
}

void LogLoader::take_epoch(const record::BatchHeader& header) {
  LogState& log = *log_;
  if (header.magic != record::kMagic2) return;
  const base::LeaderEpoch epoch = header.partition_leader_epoch;
  if (!log.is_metadata) {
    // After a truncation only the producers are replayed, and the cache is complete.
    if (walking_ != nullptr) new_epochs_.add({.epoch = epoch, .start_offset = header.base_offset});
    return;
  }
  // The file of epochs has no checksum. With a digit turned in it, the metadata log would look
  // older than its snapshot and be dropped; all of it is walked, so its batches decide.
  if (header.base_offset >= log.log_start &&
      log.epochs.epoch_for_offset(header.base_offset) != epoch &&
      log.epochs.truncate_from_end(header.base_offset)) {
    ++log.epochs_version;
  }
  if (epoch > log.epochs.latest().value_or(logstate::EpochEntry{}).epoch) {
    log.epochs.assign(epoch, header.base_offset);
    ++log.epochs_version;
  }
}

std::unexpected<Error> LogLoader::damaged(std::size_t index, const ScanEnd& end) {
  LogState& log = *log_;
  log.store->loop->mark("damaged segment");
  damage_ = bounds_of(index);
  return damage_error(log.file_path(damage_->base, kLogSuffix), end.position, end.fault);
}

// Files that are gone leave nothing to go by but what was noted.
Result<void> LogLoader::check_not_lost() {
  const LogState& log = *log_;
  if (log.is_metadata) return check_metadata_end(log.log_start);
  if (noted_end_ <= log.log_start) return {};
  const base::Offset base =
      std::max(log.log_start, noted_end_ - std::int64_t{std::numeric_limits<std::int32_t>::max()});
  damage_ = SegmentBounds{
      .base = base, .limit = noted_end_, .durable = noted_end_, .reaches_end = true, .last = true};
  return damage_error(log.file_path(base, kLogSuffix), 0, "the file is missing");
}

// The records below the first segment that is there. After a crash the checkpoint may lack what
// retention has taken, but the journal has that until the leader epochs are saved without it.
bool LogLoader::report_missing_segments() const {
  const LogState& log = *log_;
  const base::Offset first = log.segments.front()->base_offset;
  base::Offset start = log.log_start;
  if (!found_.end.has_value()) {
    const auto earliest = log.epochs.earliest();
    // A log that was just starting anew has a new segment and its old epochs.
    if (!epochs_tell_start() || noted_end_ <= first) return false;
    // Without the file nothing proves that retention took the segments.
    if (!earliest && has_epoch_file_ && !epochs_lost_) return false;
    if (earliest) start = std::max(start, earliest->start_offset);
  }
  if (start >= first) return false;
  LOG_ERROR(log.store->loop->log(), "storage",
            "{path} begins at offset {first_offset}, and its last run left it from offset "
            "{log_start} on: files are missing. If the partition has other replicas, this one "
            "copies the records from them. Only if it has none, stop the node and restore the "
            "files from a backup",
            log.path, first, start);
  log.store->stats.lost_offsets += static_cast<std::uint64_t>(first - start);
  return true;
}

bool LogLoader::epochs_tell_start() const {
  const LogState& log = *log_;
  return !log.is_metadata && log.tier == nullptr && !log.options->tiered && log.synced_writes() &&
         !log.committer->directory().left_by_others();
}

// Usually their coordinators end them soon. If damage took a marker, nobody does.
void LogLoader::report_open_transactions() const {
  const LogState& log = *log_;
  const auto& open = log.producers->open_transactions();
  if (open.empty()) return;
  LOG_INFO(log.store->loop->log(), "storage",
           "{path} has {count} transactions without an end, the first one of producer "
           "{producer_id} from offset {offset} on: readers of committed records wait there",
           log.path, open.size(), open.begin()->second.value(), open.begin()->first);
  log.store->loop->mark("transaction without an end");
}

// Where its end is gone on a batch's border nothing else shows it. A snapshot may replace it all.
// The start of the newest epoch tells nothing here: it may be one that was truncated.
Result<void> LogLoader::check_metadata_end(base::Offset end) const {
  const LogState& log = *log_;
  if (end >= noted_end_ || snapshot_end_ >= noted_end_) return {};
  log.store->loop->mark("damaged segment");
  const base::Offset last = log.segments.empty() ? end : log.segments.back()->base_offset;
  return error(ErrorCode::kCorruptMessage,
               "log file " + log.file_path(last, kLogSuffix) + " ends at offset " +
                   std::to_string(end.value()) + ", and was on the disk up to " +
                   std::to_string(noted_end_.value()) +
                   "; nothing was changed: restore the directory from a backup");
}

Result<void> LogLoader::check_end() {
  const LogState& log = *log_;
  if (log.is_metadata) return check_metadata_end(next_offset_);
  const bool is_there =
      found_.end.has_value() ? next_offset_ == *found_.end : next_offset_ >= noted_end_;
  if (is_there) return {};
  return damaged(log.segments.size() - 1,
                 {.position = log.segments.back()->size,
                  .fault = "it ends at offset " + std::to_string(next_offset_.value()) +
                           (clean_ ? ", and the last clean stop left it at "
                                   : ", and was on the disk up to ") +
                           std::to_string(noted_end_.value())});
}

// The bytes at `end` are not a whole batch. Above all that is known to have been durable that is
// what a crash leaves; below it, durable data is damaged.
Result<void> LogLoader::check_not_durable(std::size_t index, const ScanEnd& end) {
  const LogState& log = *log_;
  const base::Offset durable = std::max({log.recovery_point, durable_below_, noted_end_});
  if (next_offset_ >= durable && !all_durable_) return {};
  if (!log.is_metadata) return damaged(index, end);
  log.store->loop->mark("damaged segment");
  const std::string path = log.file_path(log.segments[index]->base_offset, kLogSuffix);
  const std::string position = std::to_string(end.position);
  std::string text =
      "log file " + path + " is damaged at byte " + position + " (" + end.fault + "), ";
  text += all_durable_ ? "although the log was closed in order"
                       : "below offset " + std::to_string(durable.value()) + " that was on disk";
  text +=
      "; nothing was changed: restore the directory from a backup, or give up what the cluster "
      "decided from offset " +
      std::to_string(next_offset_.value()) + " on by cutting the file to " + position +
      " bytes and removing the segments behind it and " + log.committer->directory().path() + "/" +
      std::string(kHighWatermarkName);
  return error(ErrorCode::kCorruptMessage, std::move(text));
}

// Where offsets go back, it may be that they had run ahead in a batch that was durable.
rt::Task<Result<bool>> LogLoader::hides_damage(std::size_t index) {
  if (log_->is_metadata) co_return false;
  const SegmentRef segment = log_->segments[index];
  const auto file = CO_TRY(co_await open_segment(*log_, segment));
  SegmentBounds bounds = bounds_of(index);
  bounds.bytes = segment->size;
  const auto ranges = CO_TRY(co_await find_damage(*log_->store->loop, file, bounds));
  co_return !ranges.empty();
}

// All records up to the next segment are there, and yet the file goes on: with zeros that an append
// wrote behind itself, or with records that the journal had and that damage had taken. Whatever it
// is, the log does not end here.
rt::Task<Result<void>> LogLoader::cut_surplus(std::size_t index, ScanEnd end) {
  const SegmentRef segment = log_->segments[index];
  const bool fill = CO_TRY(co_await is_fill(segment, end.position));
  if (!fill && CO_TRY(co_await hides_damage(index))) co_return damaged(index, end);
  log_->store->loop->mark("surplus behind a segment cut");
  co_return co_await cut_file(segment, end.position);
}

// The part of the segment from `position` on, when a whole batch is in it. Yields where it is kept.
rt::Task<Result<std::string>> LogLoader::keep_rest(SegmentRef segment, SegmentBounds bounds,
                                                   std::uint64_t position) {
  LogState& log = *log_;
  if (position >= segment->size) co_return std::string();
  bounds.bytes = segment->size;
  const auto file = CO_TRY(co_await open_segment(log, segment));
  const auto next =
      CO_TRY(co_await find_batch_behind(*log.store->loop, file, bounds, position, next_offset_));
  if (!next.has_value()) co_return std::string();
  co_return co_await keep_damaged(disk_of(log), file, log.path,
                                  {.from = position, .upto = segment->size}, next_offset_);
}

rt::Task<Result<std::string>> LogLoader::keep_segment(SegmentRef segment) {
  LogState& log = *log_;
  if (segment->size == 0) co_return std::string();
  const std::string from = log.file_path(segment->base_offset, kLogSuffix);
  std::string path =
      CO_TRY(co_await free_damaged_path(disk_of(log), log.path, segment->base_offset));
  const auto renamed = co_await disk_of(log).rename(from, path);
  if (!renamed) co_return io_error("rename", from, renamed.error());
  co_return std::move(path);
}

// Of one write a crash may leave whole batches behind one that is not, of which nobody was told. So
// may damage, and then they were acknowledged: they are kept, unless the disk has no room for it.
rt::Task<> LogLoader::keep_what_follows(std::size_t index, std::uint64_t position) {
  LogState& log = *log_;
  if (log.is_metadata) co_return;
  std::string kept;
  const auto add = [&](const Result<std::string>& path) {
    if (!path) {
      LOG_WARN(log.store->loop->log(), "storage",
               "what lies behind the end of {path} goes: {error}", log.path, path.error().message);
    } else if (!path->empty()) {
      base::append_listed(kept, *path);
    }
  };
  add(co_await keep_rest(log.segments[index], bounds_of(index), position));
  // The newest first, so that no gap can be left in between.
  for (std::size_t later = log.segments.size() - 1; later > index; --later) {
    add(co_await keep_segment(log.segments[later]));
  }
  if (kept.empty()) co_return;
  log.store->loop->mark("kept behind a torn end");
  LOG_WARN(log.store->loop->log(), "storage",
           "{path} ends at offset {end_offset}, where a batch is not whole, as a crash leaves it. "
           "Others behind it are kept in {files}: they counted only if the disk is damaged",
           log.path, next_offset_, kept);
}

}  // namespace moldau::storage::internal
