// The scenarios of a cluster behind one address: clients reach only a load balancer, which passes
// each connection to any node, or only an edge. For each of the two, one scenario has troubles of
// its own; the others are those of groups and transactions, with their checkers.
#pragma once

#include <array>
#include <string_view>

#include "sim/scenario/scenario.h"

namespace moldau::sim {

inline constexpr std::array<std::string_view, 6> kOneAddressMarks = {
    "leader moved",
    "connection ended by the balancer",
    "connection handed back",
    "relayed request without a response",
    "relayed request not sent",
    "produce split by leader",
};
inline constexpr std::array<std::string_view, 1> kBalancedMarks = {
    "connection ended by the balancer",
};
inline constexpr std::array<std::string_view, 3> kEdgeMarks = {"edge killed", "edge stopped",
                                                               "leader moved"};
inline constexpr std::array<std::string_view, 1> kBehindEdgeMarks = {"edge stopped"};

[[nodiscard]] WorldReport run_one_address(const WorldOptions& options);
[[nodiscard]] WorldReport run_one_address_groups(const WorldOptions& options);
[[nodiscard]] WorldReport run_one_address_transfers(const WorldOptions& options);
[[nodiscard]] WorldReport run_edge(const WorldOptions& options);
[[nodiscard]] WorldReport run_edge_groups(const WorldOptions& options);
[[nodiscard]] WorldReport run_edge_transfers(const WorldOptions& options);

}  // namespace moldau::sim
