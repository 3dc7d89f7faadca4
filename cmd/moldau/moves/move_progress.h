// How far the reassignments of a cluster are, and the wait for their end.
#pragma once

#include <cstdint>
#include <vector>

#include "client/cluster.h"
#include "cmd/moldau/moves/move_plan.h"
#include "rt/stop.h"

namespace moldau::cmd {

struct OngoingMove {
  PartitionMove move;
  std::int64_t bytes_left = 0;  // over all of its new replicas
};

[[nodiscard]] rt::Task<client::ClientResult<std::vector<OngoingMove>>> read_ongoing_moves(
    client::Cluster* cluster);

// Returns when no reassignment is left, and writes the progress to standard error meanwhile. Fails
// with kStopped when `interrupted` stops.
[[nodiscard]] rt::Task<client::ClientResult<void>> wait_for_moves(client::Cluster* cluster,
                                                                  rt::StopToken interrupted);

}  // namespace moldau::cmd
