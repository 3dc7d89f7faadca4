// Storage is everything of a node that lies on its disks: the data directories with one journal
// each, and one LogStore for each loop. Its life:
//   1. open(): locks and reads the directories. No partition is opened, nothing is written.
//   2. The broker opens the metadata log (open_metadata_log) and learns its last registration and
//      quorum epoch, before any election.
//   3. recover(evidence): replays or discards the journals. From then on partitions may be opened
//      in any order and from any loop, each ready as soon as its own open() returns.
//   4. start(): background work begins: checkpoints, retention, compaction, preparing
//      the journal. Until a
//      journal is ready (and whenever it cannot take more) commits sync in place.
//   5. raise_quorum_epoch() is awaited before a higher epoch is made durable in quorum-state.
//   6. close(): flushes and closes all logs, writes the checkpoints, seals the journals and leaves
//      the clean-shutdown marker. What could not be written leaves no marker, nor what was not
//      recovered after an unclean stop.
// Made and closed on the node's first loop; stores() are each used on their own.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "rt/loop.h"
#include "rt/task.h"
#include "storage/data_directory.h"
#include "storage/error.h"
#include "storage/journal_evidence.h"
#include "storage/log_store.h"

namespace moldau::storage {

// log.cleaner.*: what compaction may take of the node, all cleaners together.
struct CleanerOptions {
  std::size_t threads = 1;  // logs compacted at one time
  std::size_t dedupe_bytes = std::size_t{128} << 20;
  double dedupe_load_factor = 0.9;
  std::size_t io_buffer_bytes = std::size_t{512} << 10;
  double io_bytes_per_second = 0;  // 0: no limit
  base::Milliseconds64 backoff{15'000};
};

struct StorageOptions {
  std::vector<std::string> log_dirs;
  std::string metadata_log_dir;  // may be one of log_dirs
  std::string cluster_id;        // empty: what the first directory says
  base::BrokerId node_id{-1};
  LogSync sync = LogSync::kAck;
  bool defers = false;  // until set_deferring()
  LogStoreOptions store;
  // What the tail caches of all loops keep together under a light load; see
  // internal/log/recent_bytes.h. 0: each keeps its tail_cache_bytes_max under any load.
  std::size_t light_tail_cache_bytes = 0;
  std::size_t journal_bytes_max = std::size_t{128} << 20;  // one per directory
  base::Milliseconds64 recovery_point_interval{60'000};  // log.flush.offset.checkpoint.interval.ms
  base::Milliseconds64 log_start_interval{60'000};  // log.flush.start.offset.checkpoint.interval.ms
  base::Milliseconds64 high_watermark_interval{5'000};       // replica.high.watermark.checkpoint...
  base::Milliseconds64 retention_interval{300'000};          // log.retention.check.interval.ms
  std::size_t reserve_bytes = std::size_t{64} << 20;         // of each disk, not for records
  std::optional<CleanerOptions> cleaner = CleanerOptions();  // nothing: logs are not compacted
};

struct JournalOutcome {
  std::string directory;
  bool discarded = false;
  std::string reason;  // when discarded
  std::uint64_t entries_replayed = 0;
  std::uint64_t bytes_replayed = 0;
};

// A file or directory that keeps deleted records for longer than it should.
struct OwedDeletion {
  std::string path;
  std::string_view cause;
};

// What is known of a replica whose log is about to be opened.
struct ReplicaOrigin {
  // It came to this node since the start: files of the name are not its own.
  bool is_new = false;
  base::DirectoryId assigned = base::kDirectoryUnassigned;  // by the controller
  const DataDirectory* not_in = nullptr;  // the files of the name in there are another topic's
};

struct AsideFile;
class DiskErasure;
namespace internal {
struct StorageState;
}

class Storage {
 public:
  [[nodiscard]] static rt::Task<Result<std::unique_ptr<Storage>>> open(rt::Loops loops,
                                                                       StorageOptions options);
  ~Storage();
  Storage(const Storage&) = delete;
  Storage& operator=(const Storage&) = delete;

  // In the order of log.dirs; the metadata directory is one of them or the last. One that the disk
  // did not let open is left out, unless the node cannot go on without it.
  [[nodiscard]] const std::vector<std::unique_ptr<DataDirectory>>& directories() const;
  // Of the disks under them, and under what was left out.
  [[nodiscard]] std::vector<DirectorySpace> space() const;
  // As the data directories had them a moment ago.
  [[nodiscard]] std::vector<DroppedFile> dropped_files() const;
  // Those, the segments of strays, and on a disk that is nearly full the files of damage.
  [[nodiscard]] std::vector<std::shared_ptr<AsideFile>> aside_files() const;
  void aside_files_changed();
  [[nodiscard]] std::vector<OwedDeletion> owed_deletions() const;
  [[nodiscard]] DataDirectory& metadata_directory() const;
  [[nodiscard]] const std::string& cluster_id() const;
  // The directory that holds the log's files; when there are none the one that was assigned, else
  // that with the fewest logs of those that are not cordoned, or of all when all are. An error when
  // they may lie in a directory that was left out. Any loop, as store().
  [[nodiscard]] Result<DataDirectory*> place(const LogSpec& spec,
                                             const ReplicaOrigin& origin = {}) const;
  [[nodiscard]] DataDirectory* find_directory(const base::DirectoryId& id) const;
  // Null when the one at this path is offline, or was left out. Any loop.
  [[nodiscard]] DataDirectory* working_directory(std::string_view path) const;
  // Why the node cannot go on: the directory of its metadata log is offline, or all for partitions.
  // Any other that fails is left to its partitions' listeners.
  [[nodiscard]] std::optional<std::string> failure() const;
  [[nodiscard]] LogStore& store(std::size_t loop_index) const;

  [[nodiscard]] rt::Task<Result<Log*>> open_metadata_log(LogOptions options, LogListener* listener);
  [[nodiscard]] rt::Task<Result<std::vector<JournalOutcome>>> recover(JournalEvidence evidence);
  void start();
  // Takes effect with the next log; without effect when there is no cleaner.
  void set_cleaner(const CleanerOptions& options);
  // What moves of logs between directories may write, all together; in force at once.
  void set_move_rate(std::int64_t bytes_per_second);
  // Whether journaled batches may reach their segments after they count as durable. When it is
  // turned off, those that wait are written at once, in the background.
  void set_deferring(bool on);
  // The directories at these paths, and no others, are cordoned from now on.
  void set_cordoned(const std::vector<std::string>& paths);
  // Writes the epoch into the headers of the journals. Call it only after recover().
  [[nodiscard]] rt::Task<Result<void>> raise_quorum_epoch(base::LeaderEpoch epoch);
  // The broker epoch goes into the clean-shutdown marker.
  [[nodiscard]] rt::Task<Result<void>> close(base::BrokerEpoch broker_epoch);

 private:
  friend class DiskErasure;
  explicit Storage(std::unique_ptr<internal::StorageState> state);

  std::unique_ptr<internal::StorageState> state_;
};

}  // namespace moldau::storage
