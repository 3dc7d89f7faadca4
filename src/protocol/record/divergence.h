// Finds the newest batch that two logs have in common. Two histories do not meet again, and they
// seldom part long before their end, so the search looks back in growing steps and then halves.
// The caller reads, so a log may be a replica's, another cluster's or a store's. Pure; any loop.
#pragma once

#include <cstdint>
#include <optional>

#include "record/compare.h"

namespace moldau::record {

class DivergenceSearch {
 public:
  // After `reads_max` comparisons in a row that prove nothing, the search gives up the offsets
  // behind them. Its result may then be too early, but never too late.
  DivergenceSearch(base::Offset from, base::Offset upto, int reads_max = INT32_MAX);

  // The logs are to be compared from next() on and below upto(). Nothing when the search is over.
  [[nodiscard]] std::optional<base::Offset> next() const {
    return low_ < high_ ? std::optional(cursor_) : std::nullopt;
  }
  [[nodiscard]] base::Offset upto() const { return high_; }
  void take(const Comparison& found);
  // In the place of take(): one of the logs has deleted its records below the offset.
  void pass_below(base::Offset offset);

  // The end of the newest common batch, and whether a later batch differs.
  [[nodiscard]] std::optional<base::Offset> common_end() const { return common_end_; }
  [[nodiscard]] bool differs() const { return differs_; }

 private:
  void begin_step();

  base::Offset low_;
  base::Offset high_;
  int reads_max_;
  std::int64_t stride_ = 1;  // 0 once the search halves
  base::Offset step_from_;   // nothing could be compared from here up to cursor_
  base::Offset cursor_;
  int reads_ = 0;
  std::optional<base::Offset> common_end_;
  bool differs_ = false;
};

}  // namespace moldau::record
