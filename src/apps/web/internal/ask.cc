// Requests to one broker, to leaders, and to all brokers at once.
#include "web/internal/ask.h"

#include <algorithm>
#include <cmath>

#include "client/list_offsets.h"
#include "wire/describe_cluster_request.h"
#include "wire/describe_cluster_response.h"
#include "wire/describe_log_dirs_request.h"
#include "wire/list_groups_request.h"
#include "wire/metadata_request.h"

namespace moldau::web {
namespace {

template <class Response, class Request>
rt::Task<ByBroker<Response>> ask_each_broker(Call* call, Request request, NotSeen* not_seen) {
  client::Cluster* cluster = call->cluster;
  ByBroker<Response> responses;
  const auto known = co_await cluster->refresh(std::nullopt, cluster->default_deadline());
  if (!known) {
    not_seen->push_back(known.error().message);
    co_return responses;
  }
  rt::CallAll<client::ClientResult<Response>> calls(call->loop());
  for (const auto& broker : known->brokers) {
    calls.add(call->loop(), cluster->call_broker<Response>(broker.node_id, request));
  }
  auto results = co_await calls;
  for (std::size_t i = 0; i < results.size(); ++i) {
    const base::BrokerId id = known->brokers[i].node_id;
    if (results[i] && results[i]->error_code == wire::ErrorCode::kNone) {
      responses[id] = std::move(*results[i]);
      continue;
    }
    not_seen->push_back(
        "broker " + std::to_string(id.value()) + ": " +
        (results[i] ? wire::to_string(results[i]->error_code) : results[i].error().message));
  }
  co_return responses;
}

}  // namespace

rt::Task<Refusable<Rights>> cluster_rights(Call* call) {
  wire::DescribeClusterRequest request;
  request.include_cluster_authorized_operations = true;
  const auto response =
      CO_TRY(refusable(co_await call->cluster->call_any<wire::DescribeClusterResponse>(
          std::move(request), call->cluster->default_deadline())));
  co_return Rights{response.cluster_authorized_operations};
}

rt::Task<Refusable<TopicMetadata>> ask_topic(Call* call, std::string name) {
  client::Cluster* cluster = call->cluster;
  // A request to a leader needs the list of brokers.
  CO_TRY(refusable(co_await cluster->refresh(std::nullopt, cluster->default_deadline())));
  wire::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  request.include_topic_authorized_operations = true;
  client::ask_for_adding_replicas(request.unknown_tags);
  request.topics.emplace().push_back({.name = base::TopicName(name)});
  auto response = CO_TRY(refusable(co_await cluster->call_any<wire::MetadataResponse>(
      std::move(request), cluster->default_deadline())));
  wire::ErrorCode code = response.topics.empty() ? wire::ErrorCode::kUnknownTopicOrPartition
                                                 : response.topics[0].error_code;
  if (code == wire::ErrorCode::kInvalidTopicException) {
    code = wire::ErrorCode::kUnknownTopicOrPartition;
  }
  if (code != wire::ErrorCode::kNone) co_return refusal("the topic " + name, code);
  std::ranges::sort(response.topics[0].partitions, {},
                    &wire::MetadataResponseMetadataResponsePartition::partition_index);
  co_return std::move(response.topics[0]);
}

rt::Task<PartitionOffsets> ask_offsets(Call* call, const TopicMetadata* topic, base::Timestamp time,
                                       bool committed) {
  const base::TopicName name = topic->name.value_or(base::TopicName());
  client::QueriesByLeader queries;
  std::size_t count = 0;
  for (const auto& partition : topic->partitions) {
    count = std::max(count, static_cast<std::size_t>(partition.partition_index.value()) + 1);
    if (partition.leader_id == base::kNoBroker) continue;
    queries[partition.leader_id].push_back(
        {.partition = {name, partition.partition_index}, .timestamp = time});
  }
  const auto listed = co_await client::list_offsets(call->cluster, std::move(queries), committed);
  PartitionOffsets offsets(count);
  for (const auto& [id, found] : listed) {
    const auto index = static_cast<std::size_t>(id.partition.value());
    if (index < count && found) offsets[index] = found->offset;
  }
  co_return offsets;
}

rt::Task<ByBroker<wire::DescribeLogDirsResponse>> ask_log_dirs(Call* call, WantedLogs logs,
                                                               broker::ActivityWish wish,
                                                               NotSeen* not_seen) {
  wire::DescribeLogDirsRequest request{.topics = std::nullopt};
  if (!logs.all) {
    auto& topics = request.topics.emplace();
    for (auto& [topic, partitions] : logs.some) {
      topics.push_back({.topic = topic, .partitions = std::move(partitions)});
    }
  }
  request.unknown_tags.push_back(wish.to_tag());
  co_return co_await ask_each_broker<wire::DescribeLogDirsResponse>(call, std::move(request),
                                                                    not_seen);
}

rt::Task<ByBroker<wire::ListGroupsResponse>> ask_groups(Call* call, broker::ActivityWish wish,
                                                        NotSeen* not_seen) {
  wire::ListGroupsRequest request;
  // For one group only the lag is wanted, and no group is listed in this state.
  if (wish.group) request.states_filter.emplace_back("Dead");
  request.unknown_tags.push_back(wish.to_tag());
  co_return co_await ask_each_broker<wire::ListGroupsResponse>(call, std::move(request), not_seen);
}

void Rates::add(const broker::Flow& flow) {
  if (flow.millis <= 0) return;
  const double seconds = static_cast<double>(flow.millis) / 1000;
  bytes_in += static_cast<double>(flow.bytes_in) / seconds;
  bytes_out += static_cast<double>(flow.bytes_out) / seconds;
  records_in += static_cast<double>(flow.records_in) / seconds;
}

// Rounded up, so that a trickle is not taken for silence.
void Rates::write_to(json::object& document, bool known) const {
  const auto whole = [known](double rate) {
    return if_known(known ? static_cast<std::int64_t>(std::ceil(rate)) : -1);
  };
  document["bytes_in"] = whole(bytes_in);
  document["bytes_out"] = whole(bytes_out);
  document["records_in"] = whole(records_in);
}

}  // namespace moldau::web
