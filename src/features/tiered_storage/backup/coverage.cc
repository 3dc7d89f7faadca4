#include "backup/coverage.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "backup/restore_plan.h"
#include "backup/tiered.h"
#include "config/link_settings.h"
#include "config/topic_config.h"

namespace moldau::backup {
namespace {

// Compaction leaves offsets without records, and a mirror has those of its source.
bool has_gaps_by_design(const Job& job, const tier::Manifest& manifest) {
  const config::Values settings(manifest.settings.begin(), manifest.settings.end());
  return manifest.compacted_upto > base::Offset(0) || settings.contains(config::kLinkNameKey) ||
         config::resolve_topic(job.node()->publisher().layers(), settings).cleanup_compact;
}

}  // namespace

rt::Task<> hear_leaders(Job* job, Goals* goals) {
  const base::Instant deadline = job->loop().now() + job->patience();
  std::set<base::TopicId> silent;
  for (const auto& [id, goal] : *goals) silent.insert(id.topic_id);
  do {
    PartitionReports reports =
        co_await ask_leaders(job->node(), std::vector(silent.begin(), silent.end()), false);
    silent.clear();
    const broker::ImagePtr image = job->node()->image();
    std::erase_if(*goals, [&](const auto& one) { return image->partition(one.first) == nullptr; });
    for (auto& [id, goal] : *goals) {
      PartitionReport& last = goal.last;
      if (const auto told = reports.find(id); told != reports.end()) last = std::move(told->second);
      // The problem of a leader that does not serve yet may pass, as after a start.
      const bool serves = last.local_start_offset != base::kNoOffset;
      if (!last.known && (last.problem.empty() || !serves)) silent.insert(id.topic_id);
    }
  } while (!silent.empty() && co_await job->pause(deadline));
}

Coverage::Coverage(Job* job, const Goal* goal, const tier::Manifest* manifest)
    : job_(job),
      goal_(goal),
      manifest_(manifest),
      covered_(std::max(manifest->start, goal->last.start_offset)),
      may_have_gaps_(has_gaps_by_design(*job, *manifest)) {}

void Coverage::tell_nowhere(base::Offset from, base::Offset upto, std::string_view cause) {
  job_->alarm(word::kMissing, goal_->name,
              fmt::format("offsets {} to {}: {} give up the records below offset {} with `moldau "
                          "topic trim`",
                          from.value(), upto.value() - 1, cause, upto.value()));
}

void Coverage::add(base::Offset from, base::Offset upto) {
  if (covered_ < from && !may_have_gaps_) {
    tell_nowhere(covered_, from,
                 "a leader lacked them when it copied, so the manifest has no object for them and "
                 "readers pass over them. Wait until they expire, or");
  }
  covered_ = std::max(covered_, upto);
}

void Coverage::finish() {
  add(manifest_->end, manifest_->end);
  const PartitionReport& leader = goal_->last;
  // The leader judges by the manifest that it has last read.
  if (leader.owed.empty() && !manifest_->segments.empty() &&
      manifest_->start < leader.start_offset) {
    job_->remark(
        word::kOwed, goal_->name,
        fmt::format("the store has records below the log start {}", leader.start_offset.value()));
  }
  // A broker before 0.8.0 tells only how far it has copied.
  const bool tells_disk = leader.local_start_offset != base::kNoOffset;
  if (covered_ < leader.local_start_offset) {
    tell_nowhere(covered_, leader.local_start_offset,
                 "neither the manifest nor the leader's disk has them, as when the store has gone "
                 "back to an older copy. Put the newer manifest and objects back. Or restore the "
                 "orphans, if any are listed, let each other replica lead, since its disk may "
                 "still have them, save the older records, by a restore into another cluster if "
                 "consumers do not get them, and only then");
  } else if (!tells_disk && (!leader.known || covered_ < leader.copied_offset)) {
    job_->alarm(word::kUnknown, goal_->name,
                fmt::format("the store ends at offset {}, and no leader has confirmed that it has "
                            "the rest: {}",
                            manifest_->end.value(),
                            leader.problem.empty() ? "see `moldau tier status`" : leader.problem));
  }
}

void check_restorable(Job& job, const Goals& partitions) {
  const broker::ImagePtr image = job.node()->image();
  const std::string region = store_region(job.node()->shard(0));
  for (const auto& [id, goal] : partitions) {
    const metadata::Topic* topic = image->topic(id.topic_id);
    if (topic == nullptr || id.partition != base::PartitionIndex(0)) continue;
    const auto allowed = check_store_region(
        topic->name, image->configs(metadata::ResourceType::kTopic, topic->name.view()), region);
    if (allowed) continue;
    job.alarm(word::kStore, "topic " + topic->name.value(),
              "a restore would leave it out: " + allowed.error());
  }
}

}  // namespace moldau::backup
