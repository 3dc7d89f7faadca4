// A replica cannot compare the batches whose local segments it has deleted. So it keeps a few facts
// of the manifest that it relied on, the storage::TierBasis, and checks later manifests against
// them. Pure; any loop.
#pragma once

#include <cstdint>

#include "storage/tier_access.h"
#include "tier/manifest.h"

namespace moldau::tiering {

[[nodiscard]] storage::TierBasis basis_of(const tier::Manifest& manifest);

// Returns true if the log relies on objects from after tiered storage was last turned on, while
// `found` is a manifest from before. `switches` is the topic's metadata::tier_switches().
[[nodiscard]] bool is_back_at_earlier_tier(const storage::TierBasis& basis,
                                           const tier::Manifest& found, std::int64_t switches);

// Returns true if a cluster that took over the store has replaced compacted objects from its own
// log. Equal leader epochs do not show that it knew of every deleted key: a copy of the disks may
// use the same epochs again.
[[nodiscard]] bool is_rewritten_by_other(const storage::TierBasis& basis,
                                         const tier::Manifest& found);

}  // namespace moldau::tiering
