// How far the reassignments of a cluster are, and the wait for their end.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "cmd/moldau/moves/cluster_placement.h"
#include "rt/stop.h"

namespace moldau::cmd {

struct OngoingMove {
  PartitionMove move;
  std::int64_t bytes_left = 0;  // over all of its new replicas
  std::string waits_for{};
};

[[nodiscard]] rt::Task<client::ClientResult<std::vector<OngoingMove>>> read_ongoing_moves(
    client::Cluster* cluster);

// Returns when no reassignment is left, and writes the progress to standard error meanwhile. Fails
// with kStopped when `interrupted` stops. With `only`, other partitions may go on moving.
[[nodiscard]] rt::Task<client::ClientResult<void>> wait_for_moves(client::Cluster* cluster,
                                                                  rt::StopToken interrupted,
                                                                  const MovePlan* only = nullptr);

}  // namespace moldau::cmd
