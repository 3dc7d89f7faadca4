// DataDirectory is one entry of log.dirs as it was found at start: its lock, identity, checkpoints,
// clean-shutdown marker and the partitions that lie in it. open() reads a handful of files and one
// directory listing; it opens no partition, so that a node with 10,000 of them starts at once. It
// is read-only knowledge of the past: logs move on by themselves, and Storage writes checkpoints
// back. A directory that cannot be used is an Error that names it, the cause and the remedy. Lives
// on the node's first loop; other loops may read what is const. Source:
// core/.../log/LogManager.scala, storage/.../internals/log/UnifiedLog.java (directory names),
// server-common/.../CheckpointFile.java, storage/.../checkpoint/CleanShutdownFileHandler.java.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/uuid.h"
#include "rt/disk.h"
#include "rt/loop.h"
#include "storage/error.h"
#include "storage/meta_properties.h"
#include "storage/outage.h"

namespace moldau::storage {

namespace internal {
struct StorageState;
}

// The metadata log's directory name (frozen).
inline constexpr std::string_view kMetadataLogName = "__cluster_metadata-0";
inline constexpr std::string_view kBootstrapCheckpointName = "bootstrap.checkpoint";
// Held by whoever uses the data directory (frozen).
inline constexpr std::string_view kLockName = ".lock";

// What a partition directory's name says.
enum class PartitionDirectoryKind : std::uint8_t { kNormal, kFuture, kDelete, kStray };
struct PartitionDirectoryName {
  base::TopicPartition partition;
  PartitionDirectoryKind kind = PartitionDirectoryKind::kNormal;
};
// Nothing when the name is not one of a partition (Kafka refuses to start on such a directory).
[[nodiscard]] std::optional<PartitionDirectoryName> parse_directory_name(std::string_view name);
// "<topic>-<partition>.<32 hex digits>-<suffix>", cut to Kafka's 255 characters.
[[nodiscard]] std::string suffixed_directory_name(const base::TopicPartition& partition,
                                                  const base::Uuid& unique,
                                                  std::string_view suffix);

// One loop sets it, and any loop reads it.
class SharedFlag {
 public:
  SharedFlag() = default;
  SharedFlag(const SharedFlag& other) : set_(other.is_set()) {}
  SharedFlag& operator=(const SharedFlag& other) {
    if (this != &other) set_.store(other.is_set());
    return *this;
  }
  ~SharedFlag() = default;

  void set() const { set_.store(true); }
  [[nodiscard]] bool is_set() const { return set_.load(); }

 private:
  mutable std::atomic<bool> set_ = false;
};

// A partition found on disk. The offsets are the checkpoints' (absent: not listed in them).
struct FoundPartition {
  std::optional<base::Offset> recovery_point;
  std::optional<base::Offset> log_start_offset;
  std::optional<base::Offset> high_watermark;
  std::optional<base::Offset> cleaned_upto;
  // The journal's entries reach up to here, and a replay has put them in place.
  std::optional<base::Offset> journaled_upto;
  // They stay in the journal, up to this region of it, until that is on the disk, and all before
  // them was when they were written. Nothing when the journal says of the log that something was
  // taken back, too: that may be in memory only. Nothing either when entries of any log are
  // missing.
  std::optional<std::uint64_t> journal_region;
  // The replay has written this id to its directory.
  std::optional<base::TopicId> journaled_id;
  // Where we left the log, when nobody has been there since.
  std::optional<base::Offset> end;
  // Compaction may have left gaps above the recovery point: it is not written again.
  bool gaps_above = false;
  // Of its files; known when another data directory has files of the same name.
  std::optional<base::TopicId> topic_id;
  // The log was moved to another data directory, and this one failed before they were removed.
  bool outdated = false;
  // Another data directory has files of the log that cannot be read, and may be the newer ones.
  bool doubted = false;
  // The checkpoints name it, and its directory is gone.
  bool missing = false;
  // It was a "-future" until this start, and no clean stop speaks for it.
  bool promoted = false;
  // Some loop has closed, removed or set aside its files since, so the rest holds no longer. The
  // next log of this name may belong to another loop.
  SharedFlag stale{};
};

// .kafka_cleanshutdown as it was found at start.
struct CleanShutdown {
  base::BrokerEpoch broker_epoch{-1};  // -1: the file did not tell
};

// What the disk under a directory has left for this node.
struct DirectorySpace {
  std::string path;     // of the directory
  std::string offline;  // why nothing of it is served; empty while it is
  std::uint64_t free_bytes = 0;
  std::uint64_t reserve_bytes = 0;  // of these, not for records
  std::uint64_t enough_bytes = 0;   // that must be free before records are taken again
  bool full = false;                // they are refused
};

struct DataDirectoryOptions {
  std::string path;
  // What meta.properties must agree with. A directory without the file is refused.
  std::string cluster_id;  // empty: take the file's
  base::BrokerId node_id{-1};
  bool is_metadata_directory = false;
};

class DataDirectory {
 public:
  // Takes the lock and reads everything; writes nothing. Leftover "-delete" directories are listed
  // in to_delete(). Refuses sub-directories that are no partitions, as Kafka does, but not
  // lost+found and hidden ones. The
  // clean-shutdown marker stays until Storage::recover() has used it.
  [[nodiscard]] static rt::Task<Result<std::unique_ptr<DataDirectory>>> open(
      rt::Loop& loop, DataDirectoryOptions options);
  ~DataDirectory();

