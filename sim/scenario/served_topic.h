// Reads a whole topic as a consumer does, so that records in the store count as local ones do.
#pragma once

#include <string>
#include <vector>

#include "client/cluster.h"
#include "rt/task.h"
#include "sim/scenario/replica_log.h"

namespace moldau::sim {

// By partition. Each reaches at least the end that it had when the reading began.
using ServedTopic = std::vector<ReplicaLog>;

rt::Task<client::ClientResult<ServedTopic>> read_served(client::Cluster* cluster, std::string topic,
                                                        bool read_committed = false);

}  // namespace moldau::sim
