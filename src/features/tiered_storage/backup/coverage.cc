#include "backup/coverage.h"

#include <set>
#include <utility>
#include <vector>

#include "backup/restore_plan.h"
#include "backup/shortfall.h"
#include "backup/tiered.h"
#include "config/link_settings.h"
#include "config/topic_config.h"
#include "metadata/deletion_debts.h"

namespace moldau::backup {

bool has_gaps_by_design(const Job& job, const tier::Manifest& manifest) {
  const config::Values settings(manifest.settings.begin(), manifest.settings.end());
  return manifest.compacted_upto > base::Offset(0) || settings.contains(config::kLinkNameKey) ||
         config::resolve_topic(job.node()->publisher().layers(), settings).cleanup_compact;
}

rt::Task<> collect_leader_reports(Job* job, Goals* goals) {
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

std::optional<wire::ManageTierResponse::Finding> shortfall_of(const Job& job, const Goal& goal,
                                                              const tiering::Stored& stored) {
  const auto switches = metadata::tier_switches(*job.node()->image(), goal.last.topic_id);
  return find_shortfall({.name = goal.name,
                         .manifest = stored.version ? &stored.manifest : nullptr,
                         .leader = &goal.last,
                         .is_held = tier_of(*job.node()).ownership().is_held,
                         .switches = switches.value_or(0)});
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
