// Gateway serves the connections of routed listeners on one loop: it gives each a session that
// routes its requests, keeps the tunnels that they share, and hands the connections back to the
// load balancer when this node should not be their entry. One for each loop, used only there.
#pragma once

#include <chrono>
#include <cstdint>
#include <list>
#include <memory>
#include <string_view>

#include "apis/routing.h"
#include "base/time.h"
#include "gateway/local_clients.h"
#include "gateway/newest_metadata.h"
#include "rt/scope.h"
#include "rt/sync.h"
#include "server/session.h"
#include "tunnel/tunnels.h"
#include "wire/api_key.h"

namespace moldau::broker {

class ApiContext;
class BrokerServices;
class ClientConnection;

// A connection that is handed back has so long to get its responses.
inline constexpr base::Duration kHandBackTimeMax = std::chrono::seconds(5);
// A node without metadata keeps a connection for so long. It cannot tell whether it alone is cut
// off; when all nodes are, because the quorum is down, clients still reach the leaders they have.
inline constexpr base::Duration kCutOffStay = std::chrono::seconds(5);

// Why a load balancer should not choose this node, as a clause after "the node is"; else empty.
// Loop 0, while the node serves.
[[nodiscard]] std::string_view unfit_as_entry(const BrokerServices& broker);

// Whether the gateway can route the API in the way that its row asks for.
[[nodiscard]] bool can_route(wire::ApiKey key, Routing routing);

class Gateway {
 public:
  Gateway(ApiContext& shard, BrokerChannels& brokers);

  [[nodiscard]] std::unique_ptr<Session> open_session(ClientConnection& connection);

  // Dials the other brokers, so that the first ApiVersions response knows what they serve.
  void warm();
  // Hands all connections back, and those that come later.
  void begin_leaving();
  // Waits for the responses that are due, then ends the tunnels.
  rt::Task<> stop();

  [[nodiscard]] const tunnel::TunnelStats& tunnel_stats() const { return tunnels_.stats(); }
  [[nodiscard]] LocalClients& local_clients() { return local_clients_; }

 private:
  class Guest;

  [[nodiscard]] bool refuses_all() const;
  rt::Task<> watch();

  ApiContext* shard_;
  tunnel::Tunnels tunnels_;
  gateway::NewestMetadata newest_;
  LocalClients local_clients_;
  std::list<Guest*> guests_;
  bool watching_ = false;
  bool leaving_ = false;
  bool handed_any_ = false;  // at the last look, some were handed back and not gone
  rt::Signal left_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::broker
