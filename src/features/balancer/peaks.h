// A log grows until retention or compaction takes a segment from it, and may then be almost empty.
// Balancing by such sizes would never rest, so Peaks remembers how large each partition gets. It is
// kept only in the active controller's memory. Pure.
#pragma once

#include <cstdint>
#include <map>

#include "balancer/usage.h"
#include "config/layers.h"
#include "metadata/image.h"

namespace moldau::balancer {

class Peaks {
 public:
  void observe(const metadata::Image& image, const config::Layers& layers, const Reports& reports);
  // Returns 0 if no report has ever listed the partition.
  [[nodiscard]] std::int64_t of(const base::TopicIdPartition& id) const;

 private:
  std::map<base::TopicIdPartition, std::int64_t> bytes_;
};

}  // namespace moldau::balancer
