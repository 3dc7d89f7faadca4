// KeyRun is a run's file in a partition's directory, with its summary in memory as far as the
// loop has room for it. Nothing here is
// synced: what a crash leaves of a file fails its checksums, and the log has it all. One loop.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lookup/index_share.h"
#include "lookup/internal/key_table.h"
#include "lookup/internal/run_format.h"
#include "rt/disk.h"
#include "rt/task.h"
#include "storage/error.h"
#include "storage/log.h"

namespace moldau::lookup::internal {

using storage::Result;

// Bytes of IndexShare::filter_bytes.
class FilterCharge {
 public:
  explicit FilterCharge(IndexShare& share) : share_(&share) {}
  FilterCharge(const FilterCharge&) = delete;
  FilterCharge& operator=(const FilterCharge&) = delete;
  ~FilterCharge() { release(); }

  // False when the limit has no room for them.
  [[nodiscard]] bool take(std::size_t bytes) {
    if (share_->filter_bytes + bytes > share_->limits.filter_bytes_max) return false;
    share_->filter_bytes += bytes;
    bytes_ += bytes;
    return true;
  }
  void release() { share_->filter_bytes -= std::exchange(bytes_, 0); }

 private:
  IndexShare* share_;
  std::size_t bytes_ = 0;
};

class KeyRun {
 public:
  KeyRun(IndexShare& share, std::string path, RunSummary summary);
  KeyRun(const KeyRun&) = delete;
  KeyRun& operator=(const KeyRun&) = delete;
  ~KeyRun();

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] const RunSummary& summary() const { return summary_; }
  [[nodiscard]] const Coverage& coverage() const { return summary_.coverage; }
  // Its file is missing, too short, or fails a checksum.
  [[nodiscard]] bool damaged() const { return damaged_; }
  [[nodiscard]] std::unexpected<storage::Error> note_damage();

  // The caller keeps the run alive.
  [[nodiscard]] rt::Task<Result<std::optional<KeyEntry>>> newest(Probe probe);
  [[nodiscard]] rt::Task<Result<base::SharedBytes>> read_blocks(std::size_t first,
                                                                std::size_t count);

 private:
  [[nodiscard]] rt::Task<Result<std::optional<KeyEntry>>> newest_without_fences(Probe probe);
  // Replaces the entries by those of the block.
  [[nodiscard]] rt::Task<Result<void>> read_entries(std::size_t block,
                                                    std::vector<KeyEntry>* entries);

  IndexShare* share_;
  FilterCharge charge_;
  std::string path_;
  RunSummary summary_;
  rt::FileRef file_;  // null while it was not read, or too many are open
  bool damaged_ = false;
};

using RunRef = std::shared_ptr<KeyRun>;

// Where runs are written.
struct RunSite {
  IndexShare* share = nullptr;
  storage::Log* log = nullptr;
  std::function<bool()> outdated;  // nobody wants the run any more
};

// Null when the file is not a whole run.
[[nodiscard]] rt::Task<Result<RunRef>> open_run(IndexShare* share, std::string path);
[[nodiscard]] rt::Task<Result<RunRef>> write_run(RunSite site, std::shared_ptr<KeyTable> table);
// Of runs that follow each other. Entries below the log's start are left out.
[[nodiscard]] rt::Task<Result<RunRef>> merge_runs(RunSite site, std::vector<RunRef> runs);
// A file that stays is removed by the next load.
[[nodiscard]] rt::Task<> remove_runs(IndexShare* share, std::vector<RunRef> runs);

// The paths of all run files of the log, whole or not.
[[nodiscard]] rt::Task<Result<std::vector<std::string>>> list_runs(IndexShare* share,
                                                                   std::string directory);

}  // namespace moldau::lookup::internal
