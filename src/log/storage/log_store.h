// LogStore holds the logs of one loop: it opens and removes them, runs the commit rounds that make
// their appends durable, keeps the tail cache and the open files within their budgets, and applies
// retention. While one round syncs the next gathers. Limits (LogStoreOptions) are hard: at
// pending_bytes_max a caller waits for room before it appends. Lives on its loop; made by Storage.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/histogram.h"
#include "base/ids.h"
#include "base/limit_use.h"
#include "rt/disk.h"
#include "rt/loop.h"
#include "rt/stop.h"
#include "rt/task.h"
#include "storage/data_directory.h"
#include "storage/error.h"
#include "storage/log.h"
#include "storage/log_options.h"

namespace moldau::storage {

struct LogStoreOptions {
  // False while the node may have missed changes of its topics' settings. Any loop calls it.
  std::function<bool(base::Instant now)> has_current_settings = nullptr;
  // Appended and not yet durable.
  std::size_t pending_bytes_max = std::size_t{64} << 20;
  std::size_t tail_cache_bytes_max = std::size_t{64} << 20;
  std::size_t index_cache_bytes_max = std::size_t{8} << 20;
  // Written and synced bytes that stay in the page cache for readers behind the tail cache; the
  // others are given back to the kernel. Nothing: the kernel decides by itself.
  std::optional<std::size_t> page_cache_bytes_max;
  std::size_t open_files_max = 4096;
  // For the idempotent producers of all loops together. See internal/log/producer_room.h.
  std::size_t producer_bytes_max = std::size_t{512} << 20;
  // Bytes of one partition in one round from which on its own file is synced instead of the
  // journal.
  std::size_t in_place_bytes = std::size_t{96} << 10;
  // While a loop's rounds bring the journal so many bytes, batches are copied for it as they are
  // appended.
  std::size_t staged_round_bytes = std::size_t{128} << 10;
  // From so many on, bytes in place go past the page cache while no reader is behind the tail
  // cache.
  std::size_t direct_bytes = rt::kDirectBlockBytes;
  // See internal/log/deferred_writes.h. Memory for batches that wait for their segments, the time
  // after which they are written, and the size from which on a segment takes part.
  std::size_t deferred_bytes_max = std::size_t{24} << 20;
  base::Milliseconds64 deferred_time{5'000};
  std::uint64_t deferred_from = std::uint64_t{64} << 10;
  // A read of less is cheaper to copy than to map, and nothing is checked ahead of it.
  std::size_t mapped_bytes_min = std::size_t{64} << 10;
  // Small batches share a checked span of about this size.
  std::size_t span_bytes = std::size_t{128} << 10;
  // Read past the page cache for fetches that have not come yet.
  std::size_t read_ahead_bytes_max = std::size_t{10} << 20;
  // Size of a segment from which on blocks are reserved ahead of its end.
  std::uint64_t space_ahead_from = std::uint64_t{1} << 20;
  // Small appends write zeros into such blocks behind themselves, up to the next multiple of this;
  // at most internal::kFillBytesMax.
  std::uint64_t fill_bytes = std::uint64_t{32} << 10;
  // Appended bytes of a log after which a producer snapshot is taken: so much of each log a start
  // after a crash reads at most, beside what lies above its recovery point. Of a log that got
  // more within the last half second, up to eight times as much. Batches of 8 KiB and more, of
  // which it reads the headers only, count with a quarter of their size.
  std::uint64_t checkpoint_bytes = std::uint64_t{2} << 20;
  // Synced bytes of a directory's logs on one loop after which the recovery points are written
  // without waiting for their interval: so much more a start after a crash reads at most.
  std::uint64_t recovery_point_bytes = std::uint64_t{64} << 20;
  // Opening and recovery of logs that run at one time.
  std::size_t opening_max = 32;
  // Logs whose files are made, synced or closed at one time: enough for the disk to take them
  // together. Each has a few files open beside open_files_max.
  std::size_t logs_at_once_max = 256;
};

// For a process that may have so many descriptors: a quarter of them for the segments of all loops.
[[nodiscard]] LogStoreOptions within_file_limit(std::uint64_t descriptors_max, std::size_t loops);

struct LogSpec {
  base::TopicPartition partition;
  base::TopicId topic_id;
  LogOptions options;
  // The metadata log: synced in its own files, never through the journal, opened before recovery
  // of the journal; its epochs and end decide the journal's fate.
  bool is_metadata = false;
  // Of a topic that Kafka keeps for itself: it may grow into the disk's reserve.
  bool is_internal = false;
  // Its files wait in the data directory under the name of a staged fork (fork.h).
  bool is_staged = false;
};

// Files of a partition that a start found, and that a crash may have left of a deletion.
struct Stray {
  base::TopicPartition partition;
  std::vector<base::TopicId> deleted;  // topics of its name
  // The cluster has a topic of the name that belongs here: its files stay.
  bool name_in_use = false;
};

struct LogSize {
  base::TopicPartition partition;
  base::DirectoryId directory;
  std::uint64_t bytes = 0;
  // Of a copy that is to take the log's place: and so many offsets are still to come.
  bool is_future = false;
  std::int64_t offset_lag = 0;
};

// From a round's beginning until a log's batches are durable; a quarter exact, up to a minute.
using CommitTimes = base::Histogram<2, 25>;

struct LogStoreStats {
  std::size_t logs = 0;
  std::size_t open_files = 0;
  std::size_t pending_bytes = 0;
  std::size_t tail_cache_bytes = 0;
  std::size_t index_bytes = 0;  // of indexes that readers needed
  std::size_t producer_bytes =
      0;  // estimated; what was freed since the last look for expired records counts
  std::size_t cleaner_map_bytes = 0;  // of the runs under way
  std::uint64_t rounds = 0;
  CommitTimes journaled;  // by log and round
  CommitTimes synced_in_place;
  std::uint32_t journal_used_percent = 0;  // of the fullest one
  std::uint64_t journaled_bytes = 0;
  std::uint64_t staged_bytes = 0;  // of those
  std::uint64_t in_place_bytes = 0;
  std::uint64_t direct_bytes = 0;  // of those
  std::uint64_t in_place_syncs = 0;
  std::size_t deferred_bytes = 0;  // that segments lack at present
  std::uint64_t deferred_writes = 0;
  std::uint64_t forgotten_bytes = 0;  // given back to the kernel's page cache
  std::uint64_t reserved_bytes = 0;   // blocks that segments got ahead of their end
  std::uint64_t reads_cached = 0;
  std::uint64_t reads_disk = 0;
  std::uint64_t bytes_read = 0;      // from segments, for readers
  std::uint64_t bytes_checked = 0;   // of those
  std::uint64_t damaged_ranges = 0;  // taken out of segments, and kept beside them
  std::uint64_t lost_offsets = 0;    // of the records that were there
  std::uint64_t cleaner_runs = 0;    // logs compacted
  std::uint64_t cleaner_read_bytes = 0;
  std::uint64_t cleaner_written_bytes = 0;
  std::uint64_t cleaner_left_bytes = 0;  // that the runs under way have still to read
  std::uint64_t dirty_bytes = 0;         // of compacted logs: not seen by compaction yet
  std::int64_t oldest_dirty_ms = 0;      // age of the oldest of these
  std::size_t uncleanable_logs = 0;      // compaction has failed on them
};

namespace internal {
struct CleanerShare;
struct DirtyLog;
class LogMove;
struct LogOffsets;
struct LogState;
struct StoreState;
struct StorageState;
}  // namespace internal

class LogStore {
 public:
  ~LogStore();
  LogStore(const LogStore&) = delete;
  LogStore& operator=(const LogStore&) = delete;

