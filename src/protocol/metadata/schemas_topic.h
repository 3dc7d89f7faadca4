// The topic of the schema registry, and whether it is ours. Any loop.
#pragma once

#include <cstddef>
#include <string_view>

#include "metadata/image.h"

namespace moldau::metadata {

inline constexpr std::string_view kSchemasTopic = "_schemas";
// A broker with moldau.registry.listener lists it when it registers. It is never finalized.
inline constexpr std::string_view kRegistryFeature = "moldau.registry";
// Of one response of the registry.
inline constexpr std::size_t kRegistryResponseBytesMax = std::size_t{8} << 20;

// One broker with the listener turns the registry on for the whole cluster, also while it is down.
// Otherwise another registry may own the topic.
[[nodiscard]] inline bool registry_is_on(const Image& image) {
  for (const auto& [id, broker] : image.brokers()) {
    if (broker.features.contains(kRegistryFeature)) return true;
  }
  return false;
}

}  // namespace moldau::metadata
