// Turns a channel into the connection of a tunnel.
#include "tunnel/dial.h"

#include <utility>

namespace moldau::tunnel {

rt::Task<std::expected<Dialled, std::string>> dial(broker::PeerDialer* dialer, broker::Peer peer,
                                                   Hello hello, rt::StopToken token) {
  auto channel = co_await dialer->connect(peer, token);
  if (!channel) co_return std::unexpected(std::move(channel).error().message);
  wire::ApiVersionsResponse versions = (*channel)->api_versions();
  auto handed =
      co_await (*channel)->hand_over(kTunnelApiKey, kTunnelVersion, encoded(hello), token);
  const std::string who = peer.endpoint.to_string();
  if (!handed) {
    co_return std::unexpected(who + " did not open a link (" + handed.error().message +
                              "); it is not a Moldau node, or one too old for links");
  }
  auto welcome = welcome_of(handed->response);
  if (!welcome) co_return std::unexpected(who + " sent a malformed response to a link request");
  if (!welcome->refusal.empty()) {
    co_return std::unexpected(who + " refuses the link: " + welcome->refusal);
  }
  co_return Dialled{.connection = std::move(handed->connection),
                    .welcome = std::move(*welcome),
                    .versions = std::move(versions)};
}

}  // namespace moldau::tunnel
