#include "quorum/tiered_topics.h"

#include <utility>

#include "metadata/kafka_tier.h"
#include "metadata/moldau_version.h"
#include "quorum/record_of_type.h"

namespace moldau::broker {

void TieredTopics::replay(std::span<const base::SharedBytes> records) {
  for (const base::SharedBytes& value : records) {
    if (const auto topic = record_of_type<wire::TopicRecord>(value)) {
      names_[topic->topic_id] = topic->name.value();
      // The removal of an earlier topic of this name goes unnoticed if the log starts after that
      // topic's creation. A topic's own settings follow this record, in snapshots too.
      tiered_.erase(topic->name.value());
    } else if (const auto removal = record_of_type<wire::RemoveTopicRecord>(value)) {
      if (const auto gone = names_.extract(removal->topic_id)) tiered_.erase(gone.mapped());
    } else if (const auto level = record_of_type<wire::FeatureLevelRecord>(value)) {
      if (level->name != metadata::kMoldauVersionFeature) continue;
      own_tier_ = level->feature_level >= metadata::kOwnTierFromLevel;
    } else if (const auto config = record_of_type<wire::ConfigRecord>(value);
               config && config->name == metadata::kRemoteStorageKey &&
               config->resource_type == std::to_underlying(metadata::ResourceType::kTopic)) {
      if (metadata::enables_tier(config->value.value_or(""))) {
        tiered_.insert(config->resource_name);
      } else {
        tiered_.erase(config->resource_name);
      }
    }
  }
}

std::optional<std::string> TieredTopics::problem(const storage::Storage& storage) const {
  if (own_tier_) return std::nullopt;
  for (const auto& directory : storage.directories()) {
    for (const auto& [partition, found] : directory->partitions()) {
      if (!found.missing && tiered_.contains(partition.topic.value())) {
        return metadata::tiered_topic_error(partition.topic.view());
      }
    }
  }
  return std::nullopt;
}

}  // namespace moldau::broker
