// How an operator sets up a region: the settings of its nodes, and its links.
#pragma once

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "base/rng.h"
#include "client/link_admin.h"
#include "config/broker_config.h"
#include "sim_runtime/node.h"

namespace moldau::sim {

using RegionSettings = std::vector<std::pair<std::string, std::string>>;

[[nodiscard]] std::string region_host(std::size_t region, std::size_t node);
// What all nodes of the region have in common.
[[nodiscard]] config::Properties region_properties(std::size_t region, std::size_t nodes,
                                                   base::Rng& rng);
// Adds the id, roles and listeners of one of them.
void set_region_node(config::Properties& properties, std::size_t region, std::size_t node,
                     std::size_t nodes);

// The request that creates a link from the brokers on these machines.
[[nodiscard]] wire::ManageLinkRequest new_link(std::string name, const std::vector<Node*>& source,
                                               const RegionSettings& settings);
// The topic in that link; with an empty state when it is not known.
rt::Task<wire::DescribeLinksResponse::Topic> linked_topic(client::Cluster* cluster,
                                                          std::string link, std::string topic,
                                                          bool ask_source = true);

}  // namespace moldau::sim
