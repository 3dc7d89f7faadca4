// Finds the other nodes that a node's quorum settings name. A node that names none may create a new
// quorum. A node that names any must not, since they may be a cluster already. The functions run on
// one loop.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "config/broker_config.h"
#include "rt/loop.h"
#include "rt/net.h"
#include "rt/task.h"

namespace moldau::broker {

struct NamedNode {
  std::optional<base::BrokerId> id;  // The node id; nullopt for a bootstrap server.
  rt::Endpoint address;

  // Returns a text such as "node 2 at host:9093", or only the address if there is no id.
  [[nodiscard]] std::string to_string() const;
};

// Returns whether `address` leads to one of this node's controller listeners. Host names are
// resolved only if comparing their text does not decide it.
[[nodiscard]] rt::Task<bool> is_own_address(rt::Loop* loop, const config::BrokerConfig* config,
                                            rt::Endpoint address);

// Returns the other nodes in controller.quorum.voters and controller.quorum.bootstrap.servers. Each
// address is listed once.
[[nodiscard]] rt::Task<std::vector<NamedNode>> other_named_nodes(
    rt::Loop* loop, const config::BrokerConfig* config);

}  // namespace moldau::broker
