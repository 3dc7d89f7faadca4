#include "client/group_admin.h"

#include <algorithm>
#include <limits>
#include <map>
#include <utility>

#include "client/attempts.h"
#include "client/find_coordinator.h"
#include "client/internal/refusal.h"
#include "rt/call_all.h"
#include "wire/alter_share_group_offsets_request.h"
#include "wire/alter_share_group_offsets_response.h"
#include "wire/consumer_group_describe_request.h"
#include "wire/consumer_group_describe_response.h"
#include "wire/consumer_protocol_assignment.h"
#include "wire/delete_groups_request.h"
#include "wire/delete_groups_response.h"
#include "wire/delete_share_group_offsets_request.h"
#include "wire/delete_share_group_offsets_response.h"
#include "wire/describe_groups_request.h"
#include "wire/describe_groups_response.h"
#include "wire/describe_share_group_offsets_request.h"
#include "wire/describe_share_group_offsets_response.h"
#include "wire/list_groups_request.h"
#include "wire/list_groups_response.h"
#include "wire/offset_commit_request.h"
#include "wire/offset_commit_response.h"
#include "wire/offset_delete_request.h"
#include "wire/offset_delete_response.h"
#include "wire/offset_fetch_request.h"
#include "wire/offset_fetch_response.h"
#include "wire/reader.h"
#include "wire/share_group_describe_request.h"
#include "wire/share_group_describe_response.h"
#include "wire/share_tags.h"
#include "wire/streams_group_describe_request.h"
#include "wire/streams_group_describe_response.h"
#include "wire/topic_entry.h"

namespace moldau::client {
namespace {

using wire::ErrorCode;

// The newest versions that name topics and do not ask for their ids.
constexpr std::int16_t kOffsetsByNameVersion = 9;
constexpr std::int8_t kClassicMemberType = 0;

std::string named(const base::GroupId& group) { return "group " + group.value(); }

// The first error of an answer, wherever its API has it.
ErrorCode first_error(const wire::DescribeGroupsResponse& answer) {
  return answer.groups.empty() ? ErrorCode::kNone : answer.groups[0].error_code;
}
ErrorCode first_error(const wire::ConsumerGroupDescribeResponse& answer) {
  return answer.groups.empty() ? ErrorCode::kNone : answer.groups[0].error_code;
}
ErrorCode first_error(const wire::StreamsGroupDescribeResponse& answer) {
  return answer.groups.empty() ? ErrorCode::kNone : answer.groups[0].error_code;
}
ErrorCode first_error(const wire::DeleteGroupsResponse& answer) {
  return answer.results.empty() ? ErrorCode::kNone : answer.results[0].error_code;
}
ErrorCode first_error(const wire::OffsetFetchResponse& answer) {
  return answer.groups.empty() ? answer.error_code : answer.groups[0].error_code;
}
ErrorCode first_error(const wire::OffsetDeleteResponse& answer) { return answer.error_code; }
ErrorCode first_error(const wire::OffsetCommitResponse& answer) {
  for (const auto& topic : answer.topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.error_code != ErrorCode::kNone) return partition.error_code;
    }
  }
  return ErrorCode::kNone;
}

ErrorCode first_error(const wire::ShareGroupDescribeResponse& answer) {
  return answer.groups.empty() ? ErrorCode::kNone : answer.groups[0].error_code;
}
// A partition's own error says that its share coordinator or its leader moves.
ErrorCode first_error(const wire::DescribeShareGroupOffsetsResponse& answer) {
  if (answer.groups.empty()) return ErrorCode::kNone;
  for (const auto& topic : answer.groups[0].topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.error_code != ErrorCode::kNone &&
          partition.error_code != ErrorCode::kUnknownTopicOrPartition) {
        return partition.error_code;
      }
    }
  }
  return answer.groups[0].error_code;
}
ErrorCode first_error(const wire::AlterShareGroupOffsetsResponse& answer) {
  return answer.error_code;
}
ErrorCode first_error(const wire::DeleteShareGroupOffsetsResponse& answer) {
  return answer.error_code;
}

// The group is of another type or none, or the cluster has no groups of this type.
bool is_of_other_type(const ClientError& error) {
  return error.code == ErrorCode::kGroupIdNotFound ||
         error.code == ErrorCode::kUnsupportedVersion ||
         error.kind == ClientErrorKind::kUnsupported;
}

