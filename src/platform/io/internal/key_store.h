// Reads keys and certificates from the three forms that Kafka's users keep them in: PEM, PKCS12 and
// Java's JKS. The content tells the form, as in Java, which reads PKCS12 as "JKS" too. Errors are
// clauses that follow the store's name, and never have a secret. Slow: not on a loop.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "io/internal/openssl.h"

namespace moldau::io::internal {

struct KeyStore {
  std::vector<OwnedKey> keys;
  std::vector<OwnedCertificate> certificates;  // of all entries, in the store's order
};

struct StoreAccess {
  std::optional<std::string> password;
  std::optional<std::string> key_password;  // nothing: `password`
  bool wants_keys = true;                   // a trust store's are not opened
};

using StoreResult = std::expected<KeyStore, std::string>;

[[nodiscard]] StoreResult read_key_store(std::string_view content, const StoreAccess& access);

// The parts of it.
[[nodiscard]] StoreResult read_jks(std::string_view content, const StoreAccess& access);
[[nodiscard]] StoreResult read_pkcs12(std::string_view content, const StoreAccess& access);
inline constexpr std::string_view kWrongStorePassword =
    "the password is wrong, or the store is damaged";
inline constexpr std::string_view kWrongKeyPassword =
    "its private key is encrypted, and the key's password (ssl.key.password) is missing or wrong";

}  // namespace moldau::io::internal
