// Tells a new leader epoch of the same leader from a new leadership. The partition's loop.
#pragma once

#include <memory>

#include "replication/partition.h"

namespace moldau::broker::share_leader {

// Of a partition that this broker leads. It expires when the replica stops leading, which it also
// does for each truncation. It outlives a leadership of another broker that the metadata has
// skipped.
[[nodiscard]] std::weak_ptr<const void> leadership_of(Partition& partition);

}  // namespace moldau::broker::share_leader
