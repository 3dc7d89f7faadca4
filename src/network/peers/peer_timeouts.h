// How long a node waits for another one, by the purpose of the connection. Pure; any loop.
#pragma once

#include <chrono>
#include <cstdint>

#include "base/time.h"

namespace moldau::config {
struct BrokerConfig;
}

namespace moldau::broker {

enum class PeerPurpose : std::uint8_t {
  kHeartbeat,  // and registration
  kAlterPartition,
  kAssignment,  // of producer ids, and of replicas to directories
  kForwarding,
  kFetch,
  kTransaction,  // markers and verifications
  kAudit,
  kRelay,  // until the tunnel is open; then it sends its own pings
  kQuorum,
  kQuorumCheck,
  kMetrics,
};

// The settings that connections derive from. An edge has none, and takes these defaults.
struct PeerLimits {
  base::Duration connection_setup = std::chrono::seconds(10);
  base::Duration request = std::chrono::seconds(30);
  base::Duration replica_socket = std::chrono::seconds(30);
  base::Duration fetch_wait = std::chrono::milliseconds(500);
  base::Duration quorum_request = std::chrono::milliseconds(1500);
  base::Duration session = std::chrono::seconds(3);
  std::int32_t replica_receive_buffer_bytes = -1;
};
[[nodiscard]] PeerLimits peer_limits(const config::BrokerConfig& config);

struct TimeoutRange {
  base::Duration first{};
  base::Duration max{};  // also bounds `first`
};

struct PeerTimeouts {
  TimeoutRange connect;  // for each of: lookup and TCP, TLS
  TimeoutRange silence;  // without a byte from the peer, while a response is due
};
[[nodiscard]] PeerTimeouts peer_timeouts(PeerPurpose purpose, const PeerLimits& limits);

// A silent connection and a slow peer look alike. So the first timeout is short, and each one that
// expires doubles the next, until the peer has not been slow for kHold.
class GrowingTimeout {
 public:
  static constexpr base::Duration kHold = std::chrono::seconds(10);

  // For an attempt that begins now.
  [[nodiscard]] base::Duration at(base::Instant now, TimeoutRange range) const;
  void expired(base::Instant began, base::Instant now);
  void succeeded(base::Instant began, base::Instant now, TimeoutRange range);

 private:
  int doublings_ = 0;
  base::Instant raised_until_{};
};

}  // namespace moldau::broker
