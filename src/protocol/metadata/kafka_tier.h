// Topics in Apache Kafka's tiered storage. Moldau would serve only their local records, and would
// raise their log start, after which Kafka deletes the remote segments. So a broker that has a
// replica of one does not run. Tiered topics are Kafka's while moldau.version is below 5, and the
// controller does not raise it to 5 while there is one. Pure; any loop.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "metadata/delta.h"
#include "metadata/image.h"

namespace moldau::metadata {

inline constexpr std::string_view kRemoteStorageKey = "remote.storage.enable";

[[nodiscard]] bool enables_tier(std::string_view value);
[[nodiscard]] std::string tiered_topic_error(std::string_view topic);

[[nodiscard]] bool has_own_tier(const Image& image);
// Whether the cluster may have written to a store. A rule for racks raises the level without one.
[[nodiscard]] bool may_have_store(const Image& image);
// Of either tier: some tiered topic, and one of which the broker has a replica.
[[nodiscard]] std::optional<std::string> any_tiered_topic(const Image& image);
[[nodiscard]] std::optional<std::string> tiered_replica(const Image& image, base::BrokerId broker);

// That error, if the broker has a replica of a topic in Kafka's tier.
[[nodiscard]] std::optional<std::string> tiered_replica_error(const Image& image,
                                                              base::BrokerId broker);
// The same, among the topics that have changed.
[[nodiscard]] std::optional<std::string> tiered_replica_error(const Image& image,
                                                              base::BrokerId broker,
                                                              const Changes& changes);

}  // namespace moldau::metadata
