// Tells from the features that a node supports whether it runs Apache Kafka, or a release of Moldau
// that is too old for this cluster. The functions are pure, and run on any loop.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "metadata/image.h"
#include "metadata/moldau_version.h"

namespace moldau::metadata {

// Kafka's default of broker.session.timeout.ms. Its brokers send a heartbeat every 2 s, and pause
// to collect garbage.
inline constexpr auto kKafkaSessionTimeout = std::chrono::seconds(9);

// A registration outlives its process, so this does not show that such a node still runs.
[[nodiscard]] inline bool runs_old_release(const Features& features) {
  const auto own = features.find(kMoldauVersionFeature);
  if (own != features.end()) return own->second.max < kMoldauLevel;
  // Release 0.1.0 lists no moldau.version. Unlike Kafka 4.3, which has the same metadata.version,
  // it lists no share.version either.
  constexpr std::int16_t kItsMetadataVersion = 30;
  const auto version = features.find(kMetadataVersionFeature);
  return !features.contains(kShareFeature) && version != features.end() &&
         version->second.max == kItsMetadataVersion;
}

[[nodiscard]] inline bool runs_kafka(const Features& features) {
  return !features.contains(kMoldauVersionFeature) && !runs_old_release(features);
}

[[nodiscard]] inline std::string old_release_error(std::string_view node) {
  return std::string(node) +
         " runs a release before 0.21.0, which cannot share a cluster with this release. Upgrade "
         "every node to 0.21.0 first, or stop all nodes and start them on this release";
}

// `request` is the registration of a broker or of a controller.
template <class Request>
[[nodiscard]] Features features_of(const Request& request) {
  Features features;
  for (const auto& feature : request.features) {
    features[feature.name] = {.min = feature.min_supported_version,
                              .max = feature.max_supported_version};
  }
  return features;
}

}  // namespace moldau::metadata
