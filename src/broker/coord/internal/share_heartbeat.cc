// ShareGroupHeartbeat: the one request by which a member joins, subscribes, learns its partitions
// and leaves. Nothing is revoked, since members may share a partition. Checks in Kafka's order.
#include <algorithm>
#include <utility>

#include "base/result.h"
#include "coord/internal/memory.h"
#include "coord/internal/shard.h"
#include "coord/internal/share_step.h"

namespace moldau::coord {
namespace {

using ShareBeat = wire::ShareGroupHeartbeatRequest;

// A member that waits for partitions is asked to come back so many times sooner.
constexpr int kShareWaitingHaste = 10;

// Empty when it is well-formed.
std::string malformed_share_beat(const ShareBeat& request) {
  if (is_blank(request.member_id)) return "MemberId can't be empty.";
  if (is_blank(request.group_id.view())) return "GroupId can't be empty.";
  if (request.rack_id && is_blank(*request.rack_id)) return "RackId can't be empty.";
  const auto& names = request.subscribed_topic_names;
  if (request.member_epoch == 0 && (!names || names->empty())) {
    return "SubscribedTopicNames must be set in first request.";
  }
  if (request.member_epoch < kLeavingEpoch) return "MemberEpoch is invalid.";
  if (!names || charged_bytes(*names) <= kSubscribedBytesMax) return {};
  return "The names of the subscribed topics take more than " +
         std::to_string(kSubscribedBytesMax) + " bytes. Subscribe to fewer.";
}

OrGroupError<void> check_share_member(const ShareStep& turn, const ShareBeat& request) {
  const ConsumerMember* member = turn.group().find(request.member_id);
  const std::int32_t epoch = request.member_epoch;
  const std::int32_t size_max = turn.shard().settings.shares.size_max;
  if (member == nullptr && epoch >= 0 && std::ssize(turn.group().members()) >= size_max) {
    return group_error(wire::ErrorCode::kGroupMaxSizeReached,
                       "The share group has reached its maximum capacity of " +
                           std::to_string(size_max) + " members.");
  }
  if (epoch == 0) return {};
  if (member == nullptr) {
    return group_error(
        wire::ErrorCode::kUnknownMemberId,
        "Member " + request.member_id + " is not a member of group " + turn.id().value() + ".");
  }
  const CurrentAssignment& current = member->current();
  // The response with the present epoch may have been lost.
  const bool just_behind = epoch < current.epoch && epoch == current.previous_epoch;
  if (epoch == kLeavingEpoch || epoch == current.epoch || just_behind) return {};
  return group_error(wire::ErrorCode::kFencedMemberEpoch,
                     "The member has epoch " + std::to_string(epoch) +
                         ", and its coordinator knows " + std::to_string(current.epoch) +
                         ". It must give up its partitions and join again.");
}

// Stores what the member says, if that is news.
OrGroupError<void> subscribe_to_shares(ShareStep& turn, const Caller& caller,
                                       const ShareBeat& request) {
  const ConsumerMember* member = turn.group().find(request.member_id);
  const Subscription& before = member == nullptr ? no_subscription() : member->subscription();
  const bool same_client =
      before.client_id == caller.client_id && before.client_host == caller.client_host;
  if (same_client && !request.rack_id && !request.subscribed_topic_names) return {};
  Subscription next = before;
  next.client_id = caller.client_id;
  next.client_host = caller.client_host;
  if (request.rack_id) next.rack_id = request.rack_id;
  if (const auto& names = request.subscribed_topic_names) next.subscribed_topic_names = *names;
  normalize(next.subscribed_topic_names);
  if (next == before) return {};
  const bool joins = member == nullptr;
  if (joins) {
    const bool exists = turn.shard().durable.entry(turn.id()) != nullptr;
    TRY(turn.check_room(charged_bytes(next) + kMemberOverheadBytes,
                        caller.bytes_left_to_join(exists)));
  } else {
    const std::size_t had = std::max(kMemberBytesAlways, charged_bytes(before));
    TRY(turn.check_room(charged_bytes(next), had + caller.bytes_left_for_members()));
  }
  const bool other_topics = next.subscribed_topic_names != before.subscribed_topic_names;
  std::vector<base::TopicId> older;
  for (const base::TopicName& name : next.subscribed_topic_names) {
    const metadata::Topic* topic = turn.shard().image->topic(name.view());
    if (topic != nullptr && !turn.group().topics().contains(name.view())) {
      older.push_back(topic->id);
    }
  }
  turn.write(request.member_id, to_stored(std::move(next)));
  if (other_topics) {
    turn.live().older_topics.insert(older.begin(), older.end());
    turn.raise_epoch("member " + request.member_id +
                     (joins ? " joined" : " changed its subscription"));
  }
  return {};
}

// The member has its target at once. True when its partitions have changed.
bool reconcile_share_member(ShareStep& turn, const ShareBeat& request) {
  const ConsumerGroup& group = turn.group();
  const ConsumerMember& member = *group.find(request.member_id);
  const CurrentAssignment& current = member.current();
  if (current.epoch == group.target_epoch() && !request.subscribed_topic_names) return false;
  // While the assignment interval lasts, the target is of the topics of before.
  Places places = member.target();
  std::erase_if(places, [&](const base::TopicIdPartition& place) {
    const metadata::Topic* topic = turn.shard().image->topic(place.topic_id);
    return topic == nullptr || !group.subscribes(member, topic->name);
  });
  CurrentAssignment next = current;
  next.assigned = holdings_of(places, 0);
  if (current.epoch != group.target_epoch()) {
    next.previous_epoch = current.epoch;
    next.epoch = group.target_epoch();
  }
  const bool changed = next.assigned != current.assigned;
  if (next != current) turn.write(request.member_id, to_stored(std::move(next)));
  return changed;
}

}  // namespace

ShareResult serve_share(ShareStep& turn, const Caller& caller, const ShareBeat& request) {
  if (std::string why = malformed_share_beat(request); !why.empty()) {
    return group_error(wire::ErrorCode::kInvalidRequest, std::move(why));
  }
  if (request.member_epoch != 0 && turn.shard().durable.group(turn.id()) == nullptr) {
    return member_without_group(request.member_id, turn.id().value());
  }
  TRY(turn.check_group(request.member_epoch == 0 ? &caller : nullptr));
  TRY(check_share_member(turn, request));
  ShareOutcome outcome;
  wire::ShareGroupHeartbeatResponse& response = outcome.heartbeat;
  response.member_id = request.member_id;
  if (request.member_epoch == kLeavingEpoch) {
    turn.remove_members({request.member_id}, "member " + request.member_id + " left");
    response.member_epoch = kLeavingEpoch;
    return outcome;
  }
  TRY(subscribe_to_shares(turn, caller, request));
  turn.check_topics();
  outcome.work = initialize_subscribed(turn, caller);
  turn.assign_if_due(caller);
  const bool changed = reconcile_share_member(turn, request);
  turn.restart_session(request.member_id);

  const ConsumerGroup& group = turn.group();
  const CurrentAssignment& current = group.find(request.member_id)->current();
  response.member_epoch = current.epoch;
  if (changed || request.subscribed_topic_names) {
    list_places(places_of(current.assigned), response.assignment.emplace().topic_partitions);
  }
  const bool soon =
      turn.works() || (group.target_epoch() < group.epoch() && !turn.live().lacks_room);
  const base::Milliseconds32 interval = turn.times().heartbeat_interval;
  response.heartbeat_interval_ms =
      soon && current.assigned.empty()
          ? std::max(interval / kShareWaitingHaste, base::Milliseconds32(1))
          : interval;
  return outcome;
}

}  // namespace moldau::coord
