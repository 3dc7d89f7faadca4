// Records without a timestamp are as old as their file's modification time, which comes from the
// machine's clock. FileTimes remembers, also across a restart, until when that clock may have been
// behind. No file counts as older than that time. Lives on the node's first loop.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#include "base/time.h"
#include "rt/loop.h"
#include "rt/stop.h"
#include "rt/task.h"

namespace moldau::storage::internal {

class FileTimes {
 public:
  explicit FileTimes(rt::Loop& loop) : loop_(&loop) {}

  [[nodiscard]] rt::Task<> load(std::string directory);
  // Checks whether the cluster confirms this machine's clock, and updates the file
  // moldau.clock-doubted, which says until when the clock may have been behind. Calls must not
  // overlap.
  [[nodiscard]] rt::Task<> update();
  [[nodiscard]] rt::Task<> watch(rt::StopToken token);

  // Returns the latest time at which a file with the modification time `modified` may have been
  // written. Any loop.
  [[nodiscard]] base::Timestamp corrected(base::Timestamp modified, base::Timestamp now) const;
  // Returns whether the cluster confirms this machine's clock. Until it does, the results of
  // corrected() are provisional, and a later call may return an earlier time. Any loop.
  [[nodiscard]] bool is_settled() const { return lowest_ms_ == kTrusted; }

 private:
  static constexpr std::int64_t kStillDoubted = INT64_MAX;
  static constexpr std::int64_t kTrusted = INT64_MAX;

  void look();

  rt::Loop* loop_;
  std::string path_;
  base::Instant loaded_at_;
  // The time in milliseconds until which the clock may have been behind; 0 if it never was.
  // kStillDoubted if the last run ended before its clock was confirmed.
  std::atomic<std::int64_t> behind_until_ = 0;
  // The lowest difference between the wall clock and the monotonic clock since the wall clock was
  // last confirmed. kTrusted while it is confirmed.
  std::atomic<std::int64_t> lowest_ms_ = kTrusted;
  std::int64_t stored_ = 0;
};

}  // namespace moldau::storage::internal
