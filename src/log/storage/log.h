// Log is one partition's log on one loop: an ordered run of batches in segment files, with Kafka's
// indexes, leader epochs and producer state. Appends take effect in memory at once (end_offset
// moves, readers below their bound see them from the tail cache) and reach the disk in rounds
// shared by all logs of the loop; durable_end is how far a crash cannot take anything back, and the
// only offset that a leader may count itself for (design.md rule 2).
//
// Invariants: log_start_offset <= durable_end <= end_offset; recovery_point <= end_offset, and it
// may be ahead of durable_end while a round is under way; offsets of batches grow; what was
// reported durable is served again after any crash, in order, once. A log that cannot write or sync
// stops acknowledging: durable_end stays, the listener hears why, appends are refused with that
// error, reads go on; a restart recovers it. When a write found no space, the log goes on at its
// durable end by itself as soon as it can (the metadata log does not).
//
// A log that has never been written to has no directory and costs a few hundred bytes. Files are
// opened when needed and closed when idle. Every call belongs to the log's loop; a Log lives until
// LogStore removes it, which waits for what is in flight. Sizes are bytes. Source: Kafka's
// UnifiedLog, LocalLog, LogSegment (behaviour and files).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/pool_owner.h"
#include "base/time.h"
#include "logstate/aborted_txn.h"
#include "logstate/leader_epoch_cache.h"
#include "logstate/producer_state.h"
#include "record/batch.h"
#include "rt/stop.h"
#include "rt/task.h"
#include "storage/dropped_files.h"
#include "storage/error.h"
#include "storage/fork.h"
#include "storage/holes.h"
#include "storage/log_options.h"
#include "storage/removal.h"

namespace moldau::storage {

class Log;
class LogErasure;
class LogStore;
class TierAccess;
namespace internal {
struct DirtyRange;
struct LogState;
struct StoreState;
}  // namespace internal

// Told on the log's loop, from the round that made the difference: do little, do not wait.
class LogListener {
 public:
  virtual ~LogListener() = default;
  virtual void durable_end_moved(Log& log, base::Offset durable_end) = 0;
  // By DeleteRecords or retention; in force now, durable when the call that moved it returns.
  virtual void log_start_moved(Log& log, base::Offset log_start) = 0;
  // What is not durable is lost, and appends are refused while failure() says why.
  virtual void log_failed(Log& log, const Error& error) = 0;
  // Of a log that is open: Log::lost_from() has a value, or a lower one.
  virtual void records_lost(Log&) {}
  // It was moved.
  virtual void directory_changed(Log&) {}
  // A run of compaction has ended.
  virtual void log_cleaned(Log&) {}
};

struct AppendInfo {
  base::Offset base_offset{
      -1};  // of the first batch, or of the earlier copy when it is a duplicate
  base::Offset last_offset{-1};
  base::Timestamp timestamp{-1};  // max timestamp of the last batch; a duplicate's own
  base::Offset log_start_offset{0};
  bool duplicate = false;  // nothing was appended: wait for last_offset as if it had been
};

struct ReadRequest {
  base::Offset from{0};
  base::Offset upto{0};  // exclusive: high watermark, last stable offset or end offset
  std::size_t bytes_max = 0;
  // The first batch is returned whole even when it is larger than bytes_max.
  bool at_least_one_batch = true;
  // Batches below this may come as a mapping of their file (rt::Disk::map_cached), for a caller who
  // only sends them. A truncation would change such bytes, so it is the high watermark at most.
  base::Offset mapped_upto{0};
  // A first batch beyond this and beyond bytes_max may be withheld, so that it takes no memory.
  std::size_t first_bytes_max = SIZE_MAX;
  // When false, a read below the local start only begins the download that it needs.
  bool waits_for_tier = true;
  // What the files have is read from them, also while the tail cache has it: that finds damage.
  bool from_files = false;
};
struct ReadResult {
  base::ByteChain batches;      // whole batches; the first may begin before `from`
  base::Offset next_offset{0};  // where to go on; equals `from` when nothing was there
  std::vector<logstate::AbortedTxn> aborted;  // only for read_committed()
  bool from_cache = false;
  std::size_t withheld_bytes = 0;  // of the first batch; then there are no batches
  bool awaits_tier = false;        // there are no batches before a download has ended
};

struct FoundOffset {
  base::Offset offset{-1};
  base::Timestamp timestamp{-1};
  base::LeaderEpoch leader_epoch{-1};
};

struct PointInTime {
  base::Offset offset{0};  // of the first committed record that is later, or the high watermark
  bool compacted = false;  // records below may have gone because of records above
};

// How far compaction has changed a log, here or on the leader from which it was copied. While a
// copy is under way both may lie beyond its end.
struct CompactionMarks {
  base::Offset compacted_upto{0};  // no record from here on has caused the removal of an older one
  base::Offset purged_upto{0};     // no tombstone or marker from here on was removed for its age

