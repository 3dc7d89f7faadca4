// Owners of OpenSSL's objects, and its errors as text. Any thread.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/x509.h>

#include "base/assert.h"

namespace moldau::io::internal {

template <auto Free>
struct FreedBy {
  template <class T>
  void operator()(T* object) const {
    Free(object);
  }
};
template <class T, auto Free>
using Owned = std::unique_ptr<T, FreedBy<Free>>;

using OwnedCertificate = Owned<X509, X509_free>;
using OwnedKey = Owned<EVP_PKEY, EVP_PKEY_free>;
using OwnedBio = Owned<BIO, BIO_free>;

[[nodiscard]] inline const unsigned char* unsigned_data(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

[[nodiscard]] inline std::string_view text_of(const unsigned char* data, int size) {
  return {reinterpret_cast<const char*>(data), static_cast<std::size_t>(size < 0 ? 0 : size)};
}

[[nodiscard]] inline std::string_view text_of(const ASN1_STRING* string) {
  return text_of(ASN1_STRING_get0_data(string), ASN1_STRING_length(string));
}

[[nodiscard]] inline OwnedCertificate share_certificate(X509* certificate) {
  X509_up_ref(certificate);
  return OwnedCertificate(certificate);
}

// The bytes outlive it.
[[nodiscard]] inline OwnedBio reading_bio(std::string_view bytes) {
  OwnedBio bio(BIO_new_mem_buf(bytes.empty() ? "" : bytes.data(), static_cast<int>(bytes.size())));
  ASSERT(bio != nullptr);
  return bio;
}

// The oldest error of this thread; empties its queue.
[[nodiscard]] inline std::string take_openssl_error() {
  const char* reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();
  return reason == nullptr ? "OpenSSL gives no reason" : reason;
}

}  // namespace moldau::io::internal
