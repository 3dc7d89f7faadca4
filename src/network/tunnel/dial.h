// Opens the connection of a tunnel: connects and logs in as any client does, then asks the broker
// to turn the connection into a tunnel. One loop.
#pragma once

#include <expected>
#include <string>

#include "peers/peer_dialer.h"
#include "rt/task.h"
#include "tunnel/opening.h"

namespace moldau::tunnel {

struct Dialled {
  rt::ConnectionPtr connection;  // for Tunnel::run()
  Welcome welcome;
  wire::ApiVersionsResponse versions;
};

// The error is a clause.
[[nodiscard]] rt::Task<std::expected<Dialled, std::string>> dial(broker::PeerDialer* dialer,
                                                                 broker::Peer peer, Hello hello,
                                                                 rt::StopToken token);

}  // namespace moldau::tunnel
