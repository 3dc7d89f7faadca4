// The steps by which a mirror becomes writable, and by which a former writer gives up its tail.
#include <algorithm>
#include <utility>

#include "base/planted.h"
#include "config/link_filling.h"
#include "links/common_batch.h"
#include "links/filling_plan.h"
#include "links/group_plan.h"
#include "links/merge_history.h"
#include "links/plan.h"
#include "links/stops.h"
#include "links/succession.h"

namespace moldau::links {
namespace {

using LeaderReports = std::vector<const PartitionReport*>;

// So that the longest suffix fits into the name of a topic.
constexpr std::size_t kSideTopicStemMax = 215;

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
  Change change = topic.step_to(config::LinkState::kClosing);
  set(change, config::kLinkEndsKey, config::offsets_text(ends));
  set(change, config::kLinkAbortedKey, std::to_string(open));
  note_imports(change, situation, topic, reports);
  return change;
}

Change begin_term(const Situation& situation, const LocalTopic& topic) {
  Change change = topic.step_to(config::LinkState::kOpen);
  note_new_term(change, situation, topic);
  for (const std::string_view key : {config::kLinkSourceKey, config::kLinkCutKey,
                                     config::kLinkSyncedKey, config::kLinkFillingKey}) {
    set(change, key, std::nullopt);
  }
  set(change, std::string(config::kSourceRulePrefix) + std::string(topic.link()), std::nullopt);
  if (topic.link() == kOwnCluster) set(change, config::kLinkNameKey, std::nullopt);
  return change;
}

// A mirror of the topic itself that begins at the boundary: same bytes, same offsets, and exactly
// once whatever crashes.
Change create_side_topic(const LocalTopic& topic) {
  Change change = derived_topic(topic, side_topic_name(topic));
  set(change, "cleanup.policy", "delete");
  set(change, "retention.ms", "-1");
  set(change, "retention.bytes", "-1");
  set(change, config::kLinkStateKey, to_string(config::LinkState::kMirror));
  set(change, config::kLinkNameKey, kOwnCluster);
  set(change, config::kLinkSourceKey, topic.id().to_string());
  set(change, config::kLinkCutKey, topic.get(config::kLinkEndsKey));
  set(change, config::kLinkTailOfKey, tail_mark(topic));
  return change;
}

// Another topic has the side topic's name, such as the mirror of another cluster's side topic. The
// next step has the next name.
Change pass_over_name(const LocalTopic& topic) {
  Change change = topic.change();
  set(change, config::kLinkStepKey, std::to_string(topic.step() + 1));
  return change;
}

// Its own policy may say otherwise by now. A rejoin notes what was shown of any topic.
bool was_compared_as_table(const LocalTopic& topic) {
  return !topic.get(kShownKey).empty() && topic.get(kEndsBeforeKey).empty();
}

// A table is cut to nothing, so its tail begins where the source has not shown the same log.
// Nothing when the boundary is there already.
std::optional<Change> lower_boundary(const LocalTopic& topic,
                                     const std::vector<std::size_t>& with_tail) {
  const Offsets shown = config::offsets_of(topic.get(kShownKey));
  const Offsets before = config::offsets_of(topic.get(config::kLinkEndsKey));
  Offsets boundary = before;
  for (const std::size_t i : with_tail) {
    if (i < boundary.size()) boundary[i] = std::min(boundary[i], offset_at(shown, i));
  }
  if (boundary == before) return std::nullopt;
  Change change = topic.change();
  set(change, config::kLinkEndsKey, config::offsets_text(boundary));
  return change;
}

std::vector<Change> save_tail(const Situation& situation, const LocalTopic& topic,
                              const LeaderReports& reports, bool compacted) {
  const Offsets boundary = config::offsets_of(topic.get(config::kLinkEndsKey));
  Offsets cut;
  std::vector<std::size_t> with_tail;
  for (std::size_t i = 0; i < reports.size(); ++i) {
    cut.push_back(offset_at(boundary, i));
    if (reports[i]->end <= cut.back()) continue;
    with_tail.push_back(i);
    // Compaction may have removed older values for the sake of the tail's.
    if (compacted) cut.back() = base::Offset(0);
    if (base::planted(base::PlantedBug::kTailKept)) cut.back() = reports[i]->end;
  }
  if (!with_tail.empty()) {
    const std::optional<LocalTopic> side =
        LocalTopic::find(*situation.image, side_topic_name(topic));
    if (!side) {
      std::optional<Change> lowered = compacted ? lower_boundary(topic, with_tail) : std::nullopt;
      return {lowered ? std::move(*lowered) : create_side_topic(topic)};
    }
    if (side->get(config::kLinkTailOfKey) != tail_mark(topic)) return {pass_over_name(topic)};
    if (config::is_copying(side->state())) {
      for (const std::size_t i : with_tail) {
        const PartitionReport* saved = situation.reports->of(*side, i);
        if (saved == nullptr || saved->high_watermark < reports[i]->end) return {};
      }
      return {side->step_to(config::LinkState::kSealing)};
    }
  }
  Change change = topic.step_to(config::LinkState::kRewinding);
  set(change, config::kLinkCutKey, config::offsets_text(cut));
  update(change, topic.settings(), kShownKey, "");
  if (!with_tail.empty()) {
    mark_truncated(change);
    note_rewind(change, situation, topic);
  }
  return {std::move(change)};
}

std::vector<Change> mirror_again(const Situation& situation, const LocalTopic& topic,
                                 const LeaderReports& reports) {
  const Offsets cut = config::offsets_of(topic.get(config::kLinkCutKey));
  for (std::size_t i = 0; i < reports.size(); ++i) {
    if (reports[i]->end > offset_at(cut, i) || !reports[i]->replicas_agree) return {};
  }
  Change change = topic.step_to(config::LinkState::kMirror);
  set(change, config::kLinkCutKey, std::nullopt);
  // A partition that has kept its records still lacks what was deleted while it was away.
  if (topic.get(config::kLinkSyncedKey).empty()) {
    set(change, config::kLinkSyncedKey, std::to_string(situation.now.value()));
  }
  set(change, kMirrorSinceKey, std::to_string(situation.now.value()));
  change.new_leader_epochs = true;
  return {std::move(change)};
}

}  // namespace

bool is_in_transition(config::LinkState state) {
  using enum config::LinkState;
  return state == kSealing || state == kClosing || state == kSaving || state == kRewinding;
}

std::string side_topic_name(const LocalTopic& topic) {
  return topic.name().substr(0, kSideTopicStemMax) + ".diverged-" + std::to_string(topic.step());
}

std::string tail_mark(const LocalTopic& topic) {
  return topic.name() + ";" + topic.id().to_string();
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
  if (reports.empty() || !all_committed(reports)) return {};
  switch (topic.state()) {
    case config::LinkState::kSealing:
      return {note_boundary(situation, topic, reports)};
    case config::LinkState::kClosing:
      if (std::ranges::any_of(reports, &PartitionReport::has_producers)) return {};
      return {begin_term(situation, topic)};
    case config::LinkState::kSaving:
      return save_tail(situation, topic, reports, compacted || was_compared_as_table(topic));
    case config::LinkState::kRewinding:
      return mirror_again(situation, topic, reports);
    default:
      return {};
  }
}

}  // namespace moldau::links
