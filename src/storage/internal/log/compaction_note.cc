// Makes and removes the notes of how far compaction may have got.
#include "storage/internal/log/compaction_note.h"

#include <algorithm>
#include <memory>
#include <tuple>
#include <vector>

#include "storage/internal/log/log_files.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {
namespace {

// Without the note the log still knows that it has gaps, so an error is not the log's.
rt::Task<> note_compacting_when_there(LogState* log, std::unique_ptr<UseOfLog> use) {
  while (!log->directory_exists && !log->failed() && log->is_open()) co_await log->changed.wait();
  for (base::Offset noted{-1}; noted < log->cleaning_upto && !log->failed() && log->is_open();) {
    noted = log->cleaning_upto;
    std::ignore = co_await note_compacting(log, noted);
  }
  log->noting_compaction = false;
  use.reset();
}

}  // namespace

rt::Task<Result<void>> note_compacting(LogState* log, base::Offset upto) {
  log->cleaning_upto = std::max(log->cleaning_upto, upto);
  const auto covers = [upto](base::Offset noted) { return noted >= upto; };
  if (std::ranges::any_of(log->compacting_notes, covers)) co_return Result<void>();
  const std::string path = log->file_path(upto, kCompactingSuffix);
  const auto made = co_await disk_of(*log).open(path, rt::OpenMode::kCreate);
  if (!made) co_return io_error("create", path, made.error());
  log->compacting_notes.push_back(upto);
  ++log->names_version;
  // The one before stays: this one's name may not be durable yet.
  if (const std::size_t count = log->compacting_notes.size(); count > 2) {
    co_await remove_compacting_notes(log, log->compacting_notes[count - 2]);
  }
  co_return Result<void>();
}

void note_compacting_later(LogState& log, base::Offset upto) {
  log.cleaning_upto = std::max(log.cleaning_upto, upto);
  if (std::exchange(log.noting_compaction, true)) return;
  log.store->scope.spawn(note_compacting_when_there(&log, std::make_unique<UseOfLog>(log)));
}

rt::Task<> remove_compacting_notes(LogState* log, base::Offset below) {
  std::vector<base::Offset> going;
  std::erase_if(log->compacting_notes, [&](base::Offset noted) {
    if (noted < below) going.push_back(noted);
    return noted < below;
  });
  for (const base::Offset noted : going) {
    const std::string path = log->file_path(noted, kCompactingSuffix);
    tell_if_left(*log->store->loop, path, co_await disk_of(*log).remove(path));
  }
}

}  // namespace moldau::storage::internal
