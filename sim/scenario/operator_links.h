// The link commands that have no function of their own in the client, as the simulated operator
// gives and reads them. Those that yield a task run on the client's loop.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "client/link_admin.h"
#include "sim/scenario/operator_view.h"

namespace moldau::sim {

[[nodiscard]] SeenLink seen_link(const wire::DescribeLinksResponse::Link& link);

enum class Remedy : std::uint8_t { kSkipGap, kSkipLost, kRejoin };

// The command that the text of a stop names.
[[nodiscard]] std::optional<Remedy> remedy_in(const std::string& problem);
[[nodiscard]] wire::ManageLinkRequest remedy_request(Remedy remedy, LinkRoute route,
                                                     const std::string& topic);
[[nodiscard]] std::string pattern_of(const TopicSet& topics);

// By topic, whether it is equal; without those that were not compared.
rt::Task<std::map<std::string, bool>> verdicts_of(client::Cluster* cluster, LinkRoute route);

}  // namespace moldau::sim
