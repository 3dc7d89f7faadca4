#include "links/merge_history.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <set>
#include <utility>

#include "base/number_text.h"
#include "links/batches.h"
#include "links/disputes.h"
#include "links/succession.h"
#include "wire/link_commands.h"

namespace moldau::links {
namespace {

// The oldest go.
constexpr std::size_t kMergedForksMax = 1'000;
constexpr base::Offset kEndless(std::numeric_limits<std::int64_t>::max());

void raise_to(Offsets& offsets, std::size_t partition, base::Offset offset) {
  if (offsets.size() <= partition) offsets.resize(partition + 1, base::Offset(0));
  offsets[partition] = std::max(offsets[partition], offset);
}

void raise_to(Offsets& offsets, const Offsets& others) {
  for (std::size_t i = 0; i < others.size(); ++i) raise_to(offsets, i, others[i]);
}

std::unexpected<Plan> no_merge(std::string problem) {
  return std::unexpected(Plan{.state = wire::link_word::kRefused, .problem = std::move(problem)});
}

// Whether one of the peers wrote the topic with that id and lineage before it was promoted.
bool has_former_writer(const std::vector<Peer>& peers, const PromotionHistory& lineage,
                       const base::TopicId& id) {
  return std::ranges::any_of(peers, [&](const Peer& peer) {
    return peer.topic_id != id &&
           std::ranges::count(lineage.terms(), peer.topic_id, &Term::topic_id) > 0;
  });
}

// A fork has the records of its source, and a lineage of its own.
bool is_fork_in_place(const config::Values& settings, std::string_view cluster_id,
                      const base::TopicId& id, const std::vector<Peer>& peers) {
  return settings.contains(kForkEpochKey) && std::ranges::any_of(peers, [&](const Peer& peer) {
           return peer.cluster_id == cluster_id && peer.topic_id != id;
         });
}

bool have_id_in_common(const std::vector<base::TopicId>& some,
                       const std::vector<base::TopicId>& others) {
  return std::ranges::find_first_of(some, others) != some.end();
}

// Whether a restored topic has records that the other one has written or merged too.
bool is_restored_beside(const TopicState& restored, const TopicState& other,
                        const PromotionHistory& of_other) {
  std::vector<base::TopicId> held = other.history.restored_ids;
  for (const Term& term : of_other.terms()) held.push_back(term.topic_id());
  // A merge does not pass on what it has imported, so a peer that both have had does no harm.
  if (have_id_in_common(held, restored.history.restored_peers)) return true;
  for (const auto& [link, peer] : other.merge.peers) held.push_back(peer.topic_id);
  return have_id_in_common(held, restored.history.restored_ids);
}

// The topics whose clients have written a log's own batches.
std::vector<base::TopicId> authors_of(const TopicState& state, const PromotionHistory& lineage) {
  std::vector<base::TopicId> ids = state.history.forked_ids;
  for (const Term& term : lineage.terms()) ids.push_back(term.topic_id());
  return ids;
}

// As is_restored_beside(), for a fork.
bool is_forked_beside(const TopicState& fork, const TopicState& other,
                      const PromotionHistory& of_other) {
  std::vector<base::TopicId> held = authors_of(other, of_other);
  if (have_id_in_common(held, fork.history.forked_peers)) return true;
  for (const auto& [link, peer] : other.merge.peers) held.push_back(peer.topic_id);
  return have_id_in_common(held, fork.history.forked_ids);
}

// Whether a fork has brought the same records into both topics, at offsets that no lineage tells.
bool share_forked_records(const LocalTopic& local, const PromotionHistory& own,
                          const SourceTopic& source, const PromotionHistory& theirs) {
  const TopicState& here = local.stored();
  const TopicState& there = source.state;
  const Term& first = theirs.terms().front();
  const bool merged_before = !there.history.forked_ids.empty() &&
                             have_id_in_common(here.merge.merged_forks, {first.topic_id()});
  if (own.place_of(first.id) || merged_before) return false;
  // A fork has no notes if it was made before its source was linked.
  const bool both_forks = local.settings().contains(kForkEpochKey) && !here.history.restored &&
                          source.linked.contains(kForkEpochKey) && !there.history.restored;
  return (both_forks && here.history.forked_ids.empty() != there.history.forked_ids.empty()) ||
         is_forked_beside(here, there, theirs) || is_forked_beside(there, here, own) ||
         have_id_in_common(here.merge.merged_forks, authors_of(there, theirs));
}

void note_merged_fork(TopicState& next, const SourceTopic& source, const PromotionHistory& theirs) {
  if (source.state.history.forked_ids.empty()) return;
  std::vector<base::TopicId>& known = next.merge.merged_forks;
  for (const base::TopicId& id : authors_of(source.state, theirs)) {
    if (std::ranges::count(known, id) == 0) known.push_back(id);
    if (known.size() > kMergedForksMax) known.erase(known.begin());
  }
}

void drop_notes_of_former_peers(TopicState& next) {
  const auto is_gone = [&](const auto& one) {
    return std::ranges::none_of(next.merge.peers, [&](const auto& peer) {
      return peer.second.topic_id.to_string() == one.first;
    });
  };
  std::erase_if(next.merge.fork_epochs, is_gone);
  std::erase_if(next.merge.shared_origins, is_gone);
}

// Releases before 0.9.0 noted nothing in a fork, so only their batches tell what two forks share.
void note_unknown_fork(TopicState& next, const LocalTopic& local, const SourceTopic& source) {
  const auto epoch = base::parse_integer(config::text_at(source.linked, kForkEpochKey));
  if (epoch && local.settings().contains(kForkEpochKey) &&
      source.state.history.forked_ids.empty()) {
    next.merge.fork_epochs[source.id.to_string()] = std::clamp<std::int64_t>(*epoch, 0, INT32_MAX);
  }
}

bool is_in_restored_term(const TopicState& state) {
  return state.history.restored && state.history.term.empty();
}

// What a topic has of the terms of its source.
class Holdings {
 public:
  Holdings(const Situation& situation, const LocalTopic& local, const SourceTopic& source)
      : own_(promotion_history_of(situation, local)),
        theirs_(promotion_history_of(source)),
        peers_(peers_of(local.settings())),
        positions_(local.stored().merge.imported.value_or(Positions())) {
    for (const auto& [origin, ends] : local.stored().merge.claimed.value_or(Positions())) {
      raise_to(positions_[origin], ends);
    }
  }

