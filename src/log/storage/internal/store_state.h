// What the logs of one loop share: budgets, the committers (one for each data directory), the logs
// themselves. Owned by LogStore.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/pool_reserve.h"
#include "logstate/refused_batches.h"
#include "rt/disk.h"
#include "rt/loop.h"
#include "rt/scope.h"
#include "rt/stop.h"
#include "rt/sync.h"
#include "storage/internal/dirs/file_times.h"
#include "storage/internal/log/checked_spans.h"
#include "storage/internal/log/checks_ahead.h"
#include "storage/internal/log/committer.h"
#include "storage/internal/log/direct_reads.h"
#include "storage/internal/log/log_state.h"
#include "storage/internal/log/page_window.h"
#include "storage/internal/log/reads_ahead.h"
#include "storage/internal/log/segment.h"
#include "storage/internal/log/tail_cache.h"
#include "storage/internal/pending_syncs.h"
#include "storage/log.h"
#include "storage/log_store.h"

namespace moldau::storage::internal {

// Writes the checkpoints of a directory now: for changes that must not wait for the next interval.
class CheckpointWriter {
 public:
  virtual ~CheckpointWriter() = default;
  [[nodiscard]] virtual rt::Loop& loop() = 0;
  [[nodiscard]] virtual rt::Task<Result<void>> write_offsets(const DataDirectory& directory) = 0;
  // The recovery points, unless the partition's is there already and not below `upto`.
  [[nodiscard]] virtual rt::Task<Result<void>> write_recovery_point(const DataDirectory& directory,
                                                                    base::TopicPartition partition,
                                                                    base::Offset upto) = 0;
  // What compaction has seen of each log.
  [[nodiscard]] virtual rt::Task<Result<void>> write_cleaned(const DataDirectory& directory) = 0;
};

// A log's offsets for the checkpoints.
struct LogOffsets {
  base::TopicPartition partition;
  base::Offset recovery_point{0};
  base::Offset high_watermark{0};
  base::Offset log_start{0};
  base::Offset cleaned_upto{-1};
};

[[nodiscard]] LogOffsets offsets_of(const LogState& log);

// Index of the directory's committer, and the partition.
using LogKey = std::pair<std::size_t, base::TopicPartition>;

// A log with writes that only the page cache has, with moldau.log.sync=os.
struct UnsyncedLog {
  LogKey key;
  base::Instant since;
};

// What all loops share of the producers of their logs: see producer_room.h. Any loop.
struct ProducerTable {
  std::vector<StoreState*> stores;  // complete before the first log opens
  // The sums of the stores' stats.producer_bytes and producer_restart_bytes.
  std::atomic<std::size_t> bytes = 0;
  std::atomic<std::size_t> restart_bytes = 0;
  // The next search for finished producers comes above so many bytes.
  std::atomic<std::size_t> search_above = 0;
  base::PoolReserve reserve;
};

// The limit for copying logs to another directory, which those that are copied share. Any loop.
struct MoveRate {
  std::atomic<double> bytes_per_second = 0;
  std::atomic<std::size_t> copying = 0;
};

struct StoreState {
  StoreState(rt::Loop& on, LogStoreOptions with)
      : loop(&on),
        options(with),
        tail_cache(with.tail_cache_bytes_max, with.pending_bytes_max),
        metadata_tail_cache(std::min(with.tail_cache_bytes_max, kMetadataTailBytesMax), 0),
        open_files(
            with.open_files_max,
            [this](rt::FileRef file, Outage& outage) { sync_and_close(std::move(file), outage); }),
        page_window(with.page_cache_bytes_max),
        opening(on, with.opening_max),
        settling(on, with.logs_at_once_max),
        closing(on, with.logs_at_once_max),
        opening_files(on, with.logs_at_once_max),
        maintenance(on, kMaintenanceMax),
        moves(on, kMovesMax),
        room(on),
        file_closed(on),
        syncs(on),
        scope(on) {}

  // Logs whose rolled segments are finished at one time.
  static constexpr std::size_t kMaintenanceMax = 8;
  // Logs that are copied to another directory at one time.
  static constexpr std::size_t kMovesMax = 1;
  static constexpr std::size_t kMetadataTailBytesMax = std::size_t{4} << 20;

  [[nodiscard]] Committer& committer_for(const DataDirectory& directory);
  [[nodiscard]] LogKey key_of(const DataDirectory& directory,
                              const base::TopicPartition& partition) const;
  // What the start found of the partition holds no longer.
  void note_left(const DataDirectory& directory, const base::TopicPartition& partition);
  // The same values in one place: thousands of logs have the same options.
  [[nodiscard]] std::shared_ptr<const LogOptions> share(const LogOptions& wanted);
  // Remembers that the segment's index was loaded for a reader; lets go of the oldest such index.
  void keep_index(const SegmentRef& segment);
  // For LogStore::flush_due(), after a write that was not synced.
  void await_flush(LogState& log);
  // Gives back what the page window does not keep, in the background.
  void forget_pages();
  // Keeps the file open until a sync in the background has told whether its writes have failed.
  void sync_and_close(rt::FileRef file, Outage& outage);
  // Deleted files go now, and not after file.delete.delay.ms.
  void hurry_deletions() {
    std::exchange(deletions_due, std::make_shared<rt::StopSource>())->request_stop();
  }
  // Frees the blocks that logs have ahead of their ends on disks that are short of space.
  [[nodiscard]] rt::Task<> give_scarce_space_back();
  // Awaits the end of the period that a checkpoint has begun, and begins those that were put off.
  [[nodiscard]] rt::Task<> end_checkpoint_period();
  // Stops the logs whose directories somebody has removed: their open files still take writes.
  // `entries` is what the data directory had a moment ago.
  [[nodiscard]] rt::Task<> stop_removed_logs(const DataDirectory* directory,
                                             std::span<const rt::DirectoryEntry> entries);
  // Also those that are being opened.
  [[nodiscard]] std::vector<LogState*> logs_with_producers() const;
  // Of the logs that close_all() has closed.
  [[nodiscard]] std::vector<LogOffsets> closed_offsets(const DataDirectory* directory) const;
  // Writes the directory's checkpoints now.
  [[nodiscard]] rt::Task<Result<void>> write_checkpoints(const DataDirectory& directory);

