// The target assignment of a consumer group: its members and the cluster's topics as an assignor
// wants them. Pure; any loop. Source: TargetAssignmentBuilder.java (4.4).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coord/internal/consumer_group.h"
#include "metadata/image.h"

namespace moldau::coord {

// Of the ids and sizes of the subscribed topics; 0 when none exists. Not Kafka's function: a group
// that comes from Kafka, or goes there, gets one new epoch.
[[nodiscard]] std::int64_t hash_topics(const ConsumerGroup& group, const metadata::Image& image);

[[nodiscard]] std::size_t subscribed_partitions(const ConsumerGroup& group,
                                                const metadata::Image& image);

// The members whose target changes, with the new one.
[[nodiscard]] std::vector<std::pair<std::string, Places>> changed_targets(
    const ConsumerGroup& group, std::string_view assignor, const metadata::Image& image);

}  // namespace moldau::coord
