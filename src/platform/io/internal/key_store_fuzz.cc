// PEM, DER, PKCS12 and JKS as key stores and as trust stores, the chains of their keys, and the
// names in their certificates. The seeds have the password "secret" and few rounds. Those of PKCS12
// have no MAC but one, and ciphers under which a changed byte spoils little else.
#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include <openssl/sha.h>

#include "base/assert.h"
#include "io/internal/certificate.h"
#include "io/internal/key_chain.h"
#include "io/internal/key_store.h"

namespace moldau::io::internal {
namespace {

// With the sum that fits what the fuzzer has made of it.
std::string sealed_jks(std::string_view input) {
  using namespace std::string_literals;
  const std::string body(input.substr(0, input.size() - SHA_DIGEST_LENGTH));
  const std::string summed = "\0s\0e\0c\0r\0e\0tMighty Aphrodite"s + body;
  std::array<unsigned char, SHA_DIGEST_LENGTH> sum{};
  SHA1(unsigned_data(summed), summed.size(), sum.data());
  return body + std::string(sum.begin(), sum.end());
}

void read_and_use(std::string_view content, StoreAccess access) {
  access.rounds_max = 100;
  const auto store = read_key_store(content, access);
  if (!store) {
    ASSERT(!store.error().empty());
    return;
  }
  ASSERT(access.wants_keys || store->keys.empty());
  for (const OwnedCertificate& certificate : store->certificates) {
    static_cast<void>(describe_certificate(certificate.get()));
  }
  for (const KeyEntry& entry : store->keys) {
    const std::vector<X509*> chain = chain_of(entry, *store);
    ASSERT(chain.empty() || X509_check_private_key(chain.front(), entry.key.get()) == 1);
  }
  ERR_clear_error();
}

}  // namespace
}  // namespace moldau::io::internal

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace moldau::io::internal;
  std::string input(reinterpret_cast<const char*>(data), size);
  if (input.starts_with("\xFE\xED\xFE\xED") && size > SHA_DIGEST_LENGTH) input = sealed_jks(input);
  read_and_use(input, {.password = "secret", .key_password = {}});
  read_and_use(input, {.password = "secret", .key_password = {}, .wants_keys = false});
  // Without the store's password neither a sum nor a MAC is checked.
  read_and_use(input, {.password = {}, .key_password = "secret"});
  return 0;
}
