// Distinguishes Apache Kafka nodes from Moldau nodes by the features in their registrations. The
// functions are pure, and run on any loop.
#pragma once

#include <chrono>
#include <cstdint>

#include "metadata/image.h"
#include "metadata/moldau_version.h"

namespace moldau::metadata {

// Kafka's default of broker.session.timeout.ms. Its brokers send a heartbeat every 2 s, and pause
// to collect garbage.
inline constexpr auto kKafkaSessionTimeout = std::chrono::seconds(9);

// Returns whether a node runs Moldau 0.1.0. Like Kafka, that release lists no moldau.version. But
// every Kafka that supports the same metadata.version also lists share.version, and 0.1.0 does not.
[[nodiscard]] inline bool runs_first_release(const Features& features) {
  constexpr std::int16_t kItsMetadataVersion = 30;
  const auto version = features.find(kMetadataVersionFeature);
  return !features.contains(kMoldauVersionFeature) && !features.contains(kShareFeature) &&
         version != features.end() && version->second.max == kItsMetadataVersion;
}

[[nodiscard]] inline bool runs_kafka(const Features& features) {
  return !features.contains(kMoldauVersionFeature) && !runs_first_release(features);
}

}  // namespace moldau::metadata
