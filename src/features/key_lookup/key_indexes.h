// A partition has a key index while its topic asks for one, as leader and as follower: a new leader
// has nothing to build.
#pragma once

#include <memory>

#include "lookup/key_index.h"
#include "replication/replica_manager.h"

namespace moldau::broker {

// For the loop of `replicas`, whose indexes share `entries_max` entries in memory.
[[nodiscard]] std::unique_ptr<PartitionFeature> make_key_indexes(ReplicaManager& replicas,
                                                                 std::size_t entries_max);

// Null unless the topic has moldau.lookup=true and the log is open.
[[nodiscard]] lookup::KeyIndex* key_index_of(const Partition& partition);

}  // namespace moldau::broker
