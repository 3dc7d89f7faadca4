// The era in a cluster's metadata. Pure; any loop.
#pragma once

#include <optional>
#include <string_view>

#include "config/era.h"
#include "config/link_settings.h"
#include "metadata/image.h"
#include "metadata/moldau_version.h"

namespace moldau::metadata {

inline constexpr auto kEraResource = static_cast<ResourceType>(config::kEraResourceType);

// Beside the era: whether these disks may be a copy of a stopped cluster. The texts are frozen.
// Each may stand for the next era in config::kEraChangeTag.
inline constexpr std::string_view kDoubtKey = "doubt";
inline constexpr std::string_view kNoDoubt = "none";
// A broker has moved. The next step vouches for it.
inline constexpr std::string_view kOpenDoubt = "open";
// Nobody has vouched, so the cluster adds to the store and gives up no record there.
inline constexpr std::string_view kHeldDoubt = "held";

[[nodiscard]] inline std::string_view doubt_of(const Image& image) {
  const std::string_view text = config::text_at(image.configs(kEraResource, ""), kDoubtKey);
  if (text.empty()) return kNoDoubt;
  return text == kOpenDoubt ? kOpenDoubt : kHeldDoubt;
}

[[nodiscard]] inline bool has_eras_level(const Image& image) {
  return image.feature_level(kMoldauVersionFeature) >= kErasLevel;
}

// A broker before release 0.8.0 keeps the era, but would write a backup after each step.
[[nodiscard]] inline bool takes_era_steps(const Image& image) {
  if (image.feature_level(kMoldauVersionFeature) != kTiersLevel) return has_eras_level(image);
  for (const auto& [id, broker] : image.brokers()) {
    const auto range = broker.features.find(kMoldauVersionFeature);
    if (range == broker.features.end() || range->second.max < kErasLevel) return false;
  }
  return true;
}

[[nodiscard]] inline std::optional<config::Era> era_of(const Image& image) {
  return config::Era::parse(config::text_at(image.configs(kEraResource, ""), config::kEraKey));
}

// 0 in a cluster that has never gone back.
[[nodiscard]] inline base::LeaderEpoch era_epoch_of(const Image& image) {
  return era_of(image).value_or(config::Era()).first_epoch;
}

}  // namespace moldau::metadata
