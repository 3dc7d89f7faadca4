// The inside of Storage: directories with their journals, stores, and the background work on the
// node's first loop (checkpoints, retention, watching the space left).
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "rt/loop.h"
#include "rt/scope.h"
#include "rt/sync.h"
#include "storage/data_directory.h"
#include "storage/internal/dirs/checkpoint_file.h"
#include "storage/internal/dirs/file_times.h"
#include "storage/internal/dirs/space_budget.h"
#include "storage/internal/journal/journal.h"
#include "storage/internal/journal/journal_replay.h"
#include "storage/internal/store_state.h"
#include "storage/log_store.h"
#include "storage/storage.h"

namespace moldau::storage::internal {

// Which checkpoint files to write.
struct CheckpointFiles {
  bool recovery_points = false;
  bool high_watermarks = false;
  bool log_starts = false;
  bool cleaned = false;
};

struct Checkpoints {
  OffsetCheckpoint recovery_points;
  OffsetCheckpoint high_watermarks;
  OffsetCheckpoint log_starts;
  OffsetCheckpoint cleaned;
};

struct WatchedFile {
  DroppedRecords records;
  base::Instant expires = base::kNever;
};

struct DirectoryState {
  DirectoryState(rt::Loop& first_loop, rt::Loop& journal_loop, JournalOptions journal_options,
                 std::shared_ptr<SpaceBudget> shared_space)
      : space(std::move(shared_space)),
        journal(journal_loop, std::move(journal_options)),
        mutex(first_loop) {}

  bool for_partitions = true;       // false: only the metadata log lives here
  bool outage_told = false;         // by the log, or as the reason of the node's end
  bool checkpoints_behind = false;  // a replay learnt what the checkpoint files do not say
  std::shared_ptr<SpaceBudget> space;
  Journal journal;
  rt::Mutex mutex;  // one writer of the checkpoint files
  std::uint64_t writes_requested = 0;
  std::uint64_t writes_done = 0;
  std::map<std::string, std::string> written;               // what each file has, to leave it alone
  std::map<std::string, WatchedFile> dropped;               // by name
  std::vector<std::string> strays;                          // the names of "-stray" directories
  std::map<std::string, std::shared_ptr<AsideFile>> aside;  // by path
};

// An entry of log.dirs that the disk did not let open.
struct LeftOut {
  std::string path;
  Error cause;
};

struct StorageState final : CheckpointWriter {
  StorageState(rt::Loops on, StorageOptions with)
      : loops(on), options(std::move(with)), scope(*on.front()) {}
  // Regression: in a crash the journals' tasks went after the logs that they were syncing.
  ~StorageState() override {
    for (const auto& state : states) state->journal.abandon();
  }

  [[nodiscard]] rt::Loop& loop() override { return *loops.front(); }
  [[nodiscard]] rt::Task<Result<void>> write_offsets(const DataDirectory& directory) override;
  [[nodiscard]] rt::Task<Result<void>> write_recovery_point(const DataDirectory& directory,
                                                            base::TopicPartition partition,
                                                            base::Offset upto) override;
  [[nodiscard]] rt::Task<Result<void>> write_cleaned(const DataDirectory& directory) override;

  [[nodiscard]] rt::Task<Result<void>> open_directories();
  [[nodiscard]] rt::Task<Result<void>> open_directory(std::string path, bool for_partitions);
  [[nodiscard]] rt::Task<Result<void>> open_or_leave_out(std::string path);
  [[nodiscard]] Result<void> check_identities() const;
  [[nodiscard]] rt::Task<> tell_apart_same_names();
  [[nodiscard]] rt::Task<> tell_apart(std::size_t one, std::size_t other,
                                      base::TopicPartition name);
  [[nodiscard]] rt::Task<std::optional<std::int64_t>> learn_copy(std::size_t index,
                                                                 base::TopicPartition name);
  [[nodiscard]] rt::Task<> make_stores();

  // Partitions without a directory.
  void keep_missing(std::size_t index);
  [[nodiscard]] bool has_files_of(const base::TopicPartition& name) const;
  [[nodiscard]] rt::Task<Result<void>> promote_futures(std::size_t index);
  [[nodiscard]] rt::Task<Result<void>> forget_found_elsewhere(std::size_t index);
  [[nodiscard]] rt::Task<> settle_missing();

