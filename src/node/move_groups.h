// A group's partition of __consumer_offsets depends on that topic's partition count. The controller
// refuses to raise the count, but Kafka and earlier releases allowed it. So at each start,
// committed offsets that are in the wrong partition are moved to the right one. This runs on loop
// 0.
#pragma once

#include "rt/task.h"

namespace moldau::broker {

class Broker;

// Returns whether the partition count of __consumer_offsets differs from the configured one.
[[nodiscard]] bool offsets_topic_may_have_grown(const Broker& broker);

// Moves misplaced offsets between the partitions that this broker leads, and records in `broker`
// what it could not move.
rt::Task<> move_misplaced_groups(Broker* broker);

}  // namespace moldau::broker
