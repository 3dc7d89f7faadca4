// Committer makes the appends of one loop's logs in one data directory durable, in rounds: it takes
// all logs with unwritten batches, writes each one's batches to its segment in one gathered write,
// and makes them durable in one of two ways. Small ones go into the journal too, whose one sync
// covers the whole round; a log with more than the crossover in a round is synced in its own file,
// beside the rounds, and gathers meanwhile: past the page cache, unless a reader is behind the tail
// cache (docs/internals/decisions/0006-past-the-page-cache.md). The crossover falls as the journal
// fills, and to nothing when the journal cannot be used: then everything syncs in place. A log is
// in one round at a time. Under a heavy load batches are copied for the journal before their round
// (journal_stage.h). A journaled round may leave segments to deferred_writes.h. Nothing is
// allocated per log and round once the pools have grown. One loop.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "rt/loop.h"
#include "rt/scope.h"
#include "rt/sync.h"
#include "storage/internal/dirs/directory_sync.h"
#include "storage/internal/dirs/space_share.h"
#include "storage/internal/journal/journal.h"
#include "storage/internal/journal/journal_stage.h"
#include "storage/internal/journal/journaled_logs.h"
#include "storage/internal/log/deferred_writes.h"
#include "storage/internal/log/disk_batch.h"
#include "storage/internal/log/log_state.h"
#include "storage/internal/log/write_back.h"

namespace moldau::storage::internal {

// One gathered write: the unwritten batches of a log that belong into one segment.
struct SegmentWrite {
  std::size_t log = 0;  // in Round::logs
  SegmentRef segment;
  rt::FileRef file;
  std::uint64_t position = 0;
  std::size_t bytes = 0;
  std::size_t first_slice = 0;
  std::size_t slice_count = 0;
  std::uint64_t first_number = 0;  // of its batches, in the tail
  std::uint64_t end_number = 0;
  std::size_t fill_bytes = 0;  // zeros behind them, one slice more, for the segment only
  std::size_t operation = 0;   // in Round::writing, unless the log defers
  base::Offset base_offset{0};
  base::Offset end_offset{0};
};

struct LogCommit {
  LogState* log = nullptr;
  std::uint64_t end_number = 0;  // in the tail
  base::Offset end_offset{0};
  std::size_t bytes = 0;
  std::size_t staged_bytes = 0;  // in the stage, when that has all of these batches
  bool defers = false;           // the round does not write to its segment
  bool takes_deferred = false;   // its write begins with the batches that were deferred
};

struct Round {
  explicit Round(rt::Disk& disk) : writing(disk) {}

  std::vector<LogCommit> logs;
  std::vector<SegmentWrite> writes;
  std::vector<base::Bytes> slices;
  base::Instant began;
  std::size_t bytes = 0;
  std::size_t journal_bytes = 0;    // with entry headers and names, rounded up
  std::size_t deferred_writes = 0;  // of `writes`
  std::size_t deferred_bytes = 0;   // of `bytes`
  DiskBatch writing;
  // For the journal.
  std::vector<PendingEntry> entries;
  std::vector<base::Bytes> journal_slices;
  std::vector<std::byte> entry_headers;
  std::size_t submitted_bytes = 0;
  base::Bytes staged;
  JournalReceipt receipt;
  bool journal_answered = false;
};

class Committer final : public JournalParticipant {
 public:
  Committer(StoreState& store, DataDirectory& directory, Journal& journal, SpaceBudget& space);
  ~Committer() override;

  [[nodiscard]] DataDirectory& directory() const { return *directory_; }
  [[nodiscard]] Journal& journal() const { return *journal_; }
  [[nodiscard]] SpaceBudget& space() const { return *space_; }
  [[nodiscard]] SpaceShare& append_space() { return append_space_; }
  // Of the logs in the directory.
  [[nodiscard]] DirectorySync& names() { return names_; }
  [[nodiscard]] DeferredWrites& deferred() { return deferred_; }
  void start();
  [[nodiscard]] rt::Task<> stop();

