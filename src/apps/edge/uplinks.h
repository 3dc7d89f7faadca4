// Uplinks are an edge's tunnels to its cluster. Each is dialled again when it ends, at the next of
// the servers. New clients get the first tunnel until that has its share of them: each tunnel has a
// ring of its own, so consumers save bytes only while they share one. The others stay warm. One
// loop.
#pragma once

#include <chrono>
#include <cstdint>
#include <expected>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "client/channel.h"
#include "edge/edge_settings.h"
#include "rt/scope.h"
#include "server/edge_users.h"
#include "server/login_settings.h"
#include "tunnel/tunnel.h"

namespace moldau::edge {

// A stream's window has to last for a long round trip.
inline constexpr std::uint32_t kUplinkWindowBytes = tunnel::kWindowBytesMax;
inline constexpr base::Duration kRedialPauseMin = std::chrono::milliseconds(100);
inline constexpr base::Duration kRedialPauseMax = std::chrono::seconds(2);
// How often the cluster is asked for its API versions and features.
inline constexpr base::Duration kVersionsInterval = std::chrono::seconds(10);

class Uplinks {
 public:
  // The settings outlive it.
  Uplinks(rt::Loop& loop, const UplinkSettings& settings);

  // Begins to dial. The error is a sentence about the settings.
  rt::Task<std::expected<void, std::string>> start(broker::EdgeUsers users);
  rt::Task<> stop();

  // For a new stream; null when no tunnel is open. Valid until the next await.
  [[nodiscard]] tunnel::Tunnel* choose();
  // Its broker hands clients back: other tunnels come first from now on. It may be gone.
  void put_last(const tunnel::Tunnel* tunnel);
  [[nodiscard]] bool ready() const { return open_tunnels() > 0; }
  [[nodiscard]] std::size_t open_tunnels() const;
  // Why the last tunnel has ended or did not open.
  [[nodiscard]] const std::string& trouble() const { return trouble_; }
  // What the cluster serves; it stays when the tunnels end.
  [[nodiscard]] const wire::ApiVersionsResponse& versions() const { return versions_; }
  [[nodiscard]] const std::string& cluster_id() const { return cluster_id_; }
  // Moves when a broker tells of changed logins, and when one can no longer tell.
  [[nodiscard]] std::uint64_t logins_version() const { return logins_version_; }
  // False once the broker has closed the stream on which it tells of changed logins.
  [[nodiscard]] bool hears_of_logins(const tunnel::Tunnel* tunnel) const {
    return telling_.contains(tunnel);
  }
  // The shortest of those that the brokers have told last.
  [[nodiscard]] const broker::SessionLimits& session_limits() const { return session_limits_; }

  [[nodiscard]] const tunnel::TunnelStats& stats() const { return stats_; }
  [[nodiscard]] std::uint64_t failures() const { return failures_; }
  [[nodiscard]] std::size_t cached_bytes() const;

  // Before start(): it is called before each tunnel runs.
  void on_new_tunnel(std::function<void(tunnel::Tunnel&)> prepare) {
    prepare_ = std::move(prepare);
  }

 private:
  rt::Task<std::expected<client::ChannelSecurity, std::string>> load_security();
  rt::Task<> keep(std::size_t server);
  // Yields why the tunnel has ended, or did not open.
  rt::Task<std::string> run_tunnel(rt::Endpoint server);
  rt::Task<> follow_versions(tunnel::Tunnel* tunnel, rt::StopToken token);
  rt::Task<> follow_logins(tunnel::Tunnel* tunnel);
  void take_session_limits(const tunnel::Welcome& welcome);

  rt::Loop* loop_;
  const UplinkSettings* settings_;
  client::ChannelSecurity security_;
  broker::EdgeUsers users_;
  base::Instant started_;
  std::string cluster_id_;
  wire::ApiVersionsResponse versions_;
  std::string trouble_ = "the first link is being dialled";
  tunnel::TunnelStats stats_;
  std::uint64_t failures_ = 0;
  std::uint64_t logins_version_ = 0;
  std::set<const tunnel::Tunnel*> telling_;
  std::map<base::BrokerId, broker::SessionLimits> limits_of_brokers_;
  broker::SessionLimits session_limits_;
  std::list<tunnel::Tunnel> tunnels_;  // in the order in which they are filled
  std::function<void(tunnel::Tunnel&)> prepare_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::edge
