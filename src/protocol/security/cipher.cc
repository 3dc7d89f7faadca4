#include "security/cipher.h"

#include <memory>

#include <openssl/evp.h>

#include "base/assert.h"

namespace moldau::security {
namespace {

constexpr std::size_t kCipherTagBytes = 16;

const unsigned char* cipher_input(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.empty() ? "" : text.data());
}

// Encryption writes `tag`. Decryption checks it, and yields nothing when it is wrong.
std::optional<std::string> run_gcm(bool encrypts, const base::Secret& key, std::string_view nonce,
                                   std::string_view context, std::string_view text,
                                   std::string& tag) {
  ASSERT(key.reveal().size() == kCipherKeyBytes && nonce.size() == kCipherNonceBytes);
  const std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)> state(EVP_CIPHER_CTX_new(),
                                                                              &EVP_CIPHER_CTX_free);
  std::string result(text.size(), '\0');
  auto* out = reinterpret_cast<unsigned char*>(result.data());
  int count = 0;
  const auto add = [&](unsigned char* into, std::string_view bytes) {
    return EVP_CipherUpdate(state.get(), into, &count, cipher_input(bytes),
                            static_cast<int>(bytes.size())) == 1;
  };
  const auto move_tag = [&](int direction) {
    return EVP_CIPHER_CTX_ctrl(state.get(), direction, kCipherTagBytes, tag.data()) == 1;
  };
  const bool done =
      state != nullptr &&
      EVP_CipherInit_ex(state.get(), EVP_aes_256_gcm(), nullptr, cipher_input(key.reveal()),
                        cipher_input(nonce), encrypts ? 1 : 0) == 1 &&
      add(nullptr, context) && add(out, text) && (encrypts || move_tag(EVP_CTRL_GCM_SET_TAG)) &&
      EVP_CipherFinal_ex(state.get(), out + result.size(), &count) == 1 &&
      (!encrypts || move_tag(EVP_CTRL_GCM_GET_TAG));
  return done ? std::optional(std::move(result)) : std::nullopt;
}

}  // namespace

std::string encrypt(const base::Secret& key, std::string_view nonce, std::string_view context,
                    const base::Secret& text) {
  std::string tag(kCipherTagBytes, '\0');
  const auto encrypted = run_gcm(true, key, nonce, context, text.reveal(), tag);
  ASSERT(encrypted.has_value());
  return std::string(nonce) + *encrypted + tag;
}

std::optional<base::Secret> decrypt(const base::Secret& key, std::string_view context,
                                    std::string_view encrypted) {
  if (encrypted.size() < kCipherNonceBytes + kCipherTagBytes) return std::nullopt;
  std::string tag(encrypted.substr(encrypted.size() - kCipherTagBytes));
  encrypted.remove_suffix(kCipherTagBytes);
  return run_gcm(false, key, encrypted.substr(0, kCipherNonceBytes), context,
                 encrypted.substr(kCipherNonceBytes), tag);
}

}  // namespace moldau::security
