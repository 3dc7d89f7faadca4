// Standby is a cluster of one node beside the swarm's. It mirrors topics of the swarm's cluster,
// which has a link back for those that may fail over. What yields false has found a problem. Called
// from outside the loops.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/rng.h"
#include "client/cluster.h"
#include "sim/scenario/broker_process.h"
#include "sim/scenario/cluster_world.h"
#include "sim/scenario/region_setup.h"
#include "sim/scenario/served_topic.h"
#include "sim/scenario/swarm_faults.h"

namespace moldau::sim {

enum class Site : std::uint8_t { kSwarm, kStandby };

class Standby {
 public:
  // `more`: settings of its node. The world outlives it.
  Standby(ClusterWorld& world, const RegionSettings& more, base::Rng rng);

  [[nodiscard]] client::ClusterOptions client_options(Site site) const;
  [[nodiscard]] Site writer_of(const std::string& topic) const;
  [[nodiscard]] Site mirror_of(const std::string& topic) const;

  // Starts the node, and creates both links. `returning` are among the `topics`.
  [[nodiscard]] bool begin(const std::vector<std::string>& topics,
                           const std::vector<std::string>& returning);
  // Until the topic's mirror has all that its source had at some moment of the wait.
  [[nodiscard]] bool await_mirror(const std::string& topic);
  // The standby writes the topic from now on. The swarm's cluster fails back when the two meet.
  [[nodiscard]] bool fail_over(const std::string& topic);
  [[nodiscard]] std::optional<ServedTopic> read(Site site, const std::string& topic,
                                                bool read_committed = false);

  // The node crashes, or is cut off.
  [[nodiscard]] FaultEnd strike();
  // From the servers of the swarm; clients reach both.
  void cut_off();
  void reconnect();
  // Reconnects it, and waits until it serves.
  [[nodiscard]] bool heal();

 private:
  [[nodiscard]] bool command(Site site, const wire::ManageLinkRequest& request);
  [[nodiscard]] bool await_state(Site site, const std::string& topic, std::string_view state);
  [[nodiscard]] bool has_not_failed();
  void start_if_down();

  ClusterWorld* world_;
  base::Rng rng_;
  Node* machine_;
  BrokerProcess process_;
  std::set<std::string> promoted_;
};

}  // namespace moldau::sim
