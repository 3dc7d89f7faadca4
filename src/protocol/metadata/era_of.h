// Reads the cluster's era from its metadata. An era is a stretch of history in which the disks were
// not restored or copied (docs/internals/eras.md). The functions are pure, and run on any loop.
#pragma once

#include <optional>
#include <string_view>

#include "config/era.h"
#include "config/link_settings.h"
#include "metadata/image.h"

namespace moldau::metadata {

inline constexpr auto kEraResource = static_cast<ResourceType>(config::kEraResourceType);

// This key, stored beside the era, says whether the cluster's disks may be a copy of a stopped
// cluster's. Its three values below are frozen. A broker may send one of them in place of the next
// era in wire::kEraChangeTag.
inline constexpr std::string_view kDoubtKey = "doubt";
inline constexpr std::string_view kNoDoubt = "none";
// A value of kDoubtKey: a broker's disk or address has changed, so the cluster may be running on
// copied disks. The cluster's next update of the era in the metadata and the object store (a step)
// clears this value.
inline constexpr std::string_view kOpenDoubt = "open";
// A value of kDoubtKey: no broker has confirmed that the cluster is the original, and not one that
// was started from copied disks. The cluster then adds to the object store, but deletes no record
// there.
inline constexpr std::string_view kHeldDoubt = "held";

[[nodiscard]] inline std::string_view doubt_of(const Image& image) {
  const std::string_view text = config::text_at(image.configs(kEraResource, ""), kDoubtKey);
  if (text.empty()) return kNoDoubt;
  return text == kOpenDoubt ? kOpenDoubt : kHeldDoubt;
}

[[nodiscard]] inline std::optional<config::Era> era_of(const Image& image) {
  return config::Era::parse(config::text_at(image.configs(kEraResource, ""), config::kEraKey));
}

// Returns the leader epoch at which the current era began. It is 0 in a cluster that was never
// restored or copied.
[[nodiscard]] inline base::LeaderEpoch era_epoch_of(const Image& image) {
  return era_of(image).value_or(config::Era()).first_epoch;
}

}  // namespace moldau::metadata
