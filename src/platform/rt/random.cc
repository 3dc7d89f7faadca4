#include "rt/random.h"

#include <array>
#include <cstddef>
#include <cstdint>

#include "base/endian.h"

namespace moldau::rt {

base::Uuid random_secret(Loop& loop) {
  std::array<std::byte, 2 * sizeof(std::uint64_t)> bytes{};
  loop.fill_random(bytes);
  return {.msb = base::load_be<std::uint64_t>(bytes.data()),
          .lsb = base::load_be<std::uint64_t>(bytes.data() + sizeof(std::uint64_t))};
}

base::Uuid random_uuid(Loop& loop) {
  for (;;) {
    base::Uuid id = random_secret(loop);
    id.msb = (id.msb & ~0xF000ULL) | 0x4000ULL;
    id.lsb = (id.lsb & 0x3FFFFFFFFFFFFFFFULL) | 0x8000000000000000ULL;
    if (id.to_string().front() != '-') return id;  // As Kafka's, for command lines.
  }
}

base::SipKey random_key(Loop& loop) {
  const base::Uuid bits = random_secret(loop);
  return {.low = bits.msb, .high = bits.lsb};
}

}  // namespace moldau::rt
