#include "replication/own_cluster.h"

#include <string>

#include "replication/replica_manager.h"

namespace moldau::broker {

std::optional<client::ClusterOptions> own_cluster_options(ReplicaManager& replicas,
                                                          std::string_view purpose) {
  const std::optional<Peer> self = replicas.brokers().locate(replicas.node_id());
  if (!self) return std::nullopt;
  client::ClusterOptions options;
  options.bootstrap = {self->endpoint};
  options.channel.security = replicas.node().peer_security().to_brokers;
  options.channel.client_id =
      "broker-" + std::to_string(replicas.node_id().value()) + "-" + std::string(purpose);
  return options;
}

}  // namespace moldau::broker
