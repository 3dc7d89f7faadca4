// Marks a new mirror of a table as filling, and finds when it is whole.
#include "links/filling_plan.h"

#include <algorithm>
#include <utility>

#include "config/link_filling.h"

namespace moldau::links {
namespace {

// The first end that was heard stays, or a busy source would never be reached.
bool reaches_goal(base::Offset& goal, const LocalTopic& topic, const PartitionReport* report) {
  const PullReport* pull = pull_of(report, topic.link());
  if (pull != nullptr && !pull->stopped && pull->source_end >= base::Offset(0) &&
      pull->source_id == topic_id_of(topic.get(config::kLinkSourceKey))) {
    goal = goal == base::kNoOffset ? pull->source_end : std::min(goal, pull->source_end);
  }
  return report != nullptr && goal != base::kNoOffset && report->high_watermark >= goal;
}

}  // namespace

void mark_if_table(Change& change, const SourceTopic& source) {
  if (source.compacted() || config::text_at(source.settings, "moldau.lookup") == "true") {
    set(change, config::kLinkFillingKey, "true");
  }
}

std::vector<LocalTopic> filling_mirrors(const metadata::Image& image) {
  std::vector<LocalTopic> topics = linked_topics(image);
  std::erase_if(topics, [](const LocalTopic& topic) {
    return !config::is_copying(topic.state()) || !config::is_filling(topic.settings());
  });
  return topics;
}

std::vector<Change> FillingGoals::plan(const std::vector<LocalTopic>& topics,
                                       const Reports& reports) {
  std::map<base::TopicId, Goal> before = std::exchange(goals_, {});
  std::vector<Change> changes;
  for (const LocalTopic& topic : topics) {
    Goal& goal = goals_[topic.id()] = std::move(before[topic.id()]);
    if (goal.step != topic.step()) goal = {.step = topic.step()};
    goal.ends.resize(topic.partitions(), base::kNoOffset);
    bool whole = true;
    for (std::size_t i = 0; i < goal.ends.size(); ++i) {
      whole = reaches_goal(goal.ends[i], topic, reports.of(topic, i)) && whole;
    }
    if (whole) set(changes.emplace_back(topic.change()), config::kLinkFillingKey, std::nullopt);
  }
  return changes;
}

}  // namespace moldau::links