ClientError share_change_refused(const base::GroupId& group, ErrorCode code,
                                 const std::optional<std::string>& message) {
  if (code != ErrorCode::kNonEmptyGroup) return internal::refusal(named(group), code, message);
  return fail(code, named(group) + " has members: stop them first").error();
}

template <class Response>
ClientResult<void> each_partition(const Response& answer) {
  for (const auto& topic : answer.topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.error_code == ErrorCode::kNone) continue;
      const base::TopicPartition id{.topic = topic.name, .partition = partition.partition_index};
      return std::unexpected(internal::refusal(id.to_string(), partition.error_code));
    }
  }
  return {};
}

// The request's topics, each once, from partitions in any order.
template <class Topic, class Items, class Add>
std::vector<Topic> by_topic(const Items& items, const Add& add) {
  std::map<base::TopicName, Topic> topics;
  for (const auto& item : items) add(topics, item);
  std::vector<Topic> list;
  for (auto& [name, topic] : topics) {
    topic.name = name;
    list.push_back(std::move(topic));
  }
  return list;
}

// What the leader of a classic group gave to a member. Empty when it is not in the consumers'
// format.
std::vector<base::TopicPartition> assigned_to(const base::SharedBytes& assignment) {
  std::vector<base::TopicPartition> partitions;
  if (assignment.empty()) return partitions;
  wire::Reader in(assignment);
  const std::int16_t version = in.i16();
  wire::ConsumerProtocolAssignment said;
  // A newer version only adds fields behind ours.
  if (!decode(said, std::min(version, said.kMaxVersion), in)) return partitions;
  for (const auto& topic : said.assigned_partitions) {
    for (const base::PartitionIndex index : topic.partitions) {
      partitions.push_back({.topic = topic.topic, .partition = index});
    }
  }
  std::ranges::sort(partitions);
  return partitions;
}

template <class Assignment>
std::vector<base::TopicPartition> assigned_to(const Assignment& assignment) {
  std::vector<base::TopicPartition> partitions;
  for (const auto& topic : assignment.topic_partitions) {
    for (const base::PartitionIndex index : topic.partitions) {
      partitions.push_back({.topic = topic.topic_name, .partition = index});
    }
  }
  std::ranges::sort(partitions);
  return partitions;
}

using TaskLists = std::vector<wire::StreamsGroupDescribeResponse::TaskIds>;
// By subtopology, each topic with its number of partitions.
using TopicsRead = std::map<std::string, std::map<base::TopicName, std::size_t>>;

std::vector<std::string> task_names(const TaskLists& lists) {
  std::vector<std::string> names;
  for (const auto& list : lists) {
    for (const base::PartitionIndex index : list.partitions) {
      names.push_back(list.subtopology_id + "_" + std::to_string(index.value()));
    }
  }
  return names;
}

// A subtopology has as many tasks as the largest of its topics has partitions, so only where it has
// several can a task lack a partition of one.
rt::Task<TopicsRead> topics_read(Cluster* cluster,
                                 wire::StreamsGroupDescribeResponse::Topology topology) {
  constexpr std::size_t kAll = std::numeric_limits<std::size_t>::max();
  TopicsRead read;
  if (!topology.subtopologies) co_return read;
  for (const auto& part : *topology.subtopologies) {
    auto& topics = read[part.subtopology_id];
    for (const base::TopicName& name : part.source_topics) topics[name] = kAll;
    for (const auto& topic : part.repartition_source_topics) topics[topic.name] = kAll;
    if (topics.size() < 2) continue;
    for (auto& [name, partitions] : topics) {
      const auto topic = co_await cluster->topic(name);
      if (topic) partitions = topic->partitions.size();
    }
  }
  co_return read;
}

std::vector<base::TopicPartition> partitions_of_tasks(const TaskLists& lists,
                                                      const TopicsRead& read) {
  std::vector<base::TopicPartition> partitions;
  for (const auto& list : lists) {
    const auto topics = read.find(list.subtopology_id);
    if (topics == read.end()) continue;
    for (const auto& [name, count] : topics->second) {
      for (const base::PartitionIndex index : list.partitions) {
        if (std::cmp_less(index.value(), count)) partitions.push_back({name, index});
      }
    }
  }
  std::ranges::sort(partitions);
  return partitions;
}

}  // namespace

