// JKS and PEM stores, and the names in their certificates. PKCS12 is left to OpenSSL's own fuzzers:
// such a file says itself how many million rounds its password takes.
#include <cstdint>
#include <string_view>

#include "io/internal/certificate.h"
#include "io/internal/key_store.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace moldau::io::internal;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  // Without the store's password its sum is not checked, so changed bytes get through.
  const bool is_jks = input.starts_with("\xFE\xED\xFE\xED");
  if (!is_jks && (!input.contains("-----BEGIN ") || input.contains("ENCRYPTED"))) return 0;
  const auto store = read_key_store(input, {.password = {}, .key_password = "secret"});
  if (!store) return 0;
  for (const OwnedCertificate& certificate : store->certificates) {
    static_cast<void>(describe_certificate(certificate.get()));
  }
  return 0;
}
