// How a feature reaches its own cluster as a Kafka client: as this broker, on the inter-broker
// listener. The loop of the replica manager.
#pragma once

#include <optional>
#include <string_view>

#include "client/cluster.h"

namespace moldau::broker {

class ReplicaManager;

// `purpose` ends the client id. Returns nothing while the broker is not registered.
[[nodiscard]] std::optional<client::ClusterOptions> own_cluster_options(ReplicaManager& replicas,
                                                                        std::string_view purpose);

}  // namespace moldau::broker
