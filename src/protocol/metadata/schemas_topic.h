// Names the schema registry's topic, and says whether Moldau's own registry uses it. It may be used
// on any loop.
#pragma once

#include <cstddef>
#include <string_view>

#include "metadata/image.h"

namespace moldau::metadata {

inline constexpr std::string_view kSchemasTopic = "_schemas";
// A broker with moldau.registry.listener lists this feature when it registers. It is never
// finalized.
inline constexpr std::string_view kRegistryFeature = "moldau.registry";
// The size limit of one response of the registry.
inline constexpr std::size_t kRegistryResponseBytesMax = std::size_t{8} << 20;

// Returns whether Moldau's registry is on. One registered broker with the listener turns it on for
// the whole cluster, even while that broker is down. Otherwise another registry may own the topic.
[[nodiscard]] inline bool registry_is_on(const Image& image) {
  for (const auto& [id, broker] : image.brokers()) {
    if (broker.features.contains(kRegistryFeature)) return true;
  }
  return false;
}

}  // namespace moldau::metadata
