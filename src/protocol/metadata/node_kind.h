// Tells a node of Apache Kafka from one of Moldau by the features in its registration. Pure; any
// loop.
#pragma once

#include <chrono>
#include <cstdint>

#include "metadata/image.h"
#include "metadata/moldau_version.h"

namespace moldau::metadata {

// Kafka's default of broker.session.timeout.ms. Its brokers send a heartbeat every 2 s, and pause
// to collect garbage.
inline constexpr auto kKafkaSessionTimeout = std::chrono::seconds(9);

// Release 0.1.0 lists no moldau.version. Every Kafka that reaches its metadata.version lists
// share.version too.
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
