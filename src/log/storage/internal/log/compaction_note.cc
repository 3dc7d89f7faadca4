// Makes and removes the notes of how far compaction may have got.
#include "storage/internal/log/compaction_note.h"

#include <algorithm>
#include <vector>

#include "base/result.h"
#include "storage/internal/log/note_files.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {
namespace {

rt::Task<Result<void>> move_purge_note(LogState* log, base::Offset to) {
  const NoteFiles files(*log);
  const Note old{NoteKind::kPurged, log->purge_note};
  if (to == base::Offset(0)) co_return co_await files.remove(old);
  co_return co_await files.replace(old, {NoteKind::kPurged, to});
}

}  // namespace

rt::Task<Result<void>> note_compacting(LogState* log, base::Offset upto) {
  log->cleaning_upto = std::max(log->cleaning_upto, upto);
  const auto covers = [upto](base::Offset noted) { return noted >= upto; };
  if (std::ranges::any_of(log->compacting_notes, covers)) co_return Result<void>();
  const rt::FileRef file = CO_TRY(co_await NoteFiles(*log).create({NoteKind::kCompacting, upto}));
  log->compacting_notes.push_back(upto);
  ++log->names_version;
  // The one before stays: this one's name may not be durable yet.
  if (const std::size_t count = log->compacting_notes.size(); count > 2) {
    co_await remove_compacting_notes(log, log->compacting_notes[count - 2]);
  }
  co_return Result<void>();
}

void note_compacting_later(LogState& log, base::Offset upto) {
  if (upto <= log.cleaning_upto) return;
  log.cleaning_upto = upto;
  log.notes_unsaved = true;
}

rt::Task<Result<void>> save_compaction_notes(LogState* log) {
  const auto guard = co_await log->notes_mutex.lock();
  if (log->cleaning_upto > log->cleaned_upto) {
    CO_TRY(co_await note_compacting(log, log->cleaning_upto));
  }
  while (log->purge.upto() != log->purge_note) {
    const base::Offset mark = log->purge.upto();
    CO_TRY(co_await move_purge_note(log, mark));
    log->purge_note = mark;
  }
  co_return co_await NoteFiles(*log).sync();
}

rt::Task<> remove_compacting_notes(LogState* log, base::Offset below) {
  std::vector<base::Offset> going;
  std::erase_if(log->compacting_notes, [&](base::Offset noted) {
    if (noted < below) going.push_back(noted);
    return noted < below;
  });
  for (const base::Offset noted : going) {
    co_await NoteFiles(*log).remove_or_warn({NoteKind::kCompacting, noted});
  }
}

}  // namespace moldau::storage::internal
