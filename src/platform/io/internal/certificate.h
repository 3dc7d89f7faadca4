// What a certificate says, as text and times. Any thread.
#pragma once

#include <string>

#include "io/internal/openssl.h"
#include "rt/tls.h"

namespace moldau::io::internal {

// As Java's X500Principal.getName(): ACLs and mapping rules are written against that spelling.
[[nodiscard]] std::string java_name(const X509_NAME* name);
[[nodiscard]] rt::Certificate describe_certificate(const X509* certificate);
[[nodiscard]] bool is_valid_now(const X509* certificate);
// By names and key identifiers. Neither of the two asks whether the issuer was allowed to.
[[nodiscard]] bool may_have_signed(X509* issuer, X509* certificate);
[[nodiscard]] bool has_signed(X509* issuer, X509* certificate);

}  // namespace moldau::io::internal
