// Finds the objects with records of a topic that no leader's manifest accounts for: those of a tier
// that was turned off, those in a rescue folder, and those that a copy has trimmed. An erasure
// names them. One loop.
#pragma once

#include <cstddef>
#include <vector>

#include "replication/remote_log.h"
#include "tiering/tier.h"

namespace moldau::broker {

inline constexpr const char* kVersionsStay =
    "the bucket keeps deleted objects as older versions, until a lifecycle rule expires them";

// See RemoteStorage::search_beside().
[[nodiscard]] rt::Task<FoundBeside> find_left_objects(tiering::Tier* tier, SearchBeside asked);
// See RemoteStorage::search_trimmed().
[[nodiscard]] rt::Task<std::vector<LeftObjects>> find_trimmed_objects(
    tiering::Tier* tier, std::vector<TrimmedCopy> copies, const storage::DroppedSearch* keys);

}  // namespace moldau::broker