  friend bool operator==(const CompactionMarks&, const CompactionMarks&) = default;
};

struct BatchPart {
  record::BatchHeader header;
  base::SharedBytes bytes;
};

struct LogDescription {
  std::uint64_t size_bytes = 0;
  std::size_t segment_count = 0;
  std::size_t open_files = 0;
};

class Log {
 public:
  ~Log();
  Log(const Log&) = delete;
  Log& operator=(const Log&) = delete;

  [[nodiscard]] const base::TopicPartition& partition() const;
  [[nodiscard]] const base::TopicId& topic_id() const;
  [[nodiscard]] const base::DirectoryId& directory_id() const;
  [[nodiscard]] const std::string& path() const;  // its directory, which may not exist yet

  [[nodiscard]] base::Offset log_start_offset() const;
  [[nodiscard]] base::Offset end_offset() const;
  [[nodiscard]] base::Offset durable_end() const;
  [[nodiscard]] base::Offset recovery_point() const;
  // The newest durable batches, which the journal has and the segment's file still lacks.
  [[nodiscard]] base::ByteChain deferred_batches() const;
  // As the owner last said, at start as the checkpoint said; within [log start, end].
  [[nodiscard]] base::Offset high_watermark() const;
  // Bounds retention and is what the next checkpoint holds; never lowers below log start.
  void set_high_watermark(base::Offset offset);
  // The smaller of the high watermark and first_unstable_offset().
  [[nodiscard]] base::Offset last_stable_offset() const;
  // The smaller of the producers' and of held_for_cut().
  [[nodiscard]] std::optional<base::Offset> first_unstable_offset() const;
  // While the log has commits beyond LogOptions::cut_end: their records lie here or later.
  [[nodiscard]] std::optional<base::Offset> held_for_cut() const;
  // Bytes of batches in [from, end_offset), or in the whole log.
  [[nodiscard]] std::uint64_t size_bytes() const;
  // Where the next batch will lie in its file, unless it begins a new segment.
  [[nodiscard]] std::uint64_t end_position() const;
  // Of all segments, also of a log that is not prepared: that one is looked at on disk, once.
  [[nodiscard]] rt::Task<std::uint64_t> bytes_on_disk();
  // The error that stopped the log; null while it works.
  [[nodiscard]] const Error* failure() const;

  void set_listener(LogListener* listener);
  [[nodiscard]] const LogOptions& options() const;
  void set_options(const LogOptions& options);

  // --- Before the first append or read -------------------------------------------------------
  // After a clean stop only the offsets above are known; prepare() loads the rest (segments,
  // epochs, producers) and is free when that is done. Everything below needs it, except where
  // noted.
  [[nodiscard]] bool prepared() const;
  [[nodiscard]] rt::Task<Result<void>> prepare();

  // --- Appending -----------------------------------------------------------------------------
  // A hint that an append follows.
  void prefetch() const;
  // As leader: assigns offsets from end_offset() on and the epoch, checks the producer's sequence
  // (validation by record::validate comes first). Takes effect at once or not at all. `verified`:
  // the batch may open a transaction, or is a marker that has been checked.
  [[nodiscard]] Result<AppendInfo> append_as_leader(record::StoredBatch batch,
                                                    base::LeaderEpoch leader_epoch,
                                                    logstate::AppendOrigin origin,
                                                    bool verified = false,
                                                    base::PoolOwner owner = {});
  // As follower, or when somebody else decided offsets and epochs (raft): they must start at or
  // after end_offset() and grow. The caller has checked the checksums. Moves from the batches.
  [[nodiscard]] Result<AppendInfo> append_as_follower(std::span<record::StoredBatch> batches);
  [[nodiscard]] Result<AppendInfo> append_as_follower(std::vector<record::StoredBatch> batches) {
    return append_as_follower(std::span(batches));
  }
  // Returns when durable_end() >= upto, or with the error that keeps it from getting there; with
  // kUnknownServerError when the token stopped the wait.
  [[nodiscard]] rt::Task<Result<void>> wait_durable(base::Offset upto, rt::StopToken token = {});

