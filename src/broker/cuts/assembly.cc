#include "cuts/assembly.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include "base/hash.h"
#include "replication/topic_lookup.h"
#include "wire/committers.h"

namespace moldau::cuts {
namespace {

using Places = std::map<base::TopicId, std::size_t>;

// An offset that a transaction has committed at a link's source has a negative one.
bool is_own(base::ProducerId producer) { return producer > base::kNoProducerId; }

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

void take_mirrored_topics(wire::Cut& cut, const wire::Cut& mirrored, const Places& places,
                          TiedTopics& tied) {
  std::map<std::int32_t, std::size_t> firsts;
  for (const wire::Cut::Topic& topic : mirrored.topics) {
    const std::size_t place = places.at(topic.topic_id);
    const wire::Cut::Topic read = std::exchange(cut.topics[place], topic);
    // The stored ends of a mirror without commits stand still, but transactions read on in it.
    for (std::size_t i = 0; i < std::min(topic.ends.size(), read.ends.size()); ++i) {
      if (topic.has_commits || read.commit_ends[i] > topic.ends[i]) continue;
      cut.topics[place].ends[i] = std::max(topic.ends[i], read.ends[i]);
    }
    if (topic.tie >= 0) tied.tie(place, firsts.try_emplace(topic.tie, place).first->second);
  }
}

std::vector<wire::Cut::Group> groups_at_cut(std::vector<Report::Group> read,
                                            const wire::Cut& mirrored) {
  std::set<base::TopicId> covered;
  for (const wire::Cut::Topic& topic : mirrored.topics) {
    if (!topic.ends.empty()) covered.insert(topic.topic_id);
  }
  std::map<base::GroupId, std::map<base::TopicIdPartition, wire::Cut::Committed>> all;
  for (const wire::Cut::Group& group : mirrored.groups) {
    for (const auto& one : group.offsets)
      all[group.group_id][{one.topic_id, one.partition_index}] = one;
  }
  for (Report::Group& group : read) {
    auto& offsets = all[group.group_id];
    for (Report::Committed& one : group.offsets) {
      const base::TopicIdPartition id{one.topic_id, one.partition_index};
      const bool transactional = one.producer_id != base::kNoProducerId;
      // It may have been copied from a later cut.
      const bool copied = transactional && covered.contains(id.topic_id);
      if (!is_own(one.producer_id) && (copied || offsets.contains(id))) continue;
      offsets[id] = {.topic_id = id.topic_id,
                     .partition_index = id.partition,
                     .offset = one.offset,
                     .metadata = std::move(one.metadata),
                     .transactional = transactional};
    }
  }
  std::vector<wire::Cut::Group> groups;
  for (auto& [name, offsets] : all) {
    groups.push_back({.group_id = name});
    for (auto& [id, one] : offsets) groups.back().offsets.push_back(std::move(one));
  }
  return groups;
}

void name_committers(wire::Cut& cut, const std::vector<Report::Group>& groups) {
  std::map<base::TopicId, wire::Committers> committers;
  for (const Report::Group& group : groups) {
    for (const Report::Committed& one : group.offsets) {
      if (one.producer_epoch == base::kNoProducerEpoch) continue;
      base::ProducerEpoch& epoch =
          committers[one.topic_id].try_emplace(one.producer_id, one.producer_epoch).first->second;
      epoch = std::max(epoch, one.producer_epoch);
    }
  }
  for (wire::Cut::Topic& topic : cut.topics) {
    topic.committers = wire::committers_text(committers[topic.topic_id]);
  }
}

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

bool lacks_leader(const metadata::Topic& topic) {
  for (const auto& [index, partition] : topic.partitions) {
    if (partition.leader == base::kNoBroker) return true;
  }
  return false;
}

void add_leaderless(Report& read, const TopicList& topics) {
  for (const metadata::Topic* topic : topics) {
    for (const auto& [index, partition] : topic->partitions) {
      if (partition.leader != base::kNoBroker) continue;
      read.partitions.push_back({.topic_id = topic->id,
                                 .partition_index = index,
                                 .leader_epoch = partition.leader_epoch,
                                 .end = base::kNoOffset});
    }
  }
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
    if (lacks_leader(*topic)) stamp.add(1);
  }
  return static_cast<std::int64_t>(stamp.value());
}

wire::Cut assemble(const std::vector<base::TopicId>& topics, Report read,
                   const std::vector<Report::Tie>& ties, const wire::Cut& mirrored) {
  wire::Cut cut;
  Places places;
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
  for (const Report::Group& group : read.groups) {
    for (const Report::Committed& one : group.offsets) {
      if (places.contains(one.topic_id))
        tied.tie_to_producer(places[one.topic_id], one.producer_id);
    }
  }
  name_committers(cut, read.groups);
  take_mirrored_topics(cut, mirrored, places, tied);
  for (std::size_t i = 0; i < cut.topics.size(); ++i) {
    wire::Cut::Topic& topic = cut.topics[i];
    topic.tie = tied.number(i);
    if (std::ranges::count(topic.ends, base::kNoOffset) == 0) continue;
    topic.stays = true;
    topic.led_ends = std::exchange(topic.ends, {});
  }
  cut.groups = groups_at_cut(std::move(read.groups), mirrored);
  return cut;
}

}  // namespace moldau::cuts
