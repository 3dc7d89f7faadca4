// The table of timeouts. docs/internals/connections.md shows it with the default settings.
#include "peers/peer_timeouts.h"

#include <algorithm>
#include <utility>

#include "config/broker_config.h"

namespace moldau::broker {
namespace {

using namespace std::chrono_literals;

// Linux repeats a lost SYN after one second.
constexpr base::Duration kConnectFirst = 2s;
// In place of a timeout that is set to zero.
constexpr base::Duration kSilenceWithoutLimit = 10min;
constexpr int kDoublingsMax = 16;

}  // namespace

PeerLimits peer_limits(const config::BrokerConfig& config) {
  return {.connection_setup = config.network.connection_setup_timeout,
          .request = config.network.request_timeout,
          .replica_socket = config.replication.socket_timeout,
          .fetch_wait = config.replication.fetch_wait_max,
          .quorum_request = config.quorum.request_timeout,
          .session = config.controller.broker_session_timeout,
          .replica_receive_buffer_bytes = config.replication.receive_buffer_bytes};
}

PeerTimeouts peer_timeouts(PeerPurpose purpose, const PeerLimits& limits) {
  const auto growing = [&limits](base::Duration first, base::Duration max) {
    return PeerTimeouts{.connect = {std::min(first, kConnectFirst), limits.connection_setup},
                        .silence = {first, max > 0s ? max : kSilenceWithoutLimit}};
  };
  const auto fixed = [](base::Duration time) {
    return PeerTimeouts{.connect = {time, time}, .silence = {time, time}};
  };
  switch (purpose) {
    case PeerPurpose::kHeartbeat:
      // A second attempt must fit into the session, and a broker shall be back soon after a cut.
      return growing(std::clamp<base::Duration>(limits.session / 3, 100ms, 5s),
                     std::min(limits.request, std::max<base::Duration>(3 * limits.session, 9s)));
    case PeerPurpose::kAlterPartition:
    case PeerPurpose::kAssignment:
    case PeerPurpose::kAudit:
      return growing(3s, limits.request);
    case PeerPurpose::kForwarding:  // PeerChannel gives a client's change the maximum at once.
      return growing(6s, limits.request);
    case PeerPurpose::kFetch:
      return growing(limits.fetch_wait + 2s, limits.replica_socket);
    case PeerPurpose::kTransaction:  // The peer may wait until a dead follower is fenced.
      return growing(5s, limits.replica_socket);
    case PeerPurpose::kRelay:  // As long as an open tunnel may be silent.
      return fixed(6s);
    case PeerPurpose::kQuorum:  // Raft gives the request up after this time.
      return fixed(limits.quorum_request);
    case PeerPurpose::kQuorumCheck:  // Nodes that start together each wait this long.
      return fixed(400ms);
    case PeerPurpose::kMetrics:  // A broker that does not respond delays a scrape by so much.
      return fixed(2s);
  }
  std::unreachable();
}

base::Duration GrowingTimeout::at(base::Instant now, TimeoutRange range) const {
  base::Duration timeout = range.first;
  const int doublings = now < raised_until_ ? doublings_ : 0;
  for (int i = 0; i < doublings && timeout < range.max; ++i) timeout *= 2;
  return std::min(timeout, range.max);
}

void GrowingTimeout::expired(base::Instant began, base::Instant now) {
  doublings_ = began < raised_until_ ? std::min(doublings_ + 1, kDoublingsMax) : 1;
  raised_until_ = now + kHold;
}

void GrowingTimeout::succeeded(base::Instant began, base::Instant now, TimeoutRange range) {
  if (began < raised_until_ && now - began >= range.first) raised_until_ = now + kHold;
}

}  // namespace moldau::broker
