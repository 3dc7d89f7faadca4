#include <utility>

#include "controller/internal/decisions.h"

namespace moldau::controller {

void unify_min_isr(const View& view, std::vector<metadata::Record>& records) {
  const std::string key = "min.insync.replicas";
  const auto set = [&](const std::string& broker, std::optional<std::string> value) {
    wire::ConfigRecord config;
    config.resource_type = static_cast<std::int8_t>(metadata::ResourceType::kBroker);
    config.resource_name = broker;
    config.name = key;
    config.value = std::move(value);
    records.push_back(view.record(std::move(config)));
  };
  if (!view.image().configs(metadata::ResourceType::kBroker, "").contains(key)) {
    set("", std::string(view.settings.layers.get(key).value_or("1")));
  }
  for (const auto& [resource, values] : view.image().configs()) {
    const bool one_broker =
        resource.type == metadata::ResourceType::kBroker && !resource.name.empty();
    if (one_broker && values->contains(key)) set(resource.name, std::nullopt);
  }
}

void clear_elr(const View& view, std::string_view topic, std::vector<metadata::Record>& records) {
  wire::ClearElrRecord clear;
  clear.topic_name = base::TopicName(topic);
  records.push_back(view.record(std::move(clear)));
  // Without a leader nothing was committed under the new minimum, so who was eligible still is.
  // Kafka forgets them too, and the partition then needs an unclean election.
  for (const auto& [id, present] : view.state.without_leader) {
    if (!topic.empty() && view.image().topic(id.topic_id)->name.view() != topic) continue;
    const metadata::Partition& partition = *view.image().partition(id);
    if (!partition.isr.empty()) continue;
    wire::PartitionChangeRecord kept;
    kept.topic_id = id.topic_id;
    kept.partition_id = id.partition;
    kept.eligible_leader_replicas = partition.eligible_leader_replicas.to_vector();
    kept.last_known_elr = partition.last_known_elr.to_vector();
    records.push_back(view.record(std::move(kept)));
  }
}

}  // namespace moldau::controller
