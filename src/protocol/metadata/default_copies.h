// How many copies a topic gets, and on how many it commits, when nobody names a number: three as
// far as there are brokers, and two of three. The functions are pure, and run on any loop.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/time.h"
#include "config/residency.h"
#include "metadata/image.h"

namespace moldau::metadata {

// Returns whether a registered broker or controller runs Apache Kafka. Such a cluster keeps Kafka's
// replication factors, so that a topic does not depend on the node that creates it.
[[nodiscard]] bool has_kafka_node(const Image& image);

// Counts the brokers that may get a new replica. Those that are down or stopping count, and
// cordoned ones do not.
[[nodiscard]] std::int32_t brokers_with_room(const Image& image,
                                             const config::Residency& rule = {});
// Returns 3, or brokers_with_room() if that is less, and at least 1.
[[nodiscard]] std::int32_t replicas_as_far_as_brokers(const Image& image,
                                                      const config::Residency& rule = {});

// Returns whether min.insync.replicas depends on the replicas of a partition that does not set it.
// With eligible leader replicas, Apache Kafka and 0.21.0 always store a value for all brokers, and
// the controller stores one before it admits a node of theirs.
[[nodiscard]] bool has_min_isr_by_replicas(const Image& image);

// Returns for how long after its own start a broker expects further brokers that would give a new
// topic more replicas. `combined` says whether that broker is a controller too.
[[nodiscard]] base::Duration wait_for_brokers(const Image& image, bool combined,
                                              std::size_t voters);

}  // namespace moldau::metadata
