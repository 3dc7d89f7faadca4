// LogLoader brings a log from its files into memory. After a clean stop it reads the end of the
// active segment; after any other it walks the segments from the newest producer snapshot or the
// recovery point on (whichever is older), checks every checksum above that point and above what the
// journal had (below only when the way is short: whoever reads there checks), cuts a torn end off,
// restores leader epochs, producer state and transaction indexes, and syncs what is left before
// anybody may rely on it: written anew, because a sync that failed before leaves pages that look as
// if they were on the disk. What the journal has need not be synced yet: the log's recovery point
// stays below it. A log with refused journal entries (kRefusedSuffix) is not loaded. Damage of what
// was durable is an error with file and position, and the segment stays as it is: damage() says
// what is known of it, for log_mending.h. Durable is all after a clean stop, which leaves a
// producer snapshot at the log's end; after any other what lies below the recovery point, below the
// high watermark that was noted last, and below what the journal had. Above that nobody can tell
// damage from what a crash leaves: the log ends there, and whole batches behind it are kept beside
// it. The metadata log has no recovery point, is checked whole, and is not cut where it is known to
// have been durable: anywhere after a clean stop; below the end of its newest snapshot and below
// the start of its newest epoch after any other (its owner writes neither before that is so). One
// use. Source: storage/.../log/LogLoader.java, UnifiedLog.rebuildProducerState (behaviour).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "logstate/epoch_recovery.h"
#include "storage/data_directory.h"
#include "storage/error.h"
#include "storage/internal/log/log_state.h"
#include "storage/internal/log/segment_scan.h"
#include "storage/internal/recovery/damage.h"

namespace moldau::storage::internal {

// What a loader has to know of a log whose files are as its state says.
[[nodiscard]] FoundPartition found_as_left(const LogState& log);

class LogLoader final : private BatchVisitor {
 public:
  // `clean`: nothing need be checked. `all_durable`: whatever is damaged was on disk.
  LogLoader(LogState& log, const FoundPartition& found, bool clean, bool all_durable = false);

  // The log's gate is closed or nobody else knows it yet.
  [[nodiscard]] rt::Task<Result<void>> load();
  // The segment whose damage kept load() from it; its file's size is left out. Never of the
  // metadata log.
  [[nodiscard]] const std::optional<SegmentBounds>& damage() const { return damage_; }
  // After a truncation to `upto`: the producers as the log now has them.
  [[nodiscard]] rt::Task<Result<void>> reload_producers(base::Offset upto);

 private:
  [[nodiscard]] rt::Task<Result<void>> list_files();
  [[nodiscard]] rt::Task<Result<void>> take_file(rt::FileEntry file);
  [[nodiscard]] rt::Task<Result<void>> remove_file(std::string name);
  [[nodiscard]] rt::Task<Result<void>> remove_orphans();
  [[nodiscard]] rt::Task<Result<void>> remove_stale_segments();
  [[nodiscard]] rt::Task<Result<void>> load_epochs();
  [[nodiscard]] rt::Task<Result<void>> load_producers(base::Offset upto);
  [[nodiscard]] rt::Task<Result<bool>> load_snapshot(base::Offset offset);
  [[nodiscard]] rt::Task<Result<void>> replay_producers(std::size_t index);
  [[nodiscard]] rt::Task<Result<void>> load_first_timestamp();
  [[nodiscard]] rt::Task<Result<void>> load_txn_indexes();

  [[nodiscard]] base::Offset noted_end() const;
  [[nodiscard]] SegmentBounds bounds_of(std::size_t index) const;
  // Why the batch of the metadata log cannot follow the one before; empty when it can.
  [[nodiscard]] std::string misfit(const record::BatchHeader& header) const;
  [[nodiscard]] std::unexpected<Error> damaged(std::size_t index, const ScanEnd& end);
  [[nodiscard]] Result<void> check_not_lost();
  [[nodiscard]] Result<void> check_end();
  [[nodiscard]] Result<void> check_metadata_end(base::Offset end) const;
  [[nodiscard]] bool report_missing_segments() const;
  // Whether the first leader epoch begins where retention or DeleteRecords has left the log.
  [[nodiscard]] bool epochs_tell_start() const;
  void report_open_transactions() const;

