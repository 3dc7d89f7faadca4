// ConsumerGroupHeartbeat on its way to the coordinator. Order of checks as in KafkaApis.scala
// (4.4).
#include "apis/groups/consumer_groups.h"

#include <algorithm>
#include <utility>

#include "apis/ask_coordinator.h"
#include "apis/broker_services.h"
#include "apis/match_names.h"
#include "metadata/set_aside.h"

namespace moldau::broker {
namespace {

using MemberBeat = wire::ConsumerGroupHeartbeatRequest;
using MemberBeatResponse = wire::ConsumerGroupHeartbeatResponse;

// Those that the member may describe. It stops once they are more than a member may have.
rt::Task<coord::MatchedNames> match_topics(ApiContext* shard, const RequestContext* context,
                                           const coord::RegexMatch* match) {
  std::vector<base::TopicName> topics;
  std::size_t bytes = 0;
  const auto& all = match->image->topic_names();
  auto next = all.begin();
  do {
    std::vector<std::string_view> names;
    for (; next != all.end() && names.size() < kNamesInSliceMax; ++next) {
      names.emplace_back((*next).key);
    }
    const auto found =
        co_await match_names(&shard->loop(), {.expression = match->regex,
                                              .names = names,
                                              .turns = &shard->pattern_turns(),
                                              .stop = rt::StopToken(shard->matching())});
    if (!found) co_return std::unexpected(found.error());
    for (const std::size_t i : *found) {
      if (!metadata::set_aside_from(*match->image, names[i]).empty()) continue;
      base::TopicName topic(names[i]);
      if (!may_see(*shard, *context, topic)) continue;
      bytes += names[i].size();
      topics.push_back(std::move(topic));
    }
  } while (next != all.end() && bytes <= coord::kSubscribedBytesMax);
  co_return topics;
}

rt::Task<MemberBeatResponse> beat_here(ApiContext* shard, base::TopicIdPartition id,
                                       RequestContext context, MemberBeat request) {
  coord::RegexMatch match;
  MemberBeatResponse response =
      co_await serve_group(*shard, id, caller_of(context), request, &match);
  if (match.image == nullptr) co_return response;
  match.topics = co_await match_topics(shard, &context, &match);
  co_return co_await serve_group(*shard, id, caller_of(context), std::move(request), &match);
}

wire::ErrorCode check_beat_rights(const ApiContext& shard, const RequestContext& context,
                                  const MemberBeat& request) {
  if (!may(shard, context, Operation::kRead, request.group_id)) {
    return wire::ErrorCode::kGroupAuthorizationFailed;
  }
  const auto& topics = request.subscribed_topic_names;
  const bool hidden = topics && std::ranges::any_of(*topics, [&](const base::TopicName& topic) {
                        return !may(shard, context, Operation::kDescribe, topic);
                      });
  return hidden ? wire::ErrorCode::kTopicAuthorizationFailed : wire::ErrorCode::kNone;
}

}  // namespace

std::string_view why_no_consumer_protocol(const ApiContext& shard) {
  if (!shard.broker().config().consumer_groups.enabled) {
    return "The consumer protocol is turned off. Add consumer to "
           "group.coordinator.rebalance.protocols and restart the node.";
  }
  if (shard.image()->feature_level(metadata::kGroupFeature) < 1) {
    return "The consumer protocol is turned off. Raise the cluster's feature group.version to 1.";
  }
  return {};
}

rt::Task<MemberBeatResponse> handle_consumer_group_heartbeat(ApiContext* shard,
                                                             RequestContext context,
                                                             MemberBeat request) {
  const std::int16_t version = context.api_version;
  if (const std::string_view why = why_no_consumer_protocol(*shard); !why.empty()) {
    // Clients replace the message by one of their own.
    shard->peer_log().write(base::LogLevel::kWarn,
                            "{} (client id {}) asks for group.protocol=consumer: {}",
                            {context.peer.to_string(), context.client_id, why});
    auto refused = coord::refusal(request, version, wire::ErrorCode::kUnsupportedVersion);
    refused.error_message = why;
    co_return refused;
  }
  const wire::ErrorCode denied = check_beat_rights(*shard, context, request);
  if (denied != wire::ErrorCode::kNone) co_return coord::refusal(request, version, denied);
  const auto place = locate_coordinator(*shard, request.group_id);
  if (!place) co_return coord::refusal(request, version, place.error());
  co_return co_await rt::call(
      shard->loop(), place->shard->loop(),
      beat_here(place->shard, place->id, std::move(context), std::move(request)));
}

}  // namespace moldau::broker
