// ChecksAhead lists the logs of a loop for which a background task reads and verifies the batches
// that a reader will ask for next (log_reader.cc). One loop.
#pragma once

#include <algorithm>
#include <cstddef>
#include <vector>

#include "base/ids.h"

namespace moldau::storage::internal {

struct LogState;

class ChecksAhead {
 public:
  // The limit on such tasks. Each has a buffer of about 1 MiB. A reader that gets no task reads its
  // batches when it asks for them.
  static constexpr std::size_t kMax = 8;

  // Registers a task that begins at `reached`, for a reader that will continue at `from`. Returns
  // false if the log has a task already, or the loop has kMax.
  [[nodiscard]] bool try_begin(const LogState& log, base::Offset from, base::Offset reached) {
    if (checks_.size() == kMax) return false;
    if (std::ranges::find(checks_, &log, &Check::log) != checks_.end()) return false;
    checks_.push_back({.log = &log, .from = from, .reached = reached});
    return true;
  }
  void reach(const LogState& log, base::Offset offset) {
    std::ranges::find(checks_, &log, &Check::log)->reached = offset;
  }
  void end(const LogState& log) { checks_.erase(std::ranges::find(checks_, &log, &Check::log)); }

  // Reports whether a read at `from` would repeat the work of the log's task.
  [[nodiscard]] bool brings(const LogState& log, base::Offset from) const {
    const auto check = std::ranges::find(checks_, &log, &Check::log);
    return check != checks_.end() && check->from <= from && from <= check->reached;
  }

 private:
  struct Check {
    const LogState* log = nullptr;
    base::Offset from{0};
    base::Offset reached{0};
  };

  std::vector<Check> checks_;
};

}  // namespace moldau::storage::internal