  // --- Reading -------------------------------------------------------------------------------
  // What the tail cache can answer without waiting: nothing when the disk is needed. Also answers
  // from == end_offset() (empty) and offsets out of range (error). Needs no prepare().
  [[nodiscard]] std::optional<Result<ReadResult>> read_cached(const ReadRequest& request) const;
  [[nodiscard]] rt::Task<Result<ReadResult>> read(ReadRequest request);
  // As read(), with the aborted transactions that overlap the answer.
  [[nodiscard]] rt::Task<Result<ReadResult>> read_committed(ReadRequest request);

  // The first record at or after `timestamp` below `upto`; nothing when there is none.
  [[nodiscard]] rt::Task<Result<std::optional<FoundOffset>>> offset_for_timestamp(
      base::Timestamp timestamp, base::Offset upto);
  // The record with the largest timestamp (ListOffsets -3).
  [[nodiscard]] rt::Task<Result<std::optional<FoundOffset>>> offset_for_max_timestamp();
  // The time of the oldest record in the batch that holds `offset`, or in the next one when that is
  // gone; nothing at the end, and when the batch has no times. Reads no more than batch headers.
  [[nodiscard]] rt::Task<Result<std::optional<base::Timestamp>>> time_at(base::Offset offset);
  // The first offset from `offset` on that is not in a marker, an aborted or an empty batch;
  // end_offset() when there is none. It stops earlier after kBatchesPassedMax of these.
  [[nodiscard]] rt::Task<Result<base::Offset>> first_record_from(base::Offset offset);
  static constexpr std::size_t kBatchesPassedMax = 256;
  // Where the segments on the disk begin (ListOffsets -4). Below it a tiered log reads through its
  // RemotePart; every other log starts here.
  [[nodiscard]] base::Offset local_log_start_offset() const;

  // --- For key indexes and forks -------------------------------------------------------------
  // Grows whenever offsets may be given again, or the files lie elsewhere.
  [[nodiscard]] std::uint64_t past_changes() const;
  // How far the last whole run of compaction has got; -1 before the first.
  [[nodiscard]] base::Offset cleaned_upto() const;
  // That of compaction_marks(), but not above the high watermark.
  [[nodiscard]] base::Offset compacted_upto() const;
  // For a mirror, right after an append: its source's compaction has not got beyond this.
  void bound_fetched_gaps(base::Offset upto);
  [[nodiscard]] rt::Task<Result<PointInTime>> point_in_time(base::Timestamp time);
  // At most `size` bytes from `position` on of the body of the first batch that ends at or after
  // `offset`. Nobody has checked them. Nothing on any trouble, which read() then explains.
  [[nodiscard]] rt::Task<std::optional<BatchPart>> read_part(base::Offset offset,
                                                             std::size_t position,
                                                             std::size_t size);
  // The aborted transactions that overlap [from, upto).
  [[nodiscard]] rt::Task<Result<std::vector<logstate::AbortedTxn>>> aborted_between(
      base::Offset from, base::Offset upto);
  // Whether the disk can take so many bytes beside the log, and keep its reserve.
  [[nodiscard]] Result<void> check_spare_space(std::uint64_t bytes) const;
  // False on a full disk, and while a copy would fill the disk beside files that may soon go.
  [[nodiscard]] bool has_space_to_catch_up() const;

  // --- Compaction and replicas ---------------------------------------------------------------
  [[nodiscard]] CompactionMarks compaction_marks() const;
  // As leader, before the read: a follower that is catching up gets the tombstones that are left.
  void follower_fetches(base::BrokerId follower, base::Offset offset);
  // As follower, before each append. False when the leader may have purged a tombstone or marker
  // that this log needs: the caller has to empty the log, and fetch from the leader's log start.
  [[nodiscard]] bool follow_compaction(const CompactionMarks& leader, base::LeaderEpoch epoch);
  // While the log follows, its own compaction stays below these marks. At first they are zero.
  void set_compaction_limits(const CompactionMarks& limits);

