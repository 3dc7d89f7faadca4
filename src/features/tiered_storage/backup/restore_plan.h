// Decides how a restore recreates a topic, and the settings of brokers and groups. It uses neither
// clock nor store; any loop.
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

// A topic of the old cluster, as the backup and its manifests describe it.
struct OldTopic {
  base::TopicId id;
  base::TopicName name;
  std::int32_t partitions = 0;
  // The replication factor, or -1 if it is not known.
  std::int16_t replicas = -1;
  config::Values settings = {};
  // The settings that decided which records the topic accepted and deleted in the old cluster, with
  // defaults filled in (settings_in_force()). Nullopt for a topic that is newer than the backup.
  std::optional<config::Values> in_force = std::nullopt;
  bool tiered = false;
  bool was_compacted = false;
  base::LeaderEpoch highest_epoch{0};
};

struct NewCluster {
  const metadata::Image* image = nullptr;
  const config::Layers* layers = nullptr;
  std::string store_region;
  // True if the cluster takes the objects over, and so gets the only copy of the records.
  bool takes_over = false;
};

struct TopicPlan {
  std::int16_t replicas = -1;
  config::Values settings;
  // Clauses that say how the new topic differs from the old one.
  std::vector<std::string> changes;
};

// When each backup generation of a cluster id (see BackupFolder) wrote its last backup, or 0 if
// none of its backups can be read.
using LifeTimes = std::map<std::int32_t, base::Timestamp>;

// Returns the backup generation (see BackupFolder) to which a topic belongs that is in no backup,
// judged by `written`, the time when the topic was last written. The result is `restored`, the
// generation being restored, unless the times in `lives` speak against it. 0 means no generation:
// the topic was deleted, or its generation has left no backup.
[[nodiscard]] std::int32_t life_of_topic(base::Timestamp written, const LifeTimes& lives,
                                         std::int32_t restored);

// Fails if the residency rule in the topic's settings excludes a store in this region.
[[nodiscard]] std::expected<void, std::string> check_store_region(const base::TopicName& topic,
                                                                  const config::Values& settings,
                                                                  const std::string& region);

// Plans the restored topic. The error says why this cluster may not have it.
[[nodiscard]] std::expected<TopicPlan, std::string> plan_topic(const OldTopic& old,
                                                               const NewCluster& cluster);

// Turns a mirror topic into an ordinary one. A mirror cannot continue once it gets transaction
// markers that its source lacks.
void end_mirroring(TopicPlan& plan);

// Completes a plan once the topic's end offsets are known. It adds the promotion history (which
// clusters have written the topic in turn), by which cluster links recognize the topic, and the
// leader epochs of the period in which this cluster writes it.
void plan_term(TopicPlan& plan, const OldTopic& old, links::Restore restore);

// Returns the value with which a cluster-wide broker setting is restored. A minimum of racks or
// regions is lowered to what this cluster has.
[[nodiscard]] std::string value_for_all_brokers(const std::string& key, const std::string& value,
                                                const metadata::Image& image);

// Returns why a cluster-wide broker setting is not restored, or an empty string if it is.
// `has_topics` says that the cluster has topics that are not from the restore.
[[nodiscard]] std::string why_not_for_all_brokers(std::string_view key, std::string_view value,
                                                  const metadata::Image& image, bool has_topics);

}  // namespace moldau::backup
