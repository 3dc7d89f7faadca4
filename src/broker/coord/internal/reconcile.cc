// Decides the next assignment of a member of a consumer group.
#include "coord/internal/reconcile.h"

#include <algorithm>
#include <utility>

#include "base/planted.h"

namespace moldau::coord {
namespace {

bool owns_any(const Places* owned, const Holdings& holdings) {
  if (owned == nullptr) return true;
  return std::ranges::any_of(holdings, [&](const Holding& holding) {
    return std::ranges::binary_search(*owned, holding.place);
  });
}

bool is_anothers(const ConsumerGroup& group, const CurrentAssignment& own,
                 const base::TopicIdPartition& place) {
  if (base::planted(base::PlantedBug::kAssignedBeforeRevoked)) return false;
  return group.holders(place) > (find_holding(own.revoking, place) == nullptr ? 0U : 1U);
}

// The target may be older than the subscription, or than the deletion of a topic.
Places still_wanted(Places places, const ConsumerGroup& group, const ConsumerMember& member,
                    const metadata::Image& image) {
  std::erase_if(places, [&](const base::TopicIdPartition& place) {
    const metadata::Topic* topic = image.topic(place.topic_id);
    return topic == nullptr || !group.subscribes(member, topic->name);
  });
  return places;
}

// Moves what is assigned and not wanted to `revoking`.
void revoke_but(const Places& wanted, CurrentAssignment& assignment) {
  for (const Holding& holding : std::exchange(assignment.assigned, {})) {
    const bool stays = std::ranges::binary_search(wanted, holding.place);
    (stays ? assignment.assigned : assignment.revoking).push_back(holding);
  }
  std::ranges::sort(assignment.revoking, {}, &Holding::place);
}

}  // namespace

CurrentAssignment next_assignment(const ConsumerGroup& group, const ConsumerMember& member,
                                  const Places* owned, const metadata::Image& image) {
  const CurrentAssignment& now = member.current();
  CurrentAssignment next = now;
  if (now.state == MemberState::kUnrevoked && owns_any(owned, now.revoking)) {
    revoke_but(still_wanted(places_of(now.assigned), group, member, image), next);
    return next;
  }
  const Places target = still_wanted(member.target(), group, member, image);
  next.previous_epoch = now.epoch;
  next.revoking.clear();
  revoke_but(target, next);
  if (!next.revoking.empty() && owns_any(owned, next.revoking)) {
    next.state = MemberState::kUnrevoked;
    return next;
  }
  next.revoking.clear();
  next.epoch = group.target_epoch();
  next.state = MemberState::kStable;
  for (const base::TopicIdPartition& place : target) {
    if (find_holding(now.assigned, place) != nullptr) continue;
    if (is_anothers(group, now, place)) {
      next.state = MemberState::kUnreleased;
    } else {
      next.assigned.push_back({.place = place, .since_epoch = next.epoch});
    }
  }
  std::ranges::sort(next.assigned, {}, &Holding::place);
  return next;
}

bool waits_for_partition(const ConsumerGroup& group, const ConsumerMember& member) {
  const CurrentAssignment& now = member.current();
  return std::ranges::any_of(member.target(), [&](const base::TopicIdPartition& place) {
    return find_holding(now.assigned, place) == nullptr && is_anothers(group, now, place);
  });
}

}  // namespace moldau::coord