  [[nodiscard]] const std::string& path() const { return path_; }
  // One that open() has found, or made when there was none.
  [[nodiscard]] const base::DirectoryId& id() const { return id_; }
  // Its id and its names: before anything in it counts.
  [[nodiscard]] rt::Task<Result<void>> make_durable();
  [[nodiscard]] const MetaProperties& meta() const { return meta_; }
  // Any loop.
  [[nodiscard]] Outage& outage() const { return *outage_; }
  // Set when the process before us, ours or Apache Kafka, stopped cleanly.
  [[nodiscard]] const std::optional<CleanShutdown>& clean_shutdown() const {
    return clean_shutdown_;
  }
  // We stopped cleanly and nothing else ran since: the checkpoints are exact. Known after recovery.
  [[nodiscard]] bool stopped_by_us() const { return stopped_by_us_; }
  // Somebody else crashed on it, Apache Kafka for instance, whose recovery points may be older than
  // what it compacted.
  [[nodiscard]] bool left_by_others() const { return left_by_others_; }
  [[nodiscard]] const std::map<base::TopicPartition, FoundPartition>& partitions() const {
    return partitions_;
  }
  // Of the metadata log, as it was noted last: nothing below it may be missing.
  [[nodiscard]] std::optional<base::Offset> metadata_high_watermark() const {
    return metadata_high_watermark_;
  }
  // Logs that lie in it or are about to: new ones go where there are the fewest. Any loop.
  [[nodiscard]] std::atomic<std::int64_t>& log_count() const { return log_count_; }
  // They may name logs that were removed since: nothing may have such a name before they are
  // written.
  [[nodiscard]] std::atomic<bool>& checkpoints_outdated() const { return checkpoints_outdated_; }
  // Whether moldau.reserve was made since it was given back last. Any loop.
  [[nodiscard]] std::atomic<bool>& holds_reserve() const { return holds_reserve_; }
  // Of the files that are set aside here and may soon go. Any loop.
  [[nodiscard]] std::atomic<std::uint64_t>& awaited_bytes() const { return awaited_bytes_; }
  // New logs go elsewhere while they can. Any loop.
  [[nodiscard]] bool cordoned() const { return cordoned_; }
  // Balancing has found the disk nearly as full as it allows, so new logs go elsewhere. Any loop.
  [[nodiscard]] std::atomic<bool>& near_limit() const { return near_limit_; }
  [[nodiscard]] const std::vector<std::string>& to_delete() const { return to_delete_; }
  // Names of the directories of forks that were staged and not opened (fork.h).
  [[nodiscard]] const std::vector<std::string>& staged_forks() const { return staged_forks_; }
  // Paths of copies that were to take the place of a partition in another directory.
  [[nodiscard]] const std::multimap<base::TopicPartition, std::string>& futures() const {
    return futures_;
  }
  [[nodiscard]] std::string partition_path(const base::TopicPartition& partition) const {
    return path_ + "/" + partition.to_string();
  }

 private:
  friend struct internal::StorageState;
  DataDirectory(rt::Loop& loop, DataDirectoryOptions options);
  rt::Task<Result<void>> load();
  rt::Task<Result<void>> load_meta();
  rt::Task<Result<void>> load_checkpoints();
  rt::Task<Result<void>> load_clean_shutdown();
  rt::Task<Result<void>> list_partitions();

  rt::Loop* loop_;
  DataDirectoryOptions options_;
  std::string path_;
  std::unique_ptr<Outage> outage_;
  std::unique_ptr<rt::FileLock> lock_;
  base::DirectoryId id_;
  bool id_is_new_ = false;
  MetaProperties meta_;
  std::optional<CleanShutdown> clean_shutdown_;
  bool stopped_by_us_ = false;
  bool left_by_others_ = false;
  std::map<base::TopicPartition, FoundPartition> partitions_;
  std::optional<base::Offset> metadata_high_watermark_;
  mutable std::atomic<std::int64_t> log_count_ = 0;
  mutable std::atomic<bool> checkpoints_outdated_ = false;
  mutable std::atomic<bool> holds_reserve_ = false;
  mutable std::atomic<std::uint64_t> awaited_bytes_ = 0;
  std::atomic<bool> cordoned_ = false;
  mutable std::atomic<bool> near_limit_ = false;
  std::vector<std::string> to_delete_;
  std::vector<std::string> staged_forks_;
  std::multimap<base::TopicPartition, std::string> futures_;
  // What the checkpoints say of partitions without a directory, until recovery has decided.
  std::map<base::TopicPartition, FoundPartition> absent_;
  std::set<base::TopicPartition> renamed_away_;  // there is a "-delete" or "-stray" of the name
  bool checkpoints_name_others_ = false;         // partitions that are not there
  bool recovery_points_lost_ = false;            // their file is damaged, or there is none
  bool checkpoints_damaged_ = false;             // one of them
  bool own_high_watermarks_ = false;             // their file has our checksum
};

}  // namespace moldau::storage
