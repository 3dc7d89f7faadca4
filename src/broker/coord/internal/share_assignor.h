// The assignor of share groups, which Kafka calls "simple". Pure; any loop. Source: KIP-932;
// SimpleHomogeneousAssignmentBuilder.java (4.4).
#pragma once

#include <vector>

#include "coord/internal/consumer_group.h"
#include "metadata/image.h"

namespace moldau::coord {

// Each partition goes to as few members as leave none without a partition, and to the same number
// as the others. Members get equally many, and keep what they have where they can. `previous` has
// the partitions of each member so far, and may name others.
[[nodiscard]] std::vector<Places> share_out(const Places& partitions,
                                            const std::vector<const Places*>& previous);

// The target of each member, in their order: initialized partitions of its topics. Topics that have
// the same subscribers are shared out together.
[[nodiscard]] std::vector<Places> share_targets(const ConsumerGroup& group,
                                                const metadata::Image& image);

}  // namespace moldau::coord