  [[nodiscard]] rt::Loop& loop() const;

  // Opens the log in the directory, whether there are files or not. After an unclean stop it is
  // recovered first: tail scanned past the recovery point, torn end cut, producers restored. Fails
  // with kInconsistentTopicId when the files are another topic's of the same name (the caller makes
  // it stray), with kKafkaStorageError when they cannot be read or the directory is offline; the
  // log is then not open.
  // The reference stays valid until remove() or close().
  [[nodiscard]] rt::Task<Result<Log*>> open(DataDirectory& directory, LogSpec spec,
                                            LogListener* listener);
  // Ends the log and deletes its files: the directory is renamed at once, its files go in the
  // background after file.delete.delay.ms. Durable when it returns. `as_stray`: the files stay.
  [[nodiscard]] rt::Task<Result<void>> remove(Log& log, bool as_stray = false);
  // Renames the files of a partition that is not open and that the cluster does not know away
  // ("-stray"), as Kafka does: neither a replay nor a checkpoint brings anything of it back to a
  // later topic of its name. Durable when it returns.
  [[nodiscard]] rt::Task<Result<void>> set_aside(DataDirectory& directory,
                                                 base::TopicPartition partition);
  // For a start, before logs are opened: finishes the removal of what belongs to deleted topics,
  // and sets aside what belongs to none that anybody knows. Files that cannot be moved stay where
  // they are, and the log says so.
  [[nodiscard]] rt::Task<Result<void>> clear_strays(DataDirectory& directory,
                                                    std::vector<Stray> strays);
  // Brings the log to another data directory while it is used, in the background: a copy that
  // catches up takes its place. The Log stays, and its listener hears of it. Ends a move to
  // elsewhere; with the directory where it lies, the move that is under way. After a restart it
  // begins anew. Without space it waits for some. When it cannot be done the log stays where it is,
  // and the node's log says why.
  void move(Log& log, DataDirectory& to);
  // Ends the log and keeps its files, flushed.
  [[nodiscard]] rt::Task<Result<void>> close(Log& log);

