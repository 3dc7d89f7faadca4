// LogMove copies a log to another data directory while it is used: its files as they are, finished
// segments first, into a directory whose name ends in "-future" (as Kafka's), which no start takes
// for the log. When little is left the log stands still for a moment: nothing is written or
// acknowledged, appends go on in memory. Then LogStore puts the copy in the log's place
// (docs/internals/decisions/0017-moving-a-log.md). Compaction keeps away meanwhile. Lives on the
// log's loop.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "rt/disk.h"
#include "rt/stop.h"
#include "rt/task.h"
#include "storage/error.h"
#include "storage/internal/log/committer.h"
#include "storage/internal/log/log_state.h"
#include "storage/internal/recovery/log_mending.h"

namespace moldau::storage::internal {

class LogMove {
 public:
  LogMove(LogState& log, Committer& to) : log_(&log), to_(&to), mending_(log) {}

  [[nodiscard]] DataDirectory& target() const { return to_->directory(); }
  // Of segments that were copied; and below which offset everything was.
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }
  [[nodiscard]] base::Offset copied_upto() const;

  // It is not wanted any more; or the node stops, and the next start begins it anew.
  void end(bool goes_on_later);
  [[nodiscard]] bool ended() const { return stop_.stop_requested(); }
  [[nodiscard]] rt::StopToken token() { return rt::StopToken(stop_); }

  // Makes the directory, durably; whatever was copied before is gone.
  [[nodiscard]] rt::Task<Result<void>> begin();
  // Whether the other disk has space for the log as it is.
  [[nodiscard]] Result<void> check_space() const;
  // Returns when little is left, or when it was ended.
  [[nodiscard]] rt::Task<Result<void>> catch_up();
  // The log stands still from now on, until let_go(). What it has written is in the copy, and all
  // of both is durable in their own files. The copy stands still, too. Null: catch up once more.
  [[nodiscard]] rt::Task<Result<std::unique_ptr<LogState>>> finish();
  // After an error of these two, the log not standing still: whether to go on. Damage is taken out
  // of the log, as for a reader; where that cannot be it goes along, and whoever reads there meets
  // it.
  [[nodiscard]] rt::Task<bool> goes_on_after(Error error);
  // Gives the copy the partition's name, durably.
  [[nodiscard]] rt::Task<Result<void>> take_name(LogState& copy);
  void let_go();
  // Unless the next start shall go on.
  [[nodiscard]] rt::Task<> remove_files();

 private:
  [[nodiscard]] std::vector<SegmentRef> segments_left() const;
  [[nodiscard]] bool is_little_left(std::uint64_t factor) const;
  // As it is now: damage may have been taken out of it since.
  [[nodiscard]] bool is_copied(const SegmentRef& segment) const;
  [[nodiscard]] rt::Task<Result<void>> copy_segment(SegmentRef segment);
  [[nodiscard]] rt::Task<Result<void>> copy_others();
  [[nodiscard]] rt::Task<Result<void>> copy_active(SegmentRef segment);
  [[nodiscard]] rt::Task<Result<void>> copy_rest();
  [[nodiscard]] rt::Task<Result<void>> copy_batches(SegmentRef segment, std::uint64_t upto);
  [[nodiscard]] rt::Task<Result<void>> check_batches(SegmentRef segment, rt::FileRef copy,
                                                     std::uint64_t upto);
  // Yields the copy, which is not synced.
  [[nodiscard]] rt::Task<Result<rt::FileRef>> copy_bytes(rt::FileRef from, std::uint64_t upto,
                                                         std::string name);
  [[nodiscard]] rt::Task<Result<void>> settle(rt::FileRef copy, std::uint64_t upto);
  [[nodiscard]] rt::Task<Result<void>> copy_snapshots();
  [[nodiscard]] rt::Task<Result<void>> copy_small(std::string name);
  [[nodiscard]] rt::Task<Result<void>> write_small(std::string name, base::SharedBytes content);
  [[nodiscard]] rt::Task<Result<void>> remove_outdated();
  [[nodiscard]] rt::Task<Result<std::unique_ptr<LogState>>> load();
  [[nodiscard]] rt::Task<> pace(std::size_t bytes);
  // For errors in the directory where the copy is.
  [[nodiscard]] std::unexpected<Error> failed_there(std::string_view what, const std::string& path,
                                                    const rt::IoError& cause) const;
  [[nodiscard]] std::unexpected<Error> not_synced_there(const std::string& path,
                                                        const rt::IoError& cause) const;

  LogState* log_;
  Committer* to_;
  rt::StopSource stop_;
  bool goes_on_later_ = false;
  bool stands_still_ = false;
  std::string path_;
  std::uint64_t truncations_ = 0;  // of the log, when the copy was begun
  // Finished segments, and when they had been found whole.
  std::map<base::Offset, std::optional<base::Instant>> copied_;
  std::set<base::Offset> snapshots_;
  std::set<std::string> others_;         // what else is kept beside the segments
  SegmentRef mended_;                    // where damage was met last
  Mending mending_;                      // of that
  std::set<base::Offset> damage_stays_;  // in these segments
  std::uint64_t bytes_ = 0;
};

// Of the log's files in that directory: 0 until files of the log had to be left somewhere else.
[[nodiscard]] rt::Task<Result<std::int64_t>> read_generation(rt::Disk& disk, std::string directory);
// From now on, durably, the log's files count before all others of it that there are.
[[nodiscard]] rt::Task<Result<void>> raise_generation(LogState& log);

// What the log has appended and not written goes to the copy, which stands still.
[[nodiscard]] Result<void> hand_over_unwritten(const LogState& log, LogState& copy);
// Somebody else has it, or it was never acknowledged.
void drop_unwritten(LogState& log);

}  // namespace moldau::storage::internal
