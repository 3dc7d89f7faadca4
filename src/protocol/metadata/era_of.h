// The era in a cluster's metadata. Pure; any loop.
#pragma once

#include <optional>

#include "config/era.h"
#include "config/link_settings.h"
#include "metadata/image.h"
#include "metadata/moldau_version.h"

namespace moldau::metadata {

inline constexpr auto kEraResource = static_cast<ResourceType>(config::kEraResourceType);

// A cluster whose level was lowered keeps its era, and takes no steps.
[[nodiscard]] inline bool takes_era_steps(const Image& image) {
  return image.feature_level(kMoldauVersionFeature) >= kErasLevel;
}

[[nodiscard]] inline std::optional<config::Era> era_of(const Image& image) {
  return config::Era::parse(config::text_at(image.configs(kEraResource, ""), config::kEraKey));
}

// 0 in a cluster that has never gone back.
[[nodiscard]] inline base::LeaderEpoch era_epoch_of(const Image& image) {
  return era_of(image).value_or(config::Era()).first_epoch;
}

}  // namespace moldau::metadata
