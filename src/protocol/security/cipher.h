// AES-256-GCM by OpenSSL, for secrets that are stored. Bytes are held in strings. Pure; any thread.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "base/secret.h"

namespace moldau::security {

inline constexpr std::size_t kCipherKeyBytes = 32;
inline constexpr std::size_t kCipherNonceBytes = 12;

// The nonce, the encrypted text and the tag. The nonce must be random. `context` is not stored, and
// only the same context decrypts the result.
[[nodiscard]] std::string encrypt(const base::Secret& key, std::string_view nonce,
                                  std::string_view context, const base::Secret& text);
// Nothing when the key or the context is another, or a byte was changed.
[[nodiscard]] std::optional<base::Secret> decrypt(const base::Secret& key, std::string_view context,
                                                  std::string_view encrypted);

}  // namespace moldau::security
