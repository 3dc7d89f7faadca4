// Shared segments, the adoption of a staged directory, and the note in it.
#include "storage/internal/log/forked_log.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "storage/fork.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/store_state.h"
#include "storage/internal/text.h"

namespace moldau::storage::internal {

namespace {

constexpr std::uint64_t kUnsharedAtOnceBytes = std::uint64_t{1} << 20;
constexpr std::string_view kWithoutGaps = "dense";

std::optional<ForkNote> parse_fork_note(std::string_view text) {
  const auto start = parse_number<std::int64_t>(take_line(text));
  const auto end = parse_number<std::int64_t>(take_line(text));
  const std::string_view gaps = take_line(text);
  const auto cleaned = parse_number<std::int64_t>(gaps);
  if (!start || !end || (!cleaned && gaps != kWithoutGaps)) return std::nullopt;
  ForkNote note{.start = base::Offset(*start), .end = base::Offset(*end)};
  if (cleaned) note.cleaned_upto = base::Offset(*cleaned);
  return note;
}

rt::Task<rt::IoResult<void>> copy_whole_file(rt::Disk* disk, std::string path, std::string target) {
  const rt::FileRef from = CO_TRY(co_await disk->open(path, rt::OpenMode::kRead));
  const rt::FileRef to = CO_TRY(co_await disk->open(target, rt::OpenMode::kCreateTruncate));
  const std::uint64_t size = CO_TRY(co_await disk->size(from));
  for (std::uint64_t at = 0; at < size;) {
    const auto wanted = static_cast<std::size_t>(std::min(kUnsharedAtOnceBytes, size - at));
    base::ByteBuffer buffer(wanted);
    const std::size_t count = CO_TRY(co_await disk->read_at(from, at, buffer.extend(wanted)));
    if (count < wanted) co_return std::unexpected(rt::IoError{rt::IoErrorCode::kUnexpectedEnd});
    CO_TRY(co_await disk->write_at(to, at, buffer.span()));
    at += count;
  }
  CO_TRY(co_await disk->sync(to));
  co_return rt::IoResult<void>();
}

}  // namespace

std::string fork_note_text(const ForkNote& note) {
  const std::string gaps =
      note.cleaned_upto ? std::to_string(note.cleaned_upto->value()) : std::string(kWithoutGaps);
  return std::to_string(note.start.value()) + "\n" + std::to_string(note.end.value()) + "\n" +
         gaps + "\n";
}

rt::Task<Result<void>> read_fork_note(LogState* log, FoundPartition* found) {
  const std::string path = log->path + "/" + std::string(kForkNoteName);
  const auto content = co_await rt::read_file(disk_of(*log), path);
  if (!content) co_return io_error("read", path, content.error());
  const std::optional<ForkNote> note = parse_fork_note(content->text());
  if (!note) {
    co_return error(ErrorCode::kKafkaStorageError,
                    path + " is damaged; delete the topic and fork its source again");
  }
  found->log_start_offset = std::max(found->log_start_offset.value_or(note->start), note->start);
  found->recovery_point = std::max(found->recovery_point.value_or(note->end), note->end);
  found->high_watermark = std::max(found->high_watermark.value_or(note->end), note->end);
  found->cleaned_upto = std::max(found->cleaned_upto, note->cleaned_upto);
  log->has_fork_note = true;
  co_return Result<void>();
}

rt::Task<Result<void>> settle_fork_note(LogState* log) {
  const UseOfLog use(*log);
  CO_TRY(co_await log->store->write_checkpoints(log->committer->directory()));
  CO_TRY(co_await remove_if_there(disk_of(*log), log->path + "/" + std::string(kForkNoteName)));
  CO_TRY(co_await sync_directory_of(*log));
  log->has_fork_note = false;
  co_return Result<void>();
}

rt::Task<Result<void>> adopt_staged_fork(LogState* log) {
  rt::Disk& disk = disk_of(*log);
  const DataDirectory& directory = log->committer->directory();
  const auto there = co_await disk.info(log->path);
  if (there) co_return error(ErrorCode::kInconsistentTopicId, log->path + " is another topic's");
  if (there.error().code != rt::IoErrorCode::kNotFound) {
    co_return io_error("look at", log->path, there.error());
  }
  if (directory.checkpoints_outdated()) CO_TRY(co_await log->store->write_checkpoints(directory));
  const std::string staged =
      directory.path() + "/" + staged_fork_name(log->partition, log->topic_id);
  const auto renamed = co_await disk.rename(staged, log->path);
  if (!renamed) co_return io_error("rename", staged, renamed.error());
  // Should this attempt to open it fail, the next one has to look at the files.
  log->store->note_left(directory, log->partition);
  const auto synced = co_await log->committer->names().run();
  if (!synced) co_return sync_error(*log, directory.path(), synced.error());
  log->store->loop->mark("fork adopted");
  co_return Result<void>();
}

rt::Task<Result<void>> make_private(rt::Disk* disk, std::string directory, base::Offset base) {
  bool changed = false;
  for (const std::string_view suffix : kSharedSuffixes) {
    const std::string path = directory + "/" + file_name(base, suffix);
    const auto info = co_await disk->info(path);
    if (!info && info.error().code != rt::IoErrorCode::kNotFound) {
      co_return io_error("look at", path, info.error());
    }
    if (!info || !info->shared) continue;
    const std::string copy = path + ".tmp";
    auto copied = co_await copy_whole_file(disk, path, copy);
    if (copied) copied = co_await disk->rename(copy, path);
    if (!copied) {
      std::ignore = co_await disk->remove(copy);  // Else the next start does.
      co_return io_error("make an own copy of the shared file", path, copied.error());
    }
    changed = true;
  }
  if (!changed) co_return Result<void>();
  const auto synced = co_await disk->sync_directory(directory);
  if (!synced) co_return io_error("sync", directory, synced.error());
  co_return Result<void>();
}

rt::Task<Result<void>> make_private(LogState* log, SegmentRef segment) {
  if (!segment->shared) co_return Result<void>();
  const auto copied = co_await make_private(&disk_of(*log), log->path, segment->base_offset);
  // Also after an error: the name may mean another file already.
  ++segment->copies;
  log->store->open_files.close(*segment);
  CO_TRY(copied);
  segment->shared = false;
  log->store->loop->mark("shared segment copied");
  co_return Result<void>();
}

void forget_inherited_producers(LogState& log, const record::BatchHeader& next) {
  const base::LeaderEpoch first_own = log.options->fork.first_own;
  if (first_own <= base::LeaderEpoch(0) || next.partition_leader_epoch < first_own) return;
  const auto before = log.epochs.epoch_for_offset(next.base_offset - 1);
  if (!before || *before >= first_own) return;
  log.producer_state().begin_fork(log.options->fork, log.epochs.entries(), next.base_offset);
}

}  // namespace moldau::storage::internal
