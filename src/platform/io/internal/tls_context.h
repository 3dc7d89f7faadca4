// rt::TlsContext by OpenSSL. The first one that is made initialises the library, so a node without
// TLS never does. Any thread.
#pragma once

#include <expected>
#include <memory>
#include <mutex>
#include <string>

#include <openssl/ssl.h>

#include "io/internal/openssl.h"
#include "rt/tls.h"

namespace moldau::io::internal {

class OpenSslContext final : public rt::TlsContext {
 public:
  struct State {
    Owned<SSL_CTX, SSL_CTX_free> context;
    rt::TlsRole role = rt::TlsRole::kClient;
    bool check_host = true;
    std::string no_trust;  // why it trusts nobody, and what to do; empty when it trusts somebody
    rt::TlsFacts facts;
  };

  explicit OpenSslContext(std::shared_ptr<const State> state) : state_(std::move(state)) {}

  [[nodiscard]] rt::TlsFacts facts() const override { return state()->facts; }
  void adopt(const rt::TlsContext& other) override;
  [[nodiscard]] std::shared_ptr<const State> state() const;

 private:
  mutable std::mutex mutex_;
  std::shared_ptr<const State> state_;
};

// The stores have their content. Slow: not on a loop.
[[nodiscard]] std::expected<rt::TlsContextRef, std::string> make_tls_context(
    const rt::TlsSettings& settings);

}  // namespace moldau::io::internal
