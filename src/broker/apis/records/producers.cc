// InitProducerId for idempotent producers, and DescribeProducers.
#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "apis/handlers.h"
#include "apis/on_partition.h"
#include "apis/response_sizes.h"
#include "apis/transactions/transactions.h"
#include "controller/topic_name.h"
#include "replication/topic_lookup.h"

namespace moldau::broker {
namespace {

using NextId = std::expected<base::ProducerId, wire::ErrorCode>;

rt::Task<NextId> next_producer_id(BrokerServices& broker) {
  co_return co_await broker.producer_ids().next();
}

using Described = wire::DescribeProducersResponse::PartitionResponse;

rt::Task<Described> describe_here(ApiContext& shard, base::TopicIdPartition id, bool leader_only) {
  Described described;
  described.partition_index = id.partition;
  auto ready = co_await prepared_partition(shard, id, base::kNoLeaderEpoch, leader_only);
  if (!ready) {
    described.error_code = ready.error();
    co_return described;
  }
  for (const auto& [producer_id, entry] : (*ready)->log()->producers().producers()) {
    auto& state = described.active_producers.emplace_back();
    state.producer_id = producer_id;
    state.producer_epoch = entry.epoch.value();
    state.last_sequence = entry.last_sequence();
    state.last_timestamp = entry.last_timestamp;
    state.coordinator_epoch = std::max(entry.coordinator_epoch, -1);
    state.current_txn_start_offset = entry.current_txn_first_offset.value_or(base::kNoOffset);
  }
  co_return described;
}

}  // namespace

rt::Task<wire::InitProducerIdResponse> handle_init_producer_id(
    ApiContext& shard, RequestContext context, wire::InitProducerIdRequest request) {
  wire::InitProducerIdResponse response;
  response.producer_epoch = base::kNoProducerEpoch;
  if (request.transactional_id) {
    base::TransactionalId id = std::move(*request.transactional_id);
    co_return co_await init_transactional_producer(&shard, std::move(context), std::move(id),
                                                   std::move(request));
  }
  const bool allowed =
      shard.authorizer().allows(context, Operation::kIdempotentWrite, ResourceType::kCluster,
                                kClusterResource) ||
      shard.authorizer().authorize_any(context, Operation::kWrite, ResourceType::kTopic);
  if (!allowed) {
    response.error_code = wire::ErrorCode::kClusterAuthorizationFailed;
    co_return response;
  }
  if ((request.producer_id == base::kNoProducerId) !=
      (request.producer_epoch == base::kNoProducerEpoch)) {
    response.error_code = wire::ErrorCode::kInvalidRequest;
    co_return response;
  }
  const NextId id =
      co_await rt::call(shard.loop(), shard.broker().loop0(), next_producer_id(shard.broker()));
  if (!id) {
    response.error_code = id.error();
    co_return response;
  }
  response.producer_id = *id;
  response.producer_epoch = base::ProducerEpoch(0);
  co_return response;
}

rt::Task<wire::DescribeProducersResponse> handle_describe_producers(
    ApiContext& shard, RequestContext context, wire::DescribeProducersRequest request) {
  wire::DescribeProducersResponse response;
  const ImagePtr image = shard.image();
  std::set<base::TopicIdPartition> seen;
  std::size_t repeated_bytes = 0;
  for (const auto& topic : request.topics) {
    auto& answered = response.topics.emplace_back();
    answered.name = topic.name;
    const FoundTopic found = find_topic(*image, topic.name, {}, false);
    const bool allowed = shard.authorizer().authorize(context, Operation::kRead,
                                                      ResourceType::kTopic, topic.name.view());
    const std::optional<std::string> problem = controller::topic_name_problem(topic.name.view());
    for (const base::PartitionIndex index : topic.partition_indexes) {
      auto& described = answered.partitions.emplace_back();
      described.partition_index = index;
      const auto located = locate(shard, found.topic, found.error, index);
      if (problem) {
        described.error_code = wire::ErrorCode::kInvalidTopicException;
        // The message repeats the name, which may be long.
        repeated_bytes += problem->size();
        if (repeated_bytes <= repeated_bytes_max(shard)) described.error_message = problem;
      } else if (!allowed) {
        described.error_code = wire::ErrorCode::kTopicAuthorizationFailed;
      } else if (!located) {
        described.error_code = located.error();
        if (found.topic == nullptr) {
          described.error_message = "This server does not host this topic-partition.";
        }
      } else if (repeated_bytes > repeated_bytes_max(shard) && seen.contains(located->id)) {
        described.error_code = wire::ErrorCode::kInvalidRequest;
        described.error_message = "The request names this partition too often.";
      } else {
        // Behind one address no client has chosen this broker.
        const bool leader_only = context.listener->routed;
        described = co_await rt::call(shard.loop(), located->shard->loop(),
                                      describe_here(*located->shard, located->id, leader_only));
        if (seen.insert(located->id).second) continue;
        repeated_bytes += described.active_producers.size() * sizeof(described.active_producers[0]);
      }
    }
  }
  co_return response;
}

}  // namespace moldau::broker
