// LocalClients lets code of this node use the Kafka client in the name of somebody else. The
// client's connections are no sockets: to this node a pipe in memory, to every other broker a
// stream on its tunnel. Each ends in a ClientConnection that knows the principal, so ACLs, quotas
// and limits apply as on a port. The client finds leaders and coordinators as any other does, by
// the addresses of the inter-broker listener. A broker of Apache Kafka has no tunnel, and sees
// this node's own login: it is reached only for a client whom no authorizer can refuse. One for
// each loop, used only there.
#pragma once

#include <list>
#include <string_view>

#include "client/cluster.h"
#include "gateway/kafka_authorizers.h"
#include "rt/net.h"
#include "rt/scope.h"
#include "server/client_connection.h"
#include "server/local_client.h"
#include "tunnel/tunnels.h"

namespace moldau::broker {

class ApiContext;

class LocalClients {
 public:
  LocalClients(ApiContext& shard, tunnel::Tunnels& tunnels, BrokerChannels& brokers);

  // For a client::Cluster on this loop. It connects only while the node serves as a broker.
  [[nodiscard]] client::ClusterOptions options(const LocalClient& who);
  // After the partitions and coordinators have stopped, which ends what the requests wait for.
  rt::Task<> stop();

 private:
  rt::IoResult<rt::ConnectionPtr> dial(const LocalClient& who, const rt::Endpoint& to);
  [[nodiscard]] client::ClientResult<std::optional<client::ChannelSecurity>> login_at_kafka(
      const Principal& principal, const rt::Endpoint& to);
  // Whether this node's settings or the metadata show that the cluster has rules.
  [[nodiscard]] bool knows_of_rules() const;
  // Empty when everybody may have the node's login at that broker of Kafka.
  [[nodiscard]] std::string_view why_no_login_at(const Peer& broker);
  void ask_brokers_of_kafka();
  rt::Task<> serve(rt::ConnectionPtr connection, Principal principal);

  ApiContext* shard_;
  tunnel::Tunnels* tunnels_;
  BrokerChannels* brokers_;
  KafkaAuthorizers authorizers_;
  ListenerInfo listener_;
  std::list<ClientConnection> connections_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::broker
