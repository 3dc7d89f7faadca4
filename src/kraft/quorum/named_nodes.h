// Which other nodes a node's settings name. A node that names none may found a quorum; one that
// names any must not, since they may be a cluster already. One loop.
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
  std::optional<base::BrokerId> id;  // a bootstrap server has none
  rt::Endpoint address;

  // "node 2 at host:9093", or the address alone.
  [[nodiscard]] std::string to_string() const;
};

// Whether the address leads to one of this node's controller listeners. Resolves names only when
// their text does not tell.
[[nodiscard]] rt::Task<bool> is_own_address(rt::Loop* loop, const config::BrokerConfig* config,
                                            rt::Endpoint address);

// Of controller.quorum.voters and controller.quorum.bootstrap.servers, each address once.
[[nodiscard]] rt::Task<std::vector<NamedNode>> other_named_nodes(
    rt::Loop* loop, const config::BrokerConfig* config);

}  // namespace moldau::broker