  [[nodiscard]] const PromotionHistory& own() const { return own_; }
  [[nodiscard]] const PromotionHistory& theirs() const { return theirs_; }
  [[nodiscard]] const std::vector<Peer>& peers() const { return peers_; }

  [[nodiscard]] const Peer* peer_of(const Term& term) const {
    const auto found = std::ranges::find(peers_, term.topic_id(), &Peer::topic_id);
    return found == peers_.end() ? nullptr : &*found;
  }
  [[nodiscard]] std::int64_t origin_of_term(const Term& term) const {
    const Peer* peer = peer_of(term);
    return origin_id(peer == nullptr ? term.writer : peer->cluster_id, term.topic_id()).value();
  }

  // False while some of that is not committed: a new leader may lack it.
  [[nodiscard]] bool take(const std::vector<const PartitionReport*>& reports) {
    for (const Term& term : theirs_.terms()) {
      const std::int64_t origin = origin_of_term(term);
      for (std::size_t i = 0; i < reports.size(); ++i) {
        for (const auto& import : reports[i]->imports) {
          if (import.origin != origin) continue;
          if (!import.committed) return false;
          raise_to(positions_[origin], i, import.end);
        }
      }
    }
    return !reports.empty();
  }

  // The newest term decides that the topic has anything of: its writer has passed on the earlier
  // ones. Nothing when it is not known where that term ended.
  [[nodiscard]] std::optional<base::Offset> held_upto(std::size_t partition) const {
    for (std::size_t place = theirs_.terms().size(); place-- > 0;) {
      const Term& term = theirs_.terms()[place];
      const Peer* peer = peer_of(term);
      base::Offset held =
          peer == nullptr ? base::Offset(0) : offset_at(peer->checkpoint, partition);
      if (const auto found = positions_.find(origin_of_term(term)); found != positions_.end()) {
        held = std::max(held, offset_at(found->second, partition));
      }
      if (const std::optional<std::size_t> own_place = own_.place_of(term.id)) {
        const std::optional<base::Offset> shared = end_in(own_, *own_place, partition);
        if (!shared) return std::nullopt;
        held = std::max(held, *shared);
      }
      if (held == base::Offset(0) && peer == nullptr) continue;
      const std::optional<base::Offset> end = end_in(theirs_, place, partition);
      if (!end || std::min(held, *end) == kEndless) return std::nullopt;
      return std::min(held, *end);
    }
    return base::Offset(0);
  }

