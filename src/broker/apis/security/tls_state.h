// What a node tells of the TLS of one listener, for metrics and health. Values; any loop.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "base/time.h"

namespace moldau::broker {

// From then on the log, the metrics and `moldau check` warn.
inline constexpr std::chrono::days kCertificateNotice{30};

struct TlsState {
  std::string listener;
  std::string subject;  // of the certificate of its chain that ends first
  base::Timestamp valid_until = base::kNoTimestamp;
  // The last end among the trusted certificates; none without a trust store.
  base::Timestamp trust_valid_until = base::kNoTimestamp;
  std::string reload_failure;  // why newer stores are not in use; empty when they are
  std::uint64_t handshakes = 0;
  std::uint64_t failed_handshakes = 0;
};

}  // namespace moldau::broker
