// The steps by which a mirror becomes writable, and by which a former writer gives up its tail.
#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/planted.h"
#include "config/protection.h"
#include "config/rack_settings.h"
#include "links/epoch_plan.h"
#include "links/former_table.h"
#include "links/plan.h"
#include "links/protection_plan.h"
#include "links/settings_plan.h"
#include "links/stops.h"
#include "links/stored_cut.h"
#include "links/succession.h"
#include "links/trim_plan.h"
#include "links/unreadable.h"
#include "metadata/rack_rules.h"
#include "wire/link_commands.h"

namespace moldau::links {
namespace {

using LeaderReports = std::vector<const PartitionReport*>;

// So that the longest suffix fits into the name of a topic.
constexpr std::size_t kSideTopicStemMax = 215;
constexpr std::string_view kSideTopicInfix = ".diverged-";

bool all_committed(const LeaderReports& reports) {
  return std::ranges::all_of(
      reports, [](const PartitionReport* one) { return one->high_watermark == one->end; });
}

// Before any marker is appended: a later leader could not tell the markers from copied ones.
Change note_boundary(const Situation& situation, const LocalTopic& topic,
                     const LeaderReports& reports) {
  Offsets ends;
  std::int64_t open = 0;
  for (const PartitionReport* report : reports) {
    ends.push_back(report->end);
    open += report->open_transactions;
  }
  TopicState next = topic.next_step(Closing{.ends = ends});
  next.history.aborted = open;
  const std::optional<TopicCut> cut = cut_of(*situation.image, topic);
  next.history.committers = cut ? cut->committers : "";
  next.history.tails.clear();
  for (std::size_t i = 0; i < reports.size() && next.link != kOwnCluster; ++i) {
    if (auto tail = Tail::parse(reports[i]->tail))
      next.history.tails[std::to_string(i)] = std::move(*tail);
  }
  Change change = topic.change_to(next);
  begin_epochs(change, situation, topic, ends);
  if (!cut) return change;
  bool pauses = cut->is_input && next.history.promotion &&
                next.history.promotion->command == std::to_underlying(wire::LinkCommand::kFailover);
  for (std::size_t i = 0; i < reports.size(); ++i) {
    pauses = pauses || reports[i]->commits_end > cut->at(i).end;
  }
  if (pauses) end_retention_pause(change, *situation.image, topic, situation.now);
  return change;
}

Change begin_term(const Situation& situation, const LocalTopic& topic) {
  TopicState next = topic.next_step(Open{});
  note_new_term(next, situation, topic);
  // A mirror of this topic may have copied the tail.
  if (next.history.trim.has_tail && !next.history.rewound.empty())
    next.history.rewound = next.history.term;
  next.source.reset();
  next.mirror.synced.reset();
  next.mirror.filling = Filling::kNo;
  next.source_rules.erase(next.link);
  if (next.link == kOwnCluster) next.link.clear();
  Change change = topic.change();
  drop_copied_defaults(change, next, situation, topic);
  topic.write(change, next);
  drop_copied_cut(change, topic);
  note_source_protection(change, topic.settings(), {});
  return change;
}

// Another topic has the side topic's name, such as the mirror of another cluster's side topic. The
// next step has the next name.
Change pass_over_name(const LocalTopic& topic) { return topic.step_to(topic.stored().phase); }

// Its own policy may say otherwise by now. A rejoin notes what was shown of any topic.
bool was_compared_as_table(const Saving& saving) {
  return !saving.shown.empty() && !saving.rejoins;
}

// A table is cut to nothing, so its tail begins where the source has not shown the same log. No
// log may end in a skipped gap, since its followers could not reach that end. Nothing when the
// boundary is there already.
std::optional<Change> lower_boundary(const Situation& situation, const LocalTopic& topic,
                                     const std::vector<std::size_t>& with_tail, bool compacted) {
  // A side topic that exists begins at the old boundary. The next step has the next name.
  const bool has_side_topic = situation.image->topic(side_topic_name(topic)) != nullptr;
  TopicState next = has_side_topic ? topic.next_step(topic.stored().phase) : topic.stored();
  auto& saving = std::get<Saving>(next.phase);
  Offsets& boundary = saving.boundary;
  // The source may have compacted away what a protected table still has, so all of that is saved.
  const Offsets shown =
      config::protection_of(topic.settings()).is_protected() ? Offsets() : saving.shown;
  for (const std::size_t i : with_tail) {
    if (i >= boundary.size()) continue;
    if (compacted) boundary[i] = std::min(boundary[i], offset_at(shown, i));
    const StoredNote stored = note_of(topic, topic.source_id(), i);
    for (const Skip& skip : stored.note.skips) {
      if (!skip.compacted && skip.from < boundary[i] && boundary[i] <= skip.to)
        boundary[i] = skip.from;
    }
  }
  if (next.phase == topic.stored().phase) return std::nullopt;
  return topic.change_to(next);
}

// Nothing once a side topic has these partitions to their ends; until then what is to be done. No
// step may truncate the topic before that.
std::optional<std::vector<Change>> await_side_topic(const Situation& situation,
                                                    const LocalTopic& topic, Change creation,
                                                    const std::vector<std::size_t>& with_tail) {
  const auto side = LocalTopic::find(*situation.image, side_topic_name(topic));
  if (!side) return std::vector{std::move(creation)};
  // A side topic with a damaged state may never get the tail, or only seem to have it.
  if (side->stored().tail_of != tail_mark(topic) || side->state() == config::LinkState::kFenced ||
      !unreadable_problem(*side).empty()) {
    return std::vector{pass_over_name(topic)};
  }
  // A hold may have come since the side topic was created.
  Change raised = side->change();
  raise_protection(raised, side->settings(), topic.settings());
  if (!raised.settings.empty()) return std::vector{std::move(raised)};
  if (!config::is_copying(side->state())) return std::nullopt;
  for (const std::size_t i : with_tail) {
    const PartitionReport* saved = situation.reports->of(*side, i);
    if (saved == nullptr || saved->high_watermark < situation.reports->of(topic, i)->end)
      return std::vector<Change>();
  }
  return std::vector{side->step_to(Sealing{})};
}

// Every truncation is ordered here, by the step to `next`.
Change order_truncation(const Situation& situation, const LocalTopic& topic, TopicState next) {
  const auto side = LocalTopic::find(*situation.image, side_topic_name(topic));
  ASSERT(side && side->stored().tail_of == tail_mark(topic) && !config::is_copying(side->state()));
  note_rewind(next, situation, topic);
  return topic.change_to(next);
}

// The step to `next`, once all replicas have truncated.
std::vector<Change> end_truncation(const LocalTopic& topic, const LeaderReports& reports,
                                   const TopicState& next) {
  for (std::size_t i = 0; i < reports.size(); ++i) {
    const std::optional<base::Offset> end = truncation_of(topic, i);
    // A failover waits for no partition without a tail.
    if (!end && topic.state() == config::LinkState::kSealing) continue;
    if (reports[i]->end > end || !reports[i]->replicas_agree) return {};
  }
  Change change = topic.change_to(next);
  change.new_leader_epochs = true;
  return {std::move(change)};
}

// A failover stays in this phase for its tails, because Rewinding ends as a mirror.
std::vector<Change> seal_at_cut(const Situation& situation, const LocalTopic& topic,
                                const LeaderReports& reports) {
  using enum Trim::Stage;
  const Trim::Stage stage = trim_stage(topic);
  if (stage == kFinding) return {};
  if (stage == kNone || stage == kDone) return {note_boundary(situation, topic, reports)};
  TopicState next = topic.next_step(Sealing{});
  next.history.trim.stage = stage == kSaving ? kRewinding : kDone;
  if (stage == kRewinding) return end_truncation(topic, reports, next);
  std::vector<std::size_t> with_tail;
  for (std::size_t i = 0; i < reports.size(); ++i) {
    if (tail_at(topic.stored(), i) != nullptr) with_tail.push_back(i);
  }
  // Its replicas may be placed on brokers that are down, and a failover must not wait for those.
  Change side = create_side_topic(topic, {});
  set(side, "min.insync.replicas", "1");
  const metadata::Minimum inherited = metadata::minimum_with(*situation.image, {}, 1);
  if (inherited.racks > 1) set(side, config::kMinRacksKey, "1");
  if (inherited.regions > 1) set(side, config::kMinRegionsKey, "1");
  if (auto steps = await_side_topic(situation, topic, side, with_tail)) return std::move(*steps);
  return {order_truncation(situation, topic, std::move(next))};
}

std::vector<Change> save_tail(const Situation& situation, const LocalTopic& topic,
                              const LeaderReports& reports, bool compacted) {
  const auto& saving = std::get<Saving>(topic.stored().phase);
  const Offsets& boundary = saving.boundary;
  compacted = compacted || was_compared_as_table(saving) ||
              (saving.rejoins && has_compacted_tail(topic, *situation.reports, boundary));
  Offsets truncate_to;
  std::vector<std::size_t> with_tail;
  for (std::size_t i = 0; i < reports.size(); ++i) {
    truncate_to.push_back(offset_at(boundary, i));
    if (reports[i]->end <= truncate_to.back()) continue;
    with_tail.push_back(i);
    // Compaction may have removed older values for the sake of the tail's.
    if (compacted) truncate_to.back() = base::Offset(0);
    if (base::planted(base::PlantedBug::kTailKept)) truncate_to.back() = reports[i]->end;
  }
  if (!with_tail.empty()) {
    const auto lowered = lower_boundary(situation, topic, with_tail, compacted);
    const Change first = lowered ? *lowered : create_side_topic(topic, boundary);
    if (auto steps = await_side_topic(situation, topic, first, with_tail)) return std::move(*steps);
    if (lowered) return {*lowered};
  }
  // No offset is above the boundary's, so this much fits. Rewinding::end_of() knows the rest.
  if (!can_store(truncate_to)) truncate_to.resize(boundary.size());
  for (std::size_t i = 0; i < reports.size(); ++i) {
    const bool truncates = offset_at(truncate_to, i) < reports[i]->end;
    ASSERT(!truncates || std::ranges::binary_search(with_tail, i));
  }
  TopicState next = topic.next_step(Rewinding{
      .boundary = boundary, .truncate_to = std::move(truncate_to), .rejoins = saving.rejoins});
  if (with_tail.empty()) return {topic.change_to(next)};
  next.mirror.filling = Filling::kAwaitsWholeSource;
  return {order_truncation(situation, topic, std::move(next))};
}

// A partition that is cut to nothing loses also what it had copied before a skipped gap, so it must
// not go on behind that gap.
void copy_from_truncation(Change& change, const LocalTopic& topic) {
  for (std::size_t i = 0; i < topic.partitions(); ++i) {
    const StoredNote stored = note_of(topic, topic.source_id(), i);
    const std::optional<base::Offset> end = truncation_of(topic, i);
    if (stored.note.skips.empty() || !end || *end >= stored.note.owed_from) continue;
    CopyNote next = stored.note;
    next.owed_from = *end;
    stored.replace(change, next);
  }
}

std::vector<Change> mirror_again(const Situation& situation, const LocalTopic& topic,
                                 const LeaderReports& reports) {
  TopicState next = topic.next_step(Mirror{});
  // A partition that has kept its records still lacks what was deleted while it was away.
  if (!next.mirror.synced) next.mirror.synced = situation.now;
  next.mirror.since = situation.now;
  next.history.tails.clear();
  std::vector<Change> steps = end_truncation(topic, reports, next);
  if (!steps.empty()) copy_from_truncation(steps.front(), topic);
  return steps;
}

}  // namespace

bool is_in_transition(config::LinkState state) {
  using enum config::LinkState;
  return state == kSealing || state == kClosing || state == kSaving || state == kRewinding;
}

std::string side_topic_name(const LocalTopic& topic) {
  return topic.name().substr(0, kSideTopicStemMax) + std::string(kSideTopicInfix) +
         std::to_string(topic.step());
}

bool passes_side_topic(std::string_view pattern, std::string_view name) {
  const std::size_t stem = name.find_last_not_of("0123456789") + 1;
  return stem < name.size() && name.substr(0, stem).ends_with(kSideTopicInfix) &&
         !pattern.contains("diverged");
}

TailOf tail_mark(const LocalTopic& topic) { return {topic.name(), topic.id()}; }

Change create_side_topic(const LocalTopic& topic, const Offsets& boundary) {
  Change change = derived_topic(topic, side_topic_name(topic));
  set(change, "cleanup.policy", "delete");
  set(change, "retention.ms", "-1");
  set(change, "retention.bytes", "-1");
  inherit_protection(change, topic.settings());
  write_first_state(change, {.phase = Mirror{.from = boundary},
                             .link = std::string(kOwnCluster),
                             .source = topic.id(),
                             .history = {.tails = topic.stored().history.tails},
                             .tail_of = tail_mark(topic)});
  return change;
}

Change derived_topic(const LocalTopic& topic, std::string name) {
  Change change;
  change.name = std::move(name);
  change.partitions = static_cast<std::int32_t>(topic.partitions());
  const metadata::Partition& model = (*topic.topic().partitions.begin()).value;
  change.replication_factor =
      static_cast<std::int16_t>(model.replicas.size() - model.removing_replicas.size());
  const config::Residency rule = config::Residency::of_topic(topic.settings());
  if (rule.restricts()) set(change, config::kResidencyKey, rule.list());
  return change;
}

std::vector<Change> plan_transition(const Situation& situation, const LocalTopic& topic,
                                    bool compacted) {
  const LeaderReports reports = situation.reports->all_of(topic);
  if (reports.empty() || !all_committed(reports) || !unreadable_problem(topic).empty()) return {};
  switch (topic.state()) {
    case config::LinkState::kSealing:
      return seal_at_cut(situation, topic, reports);
    case config::LinkState::kClosing:
      if (std::ranges::any_of(reports, &PartitionReport::has_producers)) return {};
      return {begin_term(situation, topic)};
    case config::LinkState::kSaving:
      return save_tail(situation, topic, reports, compacted);
    case config::LinkState::kRewinding:
      return mirror_again(situation, topic, reports);
    default:
      return {};
  }
}

}  // namespace moldau::links
