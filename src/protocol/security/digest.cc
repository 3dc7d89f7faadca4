#include "security/digest.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "base/assert.h"
#include "security/md5.h"

namespace moldau::security {
namespace {

const EVP_MD* method_of(Digest digest) {
  return digest == Digest::kSha256 ? EVP_sha256() : EVP_sha512();
}
// OpenSSL gives a null pointer a meaning of its own.
const unsigned char* digest_input(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.empty() ? "" : text.data());
}
unsigned char* digest_output(std::string& text) {
  return reinterpret_cast<unsigned char*>(text.data());
}

}  // namespace

std::string digest_of(Digest digest, std::string_view data) {
  std::string out(digest_bytes(digest), '\0');
  const int done = EVP_Digest(digest_input(data), data.size(), digest_output(out), nullptr,
                              method_of(digest), nullptr);
  ASSERT(done == 1);
  return out;
}

std::string md5_of(std::string_view data) {
  std::string out(16, '\0');
  const int done =
      EVP_Digest(digest_input(data), data.size(), digest_output(out), nullptr, EVP_md5(), nullptr);
  ASSERT(done == 1);
  return out;
}

std::string hmac_of(Digest digest, std::string_view key, std::string_view data) {
  std::string out(digest_bytes(digest), '\0');
  const unsigned char* done =
      HMAC(method_of(digest), digest_input(key), static_cast<int>(key.size()), digest_input(data),
           data.size(), digest_output(out), nullptr);
  ASSERT(done != nullptr);
  return out;
}

std::string stretch_password(Digest digest, std::string_view password, std::string_view salt,
                             std::int32_t iterations) {
  ASSERT(iterations > 0);
  std::string out(digest_bytes(digest), '\0');
  const int done =
      PKCS5_PBKDF2_HMAC(password.empty() ? "" : password.data(), static_cast<int>(password.size()),
                        digest_input(salt), static_cast<int>(salt.size()), iterations,
                        method_of(digest), static_cast<int>(out.size()), digest_output(out));
  ASSERT(done == 1);
  return out;
}

// Their digests are compared, so that the length of the right one does not show either.
bool same_secret(std::string_view a, std::string_view b) {
  const std::string left = digest_of(Digest::kSha256, a);
  const std::string right = digest_of(Digest::kSha256, b);
  return CRYPTO_memcmp(left.data(), right.data(), left.size()) == 0;
}

}  // namespace moldau::security
