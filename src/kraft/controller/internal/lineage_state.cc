#include "controller/internal/lineage_state.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "config/lineage_settings.h"
#include "config/topic_config.h"
#include "metadata/moldau_version.h"

namespace moldau::controller {
namespace {

constexpr auto kDeletionResource =
    static_cast<metadata::ResourceType>(config::kDeletionResourceType);

struct NamedNote {
  std::string topic;
  config::DeletionNote note;
};

metadata::Record stored_key(const View& view, metadata::ResourceType type, std::string resource,
                            std::string key, std::optional<std::string> value) {
  return view.record(wire::ConfigRecord{.resource_type = std::to_underlying(type),
                                        .resource_name = std::move(resource),
                                        .name = std::move(key),
                                        .value = std::move(value)});
}

// The oldest comes first.
std::vector<NamedNote> stored_notes(const metadata::Image& image) {
  std::vector<NamedNote> notes;
  const auto& configs = image.configs();
  for (auto at = configs.lower_bound(metadata::ConfigResource{.type = kDeletionResource});
       at != configs.end() && (*at).key.type == kDeletionResource; ++at) {
    for (config::DeletionNote& note : config::deletion_notes_of(*(*at).value)) {
      notes.push_back({.topic = (*at).key.name, .note = std::move(note)});
    }
  }
  std::ranges::sort(notes, {}, [](const NamedNote& one) { return one.note.number; });
  return notes;
}

std::optional<config::DeletionNote> note_for(const metadata::Image& image,
                                             const metadata::Topic& topic) {
  const config::Values& settings = image.configs(metadata::ResourceType::kTopic, topic.name.view());
  const config::LinkState state = config::topic_link_of(settings).state;
  const bool writes = state == config::LinkState::kOpen || state == config::LinkState::kFenced;
  const bool mirrored =
      !std::ranges::all_of(config::link_readers_of(settings), &config::LinkReader::merges);
  // The former writer of a promoted topic has its records too.
  if (!mirrored && !(writes && settings.contains(config::kLinkNameKey))) return std::nullopt;
  config::DeletionNote note{.topic_id = topic.id.to_string()};
  if (writes) note.term = config::text_at(settings, config::kLinkTermKey);
  if (writes && note.term.empty()) note.term = note.topic_id;
  return note;
}

}  // namespace

void note_deletions(const View& view, std::vector<metadata::Record>& records) {
  const metadata::Image& image = view.image();
  if (image.feature_level(metadata::kMoldauVersionFeature) < metadata::kLineageLevel) return;
  std::vector<NamedNote> fresh;
  for (const metadata::Record& record : records) {
    const auto* removal = std::get_if<wire::RemoveTopicRecord>(&record.record);
    if (removal == nullptr) continue;
    const metadata::Topic& topic = *image.topic(removal->topic_id);
    if (auto note = note_for(image, topic)) {
      fresh.push_back({.topic = topic.name.value(), .note = std::move(*note)});
    }
  }
  if (fresh.empty()) return;
  std::vector<NamedNote> stored = stored_notes(image);
  std::int64_t number = stored.empty() ? 0 : stored.back().note.number;
  std::size_t kept = fresh.size();
  std::map<std::string_view, std::size_t> kept_of_name;
  for (NamedNote& one : fresh) {
    one.note.number = ++number;
    ++kept_of_name[one.topic];
    records.push_back(
        stored_key(view, kDeletionResource, one.topic, one.note.topic_id, one.note.value()));
  }
  std::ranges::reverse(stored);
  for (const NamedNote& one : stored) {
    if (kept < kDeletionNotesMax && ++kept_of_name[one.topic] <= kDeletionNotesOfNameMax) {
      ++kept;
      continue;
    }
    records.push_back(
        stored_key(view, kDeletionResource, one.topic, one.note.topic_id, std::nullopt));
  }
}

void drop_deletion_notes(const View& view, std::string_view topic,
                         std::vector<metadata::Record>& records) {
  for (const auto& [id, value] : view.image().configs(kDeletionResource, topic)) {
    records.push_back(stored_key(view, kDeletionResource, std::string(topic), id, std::nullopt));
  }
}

void drop_lineage_state(const View& view, std::vector<metadata::Record>& records) {
  for (const auto& [resource, values] : view.image().configs()) {
    if (resource.type == kDeletionResource) drop_deletion_notes(view, resource.name, records);
    if (resource.type != metadata::ResourceType::kTopic) continue;
    for (const auto& [key, value] : *values) {
      if (!key.starts_with(config::kLineageKeyPrefix)) continue;
      records.push_back(stored_key(view, resource.type, resource.name, key, std::nullopt));
    }
  }
}

ApiError check_merge_kind(const View& view, std::string_view topic, const config::Values& next,
                          const config::Values& before) {
  if (!config::topic_link_of(before).has_peers) return {};
  const bool compacted = config::resolve_topic(view.layers(), next).cleanup_compact;
  if (!config::has_left_merge_kind(before, compacted) ||
      compacted == config::resolve_topic(view.layers(), before).cleanup_compact) {
    return {};
  }
  return {.code = wire::ErrorCode::kInvalidConfig,
          .message = "The topic " + std::string(topic) + " is merged with other regions " +
                     (compacted ? "without compaction. Each region has its records in another "
                                  "order, so compaction would keep different values."
                                : "as a table. Without compaction its records would be merged "
                                  "again.") +
                     " Create a new topic with that cleanup.policy in each region, merge it, and "
                     "copy the records into it in one region."};
}

}  // namespace moldau::controller
