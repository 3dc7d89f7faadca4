#include "backup/restore_losses.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "backup/cut_plan.h"
#include "backup/cut_tail.h"
#include "backup/object_walk.h"
#include "backup/tiered.h"
#include "base/text.h"
#include "config/protection_rules.h"
#include "config/topic_config.h"
#include "tier/names.h"

namespace moldau::backup {
namespace {

constexpr std::string_view kLossCount = "losses";
// A longer list continues in another finding, since a finding's text is limited.
constexpr std::size_t kListedBytesMax = 1'200;

// The offsets of each group in the restored tiered partitions, by the old cluster's ids.
using GroupOffsets = std::map<base::GroupId, Ends>;

bool has_loss(Job& job) {
  return std::ranges::any_of(job.result().counts,
                             [](const auto& one) { return one.name == kLossCount; });
}

GroupOffsets offsets_in(const OldCluster& old, const RestoredTopics& topics) {
  GroupOffsets groups;
  for (const wire::TierGroups::Group& group : old.groups) {
    Ends& offsets = groups[group.group_id];
    for (const wire::TierGroups::Topic& topic : group.topics) {
      const auto restored = topics.find(topic.topic_id);
      for (const wire::TierGroups::Partition& one : topic.partitions) {
        if (restored == topics.end() || one.offset == base::kNoOffset ||
            one.partition_index.value() >= std::ssize(restored->second.partitions)) {
          continue;
        }
        offsets[{topic.topic_id, one.partition_index}] = one.offset;
      }
    }
  }
  return groups;
}

// Returns the group whose name is the longest one that begins the topic's, as Kafka Streams names
// its topics: `shop-stats` and not `shop`.
GroupOffsets::iterator application_of(GroupOffsets& groups, std::string_view topic) {
  for (std::size_t end = topic.rfind('-'); end != std::string_view::npos && end > 0;
       end = topic.rfind('-', end - 1)) {
    const auto group = groups.find(base::GroupId(std::string(topic.substr(0, end))));
    if (group != groups.end()) return group;
  }
  return groups.end();
}

// Kafka Streams reads its repartition topics from 0, and may have committed nothing there yet.
void add_unread_repartitions(GroupOffsets& groups, const RestoredTopics& topics) {
  for (const auto& [id, topic] : topics) {
    if (!topic.name.view().ends_with("-repartition")) continue;
    const auto group = application_of(groups, topic.name.view());
    for (std::int32_t i = 0; group != groups.end() && i < std::ssize(topic.partitions); ++i) {
      group->second.try_emplace({id, base::PartitionIndex(i)}, 0);
    }
  }
}

// A consumer that has read all commits the offset of the last transaction's marker.
Ends last_markers(const OldCluster& old) {
  Ends markers;
  for (const StoredTopic& stored : old.topics) {
    if (!stored.in_cut || !stored.in_cut->has_commits) continue;
    std::int32_t index = 0;
    for (const base::Offset end : stored.in_cut->commit_ends) {
      markers[{stored.topic.id, base::PartitionIndex(index++)}] = end - 1;
    }
  }
  return markers;
}

// What the topics will be, by the old cluster's manifests.
struct Forecast {
  struct Partition {
    const StoredTopic* stored = nullptr;
    std::size_t place = 0;
  };
  rt::Task<> read_nth(std::size_t index);

