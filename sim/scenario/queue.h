// The scenario queue: two share groups read one topic of a cluster that has all the troubles of
// `cluster`. The topic is written with and without transactions, and may be compacted or trimmed.
// Members stall, stand still, leave and die. Clients of each fourth world reach only a balancer or
// an edge. When the troubles are over each group has to finish all records, and its ledger judges
// them; then once more after a power loss of all nodes. In two worlds of three, one group has an
// order by key, a back-off, and perhaps a delay.
#pragma once

#include <array>
#include <string_view>

#include "sim/scenario/scenario.h"

namespace moldau::sim {

inline constexpr std::array<std::string_view, 8> kQueueMarks = {
    "leader moved",
    "record delivered again",
    "lock renewed",
    "acknowledgement without a lock refused",
    "dead letter of a rejected record",
    "dead letter at the delivery limit",
    "follower of a queue moved",
    "record delivered in its key's order",
};

[[nodiscard]] WorldReport run_queue(const WorldOptions& options);

}  // namespace moldau::sim
