#include "balancer/peaks.h"

#include <algorithm>

#include "config/topic_config.h"

namespace moldau::balancer {

void Peaks::observe(const metadata::Image& image, const config::Layers& layers,
                    const Reports& reports) {
  std::map<base::TopicIdPartition, std::int64_t> present;
  for (const auto& [broker, usage] : reports) {
    for (const auto& [id, bytes] : usage->largest) {
      std::int64_t& largest = present[id];
      largest = std::max(largest, bytes);
      bytes_.try_emplace(id);
    }
  }
  std::erase_if(bytes_, [&](const auto& entry) { return image.partition(entry.first) == nullptr; });
  const metadata::Topic* topic = nullptr;
  config::TopicConfig settings;
  for (auto& [id, peak] : bytes_) {
    if (topic == nullptr || topic->id != id.topic_id) {
      topic = image.topic(id.topic_id);
      settings = config::resolve_topic(
          layers, image.configs(metadata::ResourceType::kTopic, topic->name.view()));
    }
    // A log that is further below its peak has shrunk for good, as after a shorter retention.
    const std::int64_t now = present[id];
    const std::int64_t swing = settings.segment_bytes + (settings.cleanup_compact ? now : 0);
    peak = std::clamp(peak, now, now + swing);
  }
}

std::int64_t Peaks::of(const base::TopicIdPartition& id) const {
  const auto found = bytes_.find(id);
  return found == bytes_.end() ? 0 : found->second;
}

}  // namespace moldau::balancer
