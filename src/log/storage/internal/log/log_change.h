// What takes back or removes parts of a log. Each change is noted in the journal before it happens,
// so that no replay can undo it, and is durable when the function returns. Appends are refused
// meanwhile; reads that were under way look again.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "storage/error.h"
#include "storage/internal/journal/journal_format.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

// Nothing is unwritten, deferred, in a round or under maintenance any more, unless the log has
// failed. Call with closing or changing_past set, so that nothing new begins.
[[nodiscard]] rt::Task<> settle(LogState& log);
[[nodiscard]] rt::Task<Result<void>> note_in_journal(LogState& log, EntryKind kind,
                                                     base::Offset offset,
                                                     base::Offset segment_base = base::Offset(0));
// All below `offset`, where a segment begins, is in the log's files and the checkpoints know it: no
// entry for these files counts any more.
[[nodiscard]] rt::Task<Result<void>> note_durable(LogState& log, base::Offset offset);
// kCorruptMessage: nothing has changed, and mending may help.
[[nodiscard]] rt::Task<Result<bool>> truncate(LogState& log, base::Offset offset, Keep keep);
[[nodiscard]] rt::Task<Result<void>> restart_at(LogState& log, base::Offset offset);
// The same, and the offset is the log start of a tiered log too.
[[nodiscard]] rt::Task<Result<void>> restart_empty(LogState* log, base::Offset offset, Keep keep);
// Sets all segments aside, and leaves the log as it is.
[[nodiscard]] rt::Task<Result<void>> keep_all(LogState* log, Keep keep);
// The same for the committed batches below `offset`, while appends go on.
[[nodiscard]] rt::Task<Result<void>> keep_below(LogState* log, base::Offset offset);
// Raises the log start of a tiered log as far as its local start allows. It does not ask the gate
// of removal.h.
[[nodiscard]] rt::Task<Result<void>> raise_remote_start(LogState* log, base::Offset offset);
// Of a log whose appends found no space: cuts it to what is durable, and lets it go on. In the
// background, again and again until it works.
void take_back_later(LogState& log);
// See Log::notice_removed_segments(). It does nothing while others change the segments.
[[nodiscard]] rt::Task<> start_behind_removed(LogState* log);
// Moves the local log start and removes the segments that lie wholly below. A start that anybody
// has seen holds through a crash; only the one segment that retention was just taking may come
// back.
[[nodiscard]] rt::Task<Result<std::size_t>> move_log_start(LogState& log, base::Offset offset,
                                                           Removal removal);
// The same for the true start of a tiered log too.
[[nodiscard]] rt::Task<Result<std::size_t>> remove_below(LogState* log, base::Offset offset,
                                                         Removal removal);
// How long files that were renamed away stay: file.delete.delay.ms, not at all while the disk is
// full.
[[nodiscard]] base::Duration deletion_delay(const LogState& log);
// Removes them then.
void delete_files_later(LogState& log, std::vector<std::string> paths);
// The same for a directory and all that is in it.
void delete_directory_later(StoreState& store, std::string path,
                            base::Duration delay = base::Duration(0));
// The same, but the directory itself stays until the next start.
void empty_directory_later(StoreState& store, std::string path, base::Duration delay);
// Everything a clean stop leaves behind; the log is not used afterwards.
[[nodiscard]] rt::Task<Result<void>> close_files(LogState& log);

// A start takes a gap for lost records unless the checkpoints say that the log may have gaps, and,
// of one between segments, that all before it is on the disk. So they say it before a follower
// writes the batch behind a gap, and so do the notes of compaction_note.h. The caller has not
// closed the gate.
[[nodiscard]] bool has_gap_to_note(const LogState& log);
[[nodiscard]] rt::Task<Result<void>> note_gaps(LogState* log);

}  // namespace moldau::storage::internal
