#include "coord/internal/share_assignor.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/assert.h"

namespace moldau::coord {

std::vector<Places> share_out(const Places& partitions,
                              const std::vector<const Places*>& previous) {
  const std::size_t members = previous.size();
  std::vector<Places> targets(members);
  if (partitions.empty() || members == 0) return targets;
  const std::size_t sharing = (members + partitions.size() - 1) / partitions.size();
  const std::size_t quota = sharing * partitions.size() / members;
  std::size_t extras = sharing * partitions.size() % members;  // members that get one more
  std::vector<std::vector<std::size_t>> holders(partitions.size());
  std::set<std::pair<std::size_t, std::size_t>> by_load;  // partitions, member
  for (std::size_t member = 0; member < members; ++member) {
    Places& target = targets[member];
    for (const base::TopicIdPartition& place : *previous[member]) {
      if (target.size() == quota + (extras > 0 ? 1 : 0)) break;
      const auto found = std::ranges::lower_bound(partitions, place);
      if (found == partitions.end() || *found != place) continue;
      auto& has_it = holders[static_cast<std::size_t>(found - partitions.begin())];
      if (has_it.size() == sharing) continue;
      has_it.push_back(member);
      target.push_back(place);
    }
    if (target.size() > quota) --extras;
    by_load.emplace(target.size(), member);
  }
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    while (holders[i].size() < sharing) {
      const auto idlest = std::ranges::find_if(by_load, [&](const auto& one) {
        return std::ranges::find(holders[i], one.second) == holders[i].end();
      });
      ASSERT(idlest != by_load.end());
      const std::size_t member = idlest->second;
      by_load.erase(idlest);
      holders[i].push_back(member);
      targets[member].push_back(partitions[i]);
      by_load.emplace(targets[member].size(), member);
    }
  }
  for (Places& target : targets) normalize(target);
  return targets;
}

std::vector<Places> share_targets(const ConsumerGroup& group, const metadata::Image& image) {
  std::vector<const ConsumerMember*> members;
  for (const auto& [id, member] : group.members()) members.push_back(&member);
  std::map<std::vector<std::size_t>, Places> by_subscribers;
  for (const auto& [id, topic] : group.share_topics()) {
    const metadata::Topic* known = image.topic(id);
    if (known == nullptr) continue;
    std::vector<std::size_t> subscribers;
    for (std::size_t i = 0; i < members.size(); ++i) {
      if (group.subscribes(*members[i], known->name)) subscribers.push_back(i);
    }
    Places& partitions = by_subscribers[std::move(subscribers)];
    for (const base::PartitionIndex index : topic.initialized) {
      if (known->partitions.find(index) == nullptr) continue;
      partitions.push_back({.topic_id = id, .partition = index});
    }
  }
  std::vector<Places> targets(members.size());
  for (const auto& [subscribers, partitions] : by_subscribers) {
    std::vector<const Places*> previous;
    for (const std::size_t i : subscribers) previous.push_back(&members[i]->target());
    const std::vector<Places> shares = share_out(partitions, previous);
    for (std::size_t i = 0; i < shares.size(); ++i) {
      Places& target = targets[subscribers[i]];
      target.insert(target.end(), shares[i].begin(), shares[i].end());
    }
  }
  for (Places& target : targets) normalize(target);
  return targets;
}

}  // namespace moldau::coord
