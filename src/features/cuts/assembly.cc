#include "cuts/assembly.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include "base/hash.h"
#include "replication/topic_lookup.h"

namespace moldau::cuts {
namespace {

// Disjoint sets of a cut's topics, by their places in it.
class TiedTopics {
 public:
  void tie(std::size_t a, std::size_t b) {
    parents_.try_emplace(a, a);
    parents_.try_emplace(b, b);
    parents_[root(a)] = root(b);
  }
  void tie_to_producer(std::size_t topic, base::ProducerId producer) {
    if (producer < base::ProducerId(0)) return;
    tie(topic, producers_.try_emplace(producer, topic).first->second);
  }
  [[nodiscard]] std::int32_t number(std::size_t topic) {
    return parents_.contains(topic) ? static_cast<std::int32_t>(root(topic)) : -1;
  }

 private:
  std::size_t root(std::size_t topic) {
    while (parents_[topic] != topic) topic = parents_[topic] = parents_[parents_[topic]];
    return topic;
  }

  std::map<std::size_t, std::size_t> parents_;
  std::map<base::ProducerId, std::size_t> producers_;
};

}  // namespace

TopicList topics_to_hold(const metadata::Image& image) {
  const metadata::Topic* topic = image.topic(broker::kTransactionsTopic);
  return topic == nullptr ? TopicList() : TopicList{topic};
}

TopicList topics_to_read(const metadata::Image& image, const wire::StepCutRequest& request) {
  TopicList topics;
  if (request.with_groups) topics.push_back(image.topic(broker::kOffsetsTopic));
  for (const base::TopicId& id : std::set(request.topics.begin(), request.topics.end())) {
    topics.push_back(image.topic(id));
  }
  std::erase(topics, nullptr);
  return topics;
}

Report joined(std::vector<Report> reports) {
  // The lack of the request outlasts other errors, and the asker treats it differently.
  const auto old =
      std::ranges::find(reports, wire::ErrorCode::kUnsupportedVersion, &Report::error_code);
  if (old != reports.end()) return std::move(*old);
  Report all;
  for (Report& report : reports) {
    if (report.error_code != wire::ErrorCode::kNone) return std::move(report);
    all.stamp ^= report.stamp;
    std::ranges::move(report.partitions, std::back_inserter(all.partitions));
    std::ranges::move(report.groups, std::back_inserter(all.groups));
    std::ranges::move(report.ties, std::back_inserter(all.ties));
  }
  return all;
}

std::expected<void, std::string> check_leaders(const TopicList& topics, const Report& report) {
  std::map<base::TopicIdPartition, base::LeaderEpoch> epochs;
  for (const Report::Partition& told : report.partitions) {
    epochs[{told.topic_id, told.partition_index}] = told.leader_epoch;
  }
  std::size_t count = 0;
  for (const metadata::Topic* topic : topics) {
    for (const auto& [index, partition] : topic->partitions) {
      ++count;
      const auto told = epochs.find({topic->id, index});
      if (told != epochs.end() && told->second == partition.leader_epoch) continue;
      return std::unexpected(base::TopicPartition{topic->name, index}.to_string() +
                             " has got a new leader");
    }
  }
  if (count != report.partitions.size()) return std::unexpected("topics or leaders have changed");
  return {};
}

std::int64_t stamp_of(const TopicList& topics, const Report& coordinators) {
  base::Fnv64 stamp;
  stamp.add(coordinators.stamp);
  for (const metadata::Topic* topic : topics) {
    stamp.add(topic->id.to_string());
    stamp.add(topic->partitions.size());
  }
  return static_cast<std::int64_t>(stamp.value());
}

wire::Cut assemble(const std::vector<base::TopicId>& topics, Report read,
                   const std::vector<Report::Tie>& ties) {
  wire::Cut cut;
  std::map<base::TopicId, std::size_t> places;
  for (const base::TopicId& id : topics) {
    places[id] = cut.topics.size();
    cut.topics.push_back({.topic_id = id});
  }
  std::ranges::sort(read.partitions, {}, &Report::Partition::partition_index);
  for (const Report::Partition& told : read.partitions) {
    const auto place = places.find(told.topic_id);
    if (place == places.end()) continue;
    cut.topics[place->second].ends.push_back(told.end);
    cut.topics[place->second].stable_ends.push_back(told.stable_end);
    cut.topics[place->second].commit_ends.push_back(told.commit_end);
    if (told.commit_end > base::Offset(0)) cut.topics[place->second].has_commits = true;
  }
  TiedTopics tied;
  for (const Report::Tie& tie : ties) {
    for (const base::TopicId& id : tie.topics) {
      if (!places.contains(id) || !places.contains(tie.topics.front())) continue;
      tied.tie(places[id], places[tie.topics.front()]);
      tied.tie_to_producer(places[id], tie.producer_id);
    }
  }
  for (Report::Group& group : read.groups) {
    cut.groups.push_back({.group_id = std::move(group.group_id)});
    for (Report::Committed& one : group.offsets) {
      if (!places.contains(one.topic_id)) continue;
      tied.tie_to_producer(places[one.topic_id], one.producer_id);
      cut.groups.back().offsets.push_back(
          {.topic_id = one.topic_id,
           .partition_index = one.partition_index,
           .offset = one.offset,
           .metadata = std::move(one.metadata),
           .transactional = one.producer_id != base::kNoProducerId});
    }
  }
  for (std::size_t i = 0; i < cut.topics.size(); ++i) cut.topics[i].tie = tied.number(i);
  return cut;
}

void add_cut(wire::Cut& cut, wire::Cut other) {
  cut.stamp ^= other.stamp;
  // The ties of an assembled cut are places in it.
  const auto first_tie = static_cast<std::int32_t>(cut.topics.size());
  std::map<std::int32_t, std::int32_t> ties;
  for (wire::Cut::Topic& topic : other.topics) {
    const std::int32_t next = first_tie + static_cast<std::int32_t>(ties.size());
    if (topic.tie >= 0) topic.tie = ties.try_emplace(topic.tie, next).first->second;
    cut.topics.push_back(std::move(topic));
  }
  if (other.groups.empty()) return;
  std::map<base::GroupId, std::size_t> places;
  for (std::size_t i = 0; i < cut.groups.size(); ++i) places[cut.groups[i].group_id] = i;
  for (wire::Cut::Group& group : other.groups) {
    const auto [place, added] = places.try_emplace(group.group_id, cut.groups.size());
    if (added) cut.groups.push_back({.group_id = group.group_id});
    std::ranges::move(group.offsets, std::back_inserter(cut.groups[place->second].offsets));
  }
}

}  // namespace moldau::cuts
