// ListenerTls is the TLS of one listener, which its servers on all loops share. Any loop.
#pragma once

#include <atomic>
#include <cstdint>

#include "rt/tls.h"
#include "security/principal_rules.h"

namespace moldau::broker {

struct ListenerTls {
  // Every door that makes a principal of a certificate asks here. Sets `principal` or `nameless`,
  // and neither for a peer without a certificate.
  void name(rt::TlsPeer& peer) const;

  rt::TlsContextRef context;  // new certificates are put into it
  security::PrincipalRules principal_rules;
  std::atomic<std::uint64_t> handshakes{0};
  std::atomic<std::uint64_t> failed_handshakes{0};
};

}  // namespace moldau::broker
