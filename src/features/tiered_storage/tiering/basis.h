// Once a replica has deleted its local segments, it cannot compare their batches with the object
// store any more. So it keeps a few facts about the manifest that it relied on at the time, the
// storage::TierBasis. These functions check later manifests against those facts. Pure; any loop.
#pragma once

#include <cstdint>

#include "storage/tier_access.h"
#include "tier/manifest.h"

namespace moldau::tiering {

[[nodiscard]] storage::TierBasis basis_of(const tier::Manifest& manifest);

// Returns true if `found` is a manifest from before tiered storage was last turned off and on again
// for the topic, while the log relies on objects that were uploaded since. `switches` is the
// topic's metadata::tier_switches(), which rises each time that tiered storage is turned off.
[[nodiscard]] bool is_back_at_earlier_tier(const storage::TierBasis& basis,
                                           const tier::Manifest& found, std::int64_t switches);

// Returns true if another cluster has taken over the store since `basis` was recorded, and has
// replaced compacted objects in `found` with uploads from its own log. Those may contain keys that
// this log has deleted. That holds even if their batches have this log's leader epochs, because a
// cluster that was started from copied disks may use the same epochs again.
[[nodiscard]] bool is_rewritten_by_other(const storage::TierBasis& basis,
                                         const tier::Manifest& found);

}  // namespace moldau::tiering
