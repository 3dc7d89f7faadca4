// Reads the log of a partition of __consumer_offsets into its coordinator, a buffer at a time, in
// turns that let the loop do its other work. On the loop of the partition. Source:
// CoordinatorLoaderImpl.java (4.4).
#pragma once

#include <cstddef>
#include <expected>
#include <string>

#include "base/ids.h"
#include "coord/group_coordinator.h"
#include "replication/partition.h"
#include "rt/task.h"

namespace moldau::broker {

class ReplicaManager;

// The end of what was read, or why it could not be. Ends early when the partition is not led here
// any more. The caller keeps the partition in use.
[[nodiscard]] rt::Task<std::expected<base::Offset, std::string>> load_groups(
    ReplicaManager& replicas, Partition& partition, coord::GroupCoordinator& core,
    std::size_t bytes_max);

}  // namespace moldau::broker