  // --- Leader epochs -------------------------------------------------------------------------
  // A new leader's epoch starts at `start`; becomes durable with the first data of that epoch.
  void assign_epoch_start(base::LeaderEpoch epoch, base::Offset start);
  [[nodiscard]] std::optional<base::LeaderEpoch> latest_epoch() const;
  [[nodiscard]] std::optional<base::LeaderEpoch> epoch_for_offset(base::Offset offset) const;
  [[nodiscard]] logstate::EpochEndOffset end_offset_for_epoch(base::LeaderEpoch epoch) const;
  [[nodiscard]] const logstate::LeaderEpochCache& epochs() const;

  // --- Records that no other replica has seen --------------------------------------------------
  // From this offset on no record has left this log, so none is committed. Lasts through restarts.
  // Until it is prepared, a log has to assume that of all records above its high watermark.
  [[nodiscard]] std::optional<base::Offset> unshared_from() const;
  // For the next record and all behind it, unless it holds already. Durable before that record is.
  void begin_unshared(base::LeaderEpoch epoch);
  // Has to succeed before such a record is sent to a follower or committed.
  [[nodiscard]] rt::Task<Result<void>> end_unshared();

  // --- Producers -----------------------------------------------------------------------------
  [[nodiscard]] const logstate::ProducerState& producers() const;
  // The batches below this offset are from before LogOptions::promotion; -1 without one.
  [[nodiscard]] base::Offset promoted_at() const;
  // Returns a state that has this producer as it was at the log's start. Returns nothing if the
  // files do not tell: the replica has begun there, or the start lies in tiered storage.
  [[nodiscard]] rt::Task<Result<std::optional<logstate::ProducerState>>> producer_at_start(
      base::ProducerId id);

  // --- Changing the past; durable when they return ----------------------------------------------
  // Drops everything at and above `offset`. When that lies inside a batch, the log ends where the
  // batch began. True when something was dropped. What is to be kept is set aside first: when that
  // fails, the log stays as it is.
  [[nodiscard]] rt::Task<Result<bool>> truncate_to(base::Offset offset, Keep keep = Keep::kNothing);
  // Drops everything; the log goes on at `offset`.
  [[nodiscard]] rt::Task<Result<void>> truncate_fully_and_start_at(base::Offset offset);
  // Sets all segments aside, before the log is emptied or removed.
  [[nodiscard]] rt::Task<Result<void>> set_aside(Keep keep);
  // Sets the committed batches below `offset` aside, before delete_records_to(). Appends go on.
  [[nodiscard]] rt::Task<Result<void>> set_aside_below(base::Offset offset);
  // Moves the log start up (DeleteRecords, snapshots of the metadata log) and deletes whole
  // segments below. Above the high watermark: kOffsetOutOfRange. Returns the new log start.
  // A bar gives kPolicyViolation or kNotLeaderOrFollower. No remover meets more bars than a trim.
  [[nodiscard]] rt::Task<Result<base::Offset>> delete_records_to(base::Offset offset,
                                                                 Remover who = Remover::kTrim);
  // Deletes segments that retention no longer wants, also those of a log that is not prepared, and
  // forgets idle producers. Returns how many segments. A log that follows deletes none.
  [[nodiscard]] rt::Task<Result<std::size_t>> apply_retention();
  // How much longer than retention.ms the records below `end` stay. See retention_judge.h.
  [[nodiscard]] rt::Task<base::Milliseconds64> retention_extension(base::Offset end) const;
  // Starts a new segment unless the active one is empty.
  [[nodiscard]] Result<void> roll();
  // Makes everything appended so far durable in its own files and moves the recovery point there.
  [[nodiscard]] rt::Task<Result<void>> flush();

  // --- The gate of removal.h; these need no prepare() --------------------------------------------
  [[nodiscard]] RemovalFacts removal_facts() const;
  [[nodiscard]] Result<RemovalPass> begin_removal(const Removal& removal);
  // Whether a removal is under way that began before the present protection, which bars it.
  [[nodiscard]] bool removes_protected() const;

