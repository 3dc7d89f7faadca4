// Decrypter opens what a password protects in a PKCS12 store or an encrypted PKCS8 key. A file says
// itself how many rounds its password takes, so one Decrypter does only so many for a store. Errors
// are clauses that follow the store's name. Slow: not on a loop.
#pragma once

#include <cstdint>
#include <expected>
#include <string>

#include "io/internal/openssl.h"

namespace moldau::io::internal {

class Decrypter {
 public:
  explicit Decrypter(std::uint64_t rounds_max) : rounds_max_(rounds_max) {}

  // Multiplied with each other, the factors are the rounds of one derivation. Null stands for 1.
  [[nodiscard]] std::expected<void, std::string> spend(
      std::initializer_list<const ASN1_INTEGER*> factors);
  // A wrong password is no error: it yields nothing, or bytes without a sense.
  [[nodiscard]] std::expected<std::string, std::string> decrypt(const X509_ALGOR& algorithm,
                                                                const ASN1_OCTET_STRING& hidden,
                                                                const std::string& password);
  // Null when the password does not open it.
  [[nodiscard]] std::expected<OwnedKey, std::string> open_key(const X509_SIG& wrapped,
                                                              const std::string& password);

 private:
  [[nodiscard]] std::expected<std::string, std::string> decrypt_pbes2(const X509_ALGOR& algorithm,
                                                                      std::string_view hidden,
                                                                      const std::string& password);

  std::uint64_t rounds_max_;
  std::uint64_t rounds_ = 0;
};

[[nodiscard]] std::string unknown_cipher(std::string_view name);

}  // namespace moldau::io::internal
