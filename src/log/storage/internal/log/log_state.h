// Everything a log is, as plain data with the few operations that keep it consistent; the work on
// it is spread over files by subject: append, commit rounds (committer), reading, lookup, recovery,
// maintenance. Owned by its LogStore's loop. Order of the offsets: log_start <= durable_end <= end;
// recovery_point <= written_end <= end. Only deferred batches put written_end below durable_end.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "logstate/leader_epoch_cache.h"
#include "logstate/producer_state.h"
#include "rt/disk.h"
#include "rt/sync.h"
#include "storage/error.h"
#include "storage/internal/cleaner/tombstones.h"
#include "storage/internal/dirs/space_budget.h"
#include "storage/internal/gate.h"
#include "storage/internal/log/compaction_note.h"
#include "storage/internal/log/log_status.h"
#include "storage/internal/log/segment.h"
#include "storage/internal/log/tail_cache.h"
#include "storage/internal/log/unshared_note.h"
#include "storage/internal/recovery/hole_notes.h"
#include "storage/log.h"
#include "storage/log_store.h"

namespace moldau::storage::internal {

struct StoreState;
struct TierState;
class Committer;
class LogMove;

// A segment that was rolled and whose files are not finished yet.
struct RolledSegment {
  SegmentRef segment;
  base::Offset next_base{0};
  base::SharedBytes producer_snapshot;  // at next_base
};

// Where a reader will go on: saves it the index.
struct ReadCursor {
  base::Offset offset{-1};
  base::Offset segment_base{0};
  std::uint64_t position = 0;
  base::Offset passed{0};       // where the batch before it ends
  std::size_t batch_bytes = 0;  // of the batch there; 0: not known
};

enum class CommitPhase : std::uint8_t {
  kIdle,
  kQueued,   // in the committer's queue
  kOpening,  // files are being opened for the next round
  kBusy,     // in a round
};

// The batches from written_end to durable_end, all of one segment: see deferred_writes.h.
struct DeferredBatches {
  SegmentRef segment;
  std::uint64_t first_number = 0;  // in the tail
  std::uint64_t end_number = 0;
  std::size_t bytes = 0;
  std::size_t listed_at = 0;  // in DeferredWrites
  base::Instant since;
  bool queued = false;   // a task in the background will write them
  bool writing = false;  // nobody else may write to the segment
};

// What an erasure has asked of compaction (erasure.h). It is in memory only, and is asked again.
struct HurriedCompaction {
  base::Offset upto{0};   // the log is due until it is clean up to here,
  base::Offset start{0};  // and until a run has removed the records below here
  // A run has removed those below this offset, while LogState::past_changes had that value.
  std::pair<base::Offset, std::uint64_t> emptied_below{0, 0};
};

struct LogState : TailOwner {
  static constexpr std::size_t kCursorsMax = 4;

  LogState(StoreState& owner, Committer& commits, LogSpec wanted);

  [[nodiscard]] bool failed() const { return failure != nullptr; }
  // See RemovalFacts. A full disk waits too.
  [[nodiscard]] bool awaits_settings() const;
  // The only way to another state.
  void step(LogEvent event);
  [[nodiscard]] bool is_open() const { return status_ == LogStatus::kOpen; }
  // It takes no appends any more, or never did.
  [[nodiscard]] bool closing() const {
    return !is_open() && !leaving() && status_ != LogStatus::kTruncating;
  }
  [[nodiscard]] bool changing_past() const {
    return status_ == LogStatus::kTruncating || status_ == LogStatus::kClosingTruncating;
  }
  [[nodiscard]] bool leaving() const { return status_ == LogStatus::kLeaving; }
  [[nodiscard]] bool left() const { return status_ == LogStatus::kLeft; }
  [[nodiscard]] Outage& outage() const;  // of its directory
  [[nodiscard]] TailCache& tail_cache() const;
  [[nodiscard]] bool synced_writes() const { return is_metadata || options->sync == LogSync::kAck; }
  // Whether the next writes are synced before they count: always, or by flush.messages.
  [[nodiscard]] bool next_is_synced() const {
    return synced_writes() || end - recovery_point >= options->flush_messages;
  }
  [[nodiscard]] const std::string& topic() const { return partition.topic.value(); }
  [[nodiscard]] base::TopicIdPartition key() const {
    return {.topic_id = topic_id, .partition = partition.partition};
  }
  [[nodiscard]] std::string file_path(base::Offset offset, std::string_view suffix) const;

