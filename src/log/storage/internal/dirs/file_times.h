// Records without a timestamp are as old as their file, which the machine's clock has stamped.
// FileTimes remembers, also over a restart, until when that clock may have been behind. No file
// counts as older than that. Lives on the node's first loop.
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
  // Looks at the clock, and stores what has changed. One call at a time.
  [[nodiscard]] rt::Task<> update();
  [[nodiscard]] rt::Task<> watch(rt::StopToken token);

  // When a file with that time may have been written at the latest. Any loop.
  [[nodiscard]] base::Timestamp corrected(base::Timestamp modified, base::Timestamp now) const;
  // False while corrected() may come to yield an earlier time. Any loop.
  [[nodiscard]] bool is_settled() const { return lowest_ms_ == kTrusted; }

 private:
  static constexpr std::int64_t kStillDoubted = INT64_MAX;
  static constexpr std::int64_t kTrusted = INT64_MAX;

  void look();

  rt::Loop* loop_;
  std::string path_;
  base::Instant loaded_at_;
  std::atomic<std::int64_t> behind_until_ = 0;  // kStillDoubted: the last run has not found out
  // While the clock is not trusted: the lowest that it has been, less the monotonic one.
  std::atomic<std::int64_t> lowest_ms_ = kTrusted;
  std::int64_t stored_ = 0;
};

}  // namespace moldau::storage::internal
