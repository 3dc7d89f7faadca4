// Brings the groups' offsets to a cut, and ends the stage in which a failover depends on it.
#include "linker/cut_failover.h"

#include <chrono>
#include <utility>
#include <vector>

#include "base/planted.h"
#include "base/result.h"
#include "linker/group_offsets.h"
#include "linker/share_offsets.h"
#include "links/stored_cut.h"
#include "links/trim_plan.h"
#include "rt/sleep.h"

namespace moldau::linker {
namespace {

constexpr base::Duration kCoordinatorsPatience = std::chrono::seconds(10);
constexpr base::Duration kCoordinatorsPause = std::chrono::milliseconds(100);

struct TopicAtCut {
  links::TopicCut cut;
  base::Timestamp taken{INT64_MAX};
  links::Offsets ends;  // where its partitions are truncated; -1 for those that are not
  links::Offsets starts;
};

using TopicsAtCut = std::map<base::TopicName, TopicAtCut>;

// Leaves out those in which the cut changes nothing.
TopicsAtCut topics_at_cut(const metadata::Image& image,
                          const std::vector<links::LocalTopic>& topics) {
  TopicsAtCut found;
  for (const links::LocalTopic& topic : topics) {
    std::optional<links::TopicCut> cut = links::cut_of(image, topic);
    if (!cut || (!cut->has_commits && cut->offsets.empty() && cut->tie.empty())) continue;
    if (base::planted(base::PlantedBug::kOffsetsAheadOfCut)) cut = links::TopicCut();
    // A deleted link has left no offsets to compare with.
    const bool lists_all =
        cut->kind == links::CutKind::kComplete && links::find_link(image, topic.link());
    const auto time = lists_all ? links::cut_time_of(image, topic) : std::nullopt;
    found[topic.topic().name] = {.cut = std::move(*cut),
                                 .taken = time.value_or(base::Timestamp(INT64_MAX))};
  }
  return found;
}

// Releases before 0.14.0 copied offsets from outside of transactions ahead of the cut, and stored
// those of the cut. Such an offset only goes back: the mirror need not have reached it.
bool gives_way_to_cut(const links::OffsetHere* here, const links::GroupOffset& wanted,
                      const TopicAtCut& topic, base::PartitionIndex partition) {
  if (!wanted.transactional) {
    if (here == nullptr || here->committed.offset <= wanted.offset) return false;
    const auto i = static_cast<std::size_t>(partition.value());
    if (i < topic.ends.size() && topic.ends[i] != base::kNoOffset && wanted.offset > topic.ends[i])
      return false;
  }
  return links::judge_offset(wanted, here, std::nullopt, topic.cut.since) ==
         links::OffsetVerdict::kCommit;
}

std::map<base::GroupId, GroupOffsets> offsets_to_give(const TopicsAtCut& topics, ReadOffsets here) {
  std::map<base::GroupId, GroupOffsets> news;
  for (const auto& [group, offsets] : here.offsets) {
    for (const auto& [id, at] : offsets) {
      const auto topic = topics.find(id.topic);
      if (topic == topics.end()) continue;
      const auto& [cut, taken, ends, starts] = topic->second;
      const auto i = static_cast<std::size_t>(id.partition.value());
      if (i < ends.size() && ends[i] != base::kNoOffset && at.committed.offset > ends[i]) {
        news[group][id].offset = ends[i];
      }
      // A switchover that did not end has copied the group's first commit, which is undone.
      if (at.committed.transactional && at.origin && at.origin->copied &&
          at.origin->committed_at > taken && !cut.offsets.contains({group, id.partition})) {
        news[group][id].offset = links::offset_at(starts, i);
      }
    }
  }
  for (const auto& [name, topic] : topics) {
    for (auto [key, wanted] : topic.cut.offsets) {
      // Below the log start, auto.offset.reset could make the group skip all records.
      wanted.offset =
          std::max(wanted.offset,
                   links::offset_at(topic.starts, static_cast<std::size_t>(key.second.value())));
      const base::TopicPartition id{.topic = name, .partition = key.second};
      const auto& own = here.offsets[key.first];
      if (gives_way_to_cut(own.contains(id) ? &own.at(id) : nullptr, wanted, topic, id.partition)) {
        news[key.first][id] = wanted;
      }
    }
  }
  return news;
}

rt::Task<client::ClientResult<void>> give_offsets(client::Cluster* own, const TopicsAtCut* topics,
                                                  bool last) {
  const auto refused = [](const base::GroupId& group, wire::ErrorCode error) {
    return client::fail(error, group_error_text(group, error));
  };
  Coordinators listed = CO_TRY(co_await list_consumer_groups(own, nullptr));
  ReadOffsets here = co_await read_offsets(own, std::move(listed), OffsetReading::kOrigins);
  CO_TRY(here.check());
  auto news = offsets_to_give(*topics, std::move(here));
  std::vector<base::GroupId> groups;
  for (const auto& [group, offsets] : news) groups.push_back(group);
  const Coordinators coordinators = CO_TRY(co_await find_coordinators(own, groups));
  std::vector<GroupCommit> commits;
  for (auto& [group, offsets] : news) {
    if (!coordinators.contains(group)) {
      co_return refused(group, wire::ErrorCode::kCoordinatorNotAvailable);
    }
    commits.push_back({.group = group,
                       .coordinator = coordinators.at(group),
                       .offsets = std::move(offsets),
                       .copied = true,
                       .last = last});
    for (const auto& [id, offset] : commits.back().offsets) {
      if (last && offset.transactional) commits.back().evicts_for.insert(id.topic);
    }
  }
  auto results = co_await commit_offsets(own, commits);
  for (std::size_t i = 0; i < results.size(); ++i) {
    const TopicErrors errors = CO_TRY(std::move(results[i]));
    for (const auto& [topic, error] : errors) {
      // Members find the truncation by its leader epoch.
      if (error != wire::ErrorCode::kGroupSubscribedToTopic ||
          commits[i].evicts_for.contains(topic)) {
        co_return refused(groups[i], error);
      }
    }
  }
  co_return {};
}

rt::Task<std::string> bring_groups_to_cut(LocalCluster* local_cluster, const TopicsAtCut* topics,
                                          bool last) {
  if (topics->empty()) co_return "";
  const std::string cannot = "The groups cannot get the offsets of the cut: ";
  client::Cluster* own = local_cluster->client().get();
  if (own == nullptr) co_return cannot + "this broker is fenced.";
  const auto given = co_await give_offsets(own, topics, last);
  if (!given) co_return cannot + given.error().message + ".";
  links::EndsByTopic ends;
  for (const auto& [name, topic] : *topics) {
    if (!topic.ends.empty()) ends[name] = topic.ends;
  }
  if (ends.empty()) co_return "";
  const auto held = co_await cap_share_starts(own, std::move(ends));
  co_return held.empty() ? "" : cannot + held.begin()->second + ".";
}

// No topic with transactions opens before the groups have the offsets of all.
rt::Task<std::string> settle_link_at_cut(LocalCluster* local_cluster, links::Situation situation,
                                         std::vector<links::LocalTopic> topics) {
  TopicsAtCut used = topics_at_cut(*situation.image, topics);
  std::vector<links::Change> plain;
  std::vector<links::Change> others;
  for (const links::LocalTopic& topic : topics) {
    const std::optional<links::TopicState> next = links::with_tails_found(situation, topic);
    if (!next) continue;
    for (std::size_t i = 0; next->history.trim.has_tail && i < topic.partitions(); ++i) {
      const links::Tail* tail = links::tail_at(*next, i);
      used[topic.topic().name].ends.push_back(tail == nullptr ? base::kNoOffset : tail->end);
    }
    if (const auto at = used.find(topic.topic().name); at != used.end()) {
      for (const links::PartitionReport* report : situation.reports->all_of(topic))
        at->second.starts.push_back(std::max(report->log_start, base::Offset(0)));
    }
    (used.contains(topic.topic().name) ? others : plain).push_back(topic.change_to(*next));
  }
  if (plain.empty() && others.empty()) co_return "";
  if (const auto link = links::find_link(*situation.image, topics.front().link())) {
    const auto pinned =
        co_await local_cluster->store(std::vector(1, links::pin_cut(*situation.image, *link)));
    if (pinned.front().error_code != wire::ErrorCode::kNone) {
      co_return is_transient(pinned.front()) ? "" : pinned.front().error_message;
    }
  }
  // What is not stored is planned again.
  static_cast<void>(co_await local_cluster->store(std::move(plain)));
  std::string problem = co_await bring_groups_to_cut(local_cluster, &used, true);
  if (problem.empty()) static_cast<void>(co_await local_cluster->store(std::move(others)));
  co_return problem;
}

}  // namespace

rt::Task<std::map<base::TopicName, std::string>> settle_at_cuts(LocalCluster* local_cluster,
                                                                broker::ImagePtr image,
                                                                const links::Reports* reports) {
  std::map<std::string, std::vector<links::LocalTopic>> by_link;
  for (const links::LocalTopic& topic : links::linked_topics(*image)) {
    if (links::trim_stage(topic) != links::Trim::Stage::kFinding) continue;
    by_link[std::string(topic.link())].push_back(topic);
  }
  std::map<base::TopicName, std::string> problems;
  for (const auto& [link, topics] : by_link) {
    const std::string problem = co_await settle_link_at_cut(
        local_cluster, local_cluster->situation(*image, *reports), topics);
    if (problem.empty()) continue;
    for (const links::LocalTopic& topic : topics) {
      problems[topic.topic().name] =
          problem + " To go on without the cut, run: moldau link failover " + link + " --latest";
    }
  }
  co_return problems;
}

rt::Task<std::string> leave_cut_to_groups(LocalCluster* local_cluster, broker::ImagePtr image,
                                          std::string link) {
  TopicsAtCut used = topics_at_cut(*image, links::topics_of_link(*image, link));
  std::erase_if(used, [](const auto& one) { return one.second.cut.offsets.empty(); });
  const base::Instant deadline = local_cluster->loop().now() + kCoordinatorsPatience;
  for (;;) {
    std::string problem = co_await bring_groups_to_cut(local_cluster, &used, false);
    if (problem.empty() || local_cluster->loop().now() >= deadline ||
        !local_cluster->broker().serving()) {
      co_return problem;
    }
    co_await rt::sleep_for(local_cluster->loop(), kCoordinatorsPause);
  }
}

}  // namespace moldau::linker