  [[nodiscard]] Segment& active() { return *segments.back(); }
  // The segment that holds `offset` or would; null when it is below all of them.
  [[nodiscard]] SegmentRef segment_for(base::Offset offset) const;
  // The one behind it; null when there is none.
  [[nodiscard]] const Segment* segment_after(const SegmentRef& segment) const;
  // Its files are as they will stay: it is not active, and nothing of it is still to be written.
  [[nodiscard]] bool is_finished(const SegmentRef& segment) const;
  [[nodiscard]] logstate::ProducerState& producer_state();
  [[nodiscard]] std::uint64_t size_bytes() const;
  [[nodiscard]] bool has_unwritten() const { return next_to_write < tail().end_number(); }
  [[nodiscard]] bool has_deferred() const { return deferred.bytes > 0; }
  // How much the segment's file will have once the deferred batches are written.
  [[nodiscard]] std::uint64_t written_or_deferred(const SegmentRef& segment) const {
    return segment->written + (segment == deferred.segment ? deferred.bytes : 0);
  }
  // Whether somebody was behind the tail cache lately: what is written now stays in the page cache
  // for him.
  [[nodiscard]] bool readers_behind() const;

  // Asks the processor for what an append uses.
  void prefetch() const;

  void set_durable_end(base::Offset offset);
  // Lets the tail cache drop what is durable and in the files.
  void update_evictable();
  // The log ends at `offset` now, which is below its end.
  void lower_end(base::Offset offset);
  // The log is empty and goes on at `offset`.
  void restart_offsets(base::Offset offset);
  // So many of the pending bytes are durable or given up.
  void settle_pending(std::size_t bytes);
  // Stops acknowledging, for good; the listener hears of it once, and again when the log's whole
  // directory goes offline.
  void fail(Error cause);
  // The same after a write or sync of what was appended. When it found no space or no descriptor it
  // is not for good: take_back_later().
  void fail_write(Error cause);
  // What a failed log appended and cannot write any more; not while a round uses it.
  void drop_failed_tail();
  void wake() { changed.notify_all(); }
  void remember_cursor(const ReadCursor& cursor);
  // The files change: what readers have learned of the places of batches holds no more.
  void forget_positions();
  // Every offset is in the log, since no compaction has made gaps.
  [[nodiscard]] bool dense() const {
    return !is_metadata && !has_gaps && cleaned_upto < base::Offset(0) && !options->cleanup_compact;
  }
  // The files stay, and a load makes new objects for them. Holders see Segment::deleted.
  void drop_segments();
  // Lets go of what was loaded from the files, or of a part of it.
  void unload();

  StoreState* store;
  Committer* committer;
  Log* log = nullptr;
  LogListener* listener = nullptr;
  base::TopicPartition partition;
  base::TopicId topic_id;
  std::shared_ptr<const LogOptions> options;  // shared by logs with the same ones
  std::string path;

  std::shared_ptr<TierState> tier;  // null unless its topic is or was tiered

  base::Offset log_start{0};  // the local one: see first_offset()
  base::Offset end{0};
  base::Offset written_end{0};
  base::Offset durable_end{0};
  base::Offset recovery_point{0};
  base::Offset high_watermark{0};
  // Since this offset the log has kept up with the clock, until about that time: note_batch_time().
  base::Offset timely_from{0};
  base::Timestamp timely_until{-1};
  base::Offset recovered_end{0};  // what is below was there at start
  base::Offset cleaned_upto{-1};  // what compaction has seen; -1: nothing
  CompactionNotes compaction;
  KnownTombstones tombstones;
  HurriedCompaction hurried;
  UnsharedNote unshared{*this};

  bool has_fork_note = false;  // see forked_log.h
  bool is_metadata = false;
  bool logged_damaged_epoch = false;  // see epoch_check.h
  SpaceUse space_use = SpaceUse::kRecords;
  bool prepared = false;
  bool wanted = false;                 // somebody counts on its staying prepared
  bool cleaning = false;               // compaction works on it
  bool replacing = false;              // the files of a finished segment are about to change
  bool uncleanable = false;            // compaction has failed on it
  DataDirectory* wanted_in = nullptr;  // where it shall lie; null: where it does
  std::shared_ptr<LogMove> move;       // the task that brings it there
  base::Instant cleaning_put_off{};    // the disk had no room: not before this
  bool directory_exists = false;
  bool has_gaps = false;             // compaction may have made some before this process
  bool mending = false;              // see log_mending.h
  std::uint64_t epochs_version = 0;  // grows with each change of `epochs`
  std::uint64_t epochs_saved = 0;
  std::unique_ptr<Error> failure;  // what stopped the log
  bool failure_passes = false;     // it goes on by itself

