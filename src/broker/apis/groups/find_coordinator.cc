// FindCoordinator: the leader of the partition that keeps a group, a transactional id or the state
// of a share partition. The first client to ask for one makes the topic. Order of checks as in
// KafkaApis.scala (4.4).
#include <algorithm>
#include <string>
#include <utility>

#include "apis/ask_coordinator.h"
#include "apis/broker_services.h"
#include "apis/coordinator_topic.h"
#include "apis/handlers.h"
#include "coord/group_partition.h"
#include "coord/share_state.h"
#include "replication/topic_lookup.h"

namespace moldau::broker {
namespace {

using wire::ErrorCode;
using Coordinator = wire::FindCoordinatorResponse::Coordinator;

// The frozen numbers of key types.
constexpr std::int8_t kGroupType = 0;
constexpr std::int8_t kTransactionType = 1;
constexpr std::int8_t kShareType = 2;

// A request asks for several keys from here on.
constexpr std::int16_t kManyKeysVersion = 4;
constexpr std::int16_t kShareTypeVersion = 6;

Coordinator refuse(std::string key, ErrorCode error, std::string message = {}) {
  Coordinator refused;
  refused.key = std::move(key);
  refused.node_id = base::kNoBroker;
  refused.port = -1;
  refused.error_code = error;
  refused.error_message = message.empty() ? std::string(name(error)) : std::move(message);
  return refused;
}

// Types that are not served get an error that clients do not ask again after.
Coordinator refuse_type(std::string key, std::int8_t type) {
  return refuse(std::move(key), ErrorCode::kInvalidRequest,
                "This broker serves no coordinators of type " + std::to_string(type) + ".");
}

// All kinds of keys have one hash.
Coordinator find(ApiContext& shard, const RequestContext& context, std::string_view topic_name,
                 std::string key) {
  const ImagePtr image = shard.image();
  const metadata::Topic* topic = image->topic(topic_name);
  if (topic == nullptr) return refuse(std::move(key), ErrorCode::kCoordinatorNotAvailable);
  const auto partitions = static_cast<std::int32_t>(topic->partitions.size());
  const base::PartitionIndex index = coord::partition_of_group(base::GroupId(key), partitions);
  const metadata::Partition* partition = topic->partitions.find(index);
  if (partition == nullptr) return refuse(std::move(key), ErrorCode::kCoordinatorNotAvailable);
  const base::BrokerId leader = shard.newer_leaders().leader_of(
      {.topic_id = topic->id, .partition = index}, partition->leader);
  const metadata::BrokerRegistration* broker = image->broker(leader);
  const metadata::Endpoint* endpoint =
      broker == nullptr || broker->fenced ? nullptr : broker->endpoint(context.listener->name);
  if (endpoint == nullptr) return refuse(std::move(key), ErrorCode::kCoordinatorNotAvailable);
  Coordinator found;
  found.key = std::move(key);
  found.node_id = leader;
  found.host = endpoint->host;
  found.port = endpoint->port;
  return found;
}

// Only brokers ask for these.
rt::Task<wire::FindCoordinatorResponse> find_share_coordinators(ApiContext* shard,
                                                                RequestContext context,
                                                                std::vector<std::string> keys) {
  const bool allowed = shard->authorizer().authorize(context, Operation::kClusterAction,
                                                     ResourceType::kCluster, kClusterResource);
  const auto is_valid = [](const auto& key) { return !coord::canonical_share_key(key).empty(); };
  if (allowed && shard->image()->topic(kShareStateTopic) == nullptr &&
      std::ranges::any_of(keys, is_valid)) {
    BrokerServices& broker = shard->broker();
    co_await rt::call(shard->loop(), broker.loop0(), broker.share_state_topic().create());
  }
  wire::FindCoordinatorResponse response;
  for (std::string& key : keys) {
    Coordinator& told = response.coordinators.emplace_back();
    if (!allowed) {
      told = refuse({}, ErrorCode::kClusterAuthorizationFailed);
    } else if (!is_valid(key)) {
      told = refuse({}, ErrorCode::kInvalidRequest, "The key is not GROUP:TOPIC-ID:PARTITION.");
    } else {
      told = find(*shard, context, kShareStateTopic, coord::canonical_share_key(key));
    }
    told.key = std::move(key);
  }
  co_return response;
}

}  // namespace

rt::Task<wire::FindCoordinatorResponse> handle_find_coordinator(
    ApiContext& shard, RequestContext context, wire::FindCoordinatorRequest request) {
  if (request.key_type == kShareType && context.api_version >= kShareTypeVersion) {
    co_return co_await find_share_coordinators(&shard, std::move(context),
                                               std::move(request.coordinator_keys));
  }
  const bool many = context.api_version >= kManyKeysVersion;
  if (!many) request.coordinator_keys = {std::move(request.key)};
  const bool of_groups = request.key_type == kGroupType;
  const bool served = of_groups || request.key_type == kTransactionType;
  const std::string_view topic = of_groups ? kOffsetsTopic : kTransactionsTopic;
  const ResourceType type = of_groups ? ResourceType::kGroup : ResourceType::kTransactionalId;
  const auto wants = [&](const std::string& key) {
    return shard.authorizer().allows(context, Operation::kDescribe, type, key);
  };
  if (served && shard.image()->topic(topic) == nullptr &&
      std::ranges::any_of(request.coordinator_keys, wants)) {
    BrokerServices& broker = shard.broker();
    CoordinatorTopic& missing = of_groups ? broker.offsets_topic() : broker.transactions_topic();
    co_await rt::call(shard.loop(), broker.loop0(), missing.create());
  }
  const ErrorCode forbidden = of_groups ? ErrorCode::kGroupAuthorizationFailed
                                        : ErrorCode::kTransactionalIdAuthorizationFailed;
  wire::FindCoordinatorResponse response;
  for (std::string& key : request.coordinator_keys) {
    if (!served) {
      response.coordinators.push_back(refuse_type(std::move(key), request.key_type));
    } else if (!shard.authorizer().authorize(context, Operation::kDescribe, type, key)) {
      response.coordinators.push_back(refuse(std::move(key), forbidden));
    } else {
      response.coordinators.push_back(find(shard, context, topic, std::move(key)));
    }
  }
  if (many) co_return response;
  const Coordinator only = std::move(response.coordinators.front());
  response.coordinators.clear();
  response.error_code = only.error_code;
  // Kafka names the absence of an error too.
  response.error_message = only.error_code == ErrorCode::kNone ? std::string(name(ErrorCode::kNone))
                                                               : only.error_message;
  response.node_id = only.node_id;
  response.host = only.host;
  response.port = only.port;
  co_return response;
}

}  // namespace moldau::broker
