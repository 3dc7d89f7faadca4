#include "metadata/deletion_debts.h"

#include <algorithm>

#include "base/number_text.h"
#include "metadata/kafka_tier.h"
#include "metadata/reserved_topics.h"

namespace moldau::metadata {
namespace {

constexpr auto kDeletedTopicResource = static_cast<ResourceType>(kDeletedTopicResourceType);

// What cannot be read counts as 0.
std::int64_t number_in_note(const std::string& text) {
  return std::clamp<std::int64_t>(base::leading_integer(text).value_or(0), 0, INT64_MAX / 2);
}

}  // namespace

std::vector<DeletedTopicNote> deleted_topic_notes(const Image& image) {
  std::vector<DeletedTopicNote> notes;
  const auto& configs = image.configs();
  for (auto at = configs.lower_bound(ConfigResource{.type = kDeletedTopicResource});
       at != configs.end() && (*at).key.type == kDeletedTopicResource; ++at) {
    for (const auto& [key, value] : *(*at).value) {
      const std::optional<base::Uuid> id = base::Uuid::parse(key);
      if (!id) continue;
      notes.push_back(
          {.name = (*at).key.name, .id = base::TopicId(*id), .number = number_in_note(value)});
    }
  }
  std::ranges::sort(notes, {}, &DeletedTopicNote::number);
  return notes;
}

std::vector<base::TopicId> deleted_topics_named(const Image& image, std::string_view name) {
  std::vector<base::TopicId> ids;
  for (const auto& [key, value] : image.configs(kDeletedTopicResource, name)) {
    const std::optional<base::Uuid> id = base::Uuid::parse(key);
    if (id && image.topic(base::TopicId(*id)) == nullptr) ids.emplace_back(*id);
  }
  return ids;
}

std::optional<std::int64_t> tier_switches(const Image& image, const base::TopicId& topic) {
  const std::string id = topic.to_string();
  const ConfigValues& note =
      image.configs(static_cast<ResourceType>(kTierSwitchesResourceType), id);
  const auto found = note.find(kTierSwitchesKey);
  return found == note.end() ? std::nullopt : std::optional(number_in_note(found->second));
}

bool may_have_objects(const Image& image, const Topic& topic) {
  const ConfigValues& settings = image.configs(ResourceType::kTopic, topic.name.view());
  return is_tiered_unasked(topic.name.view()) || settings.contains(kRemoteStorageKey) ||
         settings.contains("remote.log.delete.on.disable") ||
         tier_switches(image, topic.id).has_value();
}

std::vector<base::TopicId> deleted_between(const Image& before, const Image& after) {
  std::vector<base::TopicId> deleted;
  if (before.topic_names().same_as(after.topic_names())) return deleted;
  auto kept = after.topics().begin();
  for (const auto& [id, topic] : before.topics()) {
    while (kept != after.topics().end() && (*kept).key < id) ++kept;
    if (kept != after.topics().end() && (*kept).key == id) continue;
    if (may_have_objects(before, *topic)) deleted.push_back(id);
  }
  return deleted;
}

}  // namespace moldau::metadata
