// How a start formats empty data directories, from the settings and a container's variables. A node
// whose settings name no other founds a cluster. Any other joins one, or founds it with all the
// other voters. One loop.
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

// Nothing when the token stopped it while it waited for the other voters.
[[nodiscard]] rt::Task<std::expected<std::optional<FormatRequest>, std::string>> first_request(
    rt::Loop* loop, const config::BrokerConfig* config, config::FirstFormat first,
    rt::StopToken token);

// Whether the variables leave it to the voters to tell a new cluster from one that has lost disks.
[[nodiscard]] bool may_meet_voters(const config::BrokerConfig& config,
                                   const config::FirstFormat& first);

// For such a voter that is formatted and has never run. The token ends the wait without an error.
[[nodiscard]] rt::Task<std::expected<void, std::string>> wait_for_founders(
    rt::Loop* loop, const config::BrokerConfig* config, config::FirstFormat first,
    std::string cluster_id, rt::StopToken token);

}  // namespace moldau::broker
