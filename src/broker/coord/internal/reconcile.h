// One member's way from what it has to its target: it first gives up what it must, then moves to
// the target's epoch and gets each new partition as soon as nobody else has it. So a partition
// never has two owners, and the other members go on reading. Pure; any loop. Source:
// CurrentAssignmentBuilder.java (4.4).
#pragma once

#include "coord/internal/consumer_group.h"
#include "metadata/image.h"

namespace moldau::coord {

// `owned`: what the member says it has; null when it does not say.
[[nodiscard]] CurrentAssignment next_assignment(const ConsumerGroup& group,
                                                const ConsumerMember& member, const Places* owned,
                                                const metadata::Image& image);

// Whether a partition of its target is still another member's.
[[nodiscard]] bool waits_for_partition(const ConsumerGroup& group, const ConsumerMember& member);

}  // namespace moldau::coord
