// A log has no batch left to compare of what it has freed. So it keeps a few facts of the manifest
// that it relied on, and holds later manifests against them. Pure; any loop.
#pragma once

#include <cstdint>

#include "storage/tier_access.h"
#include "tier/manifest.h"

namespace moldau::tiering {

[[nodiscard]] storage::TierBasis basis_of(const tier::Manifest& manifest);

// The log relies on the topic's present tier, and `found` is of an earlier one.
[[nodiscard]] bool is_back_at_earlier_tier(const storage::TierBasis& basis,
                                           const tier::Manifest& found, std::int64_t switches);

// A cluster that has taken over the store has replaced compacted objects from its own log. Equal
// epochs do not show that it knew of every erasure: a copy of the disks may give them out again.
[[nodiscard]] bool is_rewritten_by_other(const storage::TierBasis& basis,
                                         const tier::Manifest& found);

}  // namespace moldau::tiering