  [[nodiscard]] Result<DataDirectory*> holder_of(const LogSpec& spec,
                                                 const ReplicaOrigin& origin) const;
  [[nodiscard]] bool is_left_out(const base::DirectoryId& assigned) const;
  [[nodiscard]] Result<DataDirectory*> choose(const base::DirectoryId& assigned) const;
  [[nodiscard]] Result<DataDirectory*> place(const LogSpec& spec,
                                             const ReplicaOrigin& origin) const;
  void set_cordoned(const std::vector<std::string>& paths);
  [[nodiscard]] rt::Task<> hurry_deferred_writes();
  [[nodiscard]] std::size_t index_of(const DataDirectory& directory) const;
  // Why it is offline; null while it works.
  [[nodiscard]] const Error* outage_of(std::size_t index) const {
    return directories[index]->outage().cause();
  }
  [[nodiscard]] rt::Task<> take_offline(std::size_t index);
  [[nodiscard]] std::optional<std::string> failure() const;
  [[nodiscard]] rt::Task<Result<JournalOutcome>> recover_directory(std::size_t index,
                                                                   JournalEvidence evidence);
  // Why the journal must not be replayed; empty when it may be.
  [[nodiscard]] std::string objection(std::size_t index, const JournalEvidence& evidence) const;
  [[nodiscard]] rt::Task<Result<void>> doubt_recovery_points(std::size_t index,
                                                             JournalEvidence evidence);
  [[nodiscard]] rt::Task<Result<JournalOutcome>> recover_one(std::size_t index,
                                                             JournalEvidence evidence);
  [[nodiscard]] rt::Task<Result<JournalOutcome>> replay_one(std::size_t index,
                                                            JournalEvidence evidence);
  [[nodiscard]] rt::Task<Result<JournalOutcome>> discard_one(std::size_t index,
                                                             JournalEvidence evidence,
                                                             std::string reason);
  void take_over(std::size_t index, const ReplayOutcome& outcome);
  [[nodiscard]] rt::Task<Result<void>> remove_marker(const DataDirectory& directory);
  [[nodiscard]] rt::Task<> start_journal(std::size_t index);

  [[nodiscard]] rt::Task<Result<void>> write_checkpoints(std::size_t index, CheckpointFiles files);
  [[nodiscard]] rt::Task<Result<void>> write_locked(std::size_t index, CheckpointFiles files);
  [[nodiscard]] rt::Task<Result<void>> clean_checkpoints(std::size_t index);
  [[nodiscard]] rt::Task<Checkpoints> collect(std::size_t index);
  [[nodiscard]] rt::Task<Result<void>> write_file(std::size_t index, std::string_view name,
                                                  std::string content);
  [[nodiscard]] rt::Task<> checkpoint_every(base::Duration interval, CheckpointFiles files);
  using StoreWork = rt::Task<> (LogStore::*)();
  [[nodiscard]] rt::Task<> in_stores_every(base::Duration interval, StoreWork work);
  [[nodiscard]] rt::Task<> watch_removed_logs();
  [[nodiscard]] rt::Task<> stop_removed_logs();
  // As the options say now: those that run go on at the new rate.
  void start_cleaners();
  [[nodiscard]] rt::Task<> run_cleaner();
  [[nodiscard]] rt::Task<> clean_all_due();
  [[nodiscard]] rt::Task<bool> clean_dirtiest();
  [[nodiscard]] rt::Task<Result<std::shared_ptr<SpaceBudget>>> open_space(std::string path);
  [[nodiscard]] rt::Task<> watch_space(std::size_t index);
  [[nodiscard]] rt::Task<> delete_leftovers(std::size_t index);
  [[nodiscard]] bool awaits_settings();
  // Sleeps between two passes of retention or compaction. False when the storage stops.
  [[nodiscard]] rt::Task<bool> await_next_pass(base::Duration interval, bool put_off);
  [[nodiscard]] rt::Task<> keep_applying_retention();
  [[nodiscard]] rt::Task<> watch_dropped(std::size_t index);
  [[nodiscard]] rt::Task<bool> list_dropped(std::size_t index, bool at_start);

  // A partition that an unclean stop left and nobody has opened, and so recovered, since.
  [[nodiscard]] rt::Task<std::optional<base::TopicPartition>> not_recovered(std::size_t index);
  [[nodiscard]] static rt::Task<std::vector<const DataDirectory*>> close_store(LogStore& store);
  [[nodiscard]] rt::Task<Result<void>> close(base::BrokerEpoch broker_epoch);
  [[nodiscard]] rt::Task<Result<void>> close_directory(std::size_t index,
                                                       base::BrokerEpoch broker_epoch);

  rt::Loops loops;
  StorageOptions options;
  std::string cluster_id;
  std::vector<std::unique_ptr<DataDirectory>> directories;
  std::vector<std::unique_ptr<DirectoryState>> states;  // of the same index
  std::vector<LeftOut> left_out;
  std::size_t metadata_index = 0;
  ProducerTable producer_table;
  RecentBytes::OfNode recent_bytes{.kept_bytes = options.light_tail_cache_bytes};
  std::vector<std::unique_ptr<LogStore>> stores;
  std::size_t cleaners = 0;                          // tasks that compact
  std::atomic<double> cleaner_bytes_per_second = 0;  // of one of them, read on all loops
  std::size_t busy_cleaners = 0;
  MoveRate move_rate;
  std::atomic<bool> deferring = options.defers;
  std::atomic<std::uint64_t> files_dropped = 0;
  FileTimes file_times{*loops.front()};
  bool started = false;
  rt::Scope scope;
};

}  // namespace moldau::storage::internal
