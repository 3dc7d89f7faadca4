// PoolOwner names the principal on whose behalf something is taken from a limited resource (a pool)
// that clients share.
#pragma once

#include <cstdint>

namespace moldau::base {

// The value is a hash of the principal. kNobody stands for the node itself, or for a client that
// has no login, and may take all of a pool.
enum class PoolOwner : std::uint64_t { kNobody = 0 };

}  // namespace moldau::base
