// What one call does to the state of its key. Pure; any loop. Checks in the order of
// ShareCoordinatorShard.java (4.4).
#pragma once

#include <cstdint>
#include <optional>

#include "coord/internal/share_state_record.h"
#include "metadata/image.h"

namespace moldau::coord {

struct ShareDecision {
  ShareStateResult result;
  std::optional<ShareStateRecord> record;
};

// `stored` is null when the key has no state.
[[nodiscard]] ShareDecision decide_share_call(const ShareStateCall& call,
                                              const StoredShareState* stored,
                                              const metadata::Image& image,
                                              std::int32_t updates_per_snapshot,
                                              base::Timestamp now);

// The state as it is, so that the log before it can be pruned.
[[nodiscard]] ShareStateRecord repeated_snapshot(const SharePartitionKey& key,
                                                 const StoredShareState& stored,
                                                 base::Timestamp now);

}  // namespace moldau::coord
