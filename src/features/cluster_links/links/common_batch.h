// How much of a table that fails back is at its source. The table is cut to nothing, so the end of
// its term is not enough to go by: a writer that was restored has other records below it. Pure; any
// loop.
#pragma once

#include <cstdint>
#include <optional>

#include "links/batches.h"

namespace moldau::links {

// Finds the newest batch that two logs have in common. Compaction leaves other holes in each, so
// halving would miss it. This reads both logs in ranges that double, from the end backwards.
class CommonBatchSearch {
 public:
  // Both logs have the offsets from `start` up to `end`.
  CommonBatchSearch(base::Offset start, base::Offset end);

  // From where both logs are to be fetched. Nothing when the search is over.
  [[nodiscard]] std::optional<base::Offset> next() const;
  [[nodiscard]] std::int32_t fetch_bytes() const;
  // Answers next(). It may unpack the batches.
  void take(const Batches& own, const Batches& theirs);

  // The end of that batch, or 0. In doubt it is too early.
  [[nodiscard]] base::Offset result() const { return common_; }

 private:
  void widen();

  base::Offset start_;
  base::Offset end_;
  base::Offset from_;  // the range that is being read
  base::Offset upto_;
  base::Offset cursor_;
  std::int64_t width_ = 0;
  int fetches_ = 0;  // in this range
  base::Offset common_{0};
};

}  // namespace moldau::links