  // The origins of the batches here that held_upto() rests on.
  [[nodiscard]] std::vector<std::string> shared_origins(base::ProducerId own_origin) const {
    std::set<std::string> origins;
    bool shares_a_term = false;
    for (const Term& term : theirs_.terms()) {
      const std::int64_t origin = origin_of_term(term);
      shares_a_term = shares_a_term || own_.place_of(term.id);
      if (origin != own_origin.value() &&
          (peer_of(term) != nullptr || positions_.contains(origin))) {
        origins.insert(std::to_string(origin));
      }
    }
    // Imports reach beyond the shared terms, where the topic's own batches are of another history.
    if (origins.empty() && shares_a_term) origins.insert(std::to_string(own_origin.value()));
    return {origins.begin(), origins.end()};
  }

 private:
  // As PromotionHistory::end_of(), for one of many partitions.
  static std::optional<base::Offset> end_in(const PromotionHistory& lineage, std::size_t place,
                                            std::size_t partition) {
    base::Offset end = kEndless;
    for (std::size_t i = place + 1; i < lineage.terms().size(); ++i) {
      const Offsets& starts = lineage.terms()[i].starts;
      if (starts.empty()) return std::nullopt;
      end = std::min(end, offset_at(starts, partition));
    }
    return end;
  }