rt::Task<ClientResult<base::BrokerId>> GroupAdmin::coordinator(base::GroupId group) {
  for (Attempts attempts(*cluster_);;) {
    const auto answer = CO_TRY(attempts.track(co_await find_coordinator(
        cluster_, CoordinatorOf::kGroup, std::vector(1, group.value()), attempts.deadline())));
    if (answer.coordinators.size() != 1) {
      co_return fail(ClientErrorKind::kMalformed, "FindCoordinator: not one coordinator in it");
    }
    const auto& said = answer.coordinators[0];
    if (said.error_code == ErrorCode::kNone) {
      // The channel to a broker needs its address from the metadata.
      CO_TRY(co_await cluster_->refresh(std::nullopt, attempts.deadline()));
      co_return said.node_id;
    }
    ClientResult<base::BrokerId> refused =
        std::unexpected(internal::refusal(named(group), said.error_code, said.error_message));
    if (!co_await attempts.again(&refused)) co_return refused;
  }
}

template <class Response, class Request>
rt::Task<ClientResult<Response>> GroupAdmin::ask(base::GroupId group, Request request,
                                                 std::int16_t version_max) {
  for (Attempts attempts(*cluster_);;) {
    const base::BrokerId broker = CO_TRY(attempts.track(co_await coordinator(group)));
    auto answer =
        attempts.track(co_await cluster_->call_broker<Response>(broker, request, version_max));
    const ErrorCode code = answer ? first_error(*answer) : ErrorCode::kNone;
    const bool again = answer ? wire::is_retriable(code) : Cluster::worth_retrying(answer.error());
    if (!again || !co_await attempts.pause()) co_return answer;
    if (answer) attempts.note(wire::to_string(code));
  }
}

// A broker that has died stays in the metadata for a moment, and then its groups load elsewhere.
rt::Task<ClientResult<std::vector<ListedGroup>>> GroupAdmin::list() {
  for (Attempts attempts(*cluster_, cluster_->patience_deadline());;) {
    auto groups = co_await list_once();
    if (cluster_->brokers().empty() || !co_await attempts.again(&groups)) co_return groups;
  }
}

rt::Task<ClientResult<std::vector<ListedGroup>>> GroupAdmin::list_once() {
  CO_TRY(co_await cluster_->refresh(std::nullopt, cluster_->default_deadline()));
  const std::vector<BrokerInfo> brokers = cluster_->brokers();
  rt::CallAll<ClientResult<wire::ListGroupsResponse>> calls(cluster_->loop());
  for (const BrokerInfo& broker : brokers) {
    calls.add(cluster_->loop(), cluster_->call_broker<wire::ListGroupsResponse>(
                                    broker.id, wire::ListGroupsRequest()));
  }
  auto responses = co_await calls;
  std::vector<ListedGroup> groups;
  for (std::size_t i = 0; i < brokers.size(); ++i) {
    const BrokerInfo& broker = brokers[i];
    auto answer = CO_TRY(std::move(responses[i]));
    if (answer.error_code != ErrorCode::kNone) {
      co_return std::unexpected(internal::refusal(
          "the groups of broker " + std::to_string(broker.id.value()), answer.error_code));
    }
    for (auto& said : answer.groups) {
      groups.push_back({.id = std::move(said.group_id),
                        .state = std::move(said.group_state),
                        .type = std::move(said.group_type),
                        .protocol_type = std::move(said.protocol_type),
                        .coordinator = broker.id});
    }
  }
  std::ranges::sort(groups, {}, &ListedGroup::id);
  // Two brokers may list a group whose coordinator is moving.
  groups.erase(std::ranges::unique(groups, {}, &ListedGroup::id).begin(), groups.end());
  co_return groups;
}

rt::Task<ClientResult<GroupDescription>> GroupAdmin::describe(base::GroupId group) {
  auto described = co_await describe_classic(group);
  // That is also what one hears of a group with the newer protocol.
  if (described || described.error().code != ErrorCode::kGroupIdNotFound) co_return described;
  for (const auto way :
       {&GroupAdmin::describe_new, &GroupAdmin::describe_share, &GroupAdmin::describe_streams}) {
    auto newer = co_await (this->*way)(group);
    if (newer || !is_of_other_type(newer.error())) co_return newer;
  }
  co_return described;
}