  // Names in the directory that changed, and how far those changes are durable.
  std::uint64_t names_version = 0;
  std::uint64_t names_synced = 0;
  // How often somebody doubted that partition.metadata and the log's own name are durable, and how
  // many of these doubts a sync has settled.
  std::uint32_t name_doubts = 0;
  std::uint32_t name_doubts_settled = 0;
  // A start has found the log's end and not synced it: a truncation that was killed may have cut it
  // off a moment before. Or the epochs in its file reach beyond it.
  bool end_doubted = false;
  bool awaits_flush = false;  // it is in StoreState::unsynced

  std::vector<SegmentRef>
      segments;  // ascending; the last one is active; none: nothing written ever
  std::vector<RolledSegment> rolled;
  // While it is not prepared: no retention before this, and what its segments take.
  base::Timestamp retention_due{0};
  std::optional<std::uint64_t> bytes_on_disk;
  base::Timestamp cleaning_due{0};              // nor a look whether it is due for compaction
  std::shared_ptr<const DirtyRange> last_look;  // what the last one found, without the segments
  logstate::LeaderEpochCache epochs;
  std::unique_ptr<logstate::ProducerState> producers;
  // The last stable offset before the first commit beyond the cut, and `truncations` at that time.
  std::pair<base::Offset, std::uint64_t> stable_before_hold{0, 0};
  std::vector<base::Offset> producer_snapshots;      // files there are, ascending
  base::Offset unsynced_snapshot = base::kNoOffset;  // the newest one, while it may not be durable
  std::uint64_t bytes_since_checkpoint = 0;
  std::uint64_t checkpoint_period = 0;  // the store's, at the last one

  // The commit side.
  CommitPhase phase = CommitPhase::kIdle;
  std::uint64_t next_to_write = 0;   // number in the tail
  std::size_t pending_bytes = 0;     // appended, not durable
  std::size_t taken_bytes = 0;       // of these, taken from the disk's budget
  std::size_t usual_bytes = 0;       // of its last rounds, as a moving average
  std::uint64_t listed_region = 0;   // 1 + the newest journal region whose list has this log
  std::size_t listed_at = 0;         // where in that list
  bool syncing_for_journal = false;  // so that regions become free
  DeferredBatches deferred;

  SegmentRef damaged;  // where somebody has met damage last
  HoleNotes holes{*this};
  base::Instant mend_again_at;                  // after a failure: not before this
  std::optional<base::Instant> last_disk_read;  // when a reader was behind the tail cache
  std::uint32_t reads = 0;                      // tasks of callers that use the log
  std::uint64_t truncations = 0;                // a read that waited compares
  std::uint64_t past_changes = 0;               // see Log
  std::uint64_t replacements = 0;               // of segments, by compaction or a load: the same
  std::uint32_t moving_start = 0;   // tasks that move log_start and take the segments below
  base::Offset coming_start{0};     // while they do: what checkpoints have before readers see it
  bool maintaining = false;         // a background task works on the rolled segments
  std::vector<ReadCursor> cursors;  // at most kCursorsMax
  std::uint8_t next_cursor = 0;
  Gate gate;
  rt::Mutex aborts_mutex;  // of the .txnindex files that still grow
  rt::Mutex epochs_mutex;  // one writer of leader-epoch-checkpoint
  rt::Signal changed;      // durable_end, failure, users

 private:
  void refuse_appends(Error cause, bool passes);
  void tell_failure() const;

  LogStatus status_ = LogStatus::kOpen;
};

// A task that uses the log: removal waits for it. Also where the gate is closed to it.
class UseOfLog {
 public:
  explicit UseOfLog(LogState& log) : log_(&log) { ++log_->reads; }
  UseOfLog(const UseOfLog&) = delete;
  UseOfLog& operator=(const UseOfLog&) = delete;
  ~UseOfLog() {
    if (--log_->reads == 0) log_->changed.notify_all();
  }

 private:
  LogState* log_;
};

// Changing the files of finished segments, which compaction and mending do, excludes itself and
// moving the log start.
[[nodiscard]] inline bool may_replace(const LogState& log) {
  return !log.replacing && log.moving_start == 0;
}
class Replacing {
 public:
  explicit Replacing(LogState& log) : log_(&log) { log_->replacing = true; }
  Replacing(const Replacing&) = delete;
  Replacing& operator=(const Replacing&) = delete;
  ~Replacing() {
    log_->replacing = false;
    log_->wake();
  }

 private:
  LogState* log_;
};

}  // namespace moldau::storage::internal
