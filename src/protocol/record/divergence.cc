#include "record/divergence.h"

#include <algorithm>

namespace moldau::record {

DivergenceSearch::DivergenceSearch(base::Offset from, base::Offset upto, int reads_max)
    : low_(from), high_(upto), reads_max_(reads_max) {
  begin_step();
}

void DivergenceSearch::begin_step() {
  const std::int64_t left = high_ - low_;
  cursor_ = step_from_ = stride_ == 0 ? low_ + left / 2 : high_ - std::min(stride_, left);
  reads_ = 0;
}

void DivergenceSearch::take(const Comparison& found) {
  if (found.match == Match::kSame) {
    common_end_ = found.end;
    return pass_below(found.end);
  }
  cursor_ = std::max(cursor_ + 1, found.end);
  if (found.match == Match::kUnknown && cursor_ < high_ && ++reads_ < reads_max_) return;
  differs_ = differs_ || found.match == Match::kDifferent;
  high_ = step_from_;
  stride_ = std::min(stride_, INT64_MAX / 2) * 2;
  begin_step();
}

void DivergenceSearch::pass_below(base::Offset offset) {
  // The search ends even if a peer responds with batches that were not asked for.
  low_ = std::max(cursor_ + 1, offset);
  stride_ = 0;
  begin_step();
}

}  // namespace moldau::record