rt::Task<ClientResult<OffsetKind>> GroupAdmin::offset_kind(base::GroupId group) {
  const auto described = co_await describe_share(group);
  if (described || described.error().code == ErrorCode::kTopicAuthorizationFailed) {
    co_return OffsetKind::kShareStart;
  }
  if (is_of_other_type(described.error())) co_return OffsetKind::kCommitted;
  co_return std::unexpected(described.error());
}

rt::Task<ClientResult<GroupDescription>> GroupAdmin::describe_classic(base::GroupId group) {
  wire::DescribeGroupsRequest request;
  request.groups.push_back(group);
  request.unknown_tags.push_back(wire::last_rebalance_wish());
  const auto answer = CO_TRY(co_await ask<wire::DescribeGroupsResponse>(group, std::move(request)));
  if (answer.groups.size() != 1) {
    co_return fail(ClientErrorKind::kMalformed, "DescribeGroups: not one group in the answer");
  }
  const auto& said = answer.groups[0];
  if (said.error_code != ErrorCode::kNone) {
    co_return std::unexpected(internal::refusal(named(group), said.error_code, said.error_message));
  }
  GroupDescription result{.id = group,
                          .state = said.group_state,
                          .assignor = said.protocol_data,
                          .members = {},
                          .type = "classic",
                          .last_rebalance = wire::last_rebalance_in(said.unknown_tags)};
  for (const auto& member : said.members) {
    result.members.push_back({.id = member.member_id,
                              .instance_id = member.group_instance_id.value_or(""),
                              .client_id = member.client_id,
                              .host = member.client_host,
                              .assigned = assigned_to(member.member_assignment)});
  }
  co_return result;
}

rt::Task<ClientResult<GroupDescription>> GroupAdmin::describe_new(base::GroupId group) {
  wire::ConsumerGroupDescribeRequest request;
  request.group_ids.push_back(group);
  request.unknown_tags.push_back(wire::last_rebalance_wish());
  const auto answer =
      CO_TRY(co_await ask<wire::ConsumerGroupDescribeResponse>(group, std::move(request)));
  if (answer.groups.size() != 1) {
    co_return fail(ClientErrorKind::kMalformed, "ConsumerGroupDescribe: not one group in it");
  }
  const auto& said = answer.groups[0];
  if (said.error_code != ErrorCode::kNone) {
    co_return std::unexpected(internal::refusal(named(group), said.error_code, said.error_message));
  }
  GroupDescription result{.id = group,
                          .state = said.group_state,
                          .assignor = said.assignor_name,
                          .members = {},
                          .type = "consumer",
                          .last_rebalance = wire::last_rebalance_in(said.unknown_tags)};
  for (const auto& member : said.members) {
    result.members.push_back({.id = member.member_id,
                              .instance_id = member.instance_id.value_or(""),
                              .client_id = member.client_id,
                              .host = member.client_host,
                              .assigned = assigned_to(member.assignment),
                              .classic = member.member_type == kClassicMemberType});
  }
  co_return result;
}

rt::Task<ClientResult<GroupDescription>> GroupAdmin::describe_share(base::GroupId group) {
  wire::ShareGroupDescribeRequest request;
  request.group_ids.push_back(group);
  const auto answer =
      CO_TRY(co_await ask<wire::ShareGroupDescribeResponse>(group, std::move(request)));
  if (answer.groups.size() != 1) {
    co_return fail(ClientErrorKind::kMalformed, "ShareGroupDescribe: not one group in it");
  }
  const auto& said = answer.groups[0];
  if (said.error_code != ErrorCode::kNone) {
    co_return std::unexpected(internal::refusal(named(group), said.error_code, said.error_message));
  }
  GroupDescription result{
      .id = group, .state = said.group_state, .assignor = said.assignor_name, .type = "share"};
  for (const auto& member : said.members) {
    result.members.push_back({.id = member.member_id,
                              .client_id = member.client_id,
                              .host = member.client_host,
                              .assigned = assigned_to(member.assignment),
                              .classic = false});
  }
  co_return result;
}

