// Reads keys and certificates from the three forms that Kafka's users keep them in: PEM, PKCS12 and
// Java's JKS. The content tells the form, as in Java, which reads PKCS12 as "JKS" too. Errors are
// clauses that follow the store's name, and never have a secret. Slow: not on a loop.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "io/internal/openssl.h"

namespace moldau::io::internal {

struct KeyEntry {
  OwnedKey key;
  std::vector<OwnedCertificate> chain;  // as far as the store says which belong to the key
  bool chain_is_whole = false;          // else the issuers are to be looked for, as in PKCS12
};

struct KeyStore {
  std::vector<KeyEntry> keys;
  // Of all entries, in the store's order. Of a trust store only those that Java trusts.
  std::vector<OwnedCertificate> certificates;
  // A trust store has only keys with their chains, of which it trusts the first certificates.
  bool leaves_issuers_out = false;
};

struct StoreAccess {
  std::optional<std::string> password;
  std::optional<std::string> key_password;  // nothing: `password`
  bool wants_keys = true;                   // a trust store's are not opened
  std::uint64_t rounds_max = 20'000'000;    // of all passwords; Java takes 5 million for each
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
