// moldau.replication.floor is the lowest replication factor of a new topic for which no client
// chose one. It exists because Kafka's keys for these factors need a restart, and may differ
// between nodes. Pure; any loop.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/time.h"
#include "config/layers.h"

namespace moldau::config {

inline constexpr std::string_view kDefaultReplicasKey = "default.replication.factor";
inline constexpr std::string_view kOffsetsReplicasKey = "offsets.topic.replication.factor";
inline constexpr std::string_view kMinIsrKey = "min.insync.replicas";
inline constexpr std::string_view kReplicationFloorKey = "moldau.replication.floor";
// With this replication factor and min.insync.replicas, the loss of a broker neither stops writes
// nor loses an acknowledged record.
inline constexpr std::int32_t kSafeReplicas = 3;
inline constexpr std::int32_t kSafeMinIsr = 2;

[[nodiscard]] std::int32_t replication_floor(const Layers& layers);

inline constexpr std::string_view kInternalTopicsWaitKey = "moldau.internal.topics.wait.ms";
// Returns how long the creation of an internal topic waits for enough brokers. Returns nothing if
// it waits as long as it takes.
[[nodiscard]] std::optional<base::Duration> internal_topics_wait(const Layers& layers);

}  // namespace moldau::config
