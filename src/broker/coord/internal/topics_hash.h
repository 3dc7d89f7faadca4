// The hash of a group's topics that Kafka stores beside the group's epoch. A coordinator that finds
// another hash than the stored one assigns anew, so both must compute the same for a group to move
// between them undisturbed. Pure; any loop. Source: Utils.java, computeGroupHash() (4.4); KIP-1101.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "metadata/image.h"

namespace moldau::coord {

// Of ids, names, partition counts and the racks of the replicas. `topics` ascend; those that do not
// exist do not count.
[[nodiscard]] std::int64_t kafka_topics_hash(std::span<const std::string_view> topics,
                                             const metadata::Image& image);

}  // namespace moldau::coord
