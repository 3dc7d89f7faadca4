// The part of LinkManager that copies the offsets of groups, ends switchovers, and keeps what the
// commands claim afterwards.
#include <algorithm>
#include <chrono>
#include <utility>

#include "linker/link_manager.h"
#include "links/promotion_record.h"
#include "wire/link_commands.h"

namespace moldau::linker {
namespace {

constexpr base::Duration kLateLookMin = std::chrono::seconds(2);
// So the look for late records takes about 2 KB/s.
constexpr base::Duration kLateLookPerPartition = std::chrono::milliseconds(25);

// No serving broker lags for longer, and a source that is restored has lower steps for good.
constexpr base::Duration kFenceRemembered = std::chrono::seconds(30);

// A source of Moldau that responds for a topic tells its settings of links, or refuses it.
bool is_apache_kafka(const links::SourceTopic& source, const links::Plan& plan) {
  return !source.is_moldau && plan.state != wire::link_word::kStarting &&
         plan.state != wire::link_word::kRefused;
}

// The offsets of groups rise to the source's log start offsets, so no switchover ends without them.
void await_log_starts(const std::vector<links::SourceTopic>& topics, links::Plans& plans) {
  for (const links::SourceTopic& source : topics) {
    const auto planned = plans.find(source.name);
    if (planned == plans.end() || !planned->second.drained ||
        (!source.log_starts.empty() && std::ranges::count(source.log_starts, base::kNoOffset) == 0))
      continue;
    planned->second = {.state = wire::link_word::kDraining,
                       .problem = "It waits for the source to tell its first offsets."};
  }
}

}  // namespace

rt::Task<std::string> LinkManager::copy_groups(Round* round) {
  await_log_starts(round->topics, round->plans);
  const std::vector<links::Switchover> drained = links::drained_switchovers(
      local_cluster_->situation(*round->image, round->reports), link_.name, round->plans);
  const std::string groups(link_.merges() ? "" : link_.get(wire::link_setting::kGroups));
  copier_.keep_only(
      [&](const base::TopicName& name) { return !groups.empty() && round->plans.contains(name); });
  std::string problem;
  const MirroredTopics topics = groups.empty() ? MirroredTopics() : mirrored(*round, drained);
  const bool due = !topics.empty() &&
                   (checking_ || copier_.is_due(groups, topics, loop_->now(), round->draining));
  client::Cluster* own = due ? local_cluster_->client().get() : nullptr;
  if (own != nullptr) {
    problem = groups_problem_ =
        co_await copier_.copy(source_.get(), own, groups, topics, checking_);
  } else if (due) {
    problem = "Offsets cannot be committed here: this broker is fenced.";
    if (checking_) check_began_.reset();
  } else if (!topics.empty()) {
    problem = groups_problem_;
  }
  co_await carry_state(round, &drained);
  // A link without mirrors copies no revocation any more, so none may be left behind.
  const std::string access_trouble = access_.trouble();
  for (const links::Switchover& switchover : drained) {
    // Null where the offsets are not copied.
    const auto standing = [&](const links::LocalTopic& topic) -> const GroupCopier::TopicStatus* {
      const base::TopicName& name = topic.topic().name;
      return own != nullptr && topics.contains(name) ? copier_.status_of(name) : nullptr;
    };
    const bool ends = groups.empty() || std::ranges::all_of(switchover, [&](const auto& topic) {
                        return standing(topic) != nullptr && standing(topic)->complete;
                      });
    for (const links::LocalTopic& topic : switchover) {
      links::Plan& planned = round->plans[topic.topic().name];
      const GroupCopier::TopicStatus* of_topic = standing(topic);
      if (!ends || !access_trouble.empty()) planned.changes.clear();
      if (!access_trouble.empty()) planned.problem = access_trouble;
      if (!ends && of_topic != nullptr) planned.problem = of_topic->problem;
      const auto left = carrier_.of(topic.topic().name).groups_left;
      // A hidden group may be one that a narrower pattern leaves out on purpose. It is named.
      const bool saw_all = groups != ".*" || !left.contains(base::GroupId());
      for (links::Change& change : planned.changes) {
        links::record_promotion(change, topic, wire::LinkCommand::kSwitchover,
                                left.size() + (of_topic == nullptr ? 0 : of_topic->left.size()),
                                links::first_damaged(round->reports, topic), saw_all);
      }
    }
  }
  co_return problem;
}

rt::Task<> LinkManager::carry_state(Round* round, const std::vector<links::Switchover>* drained) {
  if (link_.merges()) co_return;
  carrier_.keep_only([&](const base::TopicName& name) { return round->plans.contains(name); });
  const MirroredTopics topics = mirrored(*round, *drained);
  co_await carrier_.carry(source_.get(), link_, &topics, checking_, round->draining);
  for (const links::Switchover& switchover : *drained) {
    bool waits = false;
    for (const links::LocalTopic& topic : switchover) {
      std::string problem = carrier_.of(topic.topic().name).problem;
      if (problem.empty()) continue;
      waits = true;
      round->plans[topic.topic().name].problem = std::move(problem);
    }
    if (!waits) continue;
    for (const links::LocalTopic& topic : switchover)
      round->plans[topic.topic().name].changes.clear();
  }
}

MirroredTopics LinkManager::mirrored(const Round& round,
                                     const std::vector<links::Switchover>& drained) const {
  MirroredTopics topics;
  for (const links::SourceTopic& source : round.topics) {
    const auto local = links::LocalTopic::find(*round.image, source.name.view());
    if (!local || !config::is_copying(local->state()) || local->link() != link_.name ||
        !local->has_source(source.id) || !local->stored().unreadable.empty()) {
      continue;
    }
    MirroredTopic& topic = topics[source.name];
    topic.id = local->id();
    topic.since = links::mirror_since(*local);
    for (std::size_t i = 0; i < local->partitions(); ++i) {
      const links::PartitionReport* report = round.reports.of(*local, i);
      topic.ends.push_back(report == nullptr ? base::kNoOffset : report->high_watermark);
      const links::PullReport* pull = links::pull_of(report, link_.name);
      topic.starts.push_back(pull == nullptr ? base::kNoOffset
                                             : std::max(report->log_start, pull->purged_upto));
    }
  }
  for (const links::Switchover& switchover : drained) {
    for (const links::LocalTopic& local : switchover) {
      const auto topic = topics.find(local.topic().name);
      if (topic != topics.end()) topic->second.last = true;
    }
  }
  // The mirror keeps what its source has deleted, but the groups go on as they would have there.
  for (const links::SourceTopic& source : round.topics) {
    const auto topic = topics.find(source.name);
    if (topic == topics.end() || !topic->second.last) continue;
    links::Offsets& starts = topic->second.starts;
    for (std::size_t i = 0; i < starts.size(); ++i)
      starts[i] = std::max(starts[i], links::offset_at(source.log_starts, i));
  }
  return topics;
}

rt::Task<> LinkManager::look_for_late_records(Round* round) {
  if (!checking_ && loop_->now() < next_late_look_) co_return;
  std::vector<base::TopicName> names;
  std::int64_t partitions = 0;
  for (const links::SourceTopic& source : round->topics) {
    const auto planned = round->plans.find(source.name);
    if (source.is_moldau || planned == round->plans.end() ||
        planned->second.state != wire::link_word::kPromoted) {
      continue;
    }
    names.push_back(source.name);
    partitions += static_cast<std::int64_t>(source.partitions);
  }
  if (names.empty()) co_return;
  next_late_look_ = loop_->now() + std::max(kLateLookMin, kLateLookPerPartition * partitions);
  for (auto& [name, ends] : co_await offsets_at(source_.get(), std::move(names), Edge::kEnd)) {
    if (std::ranges::count(ends, base::kNoOffset) > 0) continue;
    ends_[name] = {.ends = std::move(ends), .at = loop_->now()};
  }
}

void LinkManager::note_sources(const Round& round, links::LinkNote& note) {
  std::erase_if(seen_fences_, [&](const auto& seen) {
    return round.began >= seen.second.second + kFenceRemembered;
  });
  std::map<base::TopicName, const links::SourceTopic*> sources;
  for (const links::SourceTopic& source : round.topics) sources[source.name] = &source;
  for (links::TopicNote& topic : note.topics) {
    const auto source = sources.find(topic.name);
    const auto planned = round.plans.find(topic.name);
    const auto local = links::LocalTopic::find(*round.image, topic.name.view());
    if (source == sources.end() || planned == round.plans.end() || !local) continue;
    const config::Values& linked = source->second->linked;
    topic.source_is_kafka = is_apache_kafka(*source->second, planned->second);
    const links::TopicState& state = source->second->state;
    if (state.in<links::Fenced>() && local->state() == config::LinkState::kDraining) {
      seen_fences_[source->second->id] = {state.step, loop_->now()};
    }
    // Another broker of the source may not have heard of that fence yet.
    const auto fence = seen_fences_.find(source->second->id);
    const bool is_outdated = fence != seen_fences_.end() && state.step < fence->second.first;
    const bool open = !linked.empty() && state.in<links::Open>() && !is_outdated;
    if (open || topic.source_is_kafka) topic.open_source_step = local->step();
  }
}

}  // namespace moldau::linker
