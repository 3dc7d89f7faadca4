#include <algorithm>
#include <set>
#include <utility>
#include <variant>

#include "base/planted.h"
#include "config/rack_settings.h"
#include "config/replication_floor.h"
#include "controller/broker_defaults.h"
#include "controller/internal/decisions.h"
#include "metadata/default_copies.h"
#include "metadata/moldau_version.h"
#include "metadata/node_kind.h"

namespace moldau::controller {
namespace {

// What a decision changes of the things on which can_commit() depends.
struct TouchedMinimums {
  bool of_all = false;
  std::set<base::TopicId> topics;
  base::BrokerId in_new_rack = base::kNoBroker;
};

TouchedMinimums minimums_touched_by(const metadata::Image& image,
                                    const std::vector<metadata::Record>& records) {
  TouchedMinimums touched;
  const bool counts = metadata::rack_rules_count(image);
  for (const metadata::Record& record : records) {
    if (const auto* set = std::get_if<wire::ConfigRecord>(&record.record)) {
      if (!config::is_minimum_key(set->name)) continue;
      touched.of_all |= set->resource_type == std::to_underlying(metadata::ResourceType::kBroker);
      if (const auto* topic = image.topic(set->resource_name)) touched.topics.insert(topic->id);
    } else if (const auto* level = std::get_if<wire::FeatureLevelRecord>(&record.record)) {
      touched.of_all |=
          level->name == metadata::kMoldauVersionFeature && (level->feature_level > 0) != counts;
    } else if (const auto* broker = std::get_if<wire::RegisterBrokerRecord>(&record.record)) {
      if (!counts || metadata::racks_in(image)(broker->broker_id) == broker->rack.value_or(""))
        continue;
      touched.of_all = true;
      touched.in_new_rack = broker->broker_id;
    }
  }
  return touched;
}

void follow_minimum_of(const View& after, const metadata::Topic& topic,
                       const metadata::Minimum& former, base::BrokerId in_new_rack,
                       std::vector<metadata::Record>& records) {
  const metadata::Minimum minimum = after.minimum(topic);
  if (minimum == former && in_new_rack == base::kNoBroker) return;
  for (const auto& [index, partition] : topic.partitions) {
    // Nobody commits without an ISR, so who was eligible still is. Kafka forgets them too, and the
    // partition then needs an unclean election.
    if (partition.isr.empty()) continue;
    const metadata::Minimum old = former.capped_at(partition.replicas.size());
    const metadata::Minimum now = minimum.capped_at(partition.replicas.size());
    const bool rises = !metadata::can_commit({old.replicas, old.racks, old.regions}, now);
    // A leader reads the racks and their minimum with each new partition epoch.
    const bool other_racks = now.racks_only() != old.racks_only() ||
                             (now.has_rack_rule() && partition.replicas.contains(in_new_rack));
    // A leader that has not read a higher minimum would shrink its ISR, and then commit without
    // the replicas that this makes eligible. With a new epoch its request fails.
    const bool new_epoch =
        rises ? !base::planted(base::PlantedBug::kMinimumKeepsEpochs) : other_racks;
    const bool differs = now.replicas != old.replicas || now.racks_only() != old.racks_only();
    const bool ends_elr = differs && !partition.eligible_leader_replicas.empty() &&
                          !base::planted(base::PlantedBug::kEligibleKept);
    if (!new_epoch && !ends_elr) continue;
    wire::PartitionChangeRecord change;
    change.topic_id = topic.id;
    change.partition_id = index;
    if (ends_elr) change.eligible_leader_replicas.emplace();
    records.push_back(after.record(std::move(change)));
    if (!partition.reassigning() || now.racks_only() == old.racks_only()) continue;
    // The move may have waited for a rack that it needs no more.
    metadata::Partition changed = partition;
    if (ends_elr) changed.eligible_leader_replicas = {};
    if (auto end = change_of(after, topic, index, changed).build()) {
      records.push_back(after.record(std::move(*end)));
    }
  }
}

}  // namespace

void unify_min_isr(const View& view, std::int32_t otherwise,
                   std::vector<metadata::Record>& records) {
  const std::string key(config::kMinIsrKey);
  const auto set = [&](const std::string& broker, std::optional<std::string> value) {
    wire::ConfigRecord config;
    config.resource_type = static_cast<std::int8_t>(metadata::ResourceType::kBroker);
    config.resource_name = broker;
    config.name = key;
    config.value = std::move(value);
    records.push_back(view.record(std::move(config)));
  };
  if (!view.image().configs(metadata::ResourceType::kBroker, "").contains(key)) {
    const config::Layers& file = view.settings.layers;
    set("",
        file.is_set(key) ? std::string(file.get(key).value_or("1")) : std::to_string(otherwise));
  }
  for (const auto& [resource, values] : view.image().configs()) {
    const bool one_broker =
        resource.type == metadata::ResourceType::kBroker && !resource.name.empty();
    if (one_broker && values->contains(key)) set(resource.name, std::nullopt);
  }
}

std::int32_t min_isr_for_all(const View& view) {
  const bool has_copies = metadata::brokers_with_room(view.image()) >= config::kSafeReplicas;
  return has_copies && metadata::has_min_isr_by_replicas(view.image()) ? config::kSafeMinIsr : 1;
}

void agree_on_min_isr(const View& view, const metadata::Features* joining_broker,
                      std::vector<metadata::Record>& records) {
  const metadata::Image& image = view.image();
  if (!metadata::has_min_isr_by_replicas(image)) return;
  bool kafka = metadata::has_kafka_node(image);
  bool needs_value = kafka || view.settings.layers.is_set(config::kMinIsrKey);
  std::int32_t in_files = 0;
  const auto look_at = [&](const metadata::Features& features) {
    const std::optional<std::int32_t> announced = announced_min_isr(features);
    kafka |= metadata::runs_kafka(features);
    needs_value |= announced != 0;
    in_files = std::max(in_files, announced.value_or(0));
  };
  for (const auto& [id, broker] : image.brokers()) look_at(broker.features);
  if (joining_broker != nullptr) look_at(*joining_broker);
  if (!needs_value) return;
  const std::int32_t unnamed = kafka ? 1 : min_isr_for_all(view);
  unify_min_isr(view, in_files > 0 ? in_files : unnamed, records);
}

void follow_minimums(const View& view, std::vector<metadata::Record>& records) {
  TouchedMinimums touched = minimums_touched_by(view.image(), records);
  if (!touched.of_all && touched.topics.empty()) return;
  const State next{.image = image_after(view.image(), records)};
  if (!view.image().elr_enabled() && !next.image.elr_enabled()) return;
  if (touched.of_all) {
    for (const auto& [id, topic] : view.image().topics()) touched.topics.insert(id);
  }
  const View after(next, view.settings, view.sessions);
  for (const base::TopicId& id : touched.topics) {
    if (const metadata::Topic* topic = next.image.topic(id)) {
      follow_minimum_of(after, *topic, view.minimum(*topic), touched.in_new_rack, records);
    }
  }
}

}  // namespace moldau::controller
