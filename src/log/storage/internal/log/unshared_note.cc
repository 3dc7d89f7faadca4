#include "storage/internal/log/unshared_note.h"

#include <algorithm>
#include <vector>

#include "base/result.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {
namespace {

Note unshared_file(const logstate::EpochEntry& note) {
  return {.kind = NoteKind::kUnshared, .offset = note.start_offset, .epoch = note.epoch};
}

}  // namespace

void take_unshared_note(LogState& log, const Note& found) {
  const logstate::EpochEntry note{.epoch = found.epoch, .start_offset = found.offset};
  if (std::ranges::count(log.unshared_notes, note) == 0) log.unshared_notes.push_back(note);
  if (note.epoch > log.unshared.epoch) log.unshared = note;
}

rt::Task<Result<void>> save_unshared_note(LogState* log) {
  const auto guard = co_await log->notes_mutex.lock();
  const logstate::EpochEntry note = log->unshared;
  if (note.epoch == base::kNoLeaderEpoch) co_return Result<void>();
  const rt::FileRef file = CO_TRY(co_await NoteFiles(*log).create(unshared_file(note)));
  if (std::ranges::count(log->unshared_notes, note) == 0) log->unshared_notes.push_back(note);
  co_return co_await NoteFiles(*log).sync();
}

rt::Task<Result<void>> remove_unshared_notes(LogState* log) {
  const logstate::EpochEntry ended = log->unshared;
  const auto guard = co_await log->notes_mutex.lock();
  if (log->unshared != ended) co_return Result<void>();
  const std::vector<logstate::EpochEntry> notes = log->unshared_notes;
  for (const logstate::EpochEntry& note : notes) {
    CO_TRY(co_await NoteFiles(*log).remove(unshared_file(note)));
  }
  if (!notes.empty()) CO_TRY(co_await NoteFiles(*log).sync());
  log->unshared_notes.clear();
  // In place of a void note another may have begun.
  if (log->unshared == ended) log->unshared = {};
  co_return Result<void>();
}

}  // namespace moldau::storage::internal
