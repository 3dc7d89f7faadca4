// RequestContext is who asks for what: it accompanies a request from the connection to every
// handler, so that authorization, quotas and listener rules need no handler to change. The listener
// outlives its requests. Values otherwise; any loop, but for the tokens.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/hash.h"
#include "base/ids.h"
#include "base/pool_owner.h"
#include "config/broker_config.h"
#include "config/relay_settings.h"
#include "config/routing_settings.h"
#include "rt/net.h"
#include "rt/stop.h"
#include "wire/api_key.h"
#include "wire/membership_tags.h"

namespace moldau::tunnel {
struct Opening;
}

namespace moldau::broker {

enum class ListenerKind : std::uint8_t { kBroker, kController };

struct Account;
struct ClientInstance;
struct ListenerTls;

struct ListenerInfo {
  std::string name;  // "PLAINTEXT", "CONTROLLER"
  ListenerKind kind = ListenerKind::kBroker;
  rt::Endpoint bind;
  rt::Endpoint advertised;
  config::SecurityProtocol protocol = config::SecurityProtocol::kPlaintext;
  std::shared_ptr<ListenerTls> tls = nullptr;
  // Its requests may be for any node (moldau.routing=any).
  bool routed = false;
  config::RoutingView view = config::RoutingView::kAuto;
  std::vector<std::string> hides_topic_ids_from{};  // names of client software
  config::RelaySettings relay{};
  // Of a stream on a link: the node that routes it, and the principal of the edge that it passes.
  base::BrokerId entry{-1};
  std::string edge{};
};

struct Principal {
  std::string type = "User";
  std::string name = "ANONYMOUS";
  bool by_token = false;  // it has logged in with a delegation token
  // What its login rests on. Null for a node, and for what the cluster cannot revoke.
  std::shared_ptr<const Account> account = nullptr;

  [[nodiscard]] std::string to_string() const { return type + ":" + name; }
  [[nodiscard]] bool is_anonymous() const { return name == "ANONYMOUS"; }
  [[nodiscard]] base::PoolOwner as_owner() const {
    base::Fnv64 hash;
    hash.add(name);
    hash.add(type);
    return base::PoolOwner{hash.value()};
  }
};

struct RequestContext {
  const ListenerInfo* listener = nullptr;
  Principal principal;
  rt::Endpoint peer;
  std::string server_name;  // TLS SNI, empty without TLS
  std::string client_id;
  wire::ApiKey api_key{};
  std::int16_t api_version = 0;
  base::CorrelationId correlation_id;
  bool forwarded = false;  // it came in an Envelope
  std::optional<wire::ForwardId> forward_id;
  // Stops when the client has closed its side: nobody waits for a long poll any more. Only on the
  // loop of the connection; empty for requests that came another way.
  rt::StopToken peer_gone;
  // The same, and also stops when another request waits behind this one.
  rt::StopToken next_request;
  // Stops only when the connection ends, which its source outlives. Also only on that loop.
  rt::StopToken closed;
  // It came over a link, on the stream with this opening, which outlives it.
  const tunnel::Opening* relayed = nullptr;
  // Of the connection, and only on its loop. Null for requests that came another way.
  ClientInstance* instance = nullptr;
  bool drops_unlisted_brokers = false;  // client_instance.h
};

}  // namespace moldau::broker