  PromotionHistory own_;
  PromotionHistory theirs_;
  std::vector<Peer> peers_;
  Positions positions_;
};

// Nothing when the merge may begin.
std::optional<std::string> history_refusal(const Situation& situation, const LinkSpec& link,
                                           const LocalTopic& local, const SourceTopic& source,
                                           const Holdings& holdings) {
  const std::vector<Peer> their_peers = peers_of(source.linked);
  if (is_fork_in_place(source.linked, source.cluster_id, source.id, holdings.peers()) ||
      is_fork_in_place(local.settings(), situation.cluster_id, local.id(), their_peers)) {
    return "A fork has taken the place of a topic that was merged, and its records would arrive a "
           "second time. Replace the fork with an empty topic.";
  }
  const bool source_succeeds = has_former_writer(holdings.peers(), holdings.theirs(), source.id);
  const bool local_succeeds = has_former_writer(their_peers, holdings.own(), local.id());
  // A restore before 0.8.0 has noted nothing, and one from a backup that is older than the merge
  // only its lineage.
  const bool replaces_peer =
      (local_succeeds && is_in_restored_term(local.stored())) ||
      (source_succeeds ? is_in_restored_term(source.state)
                       : source.linked.contains(kForkEpochKey) && local.peer(link.name));
  if (replaces_peer || is_restored_beside(source.state, local.stored(), holdings.own()) ||
      is_restored_beside(local.stored(), source.state, holdings.theirs())) {
    return "A restored topic has taken the place of one that was merged, and records would arrive "
           "a second time. Keep the restored one with moldau topic fork, and replace it with an "
           "empty topic.";
  }
  if (source.compacted()) {
    const bool has_imports = !local.stored().merge.imported.value_or(Positions()).empty() ||
                             !source.state.merge.imported.value_or(Positions()).empty();
    if (!source_succeeds && !local_succeeds && !has_imports) return std::nullopt;
    return "One side is a promoted mirror of a merged table. Its writes since the promotion have "
           "no versions, and would lose against older ones. Save that table with moldau topic "
           "fork, delete it, and fork the saved one under its name. Once that merges, repeat "
           "those writes.";
  }
  if (share_forked_records(local, holdings.own(), source, holdings.theirs())) {
    return "A fork may have brought the same records into both topics, and they would arrive a "
           "second time. Leave the fork out of the link's pattern, or replace it with an empty "
           "topic.";
  }
  if (local_succeeds && !local.stored().merge.imported) {
    return "The topic is a promoted mirror of a region that merged with the source, and its "
           "promotion has not noted what it has from there. Keep it with moldau topic fork, and "
           "replace it with an empty topic.";
  }
  for (const Term& term : holdings.theirs().terms()) {
    const Peer* peer = holdings.peer_of(term);
    if (peer == nullptr || peer->link == link.name || !copies(situation, peer->link, local))
      continue;
    return "The link " + peer->link +
           " still merges the region that the source has replaced, and records would arrive from "
           "both. Delete that link.";
  }
  return std::nullopt;
}

// False when that is too much to store.
bool claim_former_terms(TopicState& next, const SourceTopic& source, const Holdings& holdings) {
  Positions claimed = next.merge.claimed.value_or(Positions());
  const std::vector<Term>& terms = holdings.theirs().terms();
  for (std::size_t place = 0; place + 1 < terms.size(); ++place) {
    if (terms[place].topic_id() == source.id) continue;
    Offsets& ends = claimed[holdings.origin_of_term(terms[place])];
    raise_to(ends, holdings.theirs().end_of(place).value_or(Offsets()));
    if (const Peer* known = holdings.peer_of(terms[place])) {
      Peer former = *known;
      raise_to(former.checkpoint, ends);
      next.merge.peers[known->link] = std::move(former);
    }
  }
  if (claimed.empty()) return true;
  next.merge.claimed = claimed;
  return can_store(claimed);
}

}  // namespace

void note_imports(TopicState& next, const Situation& situation, const LocalTopic& topic,
                  const std::vector<const PartitionReport*>& reports) {
  const PromotionHistory lineage = promotion_history_of(situation, topic);
  // Of the time before the last promotion only the source could have told.
  const bool known =
      lineage.succession_of(0) != Succession::kPromoted || topic.stored().merge.imported;
  const Positions inherited = topic.stored().merge.imported.value_or(Positions());
  Positions positions;
  for (std::size_t i = 0; i < reports.size(); ++i) {
    for (const auto& import : reports[i]->imports)
      raise_to(positions[import.origin], i, import.end);
    if (reports[i]->end <= offset_at(lineage.last().starts, i)) continue;
    for (const auto& [origin, ends] : inherited) raise_to(positions[origin], i, offset_at(ends, i));
  }
  if (known || !positions.empty()) next.merge.imported = std::move(positions);
}

std::expected<Offsets, Plan> first_checkpoint(TopicState& next, const Situation& situation,
                                              const LinkSpec& link, const LocalTopic& local,
                                              const SourceTopic& source) {
  Holdings holdings(situation, local, source);
  if (auto why = history_refusal(situation, link, local, source, holdings)) {
    return no_merge(std::move(*why));
  }
  // Versions decide what a table takes, wherever it comes from.
  if (source.compacted()) return Offsets();
  const bool promoted = holdings.theirs().terms().size() > 1;
  if (promoted && local.merged() && !holdings.take(situation.reports->all_of(local))) {
    return std::unexpected(Plan{.state = wire::link_word::kStarting});
  }
  Offsets checkpoint;
  for (std::size_t i = 0; i < local.partitions(); ++i) {
    const std::optional<base::Offset> held = holdings.held_upto(i);
    if (!held) break;
    checkpoint.push_back(*held);
  }
  const bool known = checkpoint.size() == local.partitions();
  while (!checkpoint.empty() && checkpoint.back() == base::Offset(0)) checkpoint.pop_back();
  if (!known || !can_store(checkpoint) || !claim_former_terms(next, source, holdings)) {
    return no_merge(
        "The topics have a part of their history in common, and too many partitions or terms to "
        "note where it ends. Replace the promoted one with an empty topic.");
  }
  drop_notes_of_former_peers(next);
  if (auto shared_origins = holdings.shared_origins(origin_id(situation.cluster_id, local.id()));
      !shared_origins.empty()) {
    next.merge.shared_origins[source.id.to_string()] = std::move(shared_origins);
  }
  note_merged_fork(next, source, holdings.theirs());
  note_unknown_fork(next, local, source);
  take_disputes(next, local.stored());
  take_disputes(next, source.state);
  for (const Peer& peer : holdings.peers()) note_disputes(next, local, peer.link);
  return checkpoint;
}

std::vector<base::ProducerId> shared_origins_of(const LocalTopic& topic, const Peer& peer) {
  std::vector<base::ProducerId> origins = {origin_id(peer.cluster_id, peer.topic_id)};
  const auto noted = topic.stored().merge.shared_origins.find(peer.topic_id.to_string());
  if (noted == topic.stored().merge.shared_origins.end()) return origins;
  for (const std::string& text : noted->second) {
    if (const auto origin = base::parse_integer(text)) origins.emplace_back(*origin);
  }
  return origins;
}

}  // namespace moldau::links
