#include "backup/backup_cuts.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>
#include <vector>

#include "backup/reports.h"
#include "backup/tiered.h"
#include "base/result.h"
#include "config/residency.h"
#include "config/tier_settings.h"
#include "config/topic_config.h"
#include "rt/sleep.h"
#include "rt/work.h"

namespace moldau::backup {
namespace {

// Enough for a topic that has just been created, and for an election.
constexpr base::Duration kCutPatience = std::chrono::milliseconds(400);
constexpr base::Duration kCutAttemptPause = std::chrono::milliseconds(100);

bool is_copied_promptly(const config::TopicConfig& topic) {
  return !topic.remote_copy_disabled &&
         (config::copy_lag_time_of(topic).count() <= 0 || config::copy_lag_bytes_of(topic) <= 0);
}

// A topic whose copying is stopped or delayed would hold back every cut. Ascending.
std::vector<base::TopicId> copied_topics(broker::BrokerServices& node,
                                         const metadata::Image& image) {
  const config::Layers& layers = node.publisher().layers();
  const std::string region = store_region(node.shard(0));
  std::vector<base::TopicId> topics;
  for (const auto& [name, id] : image.topic_names()) {
    const config::Values& settings = image.configs(metadata::ResourceType::kTopic, name);
    if (is_tiered(layers, name, settings) &&
        is_copied_promptly(config::resolve_topic(layers, settings)) &&
        config::Residency::of_topic(settings).allows(region)) {
      topics.push_back(id);
    }
  }
  std::ranges::sort(topics);
  return topics;
}

bool is_used_by_transactions(const wire::Cut& cut, const base::TopicId& id) {
  const auto topic = std::ranges::find(cut.topics, id, &wire::Cut::Topic::topic_id);
  return topic != cut.topics.end() && (topic->has_commits || topic->tie >= 0);
}

rt::Task<cuts::Result<wire::Cut>> cut_of_tier(broker::BrokerServices* node, cuts::Cuts* taker,
                                              const std::vector<wire::Cut>* kept) {
  const std::vector<base::TopicId> topics = copied_topics(*node, *node->image());
  cuts::Taken taken = CO_TRY(co_await taker->take({.topics = topics, .with_groups = true}));
  const broker::ImagePtr image = node->image();
  if (!taken.cut || copied_topics(*node, *image) != topics) {
    co_return std::unexpected(cuts::Failure{.why = "the tiered topics have just changed"});
  }
  wire::Cut cut = std::move(taken.cut).value_or(wire::Cut());
  // A restore has one cut for all topics, so no transaction may depend on one without ends.
  for (const wire::Cut::Topic& topic : cut.topics) {
    const auto uses = [&](const auto& one) { return is_used_by_transactions(one, topic.topic_id); };
    if (topic.led_ends.empty() || (!uses(cut) && std::ranges::none_of(*kept, uses))) continue;
    co_return std::unexpected(cuts::Failure{
        .why = "a partition of " + image->topic(topic.topic_id)->name.value() + " has no leader"});
  }
  // A topic that is not listed counts as newer than the cut. These may be tiered later.
  for (const auto& [name, id] : image->topic_names()) {
    if (!std::ranges::binary_search(topics, id)) cut.topics.push_back({.topic_id = id});
  }
  co_return cut;
}

rt::Task<PartitionReports> ask_about(broker::BrokerServices* node, const Ends* ends,
                                     bool copy_now) {
  std::set<base::TopicId> topics;
  for (const auto& [id, end] : *ends) topics.insert(id.topic_id);
  if (topics.empty()) co_return PartitionReports();
  co_return co_await ask_leaders(node, {topics.begin(), topics.end()}, copy_now);
}

Ends told_ends(const PartitionReports& reports, base::Offset PartitionReport::* which) {
  Ends ends;
  for (const auto& [id, told] : reports) {
    if (told.known) ends[id] = told.*which;
  }
  return ends;
}

}  // namespace

rt::Task<RenewedCuts> renew_cuts(broker::BrokerServices* node, cuts::Cuts* taker,
                                 wire::TierBackup* backup, Ends uncopied, rt::StopToken token) {
  rt::Loop& loop = node->loop0();
  std::vector<wire::Cut> kept = co_await rt::run_work(
      loop,
      [last = wire::TierBackup{.cuts = std::exchange(backup->cuts, {})}] { return cuts_in(last); });
  cuts::Result<wire::Cut> fresh = co_await cut_of_tier(node, taker, &kept);
  const base::Instant deadline = loop.now() + kCutPatience;
  while (!fresh && fresh.error().error != wire::ErrorCode::kUnsupportedVersion &&
         loop.now() < deadline && co_await rt::sleep_for(loop, kCutAttemptPause, token)) {
    fresh = co_await cut_of_tier(node, taker, &kept);
  }
  if (fresh) {
    // Only the leaders of partitions that have grown are asked.
    Ends before = kept.empty() ? Ends() : ends_of(kept.back());
    for (const auto& [id, end] : uncopied) before.erase(id);
    uncopied = ends_of(*fresh);
    std::erase_if(uncopied, [&](const auto& one) { return one.second <= before[one.first]; });
    kept.push_back(std::move(*fresh));
  } else {
    backup->cut_problem = fresh.error().why;
    // The older cuts would never be renewed.
    if (fresh.error().error == wire::ErrorCode::kUnsupportedVersion) co_return RenewedCuts();
  }
  Ends needs = uncopied;
  for (const wire::Cut& cut : kept) needs.merge(needs_of(cut, *backup));
  const Ends stored =
      told_ends(co_await ask_about(node, &needs, false), &PartitionReport::copied_offset);
  drop_spare_cuts(kept, *backup, stored);
  RenewedCuts renewed{.matters = has_transactions(*backup, kept),
                      .problem = backup->cut_problem,
                      .uncopied = unmet(std::move(uncopied), stored)};
  if (!kept.empty()) renewed.awaited = unmet(needs_of(kept.back(), *backup), stored);
  backup->cuts = co_await rt::run_work(loop, [kept = std::move(kept)] {
    std::vector<base::SharedBytes> all;
    for (const wire::Cut& cut : kept) {
      if (const auto bytes = wire::encoded(cut, 0)) all.push_back(bytes->flatten());
    }
    return all;
  });
  co_return renewed;
}

rt::Task<Ends> copy_upto(broker::BrokerServices* node, Ends ends) {
  const PartitionReports reports = co_await ask_about(node, &ends, false);
  ends = unmet(std::move(ends), told_ends(reports, &PartitionReport::copied_offset));
  Ends later = unmet(ends, told_ends(reports, &PartitionReport::stable_offset));
  std::erase_if(ends, [&](const auto& one) { return later.contains(one.first); });
  co_await ask_about(node, &ends, true);
  co_return later;
}

}  // namespace moldau::backup