rt::Task<ClientResult<GroupDescription>> GroupAdmin::describe_streams(base::GroupId group) {
  wire::StreamsGroupDescribeRequest request;
  request.group_ids.push_back(group);
  request.unknown_tags.push_back(wire::last_rebalance_wish());
  const auto answer =
      CO_TRY(co_await ask<wire::StreamsGroupDescribeResponse>(group, std::move(request)));
  if (answer.groups.size() != 1) {
    co_return fail(ClientErrorKind::kMalformed, "StreamsGroupDescribe: not one group in it");
  }
  const auto& said = answer.groups[0];
  if (said.error_code != ErrorCode::kNone) {
    co_return std::unexpected(internal::refusal(named(group), said.error_code, said.error_message));
  }
  GroupDescription result{.id = group,
                          .state = said.group_state,
                          .assignor = said.assignor_name.value_or(""),
                          .type = "streams",
                          .last_rebalance = wire::last_rebalance_in(said.unknown_tags)};
  // The topics of a group that is not ready may be missing, and asking for those takes long.
  TopicsRead read;
  if (said.topology && !said.members.empty() && said.group_state != "NotReady") {
    read = co_await topics_read(cluster_, *said.topology);
  }
  for (const auto& member : said.members) {
    result.members.push_back({.id = member.member_id,
                              .instance_id = member.instance_id.value_or(""),
                              .client_id = member.client_id,
                              .host = member.client_host,
                              .assigned = partitions_of_tasks(member.assignment.active_tasks, read),
                              .classic = false,
                              .active_tasks = task_names(member.assignment.active_tasks),
                              .standby_tasks = task_names(member.assignment.standby_tasks)});
  }
  co_return result;
}

rt::Task<ClientResult<std::vector<CommittedOffset>>> GroupAdmin::share_starts(base::GroupId group) {
  wire::DescribeShareGroupOffsetsRequest request;
  request.groups.push_back({.group_id = group, .topics = std::nullopt});
  request.groups.back().unknown_tags = {{.tag = wire::kAllShareStartsTag, .bytes = {}},
                                        {.tag = wire::kShareWaitsTag, .bytes = {}}};
  const auto answer =
      CO_TRY(co_await ask<wire::DescribeShareGroupOffsetsResponse>(group, std::move(request)));
  if (const ErrorCode code = first_error(answer); code != ErrorCode::kNone) {
    co_return std::unexpected(
        internal::refusal(named(group), code, answer.groups[0].error_message));
  }
  std::vector<CommittedOffset> offsets;
  for (const auto& said : answer.groups) {
    for (const auto& topic : said.topics) {
      for (const auto& one : topic.partitions) {
        if (one.error_code != ErrorCode::kNone || one.start_offset.value() < 0) continue;
        offsets.push_back(
            {.partition = {.topic = topic.topic_name, .partition = one.partition_index},
             .offset = one.start_offset,
             .unfinished = one.lag < 0 ? std::nullopt : std::optional(one.lag),
             .waits = wire::share_waits_in(one.unknown_tags)});
      }
    }
  }
  std::ranges::sort(offsets, {}, &CommittedOffset::partition);
  co_return offsets;
}

rt::Task<ClientResult<void>> GroupAdmin::set_share_starts(base::GroupId group,
                                                          std::vector<CommittedOffset> offsets) {
  wire::AlterShareGroupOffsetsRequest request;
  request.group_id = group;
  std::ranges::sort(offsets, {}, &CommittedOffset::partition);
  for (const CommittedOffset& each : offsets) {
    wire::entry_of_topic(request.topics, each.partition.topic)
        .partitions.push_back(
            {.partition_index = each.partition.partition, .start_offset = each.offset});
  }
  const auto answer =
      CO_TRY(co_await ask<wire::AlterShareGroupOffsetsResponse>(group, std::move(request)));
  if (answer.error_code != ErrorCode::kNone) {
    co_return std::unexpected(share_change_refused(group, answer.error_code, answer.error_message));
  }
  for (const auto& topic : answer.responses) {
    for (const auto& one : topic.partitions) {
      if (one.error_code == ErrorCode::kNone) continue;
      const base::TopicPartition id{.topic = topic.topic_name, .partition = one.partition_index};
      co_return std::unexpected(
          internal::refusal(id.to_string(), one.error_code, one.error_message));
    }
  }
  co_return {};
}

rt::Task<ClientResult<void>> GroupAdmin::remove_share_offsets(base::GroupId group,
                                                              std::vector<base::TopicName> topics) {
  wire::DeleteShareGroupOffsetsRequest request;
  request.group_id = group;
  for (const base::TopicName& topic : topics) request.topics.push_back({.topic_name = topic});
  const auto answer =
      CO_TRY(co_await ask<wire::DeleteShareGroupOffsetsResponse>(group, std::move(request)));
  if (answer.error_code != ErrorCode::kNone) {
    co_return std::unexpected(share_change_refused(group, answer.error_code, answer.error_message));
  }
  for (const auto& topic : answer.responses) {
    if (topic.error_code == ErrorCode::kNone) continue;
    co_return std::unexpected(internal::refusal("topic " + topic.topic_name.value(),
                                                topic.error_code, topic.error_message));
  }
  co_return {};
}

