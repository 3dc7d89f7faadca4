// A tagged field of our own in the UnregisterBroker request: the controller responds with
// INVALID_REPLICA_ASSIGNMENT while the broker holds a replica. A client cannot check that itself,
// because a topic may be new or hidden by ACLs. Kafka neither sends nor reads it. Pure; any loop.
#pragma once

#include <algorithm>
#include <cstdint>

#include "wire/unknown_tag.h"

namespace moldau::wire {

// Frozen. The field has no content.
inline constexpr std::uint32_t kUnregisterIfEmptyTag = 19'825;
// Frozen, and without content: the controller also deletes the broker's cordoned.log.dirs. A client
// can change that only through the running broker, which balancing could then fill again.
inline constexpr std::uint32_t kUncordonTag = 20'160;

[[nodiscard]] inline bool unregisters_if_empty(const UnknownTags& tags) {
  return std::ranges::find(tags, kUnregisterIfEmptyTag, &UnknownTag::tag) != tags.end();
}

}  // namespace moldau::wire
