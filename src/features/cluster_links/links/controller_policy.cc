#include "links/controller_policy.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <variant>

#include "base/text.h"
#include "config/lineage_settings.h"
#include "config/link_history.h"
#include "config/term_epochs.h"
#include "config/topic_config.h"
#include "link_state/linked_topic.h"
#include "link_state/state_texts.h"
#include "links/access_ledger.h"
#include "links/link_spec.h"
#include "links/plan.h"
#include "metadata/moldau_version.h"
#include "wire/link_commands.h"
#include "wire/link_stops.h"

namespace moldau::links {
namespace {

using StoredKeys = controller::LinkPolicy::Notes;

constexpr auto kOfTopic = std::to_underlying(metadata::ResourceType::kTopic);
// In each list of a fork.
constexpr std::size_t kForkedIdsMax = 200;
// A setting of a link: names, each followed by a comma, the oldest first (frozen).
constexpr std::string_view kDeletedMirrorsSetting = "ledger.deleted";

struct NamedNote {
  std::string topic;
  config::DeletionNote note;
};

// Without a value it removes the key.
wire::ConfigRecord stored_key(std::int8_t type, std::string resource, std::string_view key,
                              std::optional<std::string> value = std::nullopt) {
  return {.resource_type = type,
          .resource_name = std::move(resource),
          .name = std::string(key),
          .value = std::move(value)};
}

// The newest comes first.
std::vector<NamedNote> stored_deletions(const metadata::Image& image) {
  constexpr metadata::ResourceType kType{config::kDeletionResourceType};
  std::vector<NamedNote> notes;
  for (auto at = image.configs().lower_bound(metadata::ConfigResource{.type = kType});
       at != image.configs().end() && (*at).key.type == kType; ++at) {
    for (config::DeletionNote& note : config::deletion_notes_of(*(*at).value)) {
      notes.push_back({.topic = (*at).key.name, .note = std::move(note)});
    }
  }
  std::ranges::sort(notes, std::greater(), [](const NamedNote& one) { return one.note.number; });
  return notes;
}

bool is_written_here(const LocalTopic& topic) {
  return topic.state() == config::LinkState::kOpen || topic.state() == config::LinkState::kFenced;
}

// Nothing unless another cluster may have a copy of the topic.
std::optional<config::DeletionNote> note_of_deletion(const LocalTopic& topic) {
  const bool mirrored =
      !std::ranges::all_of(config::link_readers_of(topic.settings()), &config::LinkReader::merges);
  // A former writer has its records too, and a forgotten mirror may come back.
  const bool has_moved = !topic.link().empty() || !topic.stored().history.forgotten.empty();
  if (!mirrored && (!is_written_here(topic) || !has_moved)) return std::nullopt;
  config::DeletionNote note{.topic_id = topic.id().to_string()};
  if (!is_written_here(topic)) return note;
  const PromotionHistory lineage = PromotionHistory::of(topic.id(), topic.stored(), "");
  note.term = lineage.last().id;
  // A restore that has left the writer before it alone does not speak for that writer.
  if (lineage.ends_as_copy()) return note;
  // The terms of those switchovers count as earlier ones, since this writer has gone on after them.
  for (const std::string& term : revoked_terms_of(topic.stored()))
    base::append_listed(note.earlier_terms, term, ",");
  for (std::size_t i = lineage.first_replaced(); i + 1 < lineage.terms().size(); ++i) {
    base::append_listed(note.earlier_terms, lineage.terms()[i].id, ",");
  }
  return note;
}

void note_deletions(const metadata::Image& image, const std::vector<LocalTopic>& deleted,
                    StoredKeys& keys) {
  constexpr std::int8_t kType = config::kDeletionResourceType;
  if (deleted.empty()) return;
  const std::vector<NamedNote> stored = stored_deletions(image);
  std::int64_t number = stored.empty() ? 0 : stored.front().note.number;
  std::size_t kept = 0;
  std::map<std::string_view, std::size_t> kept_of_name;
  for (const LocalTopic& topic : deleted) {
    std::optional<config::DeletionNote> note = note_of_deletion(topic);
    if (!note) continue;
    note->number = ++number;
    ++kept;
    ++kept_of_name[topic.name()];
    keys.push_back(stored_key(kType, topic.name(), note->topic_id, note->value()));
  }
  for (const NamedNote& one : stored) {
    if (kept < kDeletionNotesMax && ++kept_of_name[one.topic] <= kDeletionNotesOfNameMax) {
      ++kept;
    } else {
      keys.push_back(stored_key(kType, one.topic, one.note.topic_id));
    }
  }
}

void note_deleted_mirrors(const metadata::Image& image, const std::vector<LocalTopic>& deleted,
                          StoredKeys& keys) {
  std::map<std::string_view, std::vector<std::string_view>> by_link;
  for (const LocalTopic& topic : deleted) {
    if (stored_link(image, topic.link()).empty()) continue;
    const auto [names, is_new] = by_link.try_emplace(topic.link());
    if (is_new) names->second = deleted_mirrors(image, topic.link());
    std::erase(names->second, topic.name());
    if (!is_written_here(topic)) names->second.emplace_back(topic.name());
  }
  for (const auto& [link, names] : by_link) {
    std::string list;
    for (const std::string_view name : names) list.append(name).append(",");
    if (list.size() > kDeletedMirrorsBytesMax) {
      list.erase(0, list.find(',', list.size() - kDeletedMirrorsBytesMax) + 1);
    }
    keys.push_back(stored_key(config::kLinkResourceType, std::string(link), kDeletedMirrorsSetting,
                              list.empty() ? std::nullopt : std::optional(list)));
  }
}

bool ends_linked_compaction(const metadata::Image& image, const config::Layers& layers,
                            const wire::ConfigRecord& policy) {
  const auto& before = image.configs(metadata::ResourceType::kTopic, policy.resource_name);
  config::Values next;
  if (policy.value) next.emplace(policy.name, *policy.value);
  return has_state(before) && config::resolve_topic(layers, before).cleanup_compact &&
         !config::resolve_topic(layers, next).cleanup_compact;
}

void add_forked_ids(std::vector<base::TopicId>& list, const std::vector<base::TopicId>& ids) {
  for (const base::TopicId& id : ids) {
    if (id.is_zero() || std::ranges::count(list, id) > 0) continue;
    if (list.size() < kForkedIdsMax) list.push_back(id);
  }
}

// Consumers check their positions only in a new epoch, so other terms begin one.
void add_term_epochs(const config::Values& stored, Change& change) {
  if (change.leader_epochs.empty()) return;
  for (auto& epoch : change.leader_epochs) epoch = std::min(epoch, config::kLinkedEpochMax);
  const std::string_view terms = change.term_epochs;
  if (terms == config::text_at(stored, config::kTermEpochsKey)) return;
  set(change, config::kTermEpochsKey, terms.empty() ? std::nullopt : std::optional(terms));
  change.new_leader_epochs = true;
}

class ControllerPolicy final : public controller::LinkPolicy {
 public:
  std::optional<metadata::TopicError> complete(const metadata::Image& image,
                                               Change& change) const override {
    if (!change.of_link) {
      add_term_epochs(image.configs(metadata::ResourceType::kTopic, change.name), change);
      return std::nullopt;
    }
    // Brokers of 0.21.0 expect these two, although no link stores them.
    std::erase_if(change.expected, [](const auto& expected) {
      return expected.name == metadata::kMoldauVersionFeature ||
             expected.name == wire::link_setting::kCopiesAccess;
    });
    const config::Values& stored = stored_link(image, change.name);
    // A link that is deleted takes its ledger along, and what was set since the command has looked.
    const auto deletes = [](const auto& one) { return one.name == kLinkIdSetting && !one.value; };
    if (std::ranges::any_of(change.settings, deletes)) {
      change.settings.clear();
      for (const auto& one : stored)
        change.settings.push_back({.name = one.first, .value = std::nullopt});
    }
    if (!stored.empty() || links_in(image).size() < kLinksInClusterMax) return std::nullopt;
    return metadata::TopicError{.code = wire::ErrorCode::kPolicyViolation,
                                .message = "The cluster has " + std::to_string(kLinksInClusterMax) +
                                           " links and may have no more; delete one."};
  }

