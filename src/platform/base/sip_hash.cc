#include "base/sip_hash.h"

#include <bit>

#include "base/endian.h"

namespace moldau::base {

namespace {

struct SipState {
  std::uint64_t v0;
  std::uint64_t v1;
  std::uint64_t v2;
  std::uint64_t v3;

  void rounds(int count) {
    for (int i = 0; i < count; ++i) {
      v0 += v1;
      v1 = std::rotl(v1, 13) ^ v0;
      v0 = std::rotl(v0, 32);
      v2 += v3;
      v3 = std::rotl(v3, 16) ^ v2;
      v0 += v3;
      v3 = std::rotl(v3, 21) ^ v0;
      v2 += v1;
      v1 = std::rotl(v1, 17) ^ v2;
      v2 = std::rotl(v2, 32);
    }
  }
  void add(std::uint64_t word) {
    v3 ^= word;
    rounds(2);
    v0 ^= word;
  }
  [[nodiscard]] std::uint64_t result() const { return v0 ^ v1 ^ v2 ^ v3; }
};

std::uint64_t load_word(Bytes bytes) { return std::byteswap(load_be<std::uint64_t>(bytes.data())); }

// The state whose result is the low half.
[[gnu::always_inline]] inline SipState absorb(const SipKey& key, Bytes bytes) {
  SipState state{.v0 = key.low ^ 0x736f6d6570736575ULL,
                 .v1 = key.high ^ 0x646f72616e646f6dULL ^ 0xEE,
                 .v2 = key.low ^ 0x6c7967656e657261ULL,
                 .v3 = key.high ^ 0x7465646279746573ULL};
  Bytes rest = bytes;
  for (; rest.size() >= 8; rest = rest.subspan(8)) state.add(load_word(rest));
  // The length's lowest byte is the last word's highest.
  std::uint64_t last = std::uint64_t{bytes.size()} << 56;
  if (bytes.size() < 8) {
    for (std::size_t i = 0; i < rest.size(); ++i) {
      last |= std::to_integer<std::uint64_t>(rest[i]) << (8 * i);
    }
  } else if (!rest.empty()) {
    last |= load_word(bytes.last(8)) >> (64 - (8 * rest.size()));
  }
  state.add(last);
  state.v2 ^= 0xEE;
  state.rounds(4);
  return state;
}

}  // namespace

std::uint64_t sip_hash_low(const SipKey& key, Bytes bytes) { return absorb(key, bytes).result(); }

Hash128 sip_hash(const SipKey& key, Bytes bytes) {
  SipState state = absorb(key, bytes);
  Hash128 hash{.low = state.result()};
  state.v1 ^= 0xDD;
  state.rounds(4);
  hash.high = state.result();
  return hash;
}

}  // namespace moldau::base
