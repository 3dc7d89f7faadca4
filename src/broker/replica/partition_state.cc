// The transitions. A stop cancels nothing, so the end of whatever was under way may follow it.
#include "replica/partition_state.h"

#include "base/assert.h"

namespace moldau::replica {

std::optional<PartitionState> PartitionState::after(Event event) const {
  switch (event) {
    case Event::kLogOpened:
      if (live() || held()) break;
      if (stopped()) return with(Phase::kStopped);
      // After a failed attempt, requests do not begin to wait again.
      return with(opening() ? Phase::kLoading : Phase::kServing);
    case Event::kOpenFailed:
      if (live() || held()) break;
      return with(stopped() ? Phase::kFailed : Phase::kOpenFailed);
    case Event::kLoaded:
      if (stopped()) return *this;
      if (!live()) break;
      return with(Phase::kServing);
    case Event::kLogFailed:
      return with(Phase::kFailed);
    case Event::kStop:
      return with(failed() ? Phase::kFailed : Phase::kStopped);
    case Event::kTruncate:
      if (!live() || held()) break;
      return with(Hold::kTruncating);
    case Event::kTruncated:
      if (!truncating()) break;
      return with(withdrawn() ? Hold::kWithdrawn : Hold::kNone);
    case Event::kWithdraw:
      if (!live() || withdrawn()) break;
      return with(truncating() ? Hold::kTruncatingWithdrawn : Hold::kWithdrawn);
    case Event::kRepaired:
      if (hold_ != Hold::kWithdrawn) break;
      return with(Hold::kNone);
  }
  return std::nullopt;
}

void PartitionState::step(Event event) {
  const std::optional<PartitionState> next = after(event);
  ASSERT(next.has_value());
  *this = next.value_or(*this);
}

}  // namespace moldau::replica
