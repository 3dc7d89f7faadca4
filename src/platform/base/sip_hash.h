// SipHash-2-4 with a result of 128 bits: a hash under a secret, for keys that clients choose and
// that must not be made to collide. Source: https://github.com/veorq/SipHash (Aumasson, Bernstein).
// Pure; any loop.
#pragma once

#include <compare>
#include <cstdint>

#include "base/bytes.h"

namespace moldau::base {

struct SipKey {
  std::uint64_t low = 0;
  std::uint64_t high = 0;
};

struct Hash128 {
  std::uint64_t low = 0;
  std::uint64_t high = 0;

  friend constexpr bool operator==(const Hash128&, const Hash128&) = default;
};

[[nodiscard]] Hash128 sip_hash(const SipKey& key, Bytes bytes);
// Its `low`, which needs fewer rounds.
[[nodiscard]] std::uint64_t sip_hash_low(const SipKey& key, Bytes bytes);

}  // namespace moldau::base
