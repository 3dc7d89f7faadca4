#include "client/group_assignment.h"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace moldau::client {
namespace {

using Owners = std::map<base::TopicPartition, std::size_t>;  // index of the member

// Static members by their instance ids, then the others by member id.
void sort_members(std::vector<Subscriber>& members) {
  std::ranges::sort(members, [](const Subscriber& a, const Subscriber& b) {
    if (a.instance_id && b.instance_id) return *a.instance_id < *b.instance_id;
    if (a.instance_id || b.instance_id) return a.instance_id.has_value();
    return a.member_id < b.member_id;
  });
}

// Indexes of the members that want the topic.
std::vector<std::size_t> subscribers_of(const base::TopicName& topic,
                                        const std::vector<Subscriber>& members) {
  std::vector<std::size_t> found;
  for (std::size_t i = 0; i < members.size(); ++i) {
    const auto& topics = members[i].subscription.topics;
    if (std::ranges::find(topics, topic) != topics.end()) found.push_back(i);
  }
  return found;
}

// What members own: the claim of the newest generation counts. One that two of it make is nobody's.
Owners claims_of(const std::vector<Subscriber>& members) {
  struct Claim {
    std::size_t member;
    std::int32_t generation;
    bool disputed;
  };
  std::map<base::TopicPartition, Claim> claims;
  for (std::size_t i = 0; i < members.size(); ++i) {
    const std::int32_t generation = members[i].subscription.generation_id;
    for (const auto& topic : members[i].subscription.owned_partitions) {
      for (const base::PartitionIndex partition : topic.partitions) {
        const Claim claim{.member = i, .generation = generation, .disputed = false};
        const auto [at, first] = claims.emplace(
            base::TopicPartition{.topic = topic.topic, .partition = partition}, claim);
        if (first || at->second.generation > generation) continue;
        const bool disputed = at->second.generation == generation;
        at->second = claim;
        at->second.disputed = disputed;
      }
    }
  }
  Owners owners;
  for (const auto& [partition, claim] : claims) {
    if (!claim.disputed) owners.emplace(partition, claim.member);
  }
  return owners;
}

class Balance {
 public:
  Balance(const std::vector<Subscriber>& members, const PartitionCounts& topics,
          const Owners& claims)
      : loads_(members.size()) {
    for (const auto& [topic, count] : topics) {
      const std::vector<std::size_t> wanting = subscribers_of(topic, members);
      if (wanting.empty()) continue;
      for (std::int32_t i = 0; i < count; ++i) {
        const base::TopicPartition partition{.topic = topic, .partition = base::PartitionIndex(i)};
        const auto claim = claims.find(partition);
        const bool kept =
            claim != claims.end() && std::ranges::find(wanting, claim->second) != wanting.end();
        if (kept) give(partition, claim->second);
      }
      subscribers_.emplace(topic, wanting);
    }
    for (const auto& [topic, wanting] : subscribers_) {
      for (std::int32_t i = 0; i < topics.at(topic); ++i) {
        const base::TopicPartition partition{.topic = topic, .partition = base::PartitionIndex(i)};
        if (!owners_.contains(partition)) give(partition, least_loaded(wanting));
      }
    }
    // Each move brings two loads closer, so this ends.
    while (move_some()) {
    }
  }
  [[nodiscard]] const Owners& owners() const { return owners_; }

 private:
  void give(const base::TopicPartition& partition, std::size_t member) {
    owners_[partition] = member;
    ++loads_[member];
  }
  [[nodiscard]] std::size_t least_loaded(const std::vector<std::size_t>& members) const {
    return *std::ranges::min_element(members, {}, [this](std::size_t i) { return loads_[i]; });
  }
  bool move_some() {
    bool moved = false;
    for (auto& [partition, owner] : owners_) {
      const std::size_t to = least_loaded(subscribers_.at(partition.topic));
      if (loads_[owner] < loads_[to] + 2) continue;
      --loads_[owner];
      ++loads_[to];
      owner = to;
      moved = true;
    }
    return moved;
  }

  std::vector<std::size_t> loads_;
  std::map<base::TopicName, std::vector<std::size_t>> subscribers_;
  Owners owners_;
};

GroupAssignment nothing_for(const std::vector<Subscriber>& members) {
  GroupAssignment assignment;
  for (const Subscriber& member : members) assignment[member.member_id];
  return assignment;
}

}  // namespace

GroupAssignment assign_ranges(std::vector<Subscriber> members, const PartitionCounts& topics) {
  sort_members(members);
  GroupAssignment assignment = nothing_for(members);
  for (const auto& [topic, count] : topics) {
    const std::vector<std::size_t> wanting = subscribers_of(topic, members);
    const auto readers = static_cast<std::int32_t>(wanting.size());
    std::int32_t next = 0;
    for (std::int32_t i = 0; i < readers; ++i) {
      const std::int32_t share = count / readers + (i < count % readers ? 1 : 0);
      auto& partitions = assignment[members[wanting[static_cast<std::size_t>(i)]].member_id];
      for (const std::int32_t end = next + share; next < end; ++next) {
        partitions.push_back({.topic = topic, .partition = base::PartitionIndex(next)});
      }
    }
  }
  return assignment;
}

GroupAssignment assign_cooperatively(std::vector<Subscriber> members,
                                     const PartitionCounts& topics) {
  sort_members(members);
  GroupAssignment assignment = nothing_for(members);
  const Owners claims = claims_of(members);
  const Balance balance(members, topics, claims);
  for (const auto& [partition, member] : balance.owners()) {
    const auto before = claims.find(partition);
    if (before != claims.end() && before->second != member) continue;
    assignment[members[member].member_id].push_back(partition);
  }
  return assignment;
}

}  // namespace moldau::client