  Job* job = nullptr;
  const OldCluster* old = nullptr;
  std::vector<Partition> partitions;
  std::map<base::TopicId, config::Values> settings;
  RestoredTopics topics;
};

rt::Task<> Forecast::read_nth(std::size_t index) {
  const Partition at = partitions[index];
  const base::TopicId id = at.stored->topic.id;
  const std::string prefix = tier::partition_prefix(
      job->request().from, {id, base::PartitionIndex(static_cast<std::int32_t>(at.place))});
  const auto stored = co_await job->archive(prefix).load();
  job->step();
  // The restore reads it again, and reports an error.
  if (!stored) co_return;
  const tier::Manifest& manifest = stored->manifest;
  const base::Offset start = co_await start_after_retention(job, prefix, &manifest, &settings[id]);
  topics[id].partitions[at.place] = {.start_offset = start, .end_offset = manifest.end};
  if (old->cut) co_await check_cut_covers(job, {old, at.stored, at.place, prefix}, manifest);
}

rt::Task<RestoredTopics> forecast_topics(Job* job, const OldCluster* old) {
  broker::BrokerServices* node = job->node();
  const broker::ImagePtr image = node->image();
  const NewCluster cluster{.image = image.get(),
                           .layers = &node->publisher().layers(),
                           .store_region = store_region(node->shard(0))};
  Forecast forecast{.job = job, .old = old};
  for (const StoredTopic& stored : old->topics) {
    const OldTopic& topic = stored.topic;
    if (!topic.tiered || image->topic(topic.name.view()) != nullptr) continue;
    auto plan = plan_topic(topic, cluster);
    if (!plan) continue;
    forecast.settings[topic.id] = std::move(plan->settings);
    forecast.topics[topic.id].name = topic.name;
    forecast.topics[topic.id].partitions.resize(static_cast<std::size_t>(topic.partitions));
    for (const auto& [place, end] : stored.ends) forecast.partitions.push_back({&stored, place});
  }
  job->begin_phase("looking for losses", forecast.partitions.size());
  co_await for_each_index(job, forecast.partitions.size(), kStoreCallsAtOnce, &forecast,
                          &Forecast::read_nth);
  co_return std::move(forecast.topics);
}

}  // namespace

void name_loss(Job& job, std::string_view kind, std::string subject, std::string text) {
  job.count(kLossCount);
  job.add({.kind = std::string(kind),
           .subject = std::move(subject),
           .text = std::move(text),
           .unsafe = !job.request().accept_loss});
}

rt::Task<bool> check_losses(Job* job, const OldCluster* old) {
  // The restore names the losses again, when it knows the restored offsets.
  if (job->request().accept_loss) co_return true;
  const RestoredTopics topics = co_await forecast_topics(job, old);
  name_skipped_records(*job, *old, topics);
  // Copies can be undone, so a lost state alone holds back only the offsets of its group.
  if (job->request().take_over || has_loss(*job)) name_lost_state(*job, *old, topics);
  co_return !has_loss(*job);
}

std::set<base::GroupId> name_lost_state(Job& job, const OldCluster& old,
                                        const RestoredTopics& topics) {
  GroupOffsets groups = offsets_in(old, topics);
  std::set<base::GroupId> named;
  const auto has_read = [](const auto& one) { return one.second > base::Offset(0); };
  for (const wire::TierBackup::Topic& topic : old.backup.topics) {
    const std::string_view name = topic.name.view();
    if (!name.ends_with("-changelog") && !name.ends_with("-repartition")) continue;
    const auto stored = std::ranges::find(old.topics, topic.name,
                                          [](const StoredTopic& one) { return one.topic.name; });
    if (stored == old.topics.end() ? topic.tiered : stored->topic.tiered) continue;
    const auto group = application_of(groups, name);
    if (group == groups.end() || std::ranges::none_of(group->second, has_read)) continue;
    named.insert(group->first);
    name_loss(job, word::kMissing, "group " + group->first.value(),
              fmt::format("{} was not tiered, so the application has lost its state, and {}. "
                          "Reset it, so that it processes its input again: see `moldau help "
                          "restore#a-group-skips-records`",
                          name,
                          job.request().accept_loss
                              ? "its restored offsets pass over the input of that state"
                              : "only --accept-loss restores its offsets"));
  }
  return named;
}

// Offsets go back to a backup or a cut, and the start of a partition does not.
void name_skipped_records(Job& job, const OldCluster& old, const RestoredTopics& topics) {
  GroupOffsets groups = offsets_in(old, topics);
  add_unread_repartitions(groups, topics);
  const Ends markers = last_markers(old);
  for (const auto& [group, offsets] : groups) {
    std::vector<std::string> lists;
    for (const auto& [id, offset] : offsets) {
      const RestoredTopic& topic = topics.at(id.topic_id);
      const auto place = static_cast<std::size_t>(id.partition.value());
      const base::Offset last = start_of(topic, place) - 1;
      if (offset > last || (offset == last && markers.contains(id) && markers.at(id) == last)) {
        continue;
      }
      if (lists.empty() || lists.back().size() >= kListedBytesMax) lists.emplace_back();
      base::append_listed(lists.back(),
                          fmt::format("{} offsets {} to {}", partition_text(topic.name, place),
                                      offset.value(), last.value()));
    }
    for (const std::string& list : lists) {
      name_loss(job, word::kMissing, "group " + group.value(),
                "it will skip records that were trimmed, purged or expired: " + list +
                    ". Its output and state may lack them, so reset the application and let it "
                    "process its input again: see `moldau help restore#a-group-skips-records`");
    }
  }
}

rt::Task<base::Offset> start_after_retention(Job* job, std::string prefix,
                                             const tier::Manifest* manifest,
                                             const config::Values* settings) {
  const config::TopicConfig topic =
      config::protect(config::resolve_topic(job->node()->publisher().layers(), *settings));
  if (!topic.cleanup_delete || topic.retention_time.count() < 0) co_return manifest->start;
  const tiering::Archive archive = job->archive(std::move(prefix));
  co_return co_await start_after_expiry(&archive, manifest,
                                        job->loop().wall_now() - topic.retention_time.count());
}

base::Offset start_of(const RestoredTopic& topic, std::size_t partition) {
  if (partition >= topic.partitions.size()) return base::Offset(0);
  const base::Offset start = topic.partitions[partition].start_offset;
  const auto expired = topic.expired_before.find(partition);
  return expired == topic.expired_before.end() ? start : std::max(start, expired->second);
}

}  // namespace moldau::backup
