// What storage does for `moldau topic erase`: it compacts a log now, removes the files that only
// wait for file.delete.delay.ms, wipes the journals, and says which files may still have records
// that the log has given up. Nothing here is stored: after a restart the erasure asks again.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/key_hashes.h"
#include "record/batch.h"
#include "rt/task.h"
#include "storage/log.h"
#include "storage/storage.h"

namespace moldau::storage {

struct ErasureGoal {
  base::Offset start{0};  // no record below it may stay
  base::Offset end{0};    // compaction has to see all records below it

  friend bool operator==(const ErasureGoal&, const ErasureGoal&) = default;
};

struct ErasureProgress {
  bool compacted = false;
  std::string obstacle;  // a clause, unless it is compacted
  // How far its leader has to compact before this log can; -1 until it has rolled.
  base::Offset segment_end{-1};
  bool cleaning = false;  // a run of compaction is under way
};

// On the log's loop. The log is prepared.
class LogErasure {
 public:
  explicit LogErasure(Log& log) : log_(&log) {}

  [[nodiscard]] bool has_reached(const ErasureGoal& goal) const;
  // Rolls the log, and makes it due for compaction. A log that leads compacts up to
  // `leader_offset`, and does nothing while that is -1. It may be repeated at any time.
  [[nodiscard]] ErasureProgress hurry(const ErasureGoal& asked, base::Offset leader_offset) const;

 private:
  Log* log_;
};

struct LeftFile {
  std::string reason;    // a clause that begins with the path
  bool lasting = false;  // no broker removes it
};

// The search of one erasure for its keys in the files of dropped records.
struct DroppedSearch {
  // By path: so many bytes at the start of a file have no value of the keys.
  using Positions = std::map<std::string, std::uint64_t>;

  base::Uuid salt;
  base::SharedBytes key_hashes;  // see base::KeyHashes
  Positions* searched = nullptr;
};

// Pure; any thread.
[[nodiscard]] record::Result<bool> has_value_of(const base::KeyHashes& keys,
                                                const std::vector<record::BatchView>& batches);

// What the files of a topic's name are to an erasure.
enum class FileKin : std::uint8_t {
  kStranger,
  kErased,  // of the erased topic, or of a deleted one that had its records
  kCopy,    // of a topic that the erasure reads: only what waits for its delay is removed
};
using KinOfName = std::function<FileKin(const base::TopicName&)>;

// On the node's first loop.
class DiskErasure {
 public:
  // The directories of a topic's logs, each with ErasureProgress::cleaning.
  using OpenLogs = std::map<std::string, bool>;
  using Wipes = std::vector<std::uint64_t>;  // one for each data directory

  explicit DiskErasure(Storage& storage) : state_(storage.state_.get()) {}

  // False if the node has no cleaner.
  [[nodiscard]] bool wake_cleaners() const;
  // Removes the topic's files that wait for their delay. Returns what else may have records of the
  // topic, apart from the segments of `logs` and the journals. With `syncs`, a file that is not
  // named stays away after a power loss. A file of dropped records counts until `dropped` has found
  // no value in all of it. `others` judges the names other than `topic`.
  [[nodiscard]] rt::Task<std::vector<LeftFile>> clear_files(base::TopicName topic, OpenLogs logs,
                                                            bool syncs, DroppedSearch dropped,
                                                            KinOfName others) const;
  [[nodiscard]] rt::Task<Wipes> hurry_wipes() const;
  // The journals that still have something from before hurry_wipes() returned `wipes`.
  [[nodiscard]] rt::Task<std::vector<LeftFile>> unwiped(Wipes wipes) const;

 private:
  internal::StorageState* state_;
};

}  // namespace moldau::storage