rt::Task<ClientResult<std::vector<CommittedOffset>>> GroupAdmin::committed(base::GroupId group,
                                                                           OffsetKind kind) {
  if (kind == OffsetKind::kShareStart) co_return co_await share_starts(group);
  wire::OffsetFetchRequest request;
  request.groups.push_back({.group_id = group, .topics = std::nullopt});
  const auto answer = CO_TRY(
      co_await ask<wire::OffsetFetchResponse>(group, std::move(request), kOffsetsByNameVersion));
  if (const ErrorCode code = first_error(answer); code != ErrorCode::kNone) {
    co_return std::unexpected(internal::refusal(named(group), code));
  }
  std::vector<CommittedOffset> offsets;
  for (const auto& said : answer.groups) {
    for (const auto& topic : said.topics) {
      for (const auto& partition : topic.partitions) {
        if (partition.committed_offset.value() < 0) continue;
        offsets.push_back(
            {.partition = {.topic = topic.name, .partition = partition.partition_index},
             .offset = partition.committed_offset});
      }
    }
  }
  std::ranges::sort(offsets, {}, &CommittedOffset::partition);
  co_return offsets;
}

rt::Task<ClientResult<void>> GroupAdmin::commit(base::GroupId group,
                                                std::vector<CommittedOffset> offsets,
                                                OffsetKind kind) {
  if (kind == OffsetKind::kShareStart)
    co_return co_await set_share_starts(group, std::move(offsets));
  using Topic = wire::OffsetCommitRequest::OffsetCommitRequestTopic;
  wire::OffsetCommitRequest request;
  request.group_id = group;
  request.topics = by_topic<Topic>(offsets, [](auto& topics, const CommittedOffset& each) {
    topics[each.partition.topic].partitions.push_back(
        {.partition_index = each.partition.partition, .committed_offset = each.offset});
  });
  const auto answer = CO_TRY(
      co_await ask<wire::OffsetCommitResponse>(group, std::move(request), kOffsetsByNameVersion));
  if (first_error(answer) == ErrorCode::kUnknownMemberId) {
    co_return fail(
        ErrorCode::kUnknownMemberId,
        named(group) + " has members, which would go on from where they are: stop them first");
  }
  co_return each_partition(answer);
}

rt::Task<ClientResult<void>> GroupAdmin::remove(base::GroupId group) {
  wire::DeleteGroupsRequest request;
  request.groups_names.push_back(group);
  const auto answer = CO_TRY(co_await ask<wire::DeleteGroupsResponse>(group, std::move(request)));
  const ErrorCode code = first_error(answer);
  if (code == ErrorCode::kNone) co_return {};
  if (code == ErrorCode::kNonEmptyGroup) {
    co_return fail(code, named(group) + " has members: stop them first");
  }
  co_return std::unexpected(internal::refusal(named(group), code, answer.results[0].error_message));
}

rt::Task<ClientResult<void>> GroupAdmin::remove_offsets(
    base::GroupId group, std::vector<base::TopicPartition> partitions) {
  using Topic = wire::OffsetDeleteRequest::OffsetDeleteRequestTopic;
  wire::OffsetDeleteRequest request;
  request.group_id = group;
  request.topics = by_topic<Topic>(partitions, [](auto& topics, const base::TopicPartition& each) {
    topics[each.topic].partitions.push_back({.partition_index = each.partition});
  });
  const auto answer = CO_TRY(co_await ask<wire::OffsetDeleteResponse>(group, std::move(request)));
  if (answer.error_code == ErrorCode::kNonEmptyGroup) {
    co_return fail(answer.error_code, named(group) + " has members: stop them first");
  }
  if (answer.error_code != ErrorCode::kNone) {
    co_return std::unexpected(internal::refusal(named(group), answer.error_code));
  }
  const auto done = each_partition(answer);
  if (!done && done.error().code == ErrorCode::kGroupSubscribedToTopic) {
    co_return fail(done.error().code,
                   named(group) + " has members that read the topic: stop them first");
  }
  co_return done;
}

}  // namespace moldau::client
