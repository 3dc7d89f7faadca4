// A replica of a fork begins with the files that its broker has staged, if there are any.
#pragma once

#include <memory>

#include "replication/replica_manager.h"

namespace moldau::broker {

// For the loop of `replicas`.
[[nodiscard]] std::unique_ptr<PartitionFeature> make_staged_logs(ReplicaManager& replicas);

}  // namespace moldau::broker
