// ClusterSetup is how an operator has laid out a cluster: which nodes are brokers and which vote,
// their disks and their timeouts. All of it is drawn from the seed. A value; outside the seam.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/rng.h"
#include "config/broker_config.h"
#include "sim/scenario/scenario.h"

namespace moldau::sim {

inline constexpr std::size_t kReplicationFactor = 3;

// Servers are numbered from 0, their node ids from 1.
[[nodiscard]] base::BrokerId id_of_server(std::size_t server);
[[nodiscard]] std::size_t server_of(base::BrokerId id);
// Each broker is in a rack of its own where consumers may read from followers.
[[nodiscard]] std::string rack_of_server(std::size_t server);

// What a scenario fixes.
struct ServersOptions {
  config::Properties properties;  // of a sole server; those of a cluster follow from them
  std::size_t count = 1;          // of brokers
  std::size_t loops = 2;          // of each server
  // The first voter founds the quorum, and the others join it by themselves.
  bool dynamic_quorum = false;
  Front front = Front::kNone;  // with one, brokers have a listener for it
  // The quorum may be one separate controller, because the scenario never takes that one's disk.
  bool sole_controller = false;
  bool acts_large = false;  // as in WorldOptions
  // One for each broker, and then the first three brokers vote. Empty: both are drawn.
  std::vector<std::string> racks = {};
};

struct ServerSetup {
  std::string host;
  std::vector<std::string> disks;  // the first one has the metadata log
  config::Properties properties;   // all but its listeners
};

struct ClusterSetup {
  // The brokers come first. The voters are the first of them, or servers of their own after them.
  std::vector<ServerSetup> servers;
  std::size_t brokers = 1;
  std::size_t first_voter = 0;
  std::size_t voters = 1;
  bool dynamic_quorum = false;
  Front front = Front::kNone;
  bool acts_large = false;
  bool follower_reads = false;
  bool timeouts_differ = false;  // from node to node

  [[nodiscard]] bool is_broker(std::size_t server) const { return server < brokers; }
  [[nodiscard]] bool is_voter(std::size_t server) const {
    return server >= first_voter && server < first_voter + voters;
  }
  [[nodiscard]] config::BrokerConfig config_of(std::size_t server) const;
  // Appends a broker that is set like the last server, which must be a broker that does not vote.
  void add_broker(const std::string& rack);
  // For the world's log.
  [[nodiscard]] std::string describe(std::size_t server) const;
};

// Draws nothing for a sole server.
[[nodiscard]] ClusterSetup draw_setup(const ServersOptions& options, base::Rng& rng);

}  // namespace moldau::sim
