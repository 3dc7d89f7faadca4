// Decides how a starting node formats empty log directories, from its settings and a container's
// environment variables. A node whose settings name no other node creates a new cluster. Any other
// node joins a cluster, or creates one together with all the other voters. The code runs on one
// loop.
#pragma once

#include <expected>
#include <optional>
#include <string>

#include "config/broker_config.h"
#include "config/environment.h"
#include "node/format_node.h"
#include "rt/loop.h"
#include "rt/stop.h"
#include "rt/task.h"

namespace moldau::broker {

// Returns how to format the node's directories, or nullopt if `token` was stopped while the node
// waited for the other voters.
[[nodiscard]] rt::Task<std::expected<std::optional<FormatRequest>, std::string>> first_request(
    rt::Loop* loop, const config::BrokerConfig* config, config::FirstFormat first,
    rt::StopToken token);

// Returns whether the environment variables leave it to the voters to find out if the cluster is
// new or has lost disks (see empty_voters.h).
[[nodiscard]] bool may_meet_voters(const config::BrokerConfig& config,
                                   const config::FirstFormat& first);

// Waits until the other voters of a new cluster are formatted too. It is for a voter that is
// formatted but has never run, and for which may_meet_voters() holds. Stopping `token` ends the
// wait without an error.
[[nodiscard]] rt::Task<std::expected<void, std::string>> wait_for_founders(
    rt::Loop* loop, const config::BrokerConfig* config, config::FirstFormat first,
    std::string cluster_id, rt::StopToken token);

}  // namespace moldau::broker
