#include "backup/copies.h"

#include <map>
#include <set>
#include <utility>

#include <fmt/core.h>

#include "backup/tiered.h"

namespace moldau::backup {
namespace {

base::Offset reached(const PartitionReport& report, Reach reach) {
  if (reach == Reach::kServed) return report.end_offset;
  return reach == Reach::kStable ? report.stable_offset : report.copied_offset;
}

}  // namespace

Goals tiered_partitions(Job& job) {
  const broker::ImagePtr image = job.node()->image();
  Goals goals;
  for (const auto& [name, id] : image->topic_names()) {
    const metadata::Topic& topic = *image->topic(id);
    if (!job.is_about(topic.name) ||
        !is_tiered(job.node()->publisher().layers(), name,
                   image->configs(metadata::ResourceType::kTopic, name))) {
      continue;
    }
    for (const auto& [index, partition] : topic.partitions) {
      goals[{.topic_id = id, .partition = index}].name =
          partition_text(topic.name, static_cast<std::size_t>(index.value()));
    }
  }
  return goals;
}

rt::Task<std::vector<base::TopicIdPartition>> await_goals(Job* job, Goals* goals, Reach reach) {
  std::vector<base::TopicIdPartition> waiting;
  for (const auto& [id, goal] : *goals) waiting.push_back(id);
  base::Instant deadline = job->loop().now() + job->patience();
  // A leader that cannot use the store reports an offset and none by turns, which is no progress.
  std::map<base::TopicIdPartition, base::Offset> furthest;
  do {
    std::set<base::TopicId> topics;
    for (const base::TopicIdPartition& id : waiting) topics.insert(id.topic_id);
    PartitionReports reports = co_await ask_leaders(
        job->node(), std::vector(topics.begin(), topics.end()), reach != Reach::kServed);
    const broker::ImagePtr image = job->node()->image();
    bool moved = false;
    const std::size_t done = std::erase_if(waiting, [&](const base::TopicIdPartition& id) {
      if (image->topic(id.topic_id) == nullptr) return goals->erase(id) > 0;
      Goal& goal = goals->at(id);
      base::Offset& before = furthest.try_emplace(id, reached(goal.last, reach)).first->second;
      goal.last = std::move(reports[id]);
      // Producers move the stable offset also of a leader that cannot read its manifest.
      if ((goal.last.known || reach != Reach::kStable) && reached(goal.last, reach) > before) {
        before = reached(goal.last, reach);
        moved = true;
      }
      if (!goal.last.known) return false;
      if (goal.offset == base::kNoOffset) goal.offset = goal.last.end_offset;
      return reached(goal.last, reach) >= goal.offset;
    });
    job->step(done);
    if (moved || done > 0) deadline = job->loop().now() + job->patience();
  } while (!waiting.empty() && co_await job->pause(deadline));
  co_return waiting;
}

std::string why_behind(const Goal& goal) {
  const PartitionReport& last = goal.last;
  if (!last.known) {
    return last.problem.empty() ? "it has no leader that responds and has read its manifest"
                                : last.problem;
  }
  std::string text = fmt::format("the store has the offsets below {} of {}",
                                 last.copied_offset.value(), goal.offset.value());
  if (last.stable_offset < goal.offset && last.copied_offset >= last.stable_offset) {
    return fmt::format("{}: a transaction is open since offset {}; moldau txn list shows it", text,
                       last.stable_offset.value());
  }
  return last.problem.empty() ? text : text + ": " + last.problem;
}

}  // namespace moldau::backup
