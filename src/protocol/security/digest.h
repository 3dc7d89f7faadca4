// Hashes, HMACs and password hashing by OpenSSL, which sets itself up at the first call. Bytes are
// held in strings. Pure; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace moldau::security {

enum class Digest : std::uint8_t { kSha256, kSha512 };

[[nodiscard]] constexpr std::size_t digest_bytes(Digest digest) {
  return digest == Digest::kSha256 ? 32 : 64;
}
[[nodiscard]] std::string digest_of(Digest digest, std::string_view data);
[[nodiscard]] std::string hmac_of(Digest digest, std::string_view key, std::string_view data);
// PBKDF2. It takes milliseconds: never call it on a loop that serves others.
[[nodiscard]] std::string stretch_password(Digest digest, std::string_view password,
                                           std::string_view salt, std::int32_t iterations);
// The time that it takes does not depend on where the two differ.
[[nodiscard]] bool same_secret(std::string_view a, std::string_view b);

}  // namespace moldau::security
