// What an operator does to a ClusterWorld. Each call runs the world until the controller has
// agreed, and yields false when the world has a problem. Called from outside the loops.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "sim/scenario/cluster_world.h"

namespace moldau::sim {

// Without replicas it cancels the reassignment under way, if there is one.
[[nodiscard]] bool reassign(ClusterWorld& world, const base::TopicPartition& partition,
                            const std::optional<std::vector<base::BrokerId>>& replicas);

// Cancels the reassignment under way, if there is one. True if the controller refuses that.
[[nodiscard]] bool is_cancel_refused(ClusterWorld& world, const base::TopicPartition& partition);

// Runs a script that relies on where the topic's replicas are. Balancing leaves the topic alone
// meanwhile. The cluster must be able to settle before the script, and have a quorum after it.
[[nodiscard]] bool place_by_hand(ClusterWorld& world, const base::TopicName& topic,
                                 const std::function<bool()>& script);

[[nodiscard]] bool elect_preferred(ClusterWorld& world, const base::TopicPartition& partition);
// Of any replica that runs, in sync or not.
[[nodiscard]] bool elect_unclean(ClusterWorld& world, const base::TopicPartition& partition);

// Without a value the topic gets the cluster's default again.
[[nodiscard]] bool set_topic_config(ClusterWorld& world, const base::TopicName& topic,
                                    const std::string& key,
                                    const std::optional<std::string>& value);
// The same for all brokers.
[[nodiscard]] bool set_cluster_config(ClusterWorld& world, const std::string& key,
                                      const std::optional<std::string>& value);

// Limits what replicas outside the ISR copy of the topic that keeps all, in bytes a second. Without
// a rate it lifts the limit.
[[nodiscard]] bool throttle_replication(ClusterWorld& world, std::optional<int> rate);

// Of a whole cluster with a dynamic quorum.
[[nodiscard]] bool remove_voter(ClusterWorld& world, std::size_t server);

}  // namespace moldau::sim
