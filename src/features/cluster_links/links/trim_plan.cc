// What a failover at a cut truncates. promotion_plan.cc takes the steps.
#include "links/trim_plan.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "links/description.h"
#include "links/stored_cut.h"
#include "links/unreadable.h"

namespace moldau::links {

Trim::Stage trim_stage(const LocalTopic& topic) {
  return topic.state() == config::LinkState::kSealing ? topic.stored().history.trim.stage
                                                      : Trim::Stage::kNone;
}

const Tail* tail_at(const TopicState& state, std::size_t partition) {
  const auto found = state.history.tails.find(std::to_string(partition));
  return found == state.history.tails.end() ? nullptr : &found->second;
}

Trim first_trim(const metadata::Image& image, const LocalTopic& mirror) {
  const std::optional<TopicCut> cut = cut_of(image, mirror);
  if (!cut || cut->kind == CutKind::kProvisional) return {};
  return {.stage = Trim::Stage::kFinding};
}

std::string split_refusal(const metadata::Image& image, const std::string& link,
                          const std::vector<LocalTopic>& mirrors) {
  std::map<std::string, std::string> ties;
  std::set<base::TopicId> named;
  for (const LocalTopic& topic : mirrors) {
    named.insert(topic.id());
    const std::optional<TopicCut> cut = cut_of(image, topic);
    if (cut && !cut->tie.empty()) ties[cut->tie] = topic.name();
  }
  for (const LocalTopic& other : topics_of_link(image, link)) {
    if (named.contains(other.id()) || !config::is_copying(other.state())) continue;
    const std::optional<TopicCut> cut = cut_of(image, other);
    if (!cut || !ties.contains(cut->tie)) continue;
    return "Transactions tie the topic " + ties[cut->tie] + " to " + other.name() +
           ", and a failover of only one could tear them. Add --topic " + other.name() +
           ", or accept that with --latest.";
  }
  return {};
}

std::optional<TopicState> with_tails_found(const Situation& situation, const LocalTopic& topic) {
  const auto reports = situation.reports->all_of(topic);
  if (reports.empty() || !unreadable_problem(topic).empty()) return std::nullopt;
  TopicState next = topic.next_step(Sealing{});
  next.history.trim = {};
  next.history.tails.clear();
  const std::optional<TopicCut> cut = cut_of(*situation.image, topic);
  if (!cut || cut->kind == CutKind::kProvisional) return next;
  next.history.trim.whole = fits_other_mirrors(*situation.image, topic, *cut);
  for (std::size_t i = 0; i < reports.size(); ++i) {
    const PartitionReport& report = *reports[i];
    const base::Offset end = cut->at(i).end;
    if (report.high_watermark != report.end || report.tail_beyond != end) return std::nullopt;
    if (report.end < end && (cut->has_commits || report.commits_end > base::Offset(0))) {
      next.history.trim.whole = false;
    }
    if (std::optional<Tail> tail = Tail::parse(report.tail)) {
      next.history.tails[std::to_string(i)] = std::move(*tail);
    }
  }
  next.history.trim.has_tail = !next.history.tails.empty();
  next.history.trim.stage = next.history.trim.has_tail ? Trim::Stage::kSaving : Trim::Stage::kDone;
  return next;
}

std::optional<base::Offset> truncation_of(const LocalTopic& topic, std::size_t partition) {
  if (const auto* rewinding = topic.stored().in<Rewinding>()) return rewinding->end_of(partition);
  const Tail* tail = tail_at(topic.stored(), partition);
  if (tail == nullptr || trim_stage(topic) != Trim::Stage::kRewinding) return std::nullopt;
  return tail->end;
}

}  // namespace moldau::links
