// A controller's registration has no field for broker.rack, so the rack is encoded in the name of a
// feature that is never finalized. Apache Kafka and every Moldau release preserve that feature,
// also in snapshots. The function is pure, and runs on any loop.
#pragma once

#include <string_view>

#include "metadata/image.h"
#include "metadata/rack_loss.h"

namespace moldau::metadata {

// The feature's name is this frozen prefix, followed by the rack.
inline constexpr std::string_view kRackFeaturePrefix = "moldau.rack=";

// Returns the racks of the registered controllers that have announced one.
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
