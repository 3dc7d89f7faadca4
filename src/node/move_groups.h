// A group's offsets are found by the number of partitions of __consumer_offsets. The controller
// refuses to raise that number, but Kafka and earlier versions allowed it. At each start, offsets
// that lie in the wrong partition are therefore moved to the right one. Loop 0.
#pragma once

#include "rt/task.h"

namespace moldau::broker {

class Broker;

// Whether the topic has another number of partitions than the settings would create it with.
[[nodiscard]] bool offsets_topic_may_have_grown(const Broker& broker);

// Moves offsets between the partitions that this broker leads, and notes in the broker what is
// left.
rt::Task<> move_misplaced_groups(Broker* broker);

}  // namespace moldau::broker
