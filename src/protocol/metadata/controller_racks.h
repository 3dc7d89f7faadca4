// A controller's registration has no field for broker.rack, so the rack is in the name of a feature
// that is never finalized. Apache Kafka and every release keep it, in snapshots too. Pure; any
// loop.
#pragma once

#include <string_view>

#include "metadata/image.h"
#include "metadata/rack_loss.h"

namespace moldau::metadata {

// Frozen. The rack follows it.
inline constexpr std::string_view kRackFeaturePrefix = "moldau.rack=";

// The racks of the registered controllers that have announced one.
[[nodiscard]] inline NodeRacks controller_racks(const Image& image) {
  NodeRacks racks;
  for (const auto& [id, controller] : image.controllers()) {
    for (const auto& [name, range] : controller.features) {
      if (name.starts_with(kRackFeaturePrefix)) racks[id] = name.substr(kRackFeaturePrefix.size());
    }
  }
  return racks;
}

}  // namespace moldau::metadata
