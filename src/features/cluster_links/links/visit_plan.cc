// A source's side of a link: it notes who copies a topic, and fences the topic for a switchover.
#include <algorithm>
#include <limits>
#include <span>
#include <utility>

#include "link_state/promotion_history.h"
#include "links/epoch_plan.h"
#include "links/former_table.h"
#include "links/merge_members.h"
#include "links/plan.h"
#include "links/stops.h"
#include "links/succession.h"
#include "links/unreadable.h"

namespace moldau::links {
namespace {

constexpr std::size_t kLiftedEarlierMax = 32;

using VisitPlanned = std::expected<std::optional<Change>, std::string>;

Reader reader_of(const Visitor& visitor) {
  return {visitor.reader.merges, visitor.reader.link, visitor.reader.region};
}

bool is_new_founder(const LocalTopic& topic, const wire::VisitSourceRequest::Topic& asked) {
  return !asked.founder.is_zero() && !topic.stored().merge.founder;
}

VisitPlanned note_reader(const LocalTopic& topic, bool compacted, const Visitor& visitor,
                         const wire::VisitSourceRequest::Topic& asked) {
  const config::LinkReader& reader = visitor.reader;
  TopicState next = topic.stored();
  if (!next.unreadable.empty()) return std::unexpected(unreadable_at_source(next, topic.name()));
  if (!next.readers.contains(reader.cluster_id) && next.readers.size() >= kReadersMax) {
    return std::unexpected(std::to_string(kReadersMax) +
                           " clusters copy the topic, and no more may. At the source, moldau link "
                           "forget removes those that are gone.");
  }
  next.readers[reader.cluster_id] = reader_of(visitor);
  if (!reader.merges) {
    if (compacted && mark_compaction_by_default(topic)) next.history.compacted = Compacted();
    return topic.change_to(next);
  }
  if (topic.state() != config::LinkState::kOpen) {
    return std::unexpected(
        "The topic is a mirror at the source, or fenced. Merge with its writer.");
  }
  // A table that is merged refuses transactions and keeps its tombstones: Read is not enough.
  if (compacted && !topic.merged() && !visitor.may_alter) {
    return std::unexpected(
        "The source does not merge this table yet, and the link's principal lacks AlterConfigs on "
        "it there. Create the link in the other direction too.");
  }
  if (compacted && !topic.stored().readers.contains(reader.cluster_id) &&
      has_dropped_peer(topic, asked.copy_id)) {
    return std::unexpected(
        "The source has forgotten this region, and keeps no tombstones for it, so deleted keys "
        "could stay here. Replace this topic with an empty one, which the other regions fill.");
  }
  ++next.step;
  if (is_new_founder(topic, asked)) next.merge.founder = asked.founder;
  if (compacted && !topic.merged()) next.merge.merged = Merged::kAsTable;
  next.merge.settled.clear();
  return topic.change_to(next);
}

// Attempts are numbered, so a request that comes late cannot lift the fence of a later one.
VisitPlanned move_fence(const LocalTopic& topic, const Visitor& visitor,
                        const wire::VisitSourceRequest::Topic& asked) {
  const auto* fenced = topic.stored().in<Fenced>();
  const bool own = fenced != nullptr && topic.stored().unreadable.empty() &&
                   fenced->by.cluster_id == visitor.reader.cluster_id &&
                   fenced->by.copy_id == asked.copy_id;
  if (asked.fence < 0) {
    if (!own || !visitor.may_alter || asked.fence > -fenced->by.attempt) return std::nullopt;
    return topic.step_to(Open{});
  }
  if (own && fenced->by.attempt >= asked.fence) return std::nullopt;
  std::string refusal = fence_refusal(topic.name(), topic.stored(), visitor.reader.cluster_id,
                                      asked.copy_id, visitor.may_alter);
  if (!refusal.empty()) return std::unexpected(std::move(refusal));
  return topic.step_to(Fenced{{visitor.reader.cluster_id, asked.copy_id, asked.fence}});
}

// A writer that was replaced stops taking writes, although it may have no link to learn that by.
// That takes the right which the fence of a switchover takes.
std::optional<Change> fence_if_replaced(const LocalTopic& topic, const Visitor& visitor,
                                        const wire::VisitSourceRequest::Topic& asked) {
  if (!visitor.may_alter || topic.state() != config::LinkState::kOpen || topic.merged()) {
    return std::nullopt;
  }
  const std::optional<PromotionHistory> theirs = PromotionHistory::parse(asked.lineage);
  const PromotionHistory own = PromotionHistory::of(topic.id(), topic.stored(), "");
  if (!theirs || differ_in_revoked(topic.stored(), own, *theirs)) return std::nullopt;
  const Verdict verdict = verdict_on(own, *theirs);
  if (verdict.action != Verdict::Action::kFailBack || verdict.by == Succession::kCopied) {
    return std::nullopt;
  }
  // No late request of an earlier switchover may lift it.
  const Fence fence{visitor.reader.cluster_id, asked.copy_id,
                    std::numeric_limits<std::int64_t>::max()};
  return topic.step_to(Fenced{fence});
}

// A link that does not know spared terms would take a promoted copy for its topic's new writer, and
// fail back to it. A link whose topic has become a mirror names a fence, and not what it knows.
bool would_misread_spared(const LocalTopic& topic, const wire::VisitSourceRequest::Topic& asked) {
  if (asked.reads_spared || asked.copies || asked.fence != 0) return false;
  const PromotionHistory own = PromotionHistory::of(topic.id(), topic.stored(), "");
  const auto spared = std::span(own.terms()).first(own.first_replaced());
  return std::ranges::count(spared, asked.copy_id, &Term::topic_id) > 0;
}

}  // namespace

std::string fence_refusal(std::string_view name, const TopicState& state,
                          const std::string& cluster_id, const base::TopicId& copy_id,
                          bool may_alter) {
  if (!may_alter) {
    return "The source cannot be fenced: the link's principal lacks AlterConfigs on the topic "
           "there.";
  }
  if (!state.unreadable.empty()) return unreadable_at_source(state, name);
  const auto* fenced = state.in<Fenced>();
  if (fenced && (fenced->by.cluster_id != cluster_id || fenced->by.copy_id != copy_id)) {
    return "The source is fenced for another mirror, of cluster " + fenced->by.cluster_id +
           ". If that is gone, run there: moldau link forget " + fenced->by.cluster_id;
  }
  if ((!fenced && !state.in<Open>()) || !state.merge.peers.empty()) {
    return "The source cannot be fenced, because a link writes the topic there. Use moldau link "
           "failover.";
  }
  return {};
}

VisitPlanned plan_visit(const LocalTopic& topic, bool compacted, const Visitor& visitor,
                        const wire::VisitSourceRequest::Topic& asked) {
  const config::LinkReader& reader = visitor.reader;
  if (!reader.merges && would_misread_spared(topic, asked)) {
    return std::unexpected(
        "The source's topic is a promoted copy, to which this link would fail back by mistake. "
        "Upgrade the link's cluster to release 0.21.0 or later.");
  }
  if (!asked.copies) return fence_if_replaced(topic, visitor, asked);
  // The mirror sees that in the response, and gives up.
  if (asked.fence > 0 &&
      is_revoked(topic.stored(), {reader.cluster_id, asked.copy_id, asked.fence}))
    return std::nullopt;
  const Named<Reader>& readers = topic.stored().readers;
  const auto known = readers.find(reader.cluster_id);
  if (known == readers.end() || known->second != reader_of(visitor) ||
      (reader.merges && compacted && (!topic.merged() || is_new_founder(topic, asked)))) {
    return note_reader(topic, compacted, visitor, asked);
  }
  if (compacted && !reader.merges) {
    if (std::optional<Change> mark = mark_compaction_by_default(topic)) return mark;
  }
  if (asked.fence == 0) return std::nullopt;
  return move_fence(topic, visitor, asked);
}

bool response_needs_ends(const LocalTopic& topic, bool compacted, bool merges) {
  return merges ? compacted && topic.merged() : topic.state() == config::LinkState::kFenced;
}

void fill_visit_response(const LocalTopic& topic, const Reports& reports,
                         wire::VisitSourceResponse::Topic& answer) {
  answer.leader_epochs = leader_epochs_of(topic);
  config::Values told = state_to_send(topic.settings(), beginnings_of(topic));
  for (const std::string_view key : {config::kResidencyKey, kForkEpochKey}) {
    if (topic.settings().contains(key)) told.emplace(key, topic.get(key));
  }
  for (auto& [key, value] : told)
    answer.settings.push_back({.name = key, .value = std::move(value)});
  const bool fenced = topic.state() == config::LinkState::kFenced;
  for (const PartitionReport* report : reports.all_of(topic)) {
    if (fenced && (report->high_watermark != report->end || report->open_transactions > 0)) {
      answer.ends.clear();
      return;
    }
    answer.ends.push_back(report->end);
  }
}

// A mirror is a reader before it drains, so this also ends an attempt that had fenced nothing yet.
bool is_revoked(const TopicState& source, const Fence& attempt) {
  const std::optional<Fence>& lifted = source.history.lifted;
  return !source.readers.contains(attempt.cluster_id) ||
         (lifted && lifted->copy_id == attempt.copy_id && lifted->attempt >= attempt.attempt);
}

std::vector<std::string> revoked_terms_of(const TopicState& source) {
  std::vector<std::string> terms;
  const auto add = [&](const Fence& lifted) {
    if (lifted.attempt >= INT64_MAX - kStepsOfSwitchover) return;
    terms.push_back(lifted.copy_id.to_string() + "/" +
                    std::to_string(lifted.attempt + kStepsOfSwitchover));
  };
  if (source.history.lifted) add(*source.history.lifted);
  for (const auto& [id, lifted] : source.history.lifted_earlier) add(lifted);
  return terms;
}

bool differ_in_revoked(const TopicState& source, const PromotionHistory& one,
                       const PromotionHistory& other) {
  return std::ranges::any_of(revoked_terms_of(source), [&](const std::string& term) {
    return one.place_of(term).has_value() != other.place_of(term).has_value();
  });
}

std::optional<Change> plan_forgetting(const LocalTopic& topic, std::string_view cluster_id) {
  const auto* fenced = topic.stored().in<Fenced>();
  const bool lifts = fenced != nullptr && fenced->by.cluster_id == cluster_id;
  TopicState next = lifts ? topic.next_step(Open{}) : topic.stored();
  const auto reader = next.readers.extract(std::string(cluster_id));
  if (reader && !reader.mapped().merges && topic.link().empty())
    next.history.forgotten = cluster_id;
  // The fence after a failover has no attempt, and who forgets a merge wants the topic to fail
  // back.
  if (lifts && fenced->by.attempt > 0 && fenced->by.attempt < INT64_MAX && reader &&
      !reader.mapped().merges) {
    // A mirror that has tried again was not promoted by its earlier attempt.
    const std::optional<Fence> earlier = std::exchange(next.history.lifted, fenced->by);
    if (earlier && earlier->copy_id != fenced->by.copy_id) {
      Named<Fence>& all = next.history.lifted_earlier;
      if (all.size() >= kLiftedEarlierMax) all.erase(all.begin());
      all[earlier->copy_id.to_string()] = *earlier;
    }
  }
  std::erase_if(next.merge.peers,
                [&](const auto& peer) { return peer.second.cluster_id == cluster_id; });
  Change change = topic.change_to(next);
  if (change.settings.empty()) return std::nullopt;
  return change;
}

}  // namespace moldau::links
