// Distinguishes a new leader epoch of the same leader from a new period of leadership. Runs on the
// partition's loop.
#pragma once

#include <memory>

#include "replication/partition.h"

namespace moldau::broker::share_leader {

// Returns a token for this broker's current leadership of the partition, which it must be leading.
// The token expires when the replica stops leading, which it also does for each truncation. It
// stays valid if another broker led in between but this broker's metadata skipped that state.
[[nodiscard]] std::weak_ptr<const void> leadership_of(Partition& partition);

}  // namespace moldau::broker::share_leader