  rt::Loop* loop;
  LogStoreOptions options;
  TailCache tail_cache;
  // Apart: that log is read all the time, whether others are or not, and no load pushes it out.
  TailCache metadata_tail_cache;
  OpenFiles open_files;
  PageWindow page_window;
  CheckedSpans checked_spans;
  ChecksAhead checks_ahead;
  DirectReads direct_reads{direct_read_bytes_min(options)};
  ReadsAhead reads_ahead{*this, *loop};
  bool forgetting = false;  // a task gives pages back
  // With the bytes that were counted for each, which a segment that is gone cannot tell.
  std::deque<std::pair<std::weak_ptr<Segment>, std::size_t>> loaded_indexes;
  std::size_t loaded_index_bytes = 0;
  CheckpointWriter* checkpoints = nullptr;
  MoveRate* move_rate = nullptr;
  const std::atomic<bool>* deferring = nullptr;
  [[nodiscard]] bool defers() const { return deferring != nullptr && deferring->load(); }
  std::size_t partition_directories = 1;
  const FileTimes* file_times = nullptr;
  std::atomic<std::uint64_t>* files_dropped = nullptr;  // by all loops
  std::size_t pending_bytes = 0;
  ProducerTable* producer_table = nullptr;
  // Of the node.
  [[nodiscard]] base::PoolLevel producer_level() const {
    return {producer_table->bytes, options.producer_bytes_max};
  }
  // What would be unable to make way right after a restart of all producers.
  std::size_t producer_restart_bytes = 0;
  // As long as a request is under way by default: a quota may delay the one with the next batch.
  logstate::RefusedBatches refused_batches{std::chrono::seconds(30)};
  bool asks_loops_for_room = false;
  base::Instant producer_search_at{};       // not before: a search for a refused producer
  base::Instant producers_flooded_until{};  // they have exceeded the limit lately
  base::Instant producers_warning_at{};     // not before: that idle ones were forgotten
  // A snapshot may have more producers than all logs together may keep.
  rt::Mutex large_snapshot{*loop};
  bool told_producers_full = false;  // since the last look for expired records
  LogStoreStats stats;
  rt::StopSource cleaning;                      // ends compaction
  std::optional<base::Timestamp> oldest_dirty;  // as compaction last saw it
  std::uint64_t search_bytes_left = 0;          // in this pass of the cleaner: tombstone_search.h
  rt::Semaphore opening;
  rt::Semaphore settling;
  rt::Semaphore closing;
  rt::Semaphore opening_files;  // for appends
  rt::Semaphore maintenance;
  rt::Semaphore moves;
  // Each search by time holds a batch, and one request asks many partitions.
  static constexpr std::size_t kSearchesMax = 8;
  rt::Semaphore searches{*loop, kSearchesMax};
  rt::Signal room;
  std::size_t files_closing = 0;  // by sync_and_close()
  rt::Signal file_closed;
  // Ends the wait of all deleted files. Anew after each use.
  std::shared_ptr<rt::StopSource> deletions_due = std::make_shared<rt::StopSource>();
  std::set<std::string> awaiting_deletion;  // paths of files and directories
  PendingSyncs syncs;
  std::vector<std::shared_ptr<const LogOptions>> shared_options;  // the newest few
  // In order of directory and name, so that whatever walks them does so in the same order each
  // time.
  std::map<LogKey, std::unique_ptr<Log>> logs;
  std::vector<LogState*> being_opened;
  std::vector<std::pair<const DataDirectory*, LogOffsets>> closed;
  // Closed, removed or set aside by this process. One that it has made and removed is forgotten.
  std::set<LogKey> opened_before;
  // An opening of them has failed.
  std::set<LogKey> opened_in_vain;
  std::vector<UnsyncedLog> unsynced;
  // Counted by end_checkpoint_period(), and the logs that had a checkpoint in this one.
  std::uint64_t checkpoint_period = 1;
  std::set<LogKey> checkpointed;
  // After the logs: a killed process destroys its rounds in flight while their logs still are.
  std::vector<std::unique_ptr<Committer>> committers;
  rt::Scope scope;
};

[[nodiscard]] inline rt::Disk& disk_of(const LogState& log) { return log.store->loop->disk(); }

}  // namespace moldau::storage::internal
