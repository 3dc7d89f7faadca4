// The scenario swarm has no story. Each round draws a few kinds of fault and a victim, and piles
// faults of these kinds on each other. Few kinds make a given sequence of three or four faults
// likely, where all kinds at once would mostly keep the cluster down. Most worlds also run two
// features under these faults (swarm_pairs.h).
#pragma once

#include <array>
#include <string>
#include <string_view>

#include "sim/scenario/scenario.h"

namespace moldau::sim {

inline constexpr auto kSwarmMarks = std::to_array<std::string_view>({
    "separate controllers",
    "several disks",
    "timeouts differ between nodes",
    "read from a follower",
    "silent connection",
    "port refused",
    "replication throttled",
    "names swapped",
    "disk hung",
    "long outage",
    "disk emptied",
    "file damaged",
    "two processes with one id",
    "replaced process ended by itself",
    "metadata disk emptied",
    "older copy of a node",
    "older copy of a data disk",
    "older copy starts first",
    "copy from an earlier round",
    "leader yields to a longer log",
    "most voters restored",
    "clock days ahead",
    "clock days behind",
    "start with a wrong clock",
    "segment write deferred",
    "balancing began a move",
    // Where two features meet.
    "older disk ends before the store",
    "queue delivered from the store",
    "key looked up in the store",
    "fork has records from the store",
    "reused offset delivered",
    "stored tail cut by failing back",
    "schema ids after an unclean election",
    "schema ids after a promotion",
});

// Why the text cannot be WorldOptions::with; empty when it can.
[[nodiscard]] std::string wrong_features(std::string_view text);

[[nodiscard]] WorldReport run_swarm(const WorldOptions& options);
// The swarm with transactions alone, and with lookups and forks.
[[nodiscard]] WorldReport run_swarm_transfers(const WorldOptions& options);
[[nodiscard]] WorldReport run_swarm_lookups(const WorldOptions& options);

}  // namespace moldau::sim