  [[nodiscard]] Notes notes_for(const metadata::Image& image, const config::Layers& layers,
                                std::span<const metadata::Record> records) const override {
    Notes notes;
    std::vector<LocalTopic> deleted;
    for (const metadata::Record& record : records) {
      const auto* setting = std::get_if<wire::ConfigRecord>(&record.record);
      if (const auto* removal = std::get_if<wire::RemoveTopicRecord>(&record.record)) {
        const LocalTopic topic(image, *image.topic(removal->topic_id));
        if (has_state(topic.settings())) deleted.push_back(topic);
      } else if (setting != nullptr && setting->resource_type == config::kLinkResourceType) {
        if (setting->name != kLinkIdSetting || setting->value) continue;
        std::ranges::move(notes_of_deleted_link(image, setting->resource_name),
                          std::back_inserter(notes));
      } else if (setting != nullptr && setting->name == "cleanup.policy" &&
                 ends_linked_compaction(image, layers, *setting)) {
        notes.push_back(stored_key(kOfTopic, setting->resource_name, config::kCompactedKey,
                                   std::string(config::kCompactedToEnd)));
      }
    }
    note_deletions(image, deleted, notes);
    note_deleted_mirrors(image, deleted, notes);
    return notes;
  }

  // A fork of a linked topic notes whose records it has.
  void note_fork(const metadata::Image& image, const base::TopicId& source_id,
                 config::Values& fork) const override {
    if (image.topic(source_id) == nullptr) return;
    const LocalTopic source(image, *image.topic(source_id));
    if (!has_state(source.settings())) return;
    const auto& past = source.stored().history;
    TopicState noted{.history = {.forked_ids = {source_id}, .forked_peers = past.forked_peers}};
    auto& ids = noted.history.forked_ids;
    const PromotionHistory lineage = PromotionHistory::of(source_id, source.stored(), "");
    for (const PromotionHistory& one : {lineage, past.restored.value_or(lineage)}) {
      for (const Term& term : one.terms()) add_forked_ids(ids, {term.topic_id()});
    }
    add_forked_ids(ids, past.forked_ids);
    add_forked_ids(ids, past.restored_ids);
    for (const auto& [link, peer] : source.stored().merge.peers) {
      add_forked_ids(noted.history.forked_peers, {peer.topic_id});
    }
    add_forked_ids(noted.history.forked_peers, past.restored_peers);
    fork.merge(settings_of(noted));
  }

