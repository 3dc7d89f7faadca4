// StreamsGroupHeartbeat on its way to the coordinator, and the internal topics that it asks for.
// Order of checks as in KafkaApis.scala (4.4).
#include "apis/groups/streams_groups.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "apis/ask_coordinator.h"
#include "apis/auto_create.h"
#include "apis/broker_services.h"
#include "base/text.h"
#include "base/utf8.h"
#include "controller/topic_name.h"
#include "metadata/reserved_topics.h"
#include "replication/topic_lookup.h"

namespace moldau::broker {
namespace {

using TaskBeat = wire::StreamsGroupHeartbeatRequest;
using TaskBeatResponse = wire::StreamsGroupHeartbeatResponse;

constexpr std::size_t kTopicListBytesMax = 4'000;  // in a message; the names are the client's
constexpr std::size_t kCreationErrorsShown = 3;

// Each once, in the order in which the subtopologies name them.
template <class Subtopologies>
std::vector<base::TopicName> topics_of_topology(const Subtopologies& subtopologies) {
  std::vector<base::TopicName> topics;
  std::set<std::string_view> seen;
  const auto add = [&](const base::TopicName& topic) {
    if (seen.insert(topic.view()).second) topics.push_back(topic);
  };
  for (const auto& part : subtopologies) {
    for (const base::TopicName& topic : part.source_topics) add(topic);
    for (const base::TopicName& topic : part.repartition_sink_topics) add(topic);
    for (const auto& topic : part.repartition_source_topics) add(topic.name);
    for (const auto& topic : part.state_changelog_topics) add(topic.name);
  }
  return topics;
}

// Nothing when no topic is `chosen`.
template <class Chosen>
std::optional<std::string> names_of_chosen(const std::vector<base::TopicName>& topics,
                                           std::string_view separator, Chosen chosen) {
  std::optional<std::string> list;
  for (const base::TopicName& topic : topics) {
    if (!chosen(topic)) continue;
    if (!list) {
      list = topic.value();
    } else if (list->size() < kTopicListBytesMax) {
      list->append(separator).append(topic.view());
    }
  }
  if (list) list->resize(base::utf8_prefix(*list, kTopicListBytesMax).size());
  return list;
}

TaskBeatResponse refused_beat(wire::ErrorCode error, std::optional<std::string> message = {}) {
  TaskBeatResponse refused;
  refused.error_code = error;
  refused.error_message = std::move(message);
  return refused;
}

std::optional<TaskBeatResponse> check_topology_topics(const ApiContext& shard,
                                                      const RequestContext& context,
                                                      const TaskBeat::Topology& topology) {
  const std::vector<base::TopicName> topics = topics_of_topology(topology.subtopologies);
  const auto internal = [](const base::TopicName& name) { return is_internal_topic(name.view()); };
  if (const auto list = names_of_chosen(topics, ",", internal)) {
    return refused_beat(
        wire::ErrorCode::kStreamsInvalidTopology,
        "Use of Kafka internal topics " + *list + " in a Kafka Streams topology is prohibited.");
  }
  const auto invalid = [](const base::TopicName& name) {
    return controller::topic_name_problem(name.view()).has_value();
  };
  if (const auto list = names_of_chosen(topics, ",", invalid)) {
    return refused_beat(wire::ErrorCode::kStreamsInvalidTopology,
                        "Topic names " + *list + " are not valid topic names.");
  }
  const auto hidden = [&](const base::TopicName& name) {
    return !may(shard, context, Operation::kDescribe, name);
  };
  if (!std::ranges::any_of(topics, hidden)) return std::nullopt;
  return refused_beat(wire::ErrorCode::kTopicAuthorizationFailed);
}

struct TaskBeatOutcome {
  TaskBeatResponse response;
  coord::MissingTopics missing;
};

rt::Task<TaskBeatOutcome> streams_beat_here(ApiContext* shard, base::TopicIdPartition id,
                                            GroupCaller caller, TaskBeat request) {
  TaskBeatOutcome outcome;
  outcome.response =
      co_await serve_group(*shard, id, std::move(caller), std::move(request), &outcome.missing);
  co_return outcome;
}

// Yields what the member is told beside that they are missing; empty when they were created.
rt::Task<std::string> create_internal_topics(ApiContext* shard, RequestContext context,
                                             coord::MissingTopics missing) {
  std::vector<base::TopicName> names;
  for (const auto& topic : missing) names.push_back(topic.name);
  const bool may_create_all = shard->authorizer().allows(context, Operation::kCreate,
                                                         ResourceType::kCluster, kClusterResource);
  const auto denied = names_of_chosen(names, ", ", [&](const base::TopicName& name) {
    // The cluster creates its own topics, with the settings that they need.
    return metadata::is_clusters_own(name.view()) ||
           (!may_create_all && !may(*shard, context, Operation::kCreate, name));
  });
  if (denied) co_return "; Unauthorized to CREATE on topics " + *denied + ".";
  const auto failed = co_await create_topics_as_caller(shard, context, std::move(missing));
  const std::string errors = base::join_some(failed, kCreationErrorsShown, [](const auto& each) {
    const auto& [name, failure] = each;
    return fmt::format("{} ({})", name.value(),
                       base::utf8_prefix(failure.message, kTopicListBytesMax));
  });
  co_return failed.empty() ? std::string() : "; Creation failed: " + errors + ".";
}

// A member with an older topology has shown no right on the topics of the group's. Yields whether
// it is such a member.
bool hide_newer_topology(const ApiContext& shard, const RequestContext& context,
                         TaskBeatResponse& response) {
  using enum coord::StreamsStatusCode;
  const auto code_of = [](const auto& status) {
    return coord::StreamsStatusCode{status.status_code};
  };
  if (!shard.broker().config().access.acls || !response.status ||
      std::ranges::count(*response.status, kStaleTopology, code_of) == 0)
    return false;
  for (TaskBeatResponse::Status& status : *response.status) {
    if (code_of(status) < kMissingSourceTopics || code_of(status) > kMissingInternalTopics)
      continue;
    status.status_detail = "Only members with the group's topology are told which topics.";
  }
  if (!response.partitions_by_user_endpoint) return true;
  const auto hidden = [&](const auto& one) { return !may_see(shard, context, one.topic); };
  for (auto& endpoint : *response.partitions_by_user_endpoint) {
    std::erase_if(endpoint.active_partitions, hidden);
    std::erase_if(endpoint.standby_partitions, hidden);
  }
  return true;
}

}  // namespace

std::string_view why_no_streams_groups(const ApiContext& shard) {
  if (!shard.broker().config().streams_groups.enabled) {
    return "Streams groups are turned off. Add streams to group.coordinator.rebalance.protocols "
           "and restart the node.";
  }
  if (shard.image()->feature_level(metadata::kStreamsFeature) < metadata::kStreamsGroupsLevel) {
    return "Streams groups are turned off, because the cluster's feature streams.version is 0. "
           "Run: moldau cluster features upgrade --release-version 4.4";
  }
  return {};
}

bool may_see_topology(const ApiContext& shard, const RequestContext& context,
                      const wire::StreamsGroupDescribeResponse::Topology& topology) {
  if (!topology.subtopologies) return true;
  return std::ranges::all_of(topics_of_topology(*topology.subtopologies), [&](const auto& topic) {
    return may(shard, context, Operation::kDescribe, topic);
  });
}

rt::Task<TaskBeatResponse> handle_streams_group_heartbeat(ApiContext* shard, RequestContext context,
                                                          TaskBeat request) {
  if (const std::string_view why = why_no_streams_groups(*shard); !why.empty()) {
    // Clients replace the message by one of their own.
    shard->peer_log().write(base::LogLevel::kWarn,
                            "{} (client id {}) asks for group.protocol=streams: {}",
                            {context.peer.to_string(), context.client_id, why});
    co_return refused_beat(wire::ErrorCode::kUnsupportedVersion, std::string(why));
  }
  if (!may(*shard, context, Operation::kRead, request.group_id)) {
    co_return refused_beat(wire::ErrorCode::kGroupAuthorizationFailed);
  }
  if (request.topology) {
    auto refused = check_topology_topics(*shard, context, *request.topology);
    if (refused) co_return std::move(*refused);
  }
  const auto place = locate_coordinator(*shard, request.group_id);
  if (!place) co_return refused_beat(place.error());
  TaskBeatOutcome outcome = co_await rt::call(
      shard->loop(), place->shard->loop(),
      streams_beat_here(place->shard, place->id, caller_of(context), std::move(request)));
  TaskBeatResponse response = std::move(outcome.response);
  const bool stale = hide_newer_topology(*shard, context, response);
  if (response.error_code != wire::ErrorCode::kNone || outcome.missing.empty()) co_return response;
  const std::string trouble =
      co_await create_internal_topics(shard, context, std::move(outcome.missing));
  if (stale || !response.status) co_return response;
  for (TaskBeatResponse::Status& status : *response.status) {
    if (coord::StreamsStatusCode{status.status_code} ==
        coord::StreamsStatusCode::kMissingInternalTopics) {
      status.status_detail += trouble;
    }
  }
  co_return response;
}

rt::Task<wire::StreamsGroupTopologyDescriptionUpdateResponse> handle_topology_description_update(
    ApiContext* shard, RequestContext context,
    wire::StreamsGroupTopologyDescriptionUpdateRequest request) {
  wire::StreamsGroupTopologyDescriptionUpdateResponse response;
  response.error_code = wire::ErrorCode::kUnsupportedVersion;
  if (const std::string_view why = why_no_streams_groups(*shard); !why.empty()) {
    response.error_message = why;
  } else if (!may(*shard, context, Operation::kRead, request.group_id)) {
    response.error_code = wire::ErrorCode::kGroupAuthorizationFailed;
  } else {
    response.error_message =
        "The broker has no streams group topology description plugin configured.";
  }
  co_return response;
}

}  // namespace moldau::broker
