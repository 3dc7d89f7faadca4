#include "controller/internal/debt_notes.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "config/link_settings.h"
#include "metadata/deletion_debts.h"
#include "metadata/kafka_tier.h"
#include "metadata/node_kind.h"
#include "metadata/reserved_topics.h"

namespace moldau::controller {
namespace {

using DebtNotes = std::vector<wire::ConfigRecord>;

wire::ConfigRecord switches_note(std::string topic_id, std::optional<std::string> value) {
  return {.resource_type = metadata::kTierSwitchesResourceType,
          .resource_name = std::move(topic_id),
          .name = std::string(metadata::kTierSwitchesKey),
          .value = std::move(value)};
}

wire::ConfigRecord deleted_topic_note(std::string name, const base::TopicId& id,
                                      std::optional<std::string> value) {
  return {.resource_type = metadata::kDeletedTopicResourceType,
          .resource_name = std::move(name),
          .name = id.to_string(),
          .value = std::move(value)};
}

bool has_node_of_kafka(const metadata::Image& image) {
  bool found = false;
  for (const auto& [id, node] : image.brokers())
    found = found || metadata::runs_kafka(node.features);
  for (const auto& [id, node] : image.controllers())
    found = found || metadata::runs_kafka(node.features);
  return found;
}

// The store, or a broker that is away and may come back to a snapshot.
bool has_absent_holder(const metadata::Image& image, const metadata::Topic& topic) {
  if (metadata::has_own_tier(image) && metadata::may_have_objects(image, topic)) return true;
  const auto is_away = [&image](base::BrokerId id) {
    const metadata::BrokerRegistration* broker = image.broker(id);
    return broker == nullptr || !broker->active();
  };
  for (const auto& [index, partition] : topic.partitions) {
    if (std::ranges::any_of(partition.replicas, is_away)) return !has_node_of_kafka(image);
  }
  return false;
}

void note_deleted_topics(const metadata::Image& image, std::vector<const metadata::Topic*> topics,
                         DebtNotes& notes) {
  if (topics.empty()) return;
  topics.resize(std::min(topics.size(), metadata::kDeletedTopicNotesMax));
  const std::vector<metadata::DeletedTopicNote> old = metadata::deleted_topic_notes(image);
  for (std::size_t i = 0; old.size() - i + topics.size() > metadata::kDeletedTopicNotesMax; ++i) {
    notes.push_back(deleted_topic_note(old[i].name, old[i].id, std::nullopt));
  }
  std::int64_t number = old.empty() ? 0 : old.back().number;
  for (const metadata::Topic* topic : topics) {
    notes.push_back(deleted_topic_note(topic->name.value(), topic->id, std::to_string(++number)));
  }
}

void note_tier_switch(const metadata::Image& image, const wire::ConfigRecord& setting,
                      base::Timestamp now, DebtNotes& notes) {
  constexpr auto kOfTopic = metadata::ResourceType::kTopic;
  if (setting.resource_type != std::to_underlying(kOfTopic) ||
      setting.name != metadata::kRemoteStorageKey || !metadata::has_own_tier(image)) {
    return;
  }
  const metadata::Topic* topic = image.topic(setting.resource_name);
  if (topic == nullptr || metadata::is_tiered_unasked(setting.resource_name)) return;
  const bool was_on = metadata::enables_tier(
      config::text_at(image.configs(kOfTopic, setting.resource_name), setting.name));
  if (!was_on || metadata::enables_tier(setting.value.value_or(""))) return;
  // A manifest may have a number that the metadata has lost by going back.
  const std::int64_t next =
      std::max(metadata::tier_switches(image, topic->id).value_or(0) + 1, now.value());
  notes.push_back(switches_note(topic->id.to_string(), std::to_string(next)));
}

}  // namespace

void add_debt_notes(const View& view, base::Timestamp now, std::vector<metadata::Record>& records) {
  const metadata::Image& image = view.image();
  DebtNotes notes;
  std::vector<const metadata::Topic*> deleted;
  for (const metadata::Record& record : records) {
    if (const auto* setting = std::get_if<wire::ConfigRecord>(&record.record)) {
      note_tier_switch(image, *setting, now, notes);
    } else if (const auto* removal = std::get_if<wire::RemoveTopicRecord>(&record.record)) {
      const metadata::Topic& topic = *image.topic(removal->topic_id);
      if (has_absent_holder(image, topic)) deleted.push_back(&topic);
      if (metadata::tier_switches(image, topic.id)) {
        notes.push_back(switches_note(topic.id.to_string(), std::nullopt));
      }
    }
  }
  note_deleted_topics(image, std::move(deleted), notes);
  for (wire::ConfigRecord& note : notes) records.push_back(view.record(std::move(note)));
}

}  // namespace moldau::controller
