// Checks the files of logs that no process has open, to the last byte, and mends them as a node
// does when it meets the same: `moldau log check` and `moldau log repair`. What a crash leaves at
// the end of a log is no damage: the next start deals with it. Of the metadata log nothing is
// changed. Memory: a few MiB, or one batch when that is larger. Any loop.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "rt/disk.h"
#include "rt/loop.h"
#include "rt/task.h"
#include "storage/data_directory.h"
#include "storage/error.h"
#include "storage/journaled_batches.h"

namespace moldau::storage {

enum class FindingKind : std::uint8_t {
  kLostRecords,     // their batches are damaged or missing
  kDamagedFile,     // a small one: the next use of the log makes it anew
  kRefusedRecords,  // the log is not served because of them: an operator decides
  kLeftover,        // what earlier damage has left beside the log
};
[[nodiscard]] std::string_view to_string(FindingKind kind);

struct LogFinding {
  FindingKind kind = FindingKind::kDamagedFile;
  std::string file;
  std::string what;
  // Of lost records: the damaged bytes, none when the file is too short, and the offsets.
  std::uint64_t position = 0;
  std::uint64_t end = 0;
  base::Offset from{0};
  base::Offset upto{0};  // exclusive
  std::string remedy;    // what becomes of it, or what is left to the operator
  bool repairable = true;
  bool repaired = false;
};

// What a data directory has noted of its logs.
struct DirectoryNotes {
  std::map<base::TopicPartition, FoundPartition> partitions;
  bool stopped_cleanly = false;
  bool ours = false;           // not Apache Kafka's
  JournaledBatches journaled;  // the next start writes them
  std::vector<LogFinding> findings;
};

struct CheckedLog {
  std::string directory;
  std::uint64_t bytes = 0;
  std::uint64_t batches = 0;
  base::Offset end{0};
  std::vector<LogFinding> findings;
};

// Hears of each batch that was passed.
class CheckListener {
 public:
  virtual ~CheckListener() = default;
  virtual void passed(std::uint64_t bytes, std::uint64_t records) = 0;
};

// The directories of the logs that `path` names: itself, or all in a data directory. Fails when it
// is neither.
[[nodiscard]] rt::Task<Result<std::vector<std::string>>> log_directories(rt::Disk& disk,
                                                                         std::string path);

// The data directory that a log's directory lies in.
[[nodiscard]] std::string data_directory_of(const std::string& log_directory);
// Keeps nodes off it, and fails when one runs there. Null when none ever did.
[[nodiscard]] rt::Task<Result<std::unique_ptr<rt::FileLock>>> lock_data_directory(rt::Disk& disk,
                                                                                  std::string path);

[[nodiscard]] rt::Task<Result<DirectoryNotes>> read_notes(rt::Disk& disk, std::string path);

// `notes`: of the data directory, and outlive the task.
[[nodiscard]] rt::Task<Result<CheckedLog>> check_log(rt::Loop& loop, std::string directory,
                                                     const DirectoryNotes& notes, bool repair,
                                                     CheckListener& listener);

}  // namespace moldau::storage
