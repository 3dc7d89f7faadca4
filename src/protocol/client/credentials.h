// The sources of a client's credentials: TLS stores, a file with a secret, an identity provider.
// Any loop.
#pragma once

#include <expected>
#include <string>

#include "base/secret.h"
#include "rt/credential.h"
#include "rt/tls.h"
#include "security/sasl_login.h"

namespace moldau::client {

using HeldTls = rt::Credential<rt::TlsContextRef>;
using HeldSecret = rt::Credential<base::Secret>;

inline constexpr const char* kTokenKind = "token";
inline constexpr const char* kPasswordKind = "password";

// Wraps a TLS context in a Lease. The lease ends when the first certificate of the context's own
// chain expires, or when the last of those that it trusts does.
[[nodiscard]] rt::Lease<rt::TlsContextRef> lease_of(rt::TlsContextRef context);
// Makes a credential of TLS settings. Key and trust stores that are files are read again after
// `fresh_for`. `first`, if not null, is a context that was already made from `settings`.
[[nodiscard]] HeldTls hold_tls(std::string holder, rt::TlsSettings settings,
                               base::Duration fresh_for, rt::TlsContextRef first = nullptr);
// Returns the current TLS context, even an expired one: the peer's rejection then names the
// certificate.
rt::Task<std::expected<rt::TlsContextRef, std::string>> current_tls(rt::Loop* loop, HeldTls held,
                                                                    rt::StopToken token);

// Makes a credential of the secret `first`. If `path` is not empty, the first line of that file
// replaces `first` at each use.
[[nodiscard]] HeldSecret hold_secret(rt::CredentialTerms terms, base::Secret first,
                                     std::string path);
// Like hold_secret(), for the token or the password of a SASL login.
[[nodiscard]] HeldSecret hold_secret_of(const security::SaslLogin& login, std::string holder,
                                        std::string path);

}  // namespace moldau::client
