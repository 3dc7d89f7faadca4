// The files of one log: opening, creating, syncing, and the small ones beside the segments (leader
// epochs, producer snapshots, partition.metadata, indexes). Callers have passed the log's gate or
// closed it. Failures are returned, not recorded: the caller decides whether the log stops.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "rt/task.h"
#include "storage/error.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

// Whether every segment with unwritten batches has its file, and that of the first one is open.
[[nodiscard]] bool files_ready(const LogState& log);
// Sees to that, and creates what is missing: the directory, partition.metadata, segments.
[[nodiscard]] rt::Task<Result<void>> open_for_append(LogState& log);
[[nodiscard]] rt::Task<Result<rt::FileRef>> open_segment(LogState& log, SegmentRef segment);

// Whether the segment's next bytes can go past the page cache. They then need no page of it, but
// whoever reads them later finds them on the disk only.
[[nodiscard]] bool can_write_directly(const LogState& log, const Segment& segment);

struct FinishedWrite {
  rt::DiskOperation::Kind kind = rt::DiskOperation::Kind::kWrite;
  bool went_directly = false;
  std::uint64_t end_position = 0;
  base::Offset end_offset{0};
};
// Batches were written to the end of the segment, through `file`.
void note_write(LogState& log, const SegmentRef& segment, const rt::FileRef& file,
                const FinishedWrite& write);
// The segment's file was synced after all below `upto` had been written to it.
void note_synced(LogState& log, const SegmentRef& segment, std::uint64_t upto);
// Makes everything durable that is written or deferred at the call: segments, new names, epochs of
// what they hold, and the files in `also`. Moves the recovery point there.
[[nodiscard]] rt::Task<Result<void>> sync_log(LogState& log, std::vector<rt::FileRef> also = {});
// The same without what is deferred, for a caller that has just passed the barrier.
[[nodiscard]] rt::Task<Result<void>> sync_written(LogState* of, std::vector<rt::FileRef> also = {});
// The names in the log's directory.
[[nodiscard]] rt::Task<Result<void>> sync_directory_of(LogState& log);
// Files of the log, all at once.
[[nodiscard]] rt::Task<Result<void>> sync_files(LogState& log, std::vector<rt::FileRef> files);

// Makes sure of an end that is doubted: what was cut off there must not come back behind what is
// appended from now on.
[[nodiscard]] rt::Task<Result<void>> settle_end(LogState& log);

// No error when there is no such file.
[[nodiscard]] rt::Task<Result<void>> remove_if_there(rt::Disk& disk, std::string path);
// For a file or directory that does no harm when it stays: whether it does, and then the node's log
// says why.
bool tell_if_left(rt::Loop& loop, std::string_view path, const rt::IoResult<void>& removed);

// For a sync of the log's files that failed: its directory is offline from now on.
[[nodiscard]] std::unexpected<Error> sync_error(const LogState& log, std::string_view path,
                                                rt::IoError cause);

// Nobody knows whether partition.metadata and the names of the log's files are durable: the next
// sync of the log sees to it.
void doubt_names(LogState& log);

// The text of partition.metadata, and the topic id in it (nothing when it is not one).
[[nodiscard]] std::string partition_metadata_text(const base::TopicId& id);
[[nodiscard]] std::optional<base::TopicId> parse_partition_metadata(std::string_view text);
// Whether the id that was found there is the topic's, or was before a bit of the file turned: then
// one character is another.
[[nodiscard]] bool may_be_id(const base::TopicId& found, const base::TopicId& wanted);
// Of the log in that directory; zero when the file is missing or holds none.
[[nodiscard]] rt::Task<Result<base::TopicId>> read_topic_id(rt::Disk& disk, std::string directory);
// Whether there is a segment's file in that directory.
[[nodiscard]] rt::Task<Result<bool>> has_segments(rt::Disk* disk, std::string path);
// With partition.metadata, durably.
[[nodiscard]] rt::Task<Result<void>> make_directory_anew(LogState* log);

// Their content is durable, the file's new name after the next sync of the log.
[[nodiscard]] rt::Task<Result<void>> write_epochs(LogState& log);

// Appends to the index files what they lack, and then writes one more: whole only without an error.
[[nodiscard]] rt::Task<Result<void>> save_index(LogState& log, SegmentRef segment,
                                                rt::FileWrite last);
// The same for good, at a roll or a clean stop: the files have exactly the index's size, and the
// caller is to sync them.
[[nodiscard]] rt::Task<Result<void>> finish_index(LogState& log, SegmentRef segment,
                                                  std::vector<rt::FileRef>& to_sync);
// Loads the segment's index from its files, or rebuilds it from the log when they are missing or
// damaged.
[[nodiscard]] rt::Task<Result<void>> load_index(LogState& log, SegmentRef segment);
// Of a segment that nobody appends to, whatever its files say.
[[nodiscard]] rt::Task<Result<void>> rebuild_index(LogState& log, SegmentRef segment);
// Indexes take timestamps from headers without their checksums, and have none of their own. This
// reads a finished segment once, and notes damage unless a whole batch has its largest timestamp.
[[nodiscard]] rt::Task<Result<void>> check_largest(LogState& log, SegmentRef segment);

// The index in memory as that of a segment that ends at `offset` and `position`; what is behind in
// the files remains to be cut (offsets_saved, times_saved).
[[nodiscard]] rt::Task<Result<void>> truncate_index(LogState& log, SegmentRef segment,
                                                    base::Offset offset, std::uint64_t position);

// Where in the segment's file to begin looking for the batch with `offset`.
[[nodiscard]] rt::Task<Result<std::uint64_t>> position_for(LogState& log, SegmentRef segment,
                                                           base::Offset offset);
// What the time index has last at or before the timestamp: no record before that is later.
[[nodiscard]] rt::Task<Result<std::optional<TimeEntry>>> time_entry_before(
    LogState& log, SegmentRef segment, base::Timestamp timestamp);

// For good, once the caller has synced it.
[[nodiscard]] rt::Task<Result<void>> write_producer_snapshot(LogState& log, base::Offset offset,
                                                             base::SharedBytes content,
                                                             std::vector<rt::FileRef>& to_sync);
// It was written, and may be lost: no harm, since recovery then walks from the one before.
void note_producer_snapshot(LogState& log, base::Offset offset);
// Removes the snapshots with from <= offset < upto; what cannot be removed the next start drops. A
// crash may bring them back. That is no harm while they tell the truth, and a truncation, which
// changes that, syncs the directory; who removes one that does not counts up names_version.
[[nodiscard]] rt::Task<> remove_producer_snapshots(LogState& log, base::Offset from,
                                                   base::Offset upto);

// Removes the snapshots below `upto` that are not at the start of a segment, all but the newest.
[[nodiscard]] rt::Task<> remove_checkpoint_snapshots(LogState& log, base::Offset upto);

// What is due for the log after a round, in the background: finishing rolled segments, checkpoints.
void start_maintenance(LogState& log);
// Writes a snapshot if the start has found producers in records above the last one. Otherwise they
// would be new after each crash, and never expire on a node that is killed daily.
void checkpoint_replayed_producers(LogState& log);
// Finishes what was rolled and is written. No background run of the same may be under way.
[[nodiscard]] rt::Task<Result<void>> finish_rolled(LogState& log);

}  // namespace moldau::storage::internal
