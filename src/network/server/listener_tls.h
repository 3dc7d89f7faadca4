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
  // A node opens some listeners before it has read what the cluster stores for them.
  enum class Start : std::uint8_t {
    kProvisional,  // `context` may still have the settings of the node's file
    kKept,
    kReplaced,  // the handshakes of that time were checked against other settings
  };
  std::atomic<Start> start = Start::kKept;
  // The cluster stores a check of clients that cannot be put in force, so nobody is let in.
  std::atomic<bool> shut = false;
  std::atomic<std::uint64_t> handshakes{0};
  std::atomic<std::uint64_t> failed_handshakes{0};
};

}  // namespace moldau::broker
