// Whom a context trusts: OpenSSL's check of a chain, brought in line with Java's where either would
// take what the other refuses. Sources: PKIXValidator.java, EndEntityChecker.java. Any thread.
#pragma once

#include <string>

#include "io/internal/key_store.h"
#include "io/internal/tls_context.h"

namespace moldau::io::internal {

void trust_certificates(OpenSslContext::State& state, const KeyStore& store);
void trust_system(OpenSslContext::State& state);

// For a verify callback: why the peer's chain is refused. Empty while it is not.
[[nodiscard]] std::string objection_to(X509_STORE_CTX* check, bool accepted,
                                       const OpenSslContext::State& state);

}  // namespace moldau::io::internal
