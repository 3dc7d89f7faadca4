#include "metadata/kafka_tier.h"

#include "config/tier_settings.h"
#include "metadata/era_of.h"
#include "metadata/moldau_version.h"

namespace moldau::metadata {
namespace {

bool is_tiered(const Image& image, std::string_view topic) {
  const ConfigValues& values = image.configs(ResourceType::kTopic, topic);
  const auto found = values.find(kRemoteStorageKey);
  return found != values.end() && enables_tier(found->second);
}

bool has_tiered_replica(const Image& image, base::BrokerId broker, const ConfigResource& resource) {
  if (resource.type != ResourceType::kTopic || !is_tiered(image, resource.name)) return false;
  const Topic* topic = image.topic(resource.name);
  if (topic == nullptr) return false;
  bool found = false;
  for (const auto& [index, partition] : topic->partitions) {
    found = found || partition.replicas.contains(broker);
  }
  return found;
}

}  // namespace

// Kafka stores "true" or "false" as it was given: in any case, and with spaces around it.
bool enables_tier(std::string_view value) { return value.contains('t') || value.contains('T'); }

std::string tiered_topic_error(std::string_view topic) {
  return "the topic " + std::string(topic) +
         " is in Apache Kafka's tiered storage (remote.storage.enable=true), and this broker has a "
         "replica of it. Moldau cannot read the tier, and serving the topic would make Kafka "
         "delete its remote records. Start Apache Kafka on this node, and move the replicas of all "
         "tiered topics to other brokers, or copy those topics with moldau link and delete them";
}

bool has_own_tier(const Image& image) {
  return image.feature_level(kMoldauVersionFeature) >= kOwnTierFromLevel;
}

bool may_have_store(const Image& image) {
  if (!has_own_tier(image)) return false;
  return !config::text_at(image.configs(ResourceType::kBroker, ""), config::kTierIdKey).empty() ||
         !image.configs(kEraResource, "").empty();
}

std::optional<std::string> any_tiered_topic(const Image& image) {
  for (const auto& [resource, values] : image.configs()) {
    if (resource.type == ResourceType::kTopic && is_tiered(image, resource.name)) {
      return resource.name;
    }
  }
  return std::nullopt;
}

std::optional<std::string> tiered_replica(const Image& image, base::BrokerId broker) {
  for (const auto& [resource, values] : image.configs()) {
    if (has_tiered_replica(image, broker, resource)) return resource.name;
  }
  return std::nullopt;
}

std::optional<std::string> tiered_replica_error(const Image& image, base::BrokerId broker) {
  const auto topic = has_own_tier(image) ? std::nullopt : tiered_replica(image, broker);
  return topic ? std::optional(tiered_topic_error(*topic)) : std::nullopt;
}

std::optional<std::string> tiered_replica_error(const Image& image, base::BrokerId broker,
                                                const Changes& changes) {
  if (has_own_tier(image)) return std::nullopt;
  for (const ConfigResource& resource : changes.configs) {
    if (has_tiered_replica(image, broker, resource)) return tiered_topic_error(resource.name);
  }
  for (const base::TopicIdPartition& id : changes.partitions) {
    const Partition* partition = image.partition(id);
    if (partition == nullptr || !partition->replicas.contains(broker)) continue;
    const std::string_view name = image.topic(id.topic_id)->name.view();
    if (is_tiered(image, name)) return tiered_topic_error(name);
  }
  return std::nullopt;
}

}  // namespace moldau::metadata