  // The log's newest batches have just come.
  void appended(LogState& log, std::size_t count);
  // Whether a partition's batches have come since the last call. Any loop.
  [[nodiscard]] bool take_was_written() { return was_written_.exchange(false); }
  // The log has batches to write.
  void enqueue(LogState& log);
  // The log's gate was closed and is open again.
  void resume(LogState& log);
  // The log was opened while the journal still had its tail, up to this region.
  void adopt(LogState& log, std::uint64_t region);
  // So many more bytes of a log are on the disk in its own files.
  void count_synced(std::uint64_t bytes);
  // The log is about to be destroyed. What it has in the journal is needed no more, unless its own
  // files could not be made whole: then the regions with it stay until the next start.
  void forget(LogState& log, bool files_whole);
  // See free_space_for_metadata().
  [[nodiscard]] rt::Task<bool> make_space_for_metadata(std::optional<rt::IoError> error,
                                                       int attempt);

  // JournalParticipant
  [[nodiscard]] rt::Loop& loop() override;
  [[nodiscard]] rt::Task<bool> flush_region(std::uint64_t region) override;

 private:
  // Whether a write goes to the page cache, is synced in the same trip, or goes past it.
  using WriteKind = rt::DiskOperation::Kind;

  [[nodiscard]] rt::Task<> run();
  [[nodiscard]] rt::Task<> write_recovery_points();
  void gather(Round& journaled, Round& written);
  [[nodiscard]] static std::size_t journal_cost(const LogState& log);
  [[nodiscard]] bool admit(LogState& log);
  [[nodiscard]] bool goes_in_place(const LogState& log, const Round& journaled) const;
  [[nodiscard]] bool joins_deferred(const LogState& log) const;
  static void add(Round& round, LogState& log);
  static void add_small(Round& round, LogState& log);
  static void add_deferring(Round& round, LogState& log);
  static void add_with_deferred(Round& round, LogState& log);
  void add_in_place(LogState& log);
  void put_off(LogState& log);
  [[nodiscard]] rt::Task<> open_files(LogState& log);

  [[nodiscard]] bool goes_in_one_trip(const Round& round) const;
  [[nodiscard]] rt::Task<> commit_journaled(Round& round);
  void start_in_place();
  [[nodiscard]] bool writes_directly(const LogState& log) const;
  void commit_alone(LogState& log, WriteKind kind);
  [[nodiscard]] rt::Task<> commit_in_place(std::unique_ptr<Round> round, WriteKind kind);
  [[nodiscard]] rt::Task<> commit_written(std::unique_ptr<Round> round);
  [[nodiscard]] rt::Task<> finish_in_place(std::unique_ptr<Round> round);
  [[nodiscard]] rt::Task<> write_segments(Round& round, WriteKind kind = WriteKind::kWrite);
  void list_writes(Round& round, WriteKind kind);
  void finish_writes(Round& round, WriteKind kind);
  [[nodiscard]] bool metadata_lacked_space(const Round& round) const;
  void note_written(Round& round, std::size_t index, WriteKind kind);
  void write_back(const Round& round);
  void build_entries(Round& round);
  [[nodiscard]] std::size_t count_staged(Round& round) const;
  void append_entry(Round& round, const SegmentWrite& write, std::byte* header);
  void take_staged(const Round& round, const SegmentWrite& write);
  [[nodiscard]] rt::Task<> send_to_journal(Round& round, DiskBatch* carried);
  [[nodiscard]] rt::Task<> sync_and_complete(LogCommit commit, base::Instant began);
  void complete(const LogCommit& commit);
  void release(LogState& log);

  [[nodiscard]] std::unique_ptr<Round> take_round();
  void return_round(std::unique_ptr<Round> round);

  StoreState* store_;
  DataDirectory* directory_;
  Journal* journal_;
  SpaceBudget* space_;
  SpaceShare append_space_{*space_};
  DirectorySync names_;
  JournaledLogs journaled_logs_;
  DeferredWrites deferred_;
  JournalStage stage_;
  WriteBack write_back_;
  std::vector<LogState*> queue_;
  std::vector<LogState*> gathering_;
  std::vector<LogState*> in_place_;
  std::vector<std::unique_ptr<Round>> free_rounds_;
  std::uint64_t synced_bytes_ = 0;  // since the recovery points were written
  bool writing_points_ = false;
  bool started_ = false;
  std::atomic<bool> was_written_ = false;
  std::uint64_t submissions_started_ = 0;
  std::uint64_t submissions_finished_ = 0;
  rt::Signal work_;
  rt::Signal journal_answered_;
  rt::Signal submission_finished_;
  rt::Scope scope_;
};

}  // namespace moldau::storage::internal
