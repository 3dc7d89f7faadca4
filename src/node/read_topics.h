// The node's partitions with their traffic, sizes and replicas, loop by loop, topic by topic, and
// what the active controller sees of its cluster. In pieces, so that a loop with many partitions
// serves others meanwhile. Loop 0.
#pragma once

#include "node/admin.h"
#include "node/broker.h"

namespace moldau::broker {

[[nodiscard]] rt::Task<TopicsSnapshot> read_topics(Broker& broker);

}  // namespace moldau::broker
