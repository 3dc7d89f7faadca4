// Partitions whose directory a start does not find: one that is gone is remembered, so that its
// loss is reported and its offsets are not given out again; an unfinished copy is better than none.
#include <algorithm>
#include <string>
#include <utility>

#include "base/result.h"
#include "storage/internal/dirs/storage_state.h"
#include "storage/internal/log/log_files.h"

namespace moldau::storage::internal {

// A removal renames the directory first and writes the checkpoints then. A crash in between leaves
// the renamed directory, and nothing is lost.
void StorageState::keep_missing(std::size_t index) {
  DataDirectory& directory = *directories[index];
  for (auto& [name, found] : std::exchange(directory.absent_, {})) {
    const bool removed =
        !directory.clean_shutdown().has_value() && directory.renamed_away_.contains(name);
    if (removed || !found.recovery_point.has_value()) continue;
    found.missing = true;
    directory.partitions_.emplace(name, found);
  }
}

bool StorageState::has_files_of(const base::TopicPartition& name) const {
  return std::ranges::any_of(directories, [&](const auto& directory) {
    const auto found = directory->partitions().find(name);
    return found != directory->partitions().end() && !found->second.missing;
  });
}

// Kafka tells the controller of a move before it renames the copy, and the old disk may have been
// taken out since. Source: LogManager.recoverAbandonedFutureLogs (behaviour).
rt::Task<Result<void>> StorageState::promote_futures(std::size_t index) {
  DataDirectory& directory = *directories[index];
  const auto futures = directory.futures_;
  for (const auto& [name, path] : futures) {
    if (has_files_of(name) || !CO_TRY(co_await has_segments(&loop().disk(), path))) continue;
    const auto renamed = co_await loop().disk().rename(path, directory.partition_path(name));
    if (!renamed) co_return io_error("rename", path, renamed.error());
    FoundPartition& found = directory.partitions_[name];
    // Nobody has noted how far it is whole, nor whether its gaps are compaction's.
    found = {.log_start_offset = found.log_start_offset,
             .cleaned_upto = base::Offset(0),
             .promoted = true};
    const auto [from, upto] = directory.futures_.equal_range(name);
    directory.futures_.erase(
        std::find(from, upto, std::pair<const base::TopicPartition, std::string>(name, path)));
    LOG_WARN(
        loop().log(), "storage",
        "{path} is the only copy of {partition} and becomes its log. It is from a move that did "
        "not finish, and may lack the newest records",
        path, name.to_string());
    // Syncs the directory, too.
    CO_TRY(co_await write_checkpoints(
        index, {.recovery_points = true, .high_watermarks = true, .cleaned = true}));
  }
  co_return Result<void>();
}

// Somebody has moved them to another data directory, or we have.
rt::Task<Result<void>> StorageState::forget_found_elsewhere(std::size_t index) {
  DataDirectory& directory = *directories[index];
  const auto forgotten = std::erase_if(directory.partitions_, [this](const auto& entry) {
    return entry.second.missing && has_files_of(entry.first);
  });
  directory.log_count().store(std::ssize(directory.partitions()));
  if (forgotten == 0) co_return Result<void>();
  co_return co_await write_offsets(directory);
}

// After all journals were replayed, since a replay may make a directory again.
rt::Task<> StorageState::settle_missing() {
  // One that does not work may hold the whole log.
  const bool all_work = left_out.empty() && std::ranges::all_of(directories, [](const auto& one) {
                          return one->outage().cause() == nullptr;
                        });
  for (std::size_t i = 0; i < directories.size() && all_work; ++i) {
    const auto promoted = directories[i]->outage().checked(co_await promote_futures(i));
    if (!promoted) LOG_ERROR(loop().log(), "storage", "{}", promoted.error().message);
  }
  for (std::size_t i = 0; i < directories.size(); ++i) {
    const auto forgotten = co_await forget_found_elsewhere(i);
    if (!forgotten && !forgotten.error().offline) {
      LOG_ERROR(loop().log(), "storage", "{}", forgotten.error().message);
    }
  }
}

}  // namespace moldau::storage::internal
