// Detects topics in Apache Kafka's tiered storage. Moldau would serve only their local records and
// would raise their log start offset, after which Kafka deletes the remote segments. So a broker
// that has a replica of such a topic refuses to run. The controller does not raise moldau.version
// while there is one. The functions are pure, and run on any loop.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "metadata/delta.h"
#include "metadata/image.h"

namespace moldau::metadata {

inline constexpr std::string_view kRemoteStorageKey = "remote.storage.enable";
// Tiered topics that are stored at a lower moldau.version are Kafka's.
inline constexpr std::int16_t kOwnTierFromLevel = 5;

[[nodiscard]] bool enables_tier(std::string_view value);
[[nodiscard]] std::string tiered_topic_error(std::string_view topic);

[[nodiscard]] bool has_own_tier(const Image& image);
// Returns whether the cluster may have written to an object store. moldau.version alone does not
// show that, because other features raise it too.
[[nodiscard]] bool may_have_store(const Image& image);
// These return the name of any tiered topic, and of one with a replica on `broker`, or nullopt.
// Both Kafka's and Moldau's tiered storage count.
[[nodiscard]] std::optional<std::string> any_tiered_topic(const Image& image);
[[nodiscard]] std::optional<std::string> tiered_replica(const Image& image, base::BrokerId broker);

// Returns tiered_topic_error() if the broker has a replica of a topic in Kafka's tiered storage,
// and nullopt otherwise.
[[nodiscard]] std::optional<std::string> tiered_replica_error(const Image& image,
                                                              base::BrokerId broker);
// This overload checks only the topics in `changes`.
[[nodiscard]] std::optional<std::string> tiered_replica_error(const Image& image,
                                                              base::BrokerId broker,
                                                              const Changes& changes);

}  // namespace moldau::metadata