  // Back-pressure: append when has_room(); else await room() and look again.
  [[nodiscard]] bool has_room() const;
  [[nodiscard]] rt::Task<void> room(rt::StopToken token);

  // Between the two somebody waits for records, who may have nothing to read for long: the tail
  // cache keeps what comes.
  void reader_came();
  void reader_left();

  [[nodiscard]] LogStoreStats stats() const;
  // Of the whole node.
  [[nodiscard]] base::LimitUse producer_limit_use() const;
  // Of all logs but the metadata log, and of copies of them that are being made. Those that were
  // not used since the start are looked at on disk, once.
  [[nodiscard]] rt::Task<std::vector<LogSize>> sizes();
  // The files and directories that only wait for file.delete.delay.ms.
  [[nodiscard]] std::vector<std::string> paths_awaiting_deletion() const;

 private:
  friend class Storage;
  friend struct internal::StorageState;
  LogStore(rt::Loop& loop, LogStoreOptions options);
  [[nodiscard]] rt::Task<> retire(Log& log);
  void drop(Log& log, bool files_whole);
  // For Storage; `directory` selects the logs that lie in it.
  [[nodiscard]] rt::Task<> start();
  [[nodiscard]] rt::Task<> stop();
  [[nodiscard]] rt::Task<std::vector<internal::LogOffsets>> offsets(const DataDirectory* directory);
  [[nodiscard]] rt::Task<std::vector<base::TopicPartition>> left(const DataDirectory* directory);
  [[nodiscard]] rt::Task<> apply_retention();
  // Syncs the logs that have waited for it as long as flush.ms allows.
  [[nodiscard]] rt::Task<> flush_due();
  [[nodiscard]] rt::Task<> close_idle_files();
  [[nodiscard]] rt::Task<> hurry_deletions();
  [[nodiscard]] rt::Task<> hurry_deferred_writes();
  // Of the logs that are due for compaction, the one that needs it most.
  [[nodiscard]] rt::Task<std::optional<internal::DirtyLog>> find_dirtiest();
  // Compacts it. False: it was given up, or there was nothing to do; the next look may wait.
  [[nodiscard]] rt::Task<bool> clean(internal::DirtyLog dirty, internal::CleanerShare share);
  [[nodiscard]] rt::Task<bool> clean_loaded(Log& log, internal::CleanerShare share);
  [[nodiscard]] rt::Task<> end_cleaning();
  // The directory's Outage has begun: fails its logs, and yields how many partitions they are.
  [[nodiscard]] rt::Task<std::size_t> take_offline(const DataDirectory* directory);
  [[nodiscard]] rt::Task<> run_moves(Log& log);
  [[nodiscard]] rt::Task<Result<void>> run_move(Log& log, internal::LogMove& move);
  [[nodiscard]] rt::Task<Result<void>> try_move(Log& log, internal::LogMove& move);
  [[nodiscard]] rt::Task<Result<void>> copy_log(Log& log, internal::LogMove& move);
  [[nodiscard]] rt::Task<Result<void>> take_place(Log& log, internal::LogMove& move,
                                                  std::unique_ptr<internal::LogState> copy);
  [[nodiscard]] rt::Task<Result<void>> give_up_old(Log& old, internal::LogState& fresh);
  void exchange(Log& log, Log& other);
  [[nodiscard]] rt::Task<> end_move(Log& log, bool goes_on_later);
  [[nodiscard]] Log* find_moving() const;
  [[nodiscard]] rt::Task<> continue_move(Log& log);
  [[nodiscard]] rt::Task<> close_one(Log& log, std::vector<const DataDirectory*>& failed);
  // Closes all logs; the directories where that failed for one are in the result.
  [[nodiscard]] rt::Task<std::vector<const DataDirectory*>> close_all();

  std::unique_ptr<internal::StoreState> state_;
};

}  // namespace moldau::storage
