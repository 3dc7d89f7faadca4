// Turns a channel into the connection of a tunnel.
#include "tunnel/dial.h"

#include <algorithm>
#include <utility>

namespace moldau::tunnel {
namespace {

// Apache Kafka logs an error for a request that it does not know.
bool lists_ours(const wire::ApiVersionsResponse& versions) {
  return std::ranges::any_of(versions.api_keys,
                             [](const auto& api) { return api.api_key >= kTunnelApiKey; }) ||
         std::ranges::any_of(versions.supported_features,
                             [](const auto& each) { return each.name.starts_with("moldau."); });
}

}  // namespace

rt::Task<std::expected<Dialled, std::string>> dial(broker::PeerDialer* dialer, broker::Peer peer,
                                                   Hello hello, rt::StopToken token) {
  auto channel = co_await dialer->connect(peer, token);
  if (!channel) co_return std::unexpected(std::move(channel).error().message);
  wire::ApiVersionsResponse versions = (*channel)->api_versions();
  const std::string who = peer.endpoint.to_string();
  if (!lists_ours(versions)) {
    co_await (*channel)->close_and_join();
    co_return std::unexpected(who + " is not a Moldau node");
  }
  auto handed =
      co_await (*channel)->hand_over(kTunnelApiKey, kTunnelVersion, encoded(hello), token);
  if (!handed) {
    co_return std::unexpected(who + " did not open a link (" + handed.error().message + ")");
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