  [[nodiscard]] base::LeaderEpoch first_epoch(const config::Values& topic) const override {
    return config::term_epoch_of(topic);
  }

  // A full cluster must still be able to fail over, and to pause a link, limit it and let it go on.
  [[nodiscard]] bool must_fit(const wire::ConfigRecord& record) const override {
    namespace names = wire::link_setting;
    constexpr std::size_t kNumberBytesMax = 20;
    if (record.resource_type == kOfTopic) return config::is_link_key(record.name);
    return record.resource_type == config::kLinkResourceType && record.value &&
           record.value->size() <= kNumberBytesMax &&
           (record.name == names::kPaused || record.name == names::kSkipLost ||
            record.name == names::kBytesPerSecond);
  }

  [[nodiscard]] bool is_progress(const metadata::Image& before,
                                 const wire::ConfigRecord& record) const override {
    const std::string& key = record.name;
    // The ACLs, quotas and users that change with a ledger are told.
    if (record.resource_type == config::kLinkResourceType) {
      return key.starts_with(wire::link_setting::kLedgerPrefix);
    }
    if (record.resource_type != kOfTopic) return false;
    if (key == config::kLinkSyncedKey || key == config::kLinkSettledKey) return true;
    if (key.starts_with(wire::kContinuityKeyPrefix)) return true;
    return record.value && key.starts_with(config::kLinkPeerPrefix) &&
           before.configs(metadata::ResourceType::kTopic, record.resource_name).contains(key);
  }
};

}  // namespace

const controller::LinkPolicy& controller_policy() {
  static const ControllerPolicy kPolicy;
  return kPolicy;
}

std::vector<std::string_view> deleted_mirrors(const metadata::Image& image, std::string_view link) {
  return config::fields_of(config::text_at(stored_link(image, link), kDeletedMirrorsSetting), ',');
}

}  // namespace moldau::links
