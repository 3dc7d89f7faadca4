// Compares a topic with its source: creates the mirror, keeps its settings, ends its switchover, or
// makes a former writer a mirror again.
#include <algorithm>
#include <ranges>
#include <utility>

#include "base/number_text.h"
#include "base/planted.h"
#include "config/link_filling.h"
#include "links/epoch_plan.h"
#include "links/filling_plan.h"
#include "links/former_table.h"
#include "links/plan.h"
#include "links/restored_term.h"
#include "links/settings_plan.h"
#include "links/stops.h"
#include "links/succession.h"
#include "links/trim_plan.h"
#include "links/unreadable.h"
#include "wire/link_commands.h"
#include "wire/link_remarks.h"

namespace moldau::links {
namespace {

using config::LinkState;
using config::text_at;
using Action = Verdict::Action;

// A mirror counts as having had all of its source so long ago.
constexpr std::int64_t kSyncedWithinMs = 2'000;

Plan mirror_ends_in(std::string_view state, std::string problem = {}) {
  return {.state = state, .problem = std::move(problem)};
}

Plan wait_for_whole_source() {
  return mirror_ends_in(wire::link_word::kStarting,
                        "It waits for the source, which is a mirror that is not whole yet.");
}

// Its settings say consistently which term it is in, and where the one before has ended.
bool is_at_rest(const SourceTopic& source) { return !is_in_transition(source.state.kind()); }

// A mirror that has all of another mirror is only as new as that one.
base::Timestamp no_newer_than(const SourceTopic& source, base::Timestamp time) {
  return std::min(time, source.state.mirror.synced.value_or(time));
}

// The topic has missed all deletions of keys since the first term that it has not heard of.
void note_missed_terms(TopicState& next, const Situation& situation, const LocalTopic& local,
                       const SourceTopic& source) {
  const PromotionHistory own = promotion_history_of(situation, local);
  const PromotionHistory theirs = promotion_history_of(source);
  base::Timestamp since(0);
  for (const Term& term : theirs.terms() | std::views::reverse) {
    if (own.place_of(term.id)) break;
    if (term.began > base::Timestamp(0)) since = term.began;
  }
  if (since == base::Timestamp(0)) return;
  next.mirror.synced = std::min(since, next.mirror.synced.value_or(situation.now));
}

Plan create_mirror(const Situation& situation, const LinkSpec& link, const SourceTopic& source) {
  if (!is_at_rest(source)) return mirror_ends_in(wire::link_word::kStarting);
  if (std::string why = deletion_refusal(*situation.image, link, source); !why.empty()) {
    return mirror_ends_in(wire::link_word::kRefused, std::move(why));
  }
  // This mirror would count as whole at an end that means nothing.
  if (config::is_filling(source.linked)) return wait_for_whole_source();
  const config::Residency rule = config::Residency::of_topic(source.linked);
  std::size_t brokers = 0;
  for (const auto& [id, broker] : situation.image->brokers()) {
    if (rule.allows(config::region_of_rack(broker.rack))) ++brokers;
  }
  Change change;
  change.name = source.name.value();
  change.partitions = static_cast<std::int32_t>(source.partitions);
  change.replication_factor = std::max(
      situation.default_replicas, static_cast<std::int16_t>(std::min(source.replicas, brokers)));
  TopicState next{.phase = Mirror{},
                  .link = link.name,
                  .source = source.id,
                  .mirror = {.synced = no_newer_than(source, situation.now)}};
  take_settings(change, next, situation, link, nullptr, source);
  mark_if_table(next, source);
  take_promotion_history(next, situation, nullptr, source);
  take_chain(next, situation, nullptr, source);
  write_first_state(change, next);
  take_epochs(change, source);
  return {.state = wire::link_word::kStarting, .changes = {std::move(change)}};
}

// `boundary`: what the topic has beyond goes to a side topic.
Plan fail_back(const Situation& situation, const LinkSpec& link, const LocalTopic& local,
               const SourceTopic& source, const Offsets& boundary) {
  TopicState next = local.next_step(Saving{.boundary = boundary});
  take_promotion_history(next, situation, &local, source);
  take_chain(next, situation, &local, source);
  note_missed_terms(next, situation, local, source);
  next.mirror.notes_from = next.step;
  next.link = link.name;
  next.source = source.id;
  next.history.aborted.reset();
  next.history.trim = {};
  next.history.tails.clear();
  for (std::size_t i = 0; i < boundary.size(); ++i) {
    const Tail* tail = tail_at(source.state, i);
    if (tail != nullptr && tail->end == boundary[i]) next.history.tails[std::to_string(i)] = *tail;
  }
  Change change = local.change();
  keep_settings(change, next, situation, link, local, source);
  local.write(change, next);
  return {.state = wire::link_word::kFailingBack, .changes = {std::move(change)}};
}

// Empty when it is not known, or too long to be stored.
Offsets boundary_of(const Verdict& verdict) {
  return verdict.boundary && can_store(*verdict.boundary) ? *verdict.boundary : Offsets();
}

Plan stand_by(const LinkSpec& link, const LocalTopic& local, const SourceTopic& source,
              const Verdict& verdict) {
  const bool promoted = local.link() == link.name && local.state() == LinkState::kOpen;
  Plan plan{.state = promoted ? wire::link_word::kPromoted : wire::link_word::kStandby};
  // The visit that has brought these settings would have fenced it, if it could.
  if (verdict.action == Action::kStandBy && source.is_moldau &&
      source.state.kind() == LinkState::kOpen) {
    plan.problem =
        "The source still takes writes, although a promotion or a restore has replaced it as the "
        "writer, and "
        "this link cannot fence it. Give that cluster a link from this one.";
  }
  return plan;
}

Plan give_way(const Situation& situation, const LinkSpec& link, const LocalTopic& local,
              const SourceTopic& source, const Verdict& verdict) {
  if (local.merged()) {
    return mirror_ends_in(wire::link_word::kRefused,
                          "The source has taken the topic over, but a merged topic cannot fail "
                          "back, and this one still takes writes. Merge the two, or keep this one "
                          "with moldau topic fork and delete it.");
  }
  const std::string writer = promotion_history_of(source).last().writer;
  const auto reader = local.stored().readers.find(writer);
  const bool merged_by_writer = reader != local.stored().readers.end() && reader->second.merges;
  if (const Offsets boundary = boundary_of(verdict); !boundary.empty() && !merged_by_writer) {
    return fail_back(situation, link, local, source, boundary);
  }
  Plan plan = mirror_ends_in(
      wire::link_word::kRefused,
      "The source has taken the topic over, so it takes no writes here. It cannot fail back, "
      "because the source has not noted at which offsets. It may have records that the source "
      "lacks: keep them with moldau topic fork, then delete it here to have it mirrored.");
  if (merged_by_writer) {
    plan.problem =
        "Another cluster has taken the topic over, so it takes no writes here. It does not fail "
        "back, because that cluster merges it, and would get its own records again. Delete the "
        "link " +
        reader->second.link + " there, then run here: moldau link forget " + writer + " --topic " +
        local.name();
  }
  if (local.state() == LinkState::kOpen) {
    plan.changes.push_back(local.step_to(Fenced{{source.cluster_id, source.id}}));
  }
  return plan;
}

Plan two_writers(std::string_view why) {
  return mirror_ends_in(wire::link_word::kRefused, kTwoWriters + std::string(why));
}

Plan compare_with_writer(const Situation& situation, const LinkSpec& link, const LocalTopic& local,
                         const SourceTopic& source) {
  const PromotionHistory own = promotion_history_of(situation, local);
  const PromotionHistory theirs = promotion_history_of(source);
  const Verdict verdict = verdict_on(own, theirs);
  if (differ_in_revoked(local.stored(), own, theirs) ||
      differ_in_revoked(source.state, own, theirs)) {
    return two_writers(
        "moldau link forget has lifted the fence of a switchover that had all records already. In "
        "the cluster that clients do not use, keep the topic with moldau topic fork, delete it, "
        "and run moldau link undelete unless it comes back as a mirror.");
  }
  const bool undecided =
      (verdict.by == Succession::kCopied && !base::planted(base::PlantedBug::kWriterFollowsCopy)) ||
      (verdict.by == Succession::kTakenOver && verdict.action == Action::kRefuse);
  if (undecided &&
      (verdict.action != Action::kStandBy || source.state.kind() == LinkState::kOpen)) {
    if (own.first_replaced() != theirs.first_replaced()) {
      return two_writers(
          spared_text(own.first_replaced() > theirs.first_replaced() ? "here" : "at the source"));
    }
    return two_writers(
        "one was restored from a store, and has not taken the other over. Keep one with moldau "
        "topic fork, and delete it.");
  }
  if (verdict.action == Action::kCopy || verdict.action == Action::kStandBy) {
    return stand_by(link, local, source, verdict);
  }
  if (!is_at_rest(source)) return mirror_ends_in(wire::link_word::kStandby);
  if (verdict.action == Action::kFailBack) return give_way(situation, link, local, source, verdict);
  if (verdict.rivals) {
    return two_writers(
        "it was promoted here and at the source, and neither promotion has noted its time, so "
        "nothing tells which is later. Keep one with moldau topic fork, and delete it.");
  }
  const bool was_deleted = !deletion_refusal(*situation.image, link, source).empty();
  if (was_deleted && source.state.in<Open>()) {
    return mirror_ends_in(wire::link_word::kRefused,
                          "The source still takes writes to an earlier topic of this name, which "
                          "was deleted here. If no client uses it, delete it at the source.");
  }
  if (was_deleted || (!source.state.in<Open>() && theirs.last().writer == situation.cluster_id)) {
    return mirror_ends_in(
        wire::link_word::kRefused,
        std::string(wire::link_remark::kStaleCopy) +
            " Delete that copy at the source. The topic in this cluster needs no change.");
  }
  return mirror_ends_in(wire::link_word::kRefused,
                        "This cluster has a topic of that name which is not a copy of the "
                        "source's, as far as their lineages tell. To have the source's mirrored, "
                        "keep this one with moldau topic fork, and delete it.");
}

void note_synced(TopicState& next, const Situation& situation, const LocalTopic& local,
                 const SourceTopic& source) {
  std::int64_t retention =
      base::parse_integer(text_at(source.settings, "retention.ms")).value_or(-1);
  if (source.compacted()) {
    const std::int64_t tombstones =
        base::parse_integer(text_at(source.settings, "delete.retention.ms")).value_or(0);
    retention = retention < 0 ? tombstones : std::min(retention, tombstones);
  }
  if (retention < 0 && local.stored().mirror.synced) return;
  const base::Timestamp synced = local.stored().mirror.synced.value_or(base::Timestamp(0));
  if (const base::Timestamp older = no_newer_than(source, synced); older < synced) {
    next.mirror.synced = older;
    return;
  }
  const base::Timestamp then = no_newer_than(source, situation.now - kSyncedWithinMs);
  if (then - synced < std::max(retention, kTombstoneWindowMin.count()) / 4) return;
  const auto reports = situation.reports->all_of(local);
  const bool all = !reports.empty() && std::ranges::all_of(reports, [&](const auto* report) {
    const PullReport* pull = pull_of(report, local.link());
    return pull != nullptr && !pull->unproved && pull->source_end >= base::Offset(0) &&
           pull->position >= pull->source_end && pull->behind_ms < kSyncedWithinMs;
  });
  if (all) next.mirror.synced = then;
}

// Records before the mirror's first one have no place in its log. They count as skipped, so no
// command claims to have them.
Plan seal(const Situation& situation, const LocalTopic& local, const SourceTopic& source) {
  Change change = local.step_to(Sealing{});
  const std::vector<StoredNote> notes = notes_of(local, local.link());
  for (std::size_t i = 0; i < source.ends.size(); ++i) {
    const base::Offset first =
        notes[i].note.first_copied(situation.reports->of(local, i)->log_start);
    if (first <= base::Offset(0)) continue;
    if (i >= source.starts.size() || source.starts[i] < base::Offset(0)) {
      return mirror_ends_in(wire::link_word::kDraining,
                            "It waits for the source to tell its first offsets.");
    }
    if (first <= source.starts[i]) continue;
    const Stop range{
        .from = {.end = source.starts[i]}, .to = {.end = first}, .time = situation.now};
    CopyNote next = notes[i].note;
    if (first <= offset_at(source.consumed, i)) {
      next.pass(range);
    } else {
      next.skip(range);
    }
    notes[i].replace(change, next);
  }
  return {.state = wire::link_word::kDraining, .changes = {std::move(change)}, .drained = true};
}

Plan drain(const Situation& situation, const LocalTopic& local, const SourceTopic& source) {
  const auto cancel = [&](const std::string& why) -> Plan {
    return {.state = wire::link_word::kMirroring,
            .problem = "The switchover is cancelled, because " + why,
            .changes = {local.step_to(Mirror{})}};
  };
  if (!source.is_moldau && !source.ends.empty() &&
      source.ends != std::get<Draining>(local.stored().phase).quiet_ends) {
    return cancel(
        "the topic has grown at the source. Apache Kafka cannot be fenced: stop its producers "
        "first.");
  }
  if (source.ends.empty()) {
    if (source.is_moldau &&
        is_revoked(source.state, {situation.cluster_id, local.id(), local.step()})) {
      return cancel("the source has forgotten this cluster, as after moldau link forget.");
    }
    return mirror_ends_in(wire::link_word::kDraining,
                          "It waits for the source's leaders, and for open transactions to end.");
  }
  const auto reports = situation.reports->all_of(local);
  for (std::size_t i = 0; i < source.ends.size(); ++i) {
    if (i >= reports.size() || reports[i]->high_watermark != source.ends[i]) {
      return mirror_ends_in(wire::link_word::kDraining);
    }
  }
  for (const PartitionReport* report : reports) {
    // A source that has lost records may have grown to the same end.
    const PullReport* pull = pull_of(report, local.link());
    if (pull != nullptr && (pull->stopped || pull->unproved)) {
      return mirror_ends_in(wire::link_word::kDraining);
    }
  }
  return seal(situation, local, source);
}

// By the link that has copied the mirror, which need not be the one that finds the trouble.
std::string failover_of(const LocalTopic& mirror) {
  return "moldau link failover " + std::string(mirror.link()) + " --topic " + mirror.name();
}

Plan report_circle(const Situation& situation, const LocalTopic& local, const SourceTopic& source,
                   bool same_topic) {
  Plan plan = mirror_ends_in(
      wire::link_word::kStopped,
      "The source has the topic from this mirror, so the mirrors form a circle and no cluster "
      "writes the topic. Link one to the writer, or promote it with: " +
          failover_of(local));
  // So that each mirror of the circle finds it.
  TopicState next = local.stored();
  if (same_topic) take_chain(next, situation, &local, source);
  Change change = local.change_to(next);
  if (!change.settings.empty()) plan.changes.push_back(std::move(change));
  return plan;
}

// Nothing when the mirror may go on with that source as it is.
std::optional<Plan> compare_with_mirror(const Situation& situation, const LinkSpec& link,
                                        const LocalTopic& local, const SourceTopic& source,
                                        const Verdict& verdict, bool same_topic) {
  if (leads_to(source, local.id().to_string())) {
    return report_circle(situation, local, source, same_topic);
  }
  if (!same_topic && verdict.action == Action::kRefuse) {
    return mirror_ends_in(
        wire::link_word::kStopped,
        "The source's topic is not the one that was mirrored: it was deleted and created again, or "
        "this is another cluster. Delete the mirror to copy it afresh, or keep it with: " +
            failover_of(local));
  }
  if (!same_topic && verdict.action == Action::kStandBy) {
    return mirror_ends_in(
        wire::link_word::kStopped,
        "The mirror has the topic of a later writer than the source knows of. It "
        "goes on when the source has failed back to that writer. If the source "
        "stays the writer, delete the mirror to copy it afresh, or keep it with: " +
            failover_of(local));
  }
  // A source that is failing back still has its tail.
  if (!is_at_rest(source)) {
    return same_topic ? std::nullopt : std::optional(mirror_ends_in(wire::link_word::kStarting));
  }
  // The leaders would take what it has yet to copy for lost.
  if (!same_topic && config::is_filling(source.linked)) return wait_for_whole_source();
  // What the same source has sent beyond the boundary is of the later term, unless it has rewound.
  const Offsets boundary = boundary_of(verdict);
  if (boundary.empty() ||
      (same_topic && !has_rewound(source, promotion_history_of(situation, local)))) {
    return std::nullopt;
  }
  const auto reports = situation.reports->all_of(local);
  if (reports.empty()) return mirror_ends_in(wire::link_word::kStarting);
  for (std::size_t i = 0; i < reports.size(); ++i) {
    if (reports[i]->end <= offset_at(boundary, i)) continue;
    return same_topic || verdict.by == Succession::kPromoted
               ? fail_back(situation, link, local, source, boundary)
               : stop_beyond_restore(situation, link, local, boundary);
  }
  return std::nullopt;
}

Plan follow_source(const Situation& situation, const LinkSpec& link, const LocalTopic& local,
                   const SourceTopic& source) {
  const bool same_topic = local.has_source(source.id);
  const Verdict verdict =
      verdict_on(promotion_history_of(situation, local), promotion_history_of(source));
  if (auto plan = compare_with_mirror(situation, link, local, source, verdict, same_topic)) {
    return std::move(*plan);
  }
  TopicState next = local.stored();
  const auto take_history = [&] {
    if (!is_at_rest(source)) return;
    take_chain(next, situation, &local, source);
    // Another broker of the source may have told of a later term already.
    if (verdict.action != Action::kStandBy) take_promotion_history(next, situation, &local, source);
  };
  const bool draining = local.state() == LinkState::kDraining;
  Change change = local.change();
  if (source.partitions > local.partitions()) {
    change.partitions = static_cast<std::int32_t>(source.partitions);
  } else if (!same_topic || local.link() != link.name) {
    // Its leaders compare their last batches with the new source's before they go on.
    next = local.next_step(Mirror{});
    next.link = link.name;
    next.source = source.id;
    note_missed_terms(next, situation, local, source);
    if (!same_topic) keep_settings(change, next, situation, link, local, source);
    take_history();
  } else {
    take_history();
    take_settings(change, next, situation, link, &local, source);
    note_source_filling(next, local, source);
    local.write(change, next);
    if (draining && change.settings.empty()) return drain(situation, local, source);
    if (change.settings.empty()) note_synced(next, situation, local, source);
  }
  local.write(change, next);
  Plan plan{.state = draining ? wire::link_word::kDraining : wire::link_word::kMirroring};
  if (change.partitions > 0 || !change.settings.empty()) plan.changes.push_back(std::move(change));
  return plan;
}

Plan leave_to_its_link(const Situation& situation, const LocalTopic& local,
                       const SourceTopic& source) {
  const Verdict verdict =
      verdict_on(promotion_history_of(situation, local), promotion_history_of(source));
  return mirror_ends_in(
      wire::link_word::kStandby,
      "It is mirrored by the link " + std::string(local.link()) + "." +
          (verdict.action == Action::kFailBack
               ? " This link's source has a later writer: delete that link to follow it."
               : ""));
}

}  // namespace

bool copies(const Situation& situation, std::string_view link, const LocalTopic& topic) {
  return link == kOwnCluster ||
         (find_link(*situation.image, link) &&
          (situation.left_out == nullptr ||
           !situation.left_out->contains({std::string(link), topic.name()})));
}

bool SourceTopic::compacted() const {
  return text_at(settings, "cleanup.policy").contains("compact");
}

wire::VisitSourceRequest::Topic visit_for(const metadata::Image& image, const LinkSpec& link,
                                          const SourceTopic& source) {
  wire::VisitSourceRequest::Topic visit;
  visit.name = source.name;
  visit.topic_id = source.id;
  const std::optional<LocalTopic> local = LocalTopic::find(image, source.name.view());
  visit.copies =
      !local && !passes_side_topic(link.get(wire::link_setting::kTopics), source.name.view());
  if (!local) return visit;
  visit.copy_id = local->id();
  if (!config::is_copying(local->state()) || local->link() != link.name ||
      !local->has_source(source.id)) {
    visit.reads_spared = true;
    const PromotionHistory lineage = PromotionHistory::of(local->id(), local->stored(), "");
    // A mirror that rejoins a restored source may know a later term, and is not its successor.
    const bool follows = local->has_source(source.id) && (local->state() == LinkState::kSaving ||
                                                          local->state() == LinkState::kRewinding);
    if (!link.merges() && !follows && !lineage.ends_as_copy() &&
        lineage.last().began > base::Timestamp(0)) {
      visit.lineage = lineage.as_claim().text();
    }
    return visit;
  }
  visit.copies = true;
  visit.fence = local->state() == LinkState::kDraining ? local->step() : -local->step();
  return visit;
}

void take_visit(SourceTopic& topic, wire::VisitSourceResponse::Topic& told,
                const wire::VisitSourceRequest::Topic& asked, const std::string& own_cluster_id,
                bool merges) {
  for (auto& setting : told.settings) topic.linked[setting.name] = std::move(setting.value);
  topic.state = read_state(topic.linked);
  topic.leader_epochs = std::move(told.leader_epochs);
  const Phase ours = Fenced{{own_cluster_id, asked.copy_id, asked.fence}};
  if (merges || topic.state.phase == ours) topic.ends = std::move(told.ends);
}

bool needs_starts(const LocalTopic& topic, const Reports& reports) {
  const std::vector<StoredNote> notes = notes_of(topic, topic.link());
  return std::ranges::any_of(reports.all_of(topic), [&](const PartitionReport* report) {
    const auto index = static_cast<std::size_t>(report->partition.value());
    return notes[index].note.first_copied(report->log_start) > base::Offset(0);
  });
}

std::string lack_of_oldest(const LocalTopic& topic, const Reports& reports,
                           const SourceTopic& source) {
  const std::vector<StoredNote> notes = notes_of(topic, topic.link());
  for (std::size_t i = 0; i < std::min(source.starts.size(), notes.size()); ++i) {
    const PartitionReport* report = reports.of(topic, i);
    if (report == nullptr || source.starts[i] < base::Offset(0)) continue;
    const base::Offset first = notes[i].note.first_copied(report->log_start);
    if (first <= std::max(source.starts[i], offset_at(source.consumed, i))) continue;
    return "The source has offsets " + std::to_string(source.starts[i].value()) + " to " +
           std::to_string(first.value() - 1) + " of partition " + std::to_string(i) +
           ", this cluster does not, and groups have not passed them. Delete the mirror to have it "
           "copied again, or trim them at the source.";
  }
  return {};
}

Plan plan_mirror(const Situation& situation, const LinkSpec& link, const SourceTopic& source) {
  const std::optional<LocalTopic> local = LocalTopic::find(*situation.image, source.name.view());
  if (auto stopped = stop_if_unreadable(local ? &*local : nullptr, source)) return *stopped;
  if (!local) return create_mirror(situation, link, source);
  if (local->id() == source.id) {
    return mirror_ends_in(wire::link_word::kRefused, "The link's source is this very cluster.");
  }
  const LinkState state = local->state();
  if (state == LinkState::kOpen || state == LinkState::kFenced) {
    return with_end_of_compaction(compare_with_writer(situation, link, *local, source), *local,
                                  situation);
  }
  if (local->link() != link.name && copies(situation, local->link(), *local)) {
    return leave_to_its_link(situation, *local, source);
  }
  if (config::is_copying(state)) {
    Plan plan =
        with_end_of_compaction(follow_source(situation, link, *local, source), *local, situation);
    follow_epochs(plan, situation, *local, source);
    std::string abroad = residency_violation(*situation.image, *local);
    if (abroad.empty() || !plan.changes.empty()) return plan;
    return mirror_ends_in(wire::link_word::kRefused, std::move(abroad));
  }
  const bool promoting = state == LinkState::kSealing || state == LinkState::kClosing;
  return mirror_ends_in(promoting ? wire::link_word::kPromoting : wire::link_word::kFailingBack);
}

std::optional<Plan> plan_left_out(const LinkSpec& link, const LocalTopic& topic) {
  const std::string why =
      "The link's pattern does not match the topic any more, so it is not copied. ";
  if (link.merges()) {
    const std::optional<Peer> peer = topic.peer(link.name);
    if (!peer) return std::nullopt;
    return mirror_ends_in(wire::link_word::kRefused,
                          why + "If that is for good, run: moldau link forget " + peer->cluster_id +
                              " --topic " + topic.name());
  }
  if (!config::is_copying(topic.state())) return std::nullopt;
  return mirror_ends_in(
      wire::link_word::kRefused,
      why + "It stays read-only until you delete it, or run: " + failover_of(topic));
}

}  // namespace moldau::links
