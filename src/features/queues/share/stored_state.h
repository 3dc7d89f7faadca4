// The state of a share partition as the share coordinator keeps it, and what a leader has to judge
// before it loads that. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "share/offsets.h"

namespace moldau::share {

// Kafka's numbers (frozen).
enum class State : std::int8_t {
  kAvailable = 0,
  // Stored only under an order, with the count from before the delivery, so that whatever ends the
  // lock outranks it. A leader that inherits no locks reads it as available.
  kAcquired = 1,
  kAcknowledged = 2,
  kArchiving = 3,  // until its dead letter is written
  kArchived = 4,
};

struct StoredRange {
  Offsets offsets;
  State state = State::kAvailable;
  std::int16_t count = 0;

  // It says of its offsets what holds without it. Each write of our leaders ends with one. Kafka's
  // leaders write none, and an admin's change of the start offset removes it.
  [[nodiscard]] bool is_end_mark() const { return state == State::kAvailable && count == 0; }
  friend bool operator==(const StoredRange&, const StoredRange&) = default;
};

struct Stored {
  base::Offset start;
  std::int32_t complete = 0;  // offsets from `start` on that are acknowledged or archived
  std::vector<StoredRange> ranges;

  friend bool operator==(const Stored&, const Stored&) = default;
};

// From the start offset on, in order and without overlaps. Where ranges overlap the higher count
// wins, and then the higher state, as at the coordinator.
[[nodiscard]] std::vector<StoredRange> disjoint_ranges(const Stored& stored);

// The state without what it says of records that the log has lost, whose offsets other records
// have or will have. Nothing when it says nothing of them. `epoch_end`: where the log's records of
// the leader epoch that is stored with the state end.
[[nodiscard]] std::optional<Stored> without_truncated(const Stored& stored, base::Offset epoch_end,
                                                      base::Offset log_end);

}  // namespace moldau::share
