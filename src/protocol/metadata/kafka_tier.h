// Topics in Apache Kafka's tiered storage. Moldau would serve only their local records, and would
// raise their log start, after which Kafka deletes the remote segments. So a broker that has a
// replica of one does not run. Pure; any loop.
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

// That error, if the broker has a replica of a tiered topic.
[[nodiscard]] std::optional<std::string> tiered_replica_error(const Image& image,
                                                              base::BrokerId broker);
// The same, among the topics that have changed.
[[nodiscard]] std::optional<std::string> tiered_replica_error(const Image& image,
                                                              base::BrokerId broker,
                                                              const Changes& changes);

}  // namespace moldau::metadata
