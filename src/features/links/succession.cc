#include "links/succession.h"

#include <algorithm>
#include <utility>

#include "config/lineage_settings.h"
#include "links/deletions.h"
#include "links/stops.h"

namespace moldau::links {
namespace {

const config::Values& settings_or_none(const LocalTopic* topic) {
  static const config::Values kNone;
  return topic == nullptr ? kNone : topic->settings();
}

bool is_copy_of_deleted(const SourceTopic& source, const config::DeletionNote& note) {
  const Lineage theirs = lineage_of(source);
  if (const auto place = theirs.place_of(note.term)) {
    // After a later term the topic is another cluster's, and this one has only deleted its copy.
    return *place + 1 == theirs.terms().size();
  }
  // It has not heard yet of the term in which the topic was deleted.
  const bool gave_way = !note.term.empty() &&
                        config::topic_link_of(source.linked).state == config::LinkState::kFenced &&
                        Fence::of(source.linked).copy_id.to_string() == note.topic_id;
  return gave_way || leads_to(source, note.topic_id);
}

}  // namespace

Lineage lineage_of(const Situation& situation, const LocalTopic& topic) {
  return Lineage::of(topic.id(), topic.settings(), situation.cluster_id);
}

Lineage lineage_of(const SourceTopic& source) {
  return Lineage::of(source.id, source.linked, source.cluster_id);
}

std::vector<std::string> chain_behind(const SourceTopic& source) {
  const config::LinkState state = config::topic_link_of(source.linked).state;
  const std::string_view first = config::text_at(source.linked, config::kLinkSourceKey);
  const bool fails_back =
      state == config::LinkState::kSaving || state == config::LinkState::kRewinding;
  if (first.empty() || (!config::is_copying(state) && !fails_back)) return {};
  std::vector<std::string_view> ids =
      config::fields_of(config::text_at(source.linked, config::kLineageChainKey), ',');
  if (ids.empty() || ids.front() != first) ids = {first};
  ids.resize(std::min(ids.size(), kChainLengthMax));
  std::vector<std::string> chain;
  for (const std::string_view id : ids) chain.push_back(topic_id_of(id).to_string());
  return chain;
}

bool leads_to(const SourceTopic& source, std::string_view topic_id) {
  return std::ranges::count(chain_behind(source), topic_id) > 0;
}

bool has_rewound(const SourceTopic& source, const Lineage& mirror) {
  const std::string_view term = config::text_at(source.linked, config::kLineageRewoundKey);
  return lineage_of(source).place_of(term) && !mirror.place_of(term);
}

void take_chain(Change& change, const Situation& situation, const LocalTopic* local,
                const SourceTopic& source) {
  if (!keeps_lineages(*situation.image)) return;
  std::string behind;
  for (const std::string& id : chain_behind(source)) {
    // In a circle the chain would grow for ever.
    if (local != nullptr && id == local->id().to_string()) break;
    behind += "," + id;
  }
  update(change, settings_or_none(local), config::kLineageChainKey,
         behind.empty() ? "" : source.id.to_string() + behind);
}

void take_lineage(Change& change, const Situation& situation, const LocalTopic* local,
                  const SourceTopic& source) {
  Lineage lineage = lineage_of(source);
  if (local != nullptr) lineage = lineage.completed_by(lineage_of(situation, *local));
  const bool whole = keeps_lineages(*situation.image);
  lineage.store(change, settings_or_none(local), whole);
  if (!whole) return;
  update(change, settings_or_none(local), config::kLineageImportedKey,
         config::text_at(source.linked, config::kLineageImportedKey));
}

void note_new_term(Change& change, const Situation& situation, const LocalTopic& topic) {
  const bool whole = keeps_lineages(*situation.image);
  Offsets starts = config::offsets_of(topic.get(config::kLinkEndsKey));
  // A source that has lost records has written others at their offsets. When it fails back it has
  // to save those too, or a table that is copied afresh would lose them.
  const std::vector<StoredNote> notes = notes_of(topic, topic.link());
  for (std::size_t i = 0; whole && i < std::min(starts.size(), notes.size()); ++i) {
    const std::optional<Stop>& stop = notes[i].note.stop;
    if (stop && is_loss(stop->kind)) starts[i] = std::min(starts[i], stop->from.end);
  }
  lineage_of(situation, topic)
      .followed_by({.id = topic.id().to_string() + "/" + std::to_string(topic.step()),
                    .writer = situation.cluster_id,
                    .began = situation.now,
                    .starts = std::move(starts)})
      .store(change, topic.settings(), whole);
  // That setting goes on telling where the mirror ended.
  std::erase_if(change.settings, [](const auto& one) { return one.name == config::kLinkEndsKey; });
  update(change, topic.settings(), config::kLineageChainKey, "");
}

void note_rewind(Change& change, const Situation& situation, const LocalTopic& topic) {
  if (!keeps_lineages(*situation.image)) return;
  set(change, config::kLineageRewoundKey, lineage_of(situation, topic).last().id);
}

std::string deletion_refusal(const metadata::Image& image, const LinkSpec& link,
                             const SourceTopic& source) {
  for (const config::DeletionNote& note : deletions_of(image, source.name.view())) {
    if (!is_copy_of_deleted(source, note)) continue;
    return "The topic was deleted in this cluster, and the source has only a copy of it. Delete it "
           "there too, or bring it back with: moldau link undelete " +
           link.name + " --topic " + source.name.value();
  }
  return {};
}

}  // namespace moldau::links
