// Marks a new mirror of a table as filling, and finds when it is whole.
#include "links/filling_plan.h"

#include <chrono>
#include <utility>

#include "config/link_filling.h"

namespace moldau::links {
namespace {

// An end stays the goal for a while, or a busy source would never be reached. But not for long:
// compaction at the source removes a key's record for the sake of one beyond that end.
constexpr base::Duration kGoalKept = std::chrono::seconds(15);

}  // namespace

void mark_if_table(TopicState& next, const SourceTopic& source) {
  if (source.compacted() || config::text_at(source.settings, "moldau.lookup") == "true") {
    next.mirror.filling = Filling::kCopiesWholeSource;
  }
}

void note_source_filling(TopicState& next, const LocalTopic& topic, const SourceTopic& source) {
  if (!config::is_filling(topic.settings())) return;
  next.mirror.filling =
      config::is_filling(source.linked) ? Filling::kAwaitsWholeSource : Filling::kCopiesWholeSource;
}

std::vector<LocalTopic> filling_mirrors(const metadata::Image& image) {
  std::vector<LocalTopic> topics = linked_topics(image);
  std::erase_if(topics, [](const LocalTopic& topic) {
    return !config::is_copying(topic.state()) || !config::is_filling(topic.settings()) ||
           topic.stored().mirror.filling != Filling::kCopiesWholeSource;
  });
  return topics;
}

bool FillingGoals::reaches(End& end, const LocalTopic& topic, const PartitionReport* report,
                           base::Instant since, base::Instant now) {
  if (report == nullptr) return false;
  if (!end.reached && now - end.heard_at > kGoalKept) end = {};
  const PullReport* pull = pull_of(report, topic.link());
  // Without the proof it may be the end of a source that has been truncated.
  if (pull != nullptr && !pull->stopped && !pull->unproved && pull->source_end >= base::Offset(0) &&
      pull->source_id == topic.source_id()) {
    const base::Instant heard_at = now - base::Milliseconds64(pull->source_end_age_ms);
    if (heard_at >= since &&
        (end.offset == base::kNoOffset || pull->source_end <= report->high_watermark)) {
      end = {.offset = pull->source_end, .heard_at = heard_at};
    }
  }
  end.reached = end.offset != base::kNoOffset && report->high_watermark >= end.offset;
  return end.reached;
}

std::vector<Change> FillingGoals::plan(const std::vector<LocalTopic>& topics,
                                       const Reports& reports, base::Instant now) {
  std::map<base::TopicId, Goal> before = std::exchange(goals_, {});
  std::vector<Change> changes;
  for (const LocalTopic& topic : topics) {
    Goal& goal = goals_[topic.id()] = std::move(before[topic.id()]);
    if (goal.step != topic.step()) goal = {.step = topic.step(), .since = now};
    goal.ends.resize(topic.partitions());
    bool whole = true;
    for (std::size_t i = 0; i < goal.ends.size(); ++i) {
      whole = reaches(goal.ends[i], topic, reports.of(topic, i), goal.since, now) && whole;
    }
    if (!whole) continue;
    TopicState next = topic.stored();
    next.mirror.filling = Filling::kNo;
    changes.push_back(topic.change_to(next));
  }
  return changes;
}

}  // namespace moldau::links
