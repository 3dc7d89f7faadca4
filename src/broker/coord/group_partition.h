// Which partition of __consumer_offsets holds a group: the hash of the group id as Java's String
// has it (over UTF-16), without its sign, modulo the topic's partitions. Frozen: a coordinator
// finds its groups by it. Pure; any loop. Source: GroupCoordinatorService.java, partitionFor().
#pragma once

#include <cstdint>

#include "base/ids.h"

namespace moldau::coord {

// `partitions` as the topic has them, at least 1.
[[nodiscard]] base::PartitionIndex partition_of_group(const base::GroupId& group,
                                                      std::int32_t partitions);

}  // namespace moldau::coord
