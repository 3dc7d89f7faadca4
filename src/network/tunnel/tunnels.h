// Tunnels are a loop's tunnels to the brokers of its cluster: one to each, dialled when the first
// stream needs it, and again when it has ended. One loop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/ids.h"
#include "peers/broker_channels.h"
#include "rt/scope.h"
#include "tunnel/tunnel.h"

namespace moldau::tunnel {

// Until so long after a tunnel was dialled, its end is that of new streams, too.
inline constexpr base::Duration kRedialPause = std::chrono::milliseconds(100);
// A broker that shuts down is fenced first, and then responds to what it has been sent.
inline constexpr base::Duration kFencedTunnelTime = std::chrono::seconds(1);

class Tunnels {
 public:
  Tunnels(rt::Loop& loop, broker::BrokerChannels& brokers);

  // It is called for each new tunnel before that runs.
  void on_new_tunnel(std::function<void(Tunnel&)> prepare) { prepare_ = std::move(prepare); }

  // Never null, and at once: frames wait in the stream until the tunnel is open. The stream ends
  // when the tunnel cannot be opened.
  [[nodiscard]] StreamPtr open(base::BrokerId to, const Opening& opening);
  // Dials, unless there is a tunnel.
  void warm(base::BrokerId to);
  // What the broker serves on its inter-broker listener; null while no tunnel to it is open.
  [[nodiscard]] const wire::ApiVersionsResponse* versions_of(base::BrokerId broker) const;
  [[nodiscard]] const TunnelStats& stats() const { return stats_; }

  // Ends all streams, and those that are opened later.
  rt::Task<> stop();

 private:
  struct Peer {
    std::shared_ptr<Tunnel> tunnel;
    std::optional<broker::Peer> target;  // of the tunnel
    std::optional<wire::ApiVersionsResponse> versions;
    base::Instant dialled;
    std::shared_ptr<rt::StopSource> dialling;
    std::string told;  // the last failure in the log
  };

  Tunnel& tunnel_to(base::BrokerId broker);
  rt::Task<> keep(std::shared_ptr<Tunnel> tunnel, Hello hello, broker::Peer target,
                  std::shared_ptr<rt::StopSource> dialling);
  void tell_failure(base::BrokerId broker, const Tunnel& tunnel);
  void brokers_changed();
  rt::Task<> end_if_outdated(base::BrokerId broker, std::shared_ptr<Tunnel> tunnel);
  static void end_tunnel(const Peer& peer, std::string_view why);
  [[nodiscard]] broker::PeerDialer& dialer();

  rt::Loop* loop_;
  broker::BrokerChannels* brokers_;
  std::unique_ptr<broker::PeerDialer> dialer_;
  std::function<void(Tunnel&)> prepare_;
  TunnelStats stats_;
  std::map<base::BrokerId, Peer> peers_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::tunnel
