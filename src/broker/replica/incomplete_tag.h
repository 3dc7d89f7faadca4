// A tagged field of our own in a partition of a follower's Fetch and of its response: the sender's
// log has lost records, which another replica may still have. Pure; any loop.
#pragma once

#include <cstdint>

namespace moldau::replica {

// Frozen. The field has no content.
inline constexpr std::uint32_t kIncompleteTag = 19'987;

}  // namespace moldau::replica