  [[nodiscard]] rt::Task<Result<void>> load_clean();
  [[nodiscard]] rt::Task<Result<void>> recover();
  [[nodiscard]] rt::Task<Result<void>> walk_from(base::Offset start);
  [[nodiscard]] rt::Task<Result<std::uint64_t>> trusted_start(SegmentRef segment,
                                                              base::Offset start);
  [[nodiscard]] rt::Task<Result<bool>> walk_segment(std::size_t index, base::Offset start);
  [[nodiscard]] rt::Task<Result<ScanEnd>> scan_walked(rt::FileRef file, ScanOptions options,
                                                      bool on_disk);
  [[nodiscard]] base::Offset known_upto() const;
  [[nodiscard]] rt::Task<Result<ScanEnd>> scan_below(rt::FileRef file, ScanOptions options,
                                                     base::Offset limit);
  [[nodiscard]] bool may_have_gaps() const;
  [[nodiscard]] Result<void> check_not_durable(std::size_t index, const ScanEnd& end);
  [[nodiscard]] rt::Task<Result<bool>> hides_damage(std::size_t index);
  [[nodiscard]] rt::Task<> keep_what_follows(std::size_t index, std::uint64_t position);
  [[nodiscard]] rt::Task<Result<std::string>> keep_rest(SegmentRef segment, SegmentBounds bounds,
                                                        std::uint64_t position);
  [[nodiscard]] rt::Task<Result<std::string>> keep_segment(SegmentRef segment);
  [[nodiscard]] rt::Task<Result<bool>> is_fill(SegmentRef segment, std::uint64_t from);
  [[nodiscard]] rt::Task<Result<void>> note_cut();
  [[nodiscard]] rt::Task<Result<void>> cut(std::size_t index, ScanEnd end);
  [[nodiscard]] rt::Task<Result<void>> cut_surplus(std::size_t index, ScanEnd end);
  [[nodiscard]] rt::Task<Result<void>> cut_file(SegmentRef segment, std::uint64_t position);
  [[nodiscard]] rt::Task<Result<void>> drop_segments_from(std::size_t index);
  [[nodiscard]] rt::Task<Result<void>> remove_segment(std::size_t index);
  [[nodiscard]] rt::Task<Result<void>> finish();
  [[nodiscard]] bool is_in_journal() const;
  [[nodiscard]] rt::Task<Result<void>> make_durable();
  void note_interrupted_roll(std::size_t first_walked);

  void take_epoch(const record::BatchHeader& header);
  void take_producer(const ScannedBatch& batch);
  bool visit(const ScannedBatch& batch) override;

  LogState* log_;
  FoundPartition found_;
  bool clean_;
  bool all_durable_;
  // Of the metadata log: what lies below was on disk.
  base::Offset durable_below_{0};
  base::Offset noted_end_{0};
  base::Offset snapshot_end_{0};  // of the metadata log
  // No compaction has made gaps.
  bool dense_;
  logstate::EpochRecovery new_epochs_;
  std::optional<SegmentBounds> damage_;
  bool has_epoch_file_ = false;
  bool epochs_lost_ = false;  // the file is damaged: the batches have them
  std::vector<base::Offset> offset_indexes_;
  std::vector<base::Offset> time_indexes_;
  std::vector<base::Offset> txn_indexes_;
  std::uint64_t snapshot_bytes_ = 0;  // of the largest producer snapshot
  // The walk.
  SegmentRef walking_;
  std::uint64_t indexed_upto_ = 0;  // batches before this position are in the index already
  base::Offset next_offset_{0};
  std::optional<base::Offset> visit_below_;  // a batch that ends above ends the scan
  std::uint64_t torn_bytes_ = 0;
  base::Offset newest_abort_{-1};  // marker of an aborted transaction
  bool follows_ = false;           // the next batch follows one that was visited
  base::LeaderEpoch epoch_before_{0};
  std::string misfit_;       // why the walk ended
  bool runs_ahead_ = false;  // offsets did, over records that were there
};

}  // namespace moldau::storage::internal
