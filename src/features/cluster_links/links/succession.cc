#include "links/succession.h"

#include <algorithm>
#include <utility>

#include "config/lineage_settings.h"
#include "links/deletions.h"
#include "links/disputes.h"
#include "links/epoch_plan.h"
#include "links/stops.h"
#include "wire/link_remarks.h"

namespace moldau::links {
namespace {

bool is_copy_of_deleted(const SourceTopic& source, const config::DeletionNote& note) {
  const PromotionHistory theirs = promotion_history_of(source);
  const auto earlier_terms = config::fields_of(note.earlier_terms, ',');
  if (const auto place = theirs.place_of(note.term)) {
    // After a later term the topic is another cluster's, and this one has only deleted its copy.
    return *place + 1 == theirs.terms().size() || theirs.terms()[*place].spared ||
           std::ranges::count(earlier_terms, theirs.terms()[*place + 1].id) > 0;
  }
  // It has not heard yet of the term in which the topic was deleted.
  for (const std::string_view earlier : earlier_terms) {
    if (theirs.place_of(earlier)) return true;
  }
  const auto* fenced = source.state.in<Fenced>();
  const bool gave_way =
      !note.term.empty() && fenced != nullptr && fenced->by.copy_id.to_string() == note.topic_id;
  return gave_way || leads_to(source, note.topic_id);
}

std::string term_id(const LocalTopic& topic, std::int64_t step) {
  return topic.id().to_string() + "/" + std::to_string(step);
}

// A cluster that has gone back to a backup repeats its steps. With one id for two terms, each of
// two clusters would take the other for its successor.
std::int64_t unused_step(const LocalTopic& topic, std::int64_t step) {
  const PromotionHistory history = PromotionHistory::of(topic.id(), topic.stored(), "");
  while (history.place_of(term_id(topic, step))) ++step;
  return step;
}

}  // namespace

PromotionHistory promotion_history_of(const Situation& situation, const LocalTopic& topic) {
  return PromotionHistory::of(topic.id(), topic.stored(), situation.cluster_id);
}

PromotionHistory promotion_history_of(const SourceTopic& source) {
  return PromotionHistory::of(source.id, source.state, source.cluster_id);
}

std::vector<base::TopicId> chain_behind(const SourceTopic& source) {
  const TopicState& state = source.state;
  const bool fails_back = state.in<Saving>() || state.in<Rewinding>();
  if (!state.source || (!config::is_copying(state.kind()) && !fails_back)) return {};
  std::vector<base::TopicId> chain = state.mirror.chain;
  if (chain.empty() || chain.front() != *state.source) chain = {*state.source};
  chain.resize(std::min(chain.size(), kChainLengthMax));
  return chain;
}

bool leads_to(const SourceTopic& source, std::string_view topic_id) {
  return std::ranges::count(chain_behind(source), topic_id, &base::TopicId::to_string) > 0;
}

bool has_rewound(const SourceTopic& source, const PromotionHistory& mirror) {
  const std::string_view term = source.state.history.rewound;
  return promotion_history_of(source).place_of(term) && !mirror.place_of(term);
}

void take_chain(TopicState& next, const Situation& situation, const LocalTopic* local,
                const SourceTopic& source) {
  next.mirror.moved_to = source.state.source ? source.state.mirror.moved_to : "";
  const auto* fenced = source.state.in<Fenced>();
  // The fence of a deleted topic of this cluster cuts the mirror off like that of any other.
  if (fenced && (local == nullptr || fenced->by.copy_id != local->id() ||
                 fenced->by.cluster_id != situation.cluster_id))
    next.mirror.moved_to = fenced->by.cluster_id;
  next.mirror.chain = chain_behind(source);
  // In a circle the chain would grow for ever.
  if (local != nullptr)
    next.mirror.chain.erase(std::ranges::find(next.mirror.chain, local->id()),
                            next.mirror.chain.end());
  if (!next.mirror.chain.empty()) next.mirror.chain.insert(next.mirror.chain.begin(), source.id);
}

void take_promotion_history(TopicState& next, const Situation& situation, const LocalTopic* local,
                            const SourceTopic& source) {
  PromotionHistory lineage = promotion_history_of(source);
  if (local != nullptr) lineage = lineage.completed_by(promotion_history_of(situation, *local));
  lineage.store(next);
  next.history.lifted = source.state.history.lifted;
  next.history.lifted_earlier = source.state.history.lifted_earlier;
  next.history.forked_ids = source.state.history.forked_ids;
  next.history.forked_peers = source.state.history.forked_peers;
  if (!source.state.history.forked_at.empty())
    next.history.forked_at = source.state.history.forked_at;
  if (next.conflicts_of.empty()) next.conflicts_of = source.state.conflicts_of;
  take_disputes(next, source.state);
}

std::int64_t unused_attempt(const LocalTopic& mirror, std::int64_t step) {
  return unused_step(mirror, step + kStepsOfSwitchover) - kStepsOfSwitchover;
}

void note_new_term(TopicState& next, const Situation& situation, const LocalTopic& topic) {
  const Offsets& ends = std::get<Closing>(topic.stored().phase).ends;
  Offsets starts = ends;
  // A source that has lost records has written others at their offsets. When it fails back it has
  // to save those too, or a table that is copied afresh would lose them.
  const std::vector<StoredNote> notes = notes_of(topic, topic.link());
  for (std::size_t i = 0; i < std::min(starts.size(), notes.size()); ++i) {
    const std::optional<Stop>& stop = notes[i].note.stop;
    if (stop && is_loss(stop->kind)) starts[i] = std::min(starts[i], stop->from.end);
  }
  const PromotionHistory before = promotion_history_of(situation, topic);
  if (next.history.promotion && before.last().began >= situation.now)
    next.history.promotion->own_time = situation.now;
  before
      .followed_by({.id = term_id(topic, unused_step(topic, topic.step())),
                    .writer = situation.cluster_id,
                    .began = situation.now,
                    .starts = std::move(starts)})
      .store(next);
  note_disputes(next, topic, topic.link());
  // They go on telling where the mirror ended.
  next.history.ends = ends;
  next.mirror.chain.clear();
  next.mirror.moved_to.clear();
}

void note_rewind(TopicState& next, const Situation& situation, const LocalTopic& topic) {
  next.history.rewound_epoch = std::ranges::max(leader_epochs_of(topic)).value();
  next.history.rewound = promotion_history_of(situation, topic).last().id;
}

std::string spared_text(std::string_view where) {
  return "the topic " + std::string(where) +
         " is a copy, because its failover came after moldau link delete. After a test, delete "
         "that copy. The former writer fails back to it only if you repeat the failover with "
         "--take-over.";
}

std::string deletion_refusal(const metadata::Image& image, const LinkSpec& link,
                             const SourceTopic& source) {
  for (const config::DeletionNote& note : deletions_of(image, source.name.view())) {
    if (!is_copy_of_deleted(source, note)) continue;
    const std::string there =
        source.state.in<Open>()
            ? "the source still takes writes to it. If no client uses it, delete"
            : std::string(wire::link_remark::kOnlyACopy) + " Delete";
    return "The topic was deleted in this cluster, and " + there +
           " it there too, or bring it back with: moldau link undelete " + link.name + " --topic " +
           source.name.value();
  }
  return {};
}

}  // namespace moldau::links
