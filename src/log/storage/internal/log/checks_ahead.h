// ChecksAhead lists the logs of a loop for which a task reads and checks what a reader will ask for
// next (log_reader.cc). One loop.
#pragma once

#include <algorithm>
#include <cstddef>
#include <vector>

#include "base/ids.h"

namespace moldau::storage::internal {

struct LogState;

class ChecksAhead {
 public:
  // Each has a buffer of about 1 MiB. A reader that finds no place reads when it asks.
  static constexpr std::size_t kMax = 8;

  // The reader will go on at `from`, and the task begins at `reached`. A log has one at a time.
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

  // A read from there would do the task's work a second time.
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
