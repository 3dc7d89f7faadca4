// JoinGroup, SyncGroup, Heartbeat and LeaveGroup in a group of the consumer protocol. A classic
// member's generation is its member epoch; it is never a leader, and it joins again whenever the
// coordinator has something to tell it.
#include <algorithm>
#include <utility>

#include "coord/internal/consumer_requests.h"
#include "coord/internal/consumer_step.h"
#include "coord/internal/conversion.h"
#include "coord/internal/rebalance.h"
#include "coord/internal/reconcile.h"
#include "coord/internal/shard.h"

namespace moldau::coord {
namespace {

using wire::ErrorCode;

// From version 4 a dynamic member gets its id first and joins with it (KIP-394).
constexpr std::int16_t kIdFirstVersion = 4;

ErrorCode check_identity(const ConsumerGroup& group, const std::string& member_id,
                         const std::optional<std::string>& instance_id) {
  if (instance_id) {
    const std::string* holder = group.static_member(*instance_id);
    if (holder == nullptr) return ErrorCode::kUnknownMemberId;
    if (*holder != member_id) return ErrorCode::kFencedInstanceId;
  }
  return group.find(member_id) == nullptr ? ErrorCode::kUnknownMemberId : ErrorCode::kNone;
}

template <class Request>
ErrorCode check_classic_member(const ConsumerGroup& group, const Request& request) {
  const ErrorCode error = check_identity(group, request.member_id, request.group_instance_id);
  if (error != ErrorCode::kNone) return error;
  const ConsumerMember& member = *group.find(request.member_id);
  if (member.classic() == nullptr) return ErrorCode::kUnknownMemberId;
  return member.current().epoch == request.generation_id ? ErrorCode::kNone
                                                         : ErrorCode::kIllegalGeneration;
}

ErrorCode ask_to_join(ConsumerStep& turn, const std::string& member_id) {
  if (turn.live().members[member_id].join == base::kNever) {
    turn.set_deadline(member_id, &LiveConsumer::join,
                      turn.group().find(member_id)->subscription().rebalance_timeout_ms);
  }
  return ErrorCode::kRebalanceInProgress;
}

ErrorCode check_classic_join(const ConsumerStep& turn, const wire::JoinGroupRequest& request) {
  const ConsumerSettings& settings = turn.shard().settings.consumers;
  const ConsumerGroup& group = turn.group();
  const bool common = std::ranges::any_of(request.protocols, [&](const auto& protocol) {
    return group.all_classic_members_know(protocol.name);
  });
  if ((!settings.upgrades && !settings.downgrades) || !common ||
      request.protocol_type != kConsumerProtocolType) {
    return ErrorCode::kInconsistentGroupProtocol;
  }
  if (!request.group_instance_id || request.member_id.empty()) return ErrorCode::kNone;
  return check_identity(group, request.member_id, request.group_instance_id);
}

Subscription classic_subscription(const Caller& caller, const wire::JoinGroupRequest& request,
                                  const wire::ConsumerProtocolSubscription& said) {
  Subscription next = no_subscription();
  next.instance_id = request.group_instance_id;
  next.rack_id = said.rack_id;
  next.client_id = caller.client_id;
  next.client_host = caller.client_host;
  next.subscribed_topic_names = said.topics;
  normalize(next.subscribed_topic_names);
  next.rebalance_timeout_ms =
      caller.version == 0 ? request.session_timeout_ms : request.rebalance_timeout_ms;
  auto& classic = next.classic_member_metadata.emplace();
  classic.session_timeout_ms = request.session_timeout_ms;
  for (const auto& protocol : request.protocols) {
    classic.supported_protocols.push_back(
        {.name = protocol.name, .metadata = protocol.metadata.compacted(), .unknown_tags = {}});
  }
  return next;
}

// `replaces`: a static member of the consumer protocol, which may have been the last.
void finish_classic_join(ConsumerStep& turn, const Caller& caller, const std::string& member_id,
                         bool replaces) {
  const ConsumerMember& member = *turn.group().find(member_id);
  wire::JoinGroupResponse response;
  response.member_id = member_id;
  response.generation_id = member.current().epoch;
  response.protocol_type = kConsumerProtocolType;
  response.protocol_name = member.classic()->supported_protocols.front().name;
  if (replaces && may_downgrade(turn)) {
    downgrade(turn, {});
    response.protocol_name = turn.shard().live.find(turn.id())->protocol();
  } else {
    turn.live().members.erase(member_id);
    turn.restart_session(member_id);
    turn.set_deadline(member_id, &LiveConsumer::sync, member.subscription().rebalance_timeout_ms);
  }
  turn.respond(caller.token, std::move(response));
}

}  // namespace

void join_consumer_group(Shard& shard, Step& step, const Caller& caller,
                         const wire::JoinGroupRequest& request, const std::string& fresh_id) {
  ConsumerStep turn(shard, step, request.group_id);
  const Waiting waiting{.token = caller.token, .version = caller.version};
  // Without the member's id, as Kafka.
  const auto refuse = [&](ErrorCode error) { refuse_join(step, waiting, "", error); };
  if (const ErrorCode error = check_classic_join(turn, request); error != ErrorCode::kNone) {
    return refuse(error);
  }
  const auto said = read_classic_subscription(request.protocols.front().metadata);
  const std::string& member_id = request.member_id.empty() ? fresh_id : request.member_id;
  const auto& instance = request.group_instance_id;
  const bool needs_id = request.member_id.empty() && !instance && caller.version >= kIdFirstVersion;
  const auto give_id = [&] { refuse_join(step, waiting, member_id, ErrorCode::kMemberIdRequired); };
  if (!said) return needs_id ? give_id() : refuse(ErrorCode::kInconsistentGroupProtocol);
  const std::string* holder = instance ? turn.group().static_member(*instance) : nullptr;
  const std::string before_id = holder == nullptr ? member_id : *holder;
  const ConsumerMember* before = turn.group().find(before_id);
  Subscription next = classic_subscription(caller, request, *said);
  if (!instance && before != nullptr) next.instance_id = before->subscription().instance_id;
  if (const auto full = turn.check_room(caller, before, charged_bytes(next))) {
    return refuse(full->code);
  }
  if (needs_id) return give_id();
  const bool replaces = before != nullptr && before->classic() == nullptr;
  const bool same = before != nullptr && before->subscription() == next;
  if (before_id != member_id) turn.replace_member(before_id, member_id);
  const bool changed = turn.subscribe(member_id, same ? nullptr : to_stored(std::move(next)), {});
  turn.assign_if_due(caller);
  const Places owned = owned_places(*said, *shard.image);
  turn.reconcile(member_id, &owned, changed);
  finish_classic_join(turn, caller, member_id, replaces);
}

void sync_consumer_group(Shard& shard, Step& step, const Caller& caller,
                         const wire::SyncGroupRequest& request) {
  ConsumerStep turn(shard, step, request.group_id);
  const ConsumerGroup& group = turn.group();
  wire::SyncGroupResponse response;
  response.error_code = check_classic_member(group, request);
  if (response.error_code != ErrorCode::kNone) return turn.respond(caller.token, response);
  const ConsumerMember& member = *group.find(request.member_id);
  const std::string& protocol = member.classic()->supported_protocols.front().name;
  if ((request.protocol_type && request.protocol_type != kConsumerProtocolType) ||
      (request.protocol_name && request.protocol_name != protocol)) {
    response.error_code = ErrorCode::kInconsistentGroupProtocol;
  } else if (group.target_epoch() > member.current().epoch &&
             member.current().state != MemberState::kUnrevoked) {
    response.error_code = ask_to_join(turn, request.member_id);
  } else {
    turn.live().members[request.member_id].sync = base::kNever;
    turn.restart_session(request.member_id);
    response.protocol_type = request.protocol_type;
    response.protocol_name = request.protocol_name;
    response.assignment = classic_assignment(member, *shard.image);
  }
  turn.respond(caller.token, std::move(response));
}

void beat_in_consumer_group(Shard& shard, Step& step, const Caller& caller,
                            const wire::HeartbeatRequest& request) {
  ConsumerStep turn(shard, step, request.group_id);
  wire::HeartbeatResponse response;
  response.error_code = check_classic_member(turn.group(), request);
  if (response.error_code != ErrorCode::kNone) return turn.respond(caller.token, response);
  turn.restart_session(request.member_id);
  // There may be no member of the consumer protocol whose heartbeat would do this.
  turn.check_topics();
  turn.assign_if_due(caller);
  const ConsumerGroup& group = turn.group();
  const ConsumerMember& member = *group.find(request.member_id);
  const CurrentAssignment& current = member.current();
  if (current.epoch < group.target_epoch() || current.state == MemberState::kUnrevoked ||
      (current.state == MemberState::kUnreleased && !waits_for_partition(group, member))) {
    response.error_code = ask_to_join(turn, request.member_id);
  }
  turn.respond(caller.token, response);
}

void leave_consumer_group(Shard& shard, Step& step, const base::GroupId& id,
                          const std::vector<wire::LeaveGroupRequest::MemberIdentity>& identities,
                          wire::LeaveGroupResponse& response) {
  ConsumerStep turn(shard, step, id);
  const ConsumerGroup& group = turn.group();
  std::vector<std::string> leaving;
  for (const auto& identity : identities) {
    const auto& instance = identity.group_instance_id;
    std::string member_id = identity.member_id;
    // An administrator removes a static member.
    const std::string* holder = instance ? group.static_member(*instance) : nullptr;
    if (member_id.empty() && holder != nullptr) member_id = *holder;
    const ErrorCode error = check_identity(group, member_id, instance);
    if (error == ErrorCode::kNone) leaving.push_back(std::move(member_id));
    response.members.push_back({.member_id = identity.member_id,
                                .group_instance_id = instance,
                                .error_code = error,
                                .unknown_tags = {}});
  }
  if (leaving.empty()) return;
  std::ranges::sort(leaving);
  const auto repeats = std::ranges::unique(leaving);
  leaving.erase(repeats.begin(), repeats.end());
  turn.remove_members(leaving, "member " + leaving.front() + " left");
}

}  // namespace moldau::coord
