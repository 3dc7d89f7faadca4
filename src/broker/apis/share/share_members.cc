// Order of checks as in KafkaApis.scala (4.4).
#include "apis/share/share_members.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "apis/append.h"
#include "apis/ask_coordinator.h"
#include "apis/records/share_member.h"
#include "apis/security/allowed_operations.h"
#include "apis/share/share_work.h"
#include "rt/call_all.h"
#include "wire/last_rebalance.h"

namespace moldau::broker {
namespace {

using ShareBeatResponse = wire::ShareGroupHeartbeatResponse;
using ShareDescription = wire::ShareGroupDescribeResponse::DescribedGroup;

ShareBeatResponse refused_share_beat(wire::ErrorCode error,
                                     std::optional<std::string> message = {}) {
  ShareBeatResponse response;
  response.error_code = error;
  response.error_message = std::move(message);
  return response;
}

rt::Task<> initialize_for_members(ApiContext* shard, base::TopicIdPartition coordinator,
                                  base::GroupId group, coord::ShareWork work,
                                  base::PoolOwner owner) {
  rt::Bill bill(owner);
  const ShareChange change =
      co_await do_share_work(shard, coordinator, group, std::move(work)).billed_to(&bill);
  if (change.failures.empty() || change.outcome.error_code != wire::ErrorCode::kNone) co_return;
  const ShareStateResult& failure = change.failures.begin()->second;
  shard->groups().kind().notes.write(
      base::LogLevel::kWarn,
      "share group {} waits for {} partitions, whose state cannot be initialized: {} {}",
      {group, change.failures.size(), name(failure.error), failure.message});
}

rt::Task<ShareBeatResponse> share_beat_here(ApiContext* shard, base::TopicIdPartition coordinator,
                                            GroupCaller caller,
                                            wire::ShareGroupHeartbeatRequest request) {
  const base::GroupId group = request.group_id;
  coord::ShareOutcome outcome =
      co_await serve_group(*shard, coordinator, std::move(caller),
                           coord::ShareRequest{.group_id = group, .what = std::move(request)});
  if (outcome.error_code != wire::ErrorCode::kNone) {
    co_return refused_share_beat(outcome.error_code, std::move(outcome.error_message));
  }
  // The member does not wait for it: a share coordinator may be away for longer than a session.
  if (!outcome.work.empty()) {
    const base::PoolOwner owner = rt::owner_of(co_await rt::CurrentBill());
    shard->share_states().spawn(
        initialize_for_members(shard, coordinator, group, std::move(outcome.work), owner));
  }
  co_return std::move(outcome.heartbeat);
}

rt::Task<wire::ShareGroupDescribeResponse> describe_shares_here(
    ApiContext* shard, base::TopicIdPartition coordinator,
    wire::ShareGroupDescribeRequest request) {
  const GroupDriver* driver = shard->groups().find(coordinator);
  if (driver == nullptr) co_return coord::refusal(request, 0, wire::ErrorCode::kNotCoordinator);
  const auto reader = driver->reader();
  co_return reader ? (*reader)->describe_share_groups(request)
                   : coord::refusal(request, 0, reader.error());
}

ShareDescription refused_share_description(base::GroupId group, wire::ErrorCode error) {
  ShareDescription refused;
  refused.group_id = std::move(group);
  refused.error_code = error;
  return refused;
}

void apply_share_rights(ApiContext& shard, const RequestContext& context, bool with_operations,
                        ShareDescription& group) {
  if (group.error_code != wire::ErrorCode::kNone) return;
  std::set<base::TopicName> topics;
  for (const auto& member : group.members) {
    for (const auto& topic : member.assignment.topic_partitions) topics.insert(topic.topic_name);
  }
  const auto hidden = [&](const base::TopicName& topic) {
    return !may(shard, context, Operation::kDescribe, topic);
  };
  if (std::ranges::any_of(topics, hidden)) {
    group = refused_share_description(group.group_id, wire::ErrorCode::kTopicAuthorizationFailed);
    group.error_message =
        "The group has described topic(s) that the client is not authorized to describe.";
  } else if (with_operations) {
    group.authorized_operations = allowed_operations(shard, context, ResourceType::kGroup,
                                                     group.group_id.view(), kGroupOperations);
  }
}

}  // namespace

rt::Task<ShareBeatResponse> handle_share_group_heartbeat(ApiContext* shard, RequestContext context,
                                                         wire::ShareGroupHeartbeatRequest request) {
  if (const std::string_view why = why_no_share_groups(*shard); !why.empty()) {
    // Clients replace the message by one of their own.
    shard->peer_log().write(base::LogLevel::kWarn, "{} (client id {}) asks for a share group: {}",
                            {context.peer.to_string(), context.client_id, why});
    co_return refused_share_beat(wire::ErrorCode::kUnsupportedVersion, std::string(why));
  }
  if (!may(*shard, context, Operation::kRead, request.group_id)) {
    co_return refused_share_beat(wire::ErrorCode::kGroupAuthorizationFailed);
  }
  if (request.member_id.empty() || request.member_id.size() > kShareMemberIdBytesMax) {
    co_return refused_share_beat(wire::ErrorCode::kInvalidRequest,
                                 "A member id has 1 to 36 bytes. Use a UUID.");
  }
  const auto hidden = [&](const base::TopicName& topic) {
    return !may(*shard, context, Operation::kDescribe, topic);
  };
  if (const auto& names = request.subscribed_topic_names;
      names && std::ranges::any_of(*names, hidden)) {
    co_return refused_share_beat(wire::ErrorCode::kTopicAuthorizationFailed);
  }
  const auto place = locate_coordinator(*shard, request.group_id);
  if (!place) co_return refused_share_beat(place.error());
  co_return co_await rt::call(
      shard->loop(), place->shard->loop(),
      share_beat_here(place->shard, place->id, caller_of(context), std::move(request)));
}

rt::Task<wire::ShareGroupDescribeResponse> handle_share_group_describe(
    ApiContext* shard, RequestContext context, wire::ShareGroupDescribeRequest request) {
  if (!why_no_share_groups(*shard).empty()) {
    co_return coord::refusal(request, context.api_version, wire::ErrorCode::kUnsupportedVersion);
  }
  wire::ShareGroupDescribeResponse response;
  rt::CallAll<wire::ShareGroupDescribeResponse> calls(shard->loop());
  std::map<base::TopicIdPartition, std::pair<ApiContext*, wire::ShareGroupDescribeRequest>> parts;
  std::set<base::GroupId> named;  // a description may be large, so each is given once
  for (const base::GroupId& group : request.group_ids) {
    if (!named.insert(group).second) continue;
    auto place = locate_coordinator(*shard, group);
    if (group.empty()) place = std::unexpected(wire::ErrorCode::kInvalidGroupId);
    if (!may(*shard, context, Operation::kDescribe, group)) {
      place = std::unexpected(wire::ErrorCode::kGroupAuthorizationFailed);
    }
    if (!place) {
      response.groups.push_back(refused_share_description(group, place.error()));
      continue;
    }
    auto& [there, asked] = parts[place->id];
    there = place->shard;
    asked.group_ids.push_back(group);
  }
  for (auto& [id, part] : parts) {
    auto& [there, asked] = part;
    if (wire::asks_for_last_rebalance(request.unknown_tags)) {
      asked.unknown_tags = {wire::last_rebalance_wish()};
    }
    calls.add(there->loop(), describe_shares_here(there, id, std::move(asked)));
  }
  for (auto& described : co_await calls) append(response.groups, std::move(described.groups));
  for (ShareDescription& group : response.groups) {
    apply_share_rights(*shard, context, request.include_authorized_operations, group);
  }
  co_return response;
}

}  // namespace moldau::broker
