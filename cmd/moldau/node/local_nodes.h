// The nodes of a cluster on one machine, as files. Node N has the folder FOLDER/nodeN, with its
// server.properties, its data directory `data` and its log `moldau.log`. The properties files are
// written once and are the only record of the cluster's ports, so users may edit them.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "config/broker_config.h"
#include "rt/loop.h"
#include "rt/net.h"
#include "rt/task.h"

namespace moldau::cmd {

// Every node is a voter.
inline constexpr int kLocalNodesMax = 7;
// Not `data`: a single node owns that whole directory, and a user may run both in turn.
inline constexpr const char* kLocalClusterFolder = "cluster-data";

struct LocalClusterOptions {
  int nodes = 0;
  std::string folder;
  std::string cluster_id;                   // empty: the one that it has, or a random one
  std::optional<std::uint16_t> first_port;  // for a new cluster
  std::vector<std::string> overrides;       // "key=value", for every node
  std::vector<std::string> start_options;   // further arguments of every `moldau start`
  bool secure = false;                      // for a new cluster
  bool registry = false;                    // the same

  [[nodiscard]] std::string security_folder() const { return folder + "/security"; }
};

struct LocalNode {
  std::string folder;
  config::BrokerConfig config;
  std::vector<std::string> settings_arguments;  // how `start` and `storage` find `config`

  [[nodiscard]] std::string name() const {
    return "node " + std::to_string(config.node_id.value());
  }
  [[nodiscard]] std::string log() const { return folder + "/moldau.log"; }
  // Where clients connect.
  [[nodiscard]] rt::Endpoint address() const;
  // The last lines of the log.
  [[nodiscard]] std::string log_tail() const;
};

// Finds the cluster in the folder or creates it, and checks that its nodes can start. Prints what
// is wrong; the error is the exit code.
[[nodiscard]] rt::Task<std::expected<std::vector<LocalNode>, int>> prepare_local_nodes(
    rt::Loop* loop, LocalClusterOptions options);

}  // namespace moldau::cmd
