// Runs an assignor for a consumer group.
#include "coord/internal/target.h"

#include <algorithm>
#include <map>

#include "base/hash.h"
#include "coord/internal/assignors.h"

namespace moldau::coord {
namespace {

using MemberEntry = ConsumerGroup::Members::value_type;

struct ByInterest {
  bool operator()(const Subscription* a, const Subscription* b) const {
    if (regex_of(*a) != regex_of(*b)) return regex_of(*a) < regex_of(*b);
    return a->subscribed_topic_names < b->subscribed_topic_names;
  }
};

// Static members first, by instance id: their ranges stay when they come back under a new id.
std::vector<const MemberEntry*> in_assignment_order(const ConsumerGroup& group) {
  std::vector<const MemberEntry*> members;
  members.reserve(group.members().size());
  for (const MemberEntry& member : group.members()) members.push_back(&member);
  std::ranges::sort(members, [](const MemberEntry* a, const MemberEntry* b) {
    const auto& instance_a = a->second.subscription().instance_id;
    const auto& instance_b = b->second.subscription().instance_id;
    if (instance_a.has_value() != instance_b.has_value()) return instance_a.has_value();
    return instance_a == instance_b ? a->first < b->first : instance_a < instance_b;
  });
  return members;
}

void add_interest(const std::vector<base::TopicName>& names, const metadata::Image& image,
                  AssignorInput& input) {
  for (const base::TopicName& name : names) {
    const metadata::Topic* topic = image.topic(name.view());
    if (topic == nullptr) continue;
    const auto at =
        std::ranges::lower_bound(input.topics, topic->id, {}, &AssignorInput::Topic::id);
    input.interests.back().push_back(static_cast<std::size_t>(at - input.topics.begin()));
  }
}

}  // namespace

std::int64_t hash_topics(const ConsumerGroup& group, const metadata::Image& image) {
  base::Fnv64 hash;
  bool any = false;
  for (const auto& [name, subscribers] : group.topics()) {
    const metadata::Topic* topic = image.topic(name);
    if (topic == nullptr) continue;
    hash.add(topic->id.value().msb);
    hash.add(topic->id.value().lsb);
    hash.add(topic->partitions.size());
    any = true;
  }
  return any ? static_cast<std::int64_t>(hash.value()) : 0;
}

std::size_t subscribed_partitions(const ConsumerGroup& group, const metadata::Image& image) {
  std::size_t partitions = 0;
  for (const auto& [name, subscribers] : group.topics()) {
    if (const metadata::Topic* topic = image.topic(name)) partitions += topic->partitions.size();
  }
  return partitions;
}

std::vector<std::pair<std::string, Places>> changed_targets(const ConsumerGroup& group,
                                                            std::string_view assignor,
                                                            const metadata::Image& image) {
  AssignorInput input;
  for (const auto& [name, subscribers] : group.topics()) {
    const metadata::Topic* topic = image.topic(name);
    if (topic == nullptr) continue;
    input.topics.push_back({.id = topic->id, .partitions = topic->partitions.size()});
  }
  std::ranges::sort(input.topics, {}, &AssignorInput::Topic::id);
  const std::vector<const MemberEntry*> members = in_assignment_order(group);
  std::map<const Subscription*, std::size_t, ByInterest> interests;
  for (const MemberEntry* member : members) {
    const Subscription& subscription = member->second.subscription();
    const auto [at, added] = interests.try_emplace(&subscription, interests.size());
    input.members.push_back({.interest = at->second, .previous = &member->second.target()});
    if (!added) continue;
    input.interests.emplace_back();
    add_interest(subscription.subscribed_topic_names, image, input);
    if (const MatchedTopics* matched = group.matched(regex_of(subscription))) {
      add_interest(matched->topics, image, input);
    }
  }
  std::vector<Places> targets =
      assignor == "range" ? assign_ranges(input) : assign_uniformly(input);
  std::vector<std::pair<std::string, Places>> changed;
  for (std::size_t i = 0; i < members.size(); ++i) {
    const auto& [id, member] = *members[i];
    if (member.stored_target && member.target() == targets[i]) continue;
    changed.emplace_back(id, std::move(targets[i]));
  }
  return changed;
}

}  // namespace moldau::coord
