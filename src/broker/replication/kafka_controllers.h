// Detects whether Apache Kafka runs any controller of the quorum. Such a controller has other rules
// for offline replicas than Moldau's. Pure; any loop.
#pragma once

#include "metadata/image.h"
#include "metadata/node_kind.h"

namespace moldau::broker {

[[nodiscard]] inline bool has_controller_of_kafka(const metadata::Image& image) {
  for (const auto& [id, controller] : image.controllers()) {
    if (metadata::runs_kafka(controller.features)) return true;
  }
  return false;
}

}  // namespace moldau::broker
