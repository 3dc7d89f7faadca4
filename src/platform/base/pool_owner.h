// PoolOwner names the principal for whom something is taken from a pool that clients share.
#pragma once

#include <cstdint>

namespace moldau::base {

// A hash of the principal. kNobody is the node itself, or a client where nobody logs in: it may
// have all of a pool.
enum class PoolOwner : std::uint64_t { kNobody = 0 };

}  // namespace moldau::base
