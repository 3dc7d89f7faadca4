// Decides what a restore makes of a topic, and of the settings of brokers and groups. No clock, no
// store; any loop.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "config/layers.h"
#include "link_state/restored_state.h"
#include "metadata/image.h"
#include "wire/tier_backup.h"

namespace moldau::backup {

// A topic of the old cluster, by the backup and by its manifests.
struct OldTopic {
  base::TopicId id;
  base::TopicName name;
  std::int32_t partitions = 0;
  std::int16_t replicas = -1;  // -1: not known
  config::Values settings = {};
  // Nothing for a topic that is newer than the backup.
  std::optional<config::Values> in_force = std::nullopt;
  bool tiered = false;
  bool was_compacted = false;
  base::LeaderEpoch highest_epoch{0};
};

struct NewCluster {
  const metadata::Image* image = nullptr;
  const config::Layers* layers = nullptr;
  std::string store_region;
};

struct TopicPlan {
  std::int16_t replicas = -1;
  config::Values settings;
  std::vector<std::string> changes;  // clauses about what differs from the old topic
};

// When each life of a cluster id wrote its last backup; 0 where none can be read.
using LifeTimes = std::map<std::int32_t, base::Timestamp>;

// Which life had a topic that is in no backup, by when it was last written: `restored` unless the
// times speak against it. 0: none, so it was deleted, or its life has left no backup.
[[nodiscard]] std::int32_t life_of_topic(base::Timestamp written, const LifeTimes& lives,
                                         std::int32_t restored);

// The error says that the residency rule among the settings excludes a store in that region.
[[nodiscard]] std::expected<void, std::string> check_store_region(const base::TopicName& topic,
                                                                  const config::Values& settings,
                                                                  const std::string& region);

// The error says why this cluster may not have the topic.
[[nodiscard]] std::expected<TopicPlan, std::string> plan_topic(const OldTopic& old,
                                                               const NewCluster& cluster);

// A copy that gets markers which its source lacks cannot go on copying.
void end_mirroring(TopicPlan& plan);

// The last part of a plan, once the topic's ends are known: its lineage, and its term's epochs.
void plan_term(TopicPlan& plan, const OldTopic& old, links::Restore restore);

// The value with which a setting for all brokers is restored: a minimum of racks or regions is
// lowered to what this cluster has.
[[nodiscard]] std::string value_for_all_brokers(const std::string& key, const std::string& value,
                                                const metadata::Image& image);

// Why a setting for all brokers is not restored; empty when it is. `has_topics`: the cluster has
// topics that are not from the restore.
[[nodiscard]] std::string why_not_for_all_brokers(std::string_view key, std::string_view value,
                                                  const metadata::Image& image, bool has_topics);

}  // namespace moldau::backup
