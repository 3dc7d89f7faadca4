#include "linker/switchover_waits.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include "linker/complete_listing.h"
#include "linker/group_offsets.h"
#include "rt/sleep.h"

namespace moldau::linker {
namespace {

// A healthy job has ended its transaction by then.
constexpr base::Duration kSecondLookAfter = std::chrono::seconds(1);
constexpr const char* kEndTransaction =
    " If its producer is gone, find it with moldau txn list at the source, and end it with moldau "
    "txn abort.";

std::string wait_for_log(const links::Offsets& ends, const links::Offsets& stable) {
  if (ends.empty()) return "The source does not tell its leaders.";
  for (std::size_t i = 0; i < ends.size(); ++i) {
    const std::string partition = "Partition " + std::to_string(i);
    if (ends[i] == base::kNoOffset || links::offset_at(stable, i) == base::kNoOffset)
      return partition + " has no leader that responds at the source. Start its brokers.";
    if (links::offset_at(stable, i) < ends[i]) {
      return partition + " has an open transaction at the source, from offset " +
             std::to_string(links::offset_at(stable, i).value()) + " on." + kEndTransaction;
    }
  }
  return {};
}

std::string wait_for_mirror(const links::LocalTopic& mirror, const links::Reports& reports) {
  for (std::size_t i = 0; i < mirror.partitions(); ++i) {
    const std::string partition = "Partition " + std::to_string(i);
    const links::PartitionReport* report = reports.of(mirror, i);
    if (report == nullptr)
      return partition + " has no leader that responds in this cluster. Start its brokers.";
    const links::PullReport* pull = links::pull_of(report, mirror.link());
    if (pull != nullptr && !pull->problem.empty()) return partition + ": " + pull->problem;
    if (report->high_watermark < report->end && !report->replicas_agree && pull != nullptr &&
        pull->position >= pull->source_end) {
      return partition + " has records that too few replicas in this cluster have.";
    }
  }
  return {};
}

rt::Task<std::vector<links::Remark>> look_at_source(client::Cluster* source,
                                                    std::vector<base::TopicName> topics,
                                                    std::string groups) {
  std::vector<links::Remark> waits;
  // In this order, a transaction that begins in between is not named.
  links::EndsByTopic ends = co_await offsets_at(source, topics, Edge::kEnd);
  links::EndsByTopic stable = co_await offsets_at(source, topics, Edge::kStableEnd);
  for (const base::TopicName& name : topics) {
    std::string reason = wait_for_log(ends[name], stable[name]);
    if (!reason.empty()) waits.push_back({.topic = name, .reason = std::move(reason)});
  }
  if (groups.empty() || topics.empty()) co_return waits;
  const auto listed = co_await complete_listing(source, list_consumer_groups(source, &groups));
  const ReadOffsets read = co_await read_offsets(source, listed, OffsetReading::kStable);
  if (const auto whole = read.check(); !whole) {
    waits.push_back(
        {.reason = "The source does not tell committed offsets: " + whole.error().message});
  }
  std::set<base::TopicName> unnamed(topics.begin(), topics.end());
  for (const auto& [group, errors] : read.topic_errors) {
    for (const auto& [topic, error] : errors) {
      if (error != wire::ErrorCode::kUnstableOffsetCommit || unnamed.erase(topic) == 0) continue;
      waits.push_back({.topic = topic,
                       .reason = "The group " + group.value() +
                                 " has offsets in an open transaction at the source." +
                                 kEndTransaction});
    }
  }
  co_return waits;
}

}  // namespace

rt::Task<std::vector<links::Remark>> waits_at_source(client::Cluster* source,
                                                     std::vector<base::TopicName> topics,
                                                     std::string groups) {
  std::vector<links::Remark> first = co_await look_at_source(source, topics, groups);
  if (first.empty()) co_return first;
  co_await rt::sleep_for(source->loop(), kSecondLookAfter, source->token());
  std::vector<links::Remark> waits =
      co_await look_at_source(source, std::move(topics), std::move(groups));
  std::erase_if(waits,
                [&](const links::Remark& one) { return std::ranges::count(first, one) == 0; });
  co_return waits;
}

std::vector<links::Remark> waits_here(const metadata::Image& image,
                                      const std::vector<links::LocalTopic>& mirrors,
                                      const links::Reports& reports, const links::LinkNote* note) {
  std::vector<links::Remark> waits;
  if (note == nullptr) {
    waits.push_back({.reason = "No broker of this cluster has compared the link with its source."});
  } else if (!note->problem.empty()) {
    waits.push_back({.reason = note->problem});
  }
  if (lacks_coordinator(image)) {
    waits.push_back({.reason = "A partition of __consumer_offsets has no leader in this cluster, "
                               "which matters if the link copies its groups. Start its brokers."});
  }
  for (const links::LocalTopic& mirror : mirrors) {
    if (!config::is_copying(mirror.state())) continue;
    std::string reason = wait_for_mirror(mirror, reports);
    if (!reason.empty())
      waits.push_back({.topic = mirror.topic().name, .reason = std::move(reason)});
  }
  return waits;
}

}  // namespace moldau::linker
