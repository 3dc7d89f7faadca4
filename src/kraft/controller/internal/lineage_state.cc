#include "controller/internal/lineage_state.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "config/lineage_settings.h"
#include "config/link_history.h"
#include "config/restored_merge.h"
#include "config/topic_config.h"
#include "metadata/moldau_version.h"

namespace moldau::controller {
namespace {

constexpr auto kDeletionResource =
    static_cast<metadata::ResourceType>(config::kDeletionResourceType);

// In each list of a fork.
constexpr std::size_t kForkedIdsMax = 200;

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

bool has_link_keys(const config::Values& settings) {
  const auto first = settings.lower_bound(config::kLinkKeyPrefix);
  return first != settings.end() && config::is_link_key(first->first);
}

struct StoredTerm {
  std::string_view id;
  std::string_view writer;
};

// link_state/lineage.cc writes the text. The oldest term comes first.
std::vector<StoredTerm> terms_at(const config::Values& settings, std::string_view key) {
  std::vector<StoredTerm> terms;
  for (const std::string_view term : config::fields_of(config::text_at(settings, key), '|')) {
    const std::vector<std::string_view> fields = config::fields_of(term, ';');
    if (fields.size() > 1) terms.push_back({.id = fields[0], .writer = fields[1]});
  }
  return terms;
}

// An earlier writer may fail back to a third cluster's mirror, and so get the deleted records.
// Without such a mirror the deletion takes back a failover, and that writer may be mirrored again.
std::string earlier_terms_of(const config::Values& settings) {
  std::vector<StoredTerm> terms = terms_at(settings, config::kLineageTermsKey);
  if (terms.empty()) return {};
  terms.pop_back();
  const std::vector<config::LinkReader> readers = config::link_readers_of(settings);
  std::string list;
  for (const StoredTerm& term : terms) {
    const bool by_third = std::ranges::any_of(readers, [&](const config::LinkReader& reader) {
      return !reader.merges && reader.cluster_id != term.writer;
    });
    if (by_third) list.append(list.empty() ? "" : ",").append(term.id);
  }
  return list;
}

// Of a term's id it keeps the topic's.
void add_forked_ids(config::Values& fork, std::string_view key, std::string_view ids) {
  for (std::string_view id : config::fields_of(ids, ',')) {
    id = id.substr(0, id.find('/'));
    if (id.empty()) continue;
    std::string& list = fork[std::string(key)];
    if (list.contains(id) || config::fields_of(list, ',').size() >= kForkedIdsMax) continue;
    list.append(list.empty() ? "" : ",").append(id);
  }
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
  if (writes) note.earlier_terms = earlier_terms_of(settings);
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

void note_fork(const View& view, const base::TopicId& source_id, config::Values& fork) {
  const metadata::Topic* topic = view.image().topic(source_id);
  if (topic == nullptr) return;
  const config::Values& source =
      view.image().configs(metadata::ResourceType::kTopic, topic->name.view());
  if (!has_link_keys(source)) return;
  add_forked_ids(fork, config::kForkedIdsKey, source_id.to_string());
  for (const std::string_view key : {config::kLinkTermKey, config::kLinkParentKey,
                                     config::kForkedIdsKey, config::kRestoredIdsKey}) {
    add_forked_ids(fork, config::kForkedIdsKey, config::text_at(source, key));
  }
  for (const std::string_view key : {config::kLineageTermsKey, config::kRestoredTermsKey}) {
    for (const StoredTerm& term : terms_at(source, key)) {
      add_forked_ids(fork, config::kForkedIdsKey, term.id);
    }
  }
  for (const auto& [key, value] : source) {
    if (key == config::kForkedPeersKey || key == config::kRestoredPeersKey) {
      add_forked_ids(fork, config::kForkedPeersKey, value);
    } else if (key.starts_with(config::kLinkPeerPrefix)) {
      // "CLUSTER-ID;TOPIC-ID;CHECKPOINT"
      const std::vector<std::string_view> fields = config::fields_of(value, ';');
      if (fields.size() > 1) add_forked_ids(fork, config::kForkedPeersKey, fields[1]);
    }
  }
}

void note_end_of_compaction(const View& view, std::string_view topic,
                            const std::optional<std::string>& policy,
                            std::vector<metadata::Record>& records) {
  const config::Values& before = view.image().configs(metadata::ResourceType::kTopic, topic);
  if (!has_link_keys(before)) return;
  config::Values next;
  if (policy) next.emplace("cleanup.policy", *policy);
  if (!config::resolve_topic(view.layers(), before).cleanup_compact ||
      config::resolve_topic(view.layers(), next).cleanup_compact) {
    return;
  }
  records.push_back(stored_key(view, metadata::ResourceType::kTopic, std::string(topic),
                               std::string(config::kCompactedKey),
                               std::string(config::kCompactedToEnd)));
}

}  // namespace moldau::controller
