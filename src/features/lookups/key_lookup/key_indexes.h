// A partition has a key index while its topic asks for one, as leader and as follower: a new leader
// has nothing to build.
#pragma once

#include <memory>

#include "lookup/key_index.h"
#include "replication/replica_manager.h"

namespace moldau::broker {

// For the loop of `replicas`, whose indexes share the limits.
[[nodiscard]] std::unique_ptr<PartitionFeature> make_key_indexes(ReplicaManager& replicas,
                                                                 lookup::IndexLimits limits);

// Null unless the topic has moldau.lookup=true and the log is open.
[[nodiscard]] lookup::KeyIndex* key_index_of(const Partition& partition);

}  // namespace moldau::broker
