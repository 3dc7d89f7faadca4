#include "storage/internal/log/unshared_note.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/result.h"
#include "storage/internal/file_names.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {
namespace {

// Frozen.
constexpr std::string_view kUnsharedSuffix = ".unshared";

std::string unshared_path(const LogState& log, const logstate::EpochEntry& note) {
  return log.file_path(note.start_offset, "." + std::to_string(note.epoch.value()))
      .append(kUnsharedSuffix);
}

}  // namespace

void take_unshared_note(LogState& log, std::string_view name) {
  if (!name.ends_with(kUnsharedSuffix)) return;
  name.remove_suffix(kUnsharedSuffix.size());
  const std::size_t dot = name.find('.');
  if (dot != kOffsetDigits) return;
  const auto offset = offset_of_file(name, name.substr(dot));
  const auto epoch = parse_number<std::int32_t>(name.substr(dot + 1));
  if (!offset || !epoch) return;
  const logstate::EpochEntry note{.epoch = base::LeaderEpoch(*epoch), .start_offset = *offset};
  if (std::ranges::count(log.unshared_notes, note) == 0) log.unshared_notes.push_back(note);
  if (note.epoch > log.unshared.epoch) log.unshared = note;
}

rt::Task<Result<void>> save_unshared_note(LogState* log) {
  const auto guard = co_await log->notes_mutex.lock();
  const logstate::EpochEntry note = log->unshared;
  if (note.epoch == base::kNoLeaderEpoch) co_return Result<void>();
  const std::string path = unshared_path(*log, note);
  const auto made = co_await disk_of(*log).open(path, rt::OpenMode::kCreate);
  if (!made) co_return io_error("create", path, made.error());
  if (std::ranges::count(log->unshared_notes, note) == 0) log->unshared_notes.push_back(note);
  co_return co_await sync_directory_of(*log);
}

rt::Task<Result<void>> remove_unshared_notes(LogState* log) {
  const logstate::EpochEntry ended = log->unshared;
  const auto guard = co_await log->notes_mutex.lock();
  if (log->unshared != ended) co_return Result<void>();
  const std::vector<logstate::EpochEntry> notes = log->unshared_notes;
  for (const logstate::EpochEntry& note : notes) {
    CO_TRY(co_await remove_if_there(disk_of(*log), unshared_path(*log, note)));
  }
  if (!notes.empty()) CO_TRY(co_await sync_directory_of(*log));
  log->unshared_notes.clear();
  // In place of a void note another may have begun.
  if (log->unshared == ended) log->unshared = {};
  co_return Result<void>();
}

}  // namespace moldau::storage::internal
