// A set of salted hashes, by which a node recognizes keys that it is not told. Rarely it takes
// another key for one of them. Pure; any loop.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/endian.h"
#include "base/sip_hash.h"
#include "base/uuid.h"

namespace moldau::base {

class KeyHashes {
 public:
  static constexpr std::size_t kBytes = sizeof(std::uint64_t);

  // Appends the hash of `key` to `encoded`. Requests have this form, so it is frozen.
  static void append(const Uuid& salt, Bytes key, std::string& encoded) {
    std::array<std::byte, kBytes> hash{};
    store_be<std::uint64_t>(hash.data(), hash_of(salt, key));
    encoded += as_text(hash);
  }

  KeyHashes(const Uuid& salt, Bytes encoded) : salt_(salt) {
    for (std::size_t at = 0; at + kBytes <= encoded.size(); at += kBytes) {
      hashes_.push_back(load_be<std::uint64_t>(encoded.data() + at));
    }
    std::ranges::sort(hashes_);
  }

  [[nodiscard]] bool contains(Bytes key) const {
    return std::ranges::binary_search(hashes_, hash_of(salt_, key));
  }

 private:
  static std::uint64_t hash_of(const Uuid& salt, Bytes key) {
    return sip_hash_low({.low = salt.lsb, .high = salt.msb}, key);
  }

  Uuid salt_;
  std::vector<std::uint64_t> hashes_;
};

}  // namespace moldau::base
