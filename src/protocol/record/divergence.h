// Finds the newest batch that two logs have in common. Logs that have diverged do not agree again
// later, and they seldom diverge long before their end. So the search looks back from the end in
// growing steps, and then bisects. The caller does the reading, so a log may be that of a replica,
// of another cluster or of an object store. Pure; any loop.
#pragma once

#include <cstdint>
#include <optional>

#include "record/compare.h"

namespace moldau::record {

class DivergenceSearch {
 public:
  // Searches the offsets from `from` to below `upto`. After `reads_max` comparisons in a row that
  // prove nothing, the search gives up on the offsets after them. Its result may then be too early,
  // but never too late.
  DivergenceSearch(base::Offset from, base::Offset upto, int reads_max = INT32_MAX);

  // Returns the offset from which the caller should compare the logs next, staying below upto(),
  // and then call take(). Returns nullopt when the search is over.
  [[nodiscard]] std::optional<base::Offset> next() const {
    return low_ < high_ ? std::optional(cursor_) : std::nullopt;
  }
  [[nodiscard]] base::Offset upto() const { return high_; }
  void take(const Comparison& found);
  // Call this instead of take() if one of the logs has deleted its records below `offset`.
  void pass_below(base::Offset offset);

  // The results: the end offset of the newest common batch (nullopt if none was found), and whether
  // a later batch differs.
  [[nodiscard]] std::optional<base::Offset> common_end() const { return common_end_; }
  [[nodiscard]] bool differs() const { return differs_; }

 private:
  void begin_step();

  base::Offset low_;
  base::Offset high_;
  int reads_max_;
  std::int64_t stride_ = 1;  // how far the next step looks back; 0 once the search bisects
  base::Offset step_from_;   // nothing could be compared from here up to cursor_
  base::Offset cursor_;
  int reads_ = 0;
  std::optional<base::Offset> common_end_;
  bool differs_ = false;
};

}  // namespace moldau::record
