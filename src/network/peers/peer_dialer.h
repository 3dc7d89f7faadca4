// PeerDialer is the one way to connect to another node. It applies the timeouts of its purpose, and
// names the cluster and node that it means to reach (KIP-1242), so that another node turns it away.
// One loop.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "client/channel.h"
#include "peers/peer.h"
#include "peers/peer_timeouts.h"
#include "rt/task.h"

namespace moldau::broker {

// What a node brings to its connections on one kind of listener.
struct PeerSettings {
  base::BrokerId self = base::kNoBroker;
  std::string cluster_id;
  client::ChannelSecurity security = {};
  PeerLimits limits = {};
};
[[nodiscard]] PeerSettings peer_settings(const config::BrokerConfig& config, std::string cluster_id,
                                         client::ChannelSecurity security);

// For parts that are built before the node knows its cluster and credentials.
using PeerSettingsSource = std::function<PeerSettings()>;

struct PeerOptions {
  PeerPurpose purpose = PeerPurpose::kHeartbeat;
  PeerSettings settings = {};
};

class PeerDialer {
 public:
  PeerDialer(rt::Loop& loop, PeerOptions options);

  // The error has the code REBOOTSTRAP_REQUIRED when another node listens there; that is logged.
  rt::Task<client::Channel::Connected> connect(Peer peer, rt::StopToken token = {});
  // Closes a channel on which the peer keeps denying its role (role_denial.h), and logs that.
  void drop_denied(const Peer& peer, client::Channel& channel);

  [[nodiscard]] const PeerOptions& options() const { return options_; }
  [[nodiscard]] PeerTimeouts timeouts() const;
  void set_session_timeout(base::Duration timeout) { options_.settings.limits.session = timeout; }
  // The next peer is not to blame for the slowness of the last.
  void reset_timeout() { connect_timeout_ = {}; }

 private:
  using LogTimes = std::map<base::BrokerId, base::Instant>;

  [[nodiscard]] std::string client_id() const;
  [[nodiscard]] bool may_log(LogTimes& times, base::BrokerId peer);

  rt::Loop* loop_;
  PeerOptions options_;
  GrowingTimeout connect_timeout_;
  LogTimes mismatch_logged_;
  LogTimes denial_logged_;
};

}  // namespace moldau::broker