  // --- Damage of a replica ---------------------------------------------------------------------
  // From this offset on the log lacks records that it had, and must not be taken for in sync: by
  // damage, by `moldau log repair`, by missing files. It is set before a reader can get what stands
  // in their place, and lasts through restarts, until a truncation to it or below, or
  // settle_loss().
  [[nodiscard]] std::optional<base::Offset> lost_from() const;
  // No other replica has them: the log counts as it is.
  [[nodiscard]] rt::Task<Result<void>> settle_loss();
  // The log's newest epoch cannot be true. If the last batch alone has it, and a start read that
  // batch from the disk, the batch counts as lost (lost_from()). It stays readable.
  [[nodiscard]] rt::Task<Result<void>> distrust_last_epoch();
  // If somebody has removed the first segment files, the log starts behind them, with a loss.
  [[nodiscard]] rt::Task<> notice_removed_segments();
  // Grows when damage is found.
  [[nodiscard]] std::size_t loss_count() const;
  // Those in the segments with a loss or a note of wanted(). From now on they have such a note.
  [[nodiscard]] rt::Task<Result<Holes>> holes();
  // Only while the log has a loss and takes no appends. The
  // patches ascend, and come from a log that is compacted so far. After an error a part of them may
  // be in place. kRecordListTooLarge: a segment would grow beyond its limit.
  [[nodiscard]] rt::Task<Result<void>> fill(std::vector<Patch> patches,
                                            base::Offset compacted_upto);
  // Offsets of holes for which other replicas are still to be asked. They outlast settle_loss().
  [[nodiscard]] const std::vector<base::Offset>& wanted() const;
  // Before the append of a placeholder with this offset.
  void want(base::Offset offset);
  [[nodiscard]] rt::Task<Result<void>> forget_wanted(std::vector<base::Offset> notes);
  // No replica has the records of the holes with these offsets. Durable.
  [[nodiscard]] rt::Task<Result<void>> note_gone(std::vector<base::Offset> offsets);
  // Whether damage has taken records from this log, for now or for good.
  [[nodiscard]] bool is_damaged() const;
  // Another replica has wanted records: they count as lost again.
  [[nodiscard]] rt::Task<Result<void>> reopen_loss();

  [[nodiscard]] LogDescription describe() const;

 private:
  friend class LogErasure;
  friend class LogStore;
  friend class TierAccess;
  friend struct internal::StoreState;
  friend struct LogTestPeer;
  friend rt::Task<Result<StagedFork>> stage_fork(Log* source, ForkSpec terms,
                                                 ForkProgress* progress, rt::StopToken token);
  explicit Log(std::unique_ptr<internal::LogState> state);
  [[nodiscard]] rt::Task<Result<void>> load_unless_prepared();
  [[nodiscard]] rt::Task<Result<void>> load_files();
  [[nodiscard]] bool may_have_expired() const;
  void let_go();

  struct Lookup {
    base::Offset from{0};  // where reading begins; its batch may have what is looked for before it
    base::Offset upto{0};
    base::Timestamp timestamp{-1};  // the first record at or after it,
    bool largest = false;           // or the largest of the first batch that reaches it
  };
  [[nodiscard]] rt::Task<Result<std::optional<FoundOffset>>> find_record(Lookup lookup);
  [[nodiscard]] rt::Task<Result<std::optional<FoundOffset>>> look_for_timestamp(
      base::Timestamp timestamp, base::Offset upto);
  [[nodiscard]] rt::Task<Result<std::optional<FoundOffset>>> look_for_max_timestamp();
  [[nodiscard]] rt::Task<Result<ReadResult>> read_any(ReadRequest request, bool committed);
  [[nodiscard]] rt::Task<Result<ReadResult>> read_local(ReadRequest request);
  [[nodiscard]] rt::Task<Result<ReadResult>> read_local_committed(ReadRequest request);
  [[nodiscard]] rt::Task<Result<std::optional<record::BatchHeader>>> header_at(base::Offset offset);
  [[nodiscard]] rt::Task<Result<std::optional<FoundOffset>>> look_in_tier(base::Timestamp timestamp,
                                                                          base::Offset upto);
  [[nodiscard]] rt::Task<Result<base::Offset>> find_expired(base::Milliseconds64 extension = {});
  [[nodiscard]] rt::Task<Result<internal::DirtyRange>> find_dirty();

  std::unique_ptr<internal::LogState> state_;
  RemovalGate removals_;
};

}  // namespace moldau::storage
