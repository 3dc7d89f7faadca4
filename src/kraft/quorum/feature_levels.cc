#include "quorum/feature_levels.h"

#include "base/text.h"
#include "metadata/metadata_version.h"
#include "metadata/moldau_version.h"
#include "metadata/node_kind.h"
#include "quorum/record_of_type.h"

namespace moldau::broker {

void FeatureLevels::replay(std::span<const base::SharedBytes> records, base::Offset end) {
  for (const base::SharedBytes& value : records) {
    const auto record = record_of_type<wire::FeatureLevelRecord>(value);
    if (!record) continue;
    if (record->feature_level == 0) {
      levels_.erase(record->name);
      if (record->name == metadata::kMoldauVersionFeature) open_to_kafka_from_ = end;
    } else {
      levels_[record->name] = record->feature_level;
    }
  }
}

bool is_of_old_release(const wire::ApiVersionsResponse& versions) {
  metadata::Features features;
  for (const auto& feature : versions.supported_features) {
    features[feature.name] = {.min = feature.min_version, .max = feature.max_version};
  }
  return metadata::runs_old_release(features);
}

std::optional<std::string> unserved_levels_problem(const LevelsByFeature& levels) {
  std::string unserved;
  for (const auto& [name, level] : levels) {
    const metadata::FeatureRange served = metadata::supported_range(name);
    if (served.contains(level)) continue;
    base::append_listed(unserved, fmt::format("{}={} (served: up to {})", name, level, served.max));
  }
  if (unserved.empty()) return std::nullopt;
  return "the cluster has finalized feature levels that this version of Moldau does not serve: " +
         unserved +
         ". This node takes no part in it. Lower the levels with kafka-features.sh downgrade while "
         "nodes that serve them run. If metadata.version cannot be lowered, copy the topics to a "
         "new cluster with moldau link";
}

}  // namespace moldau::broker
