// FindCoordinator: the leader of the partition that keeps a group. The first client to ask for one
// makes the topic. Order of checks as in KafkaApis.scala (4.4).
#include <algorithm>
#include <string>
#include <utility>

#include "apis/ask_coordinator.h"
#include "apis/broker_services.h"
#include "apis/handlers.h"
#include "apis/no_transactions.h"
#include "apis/offsets_topic.h"
#include "coord/group_partition.h"
#include "replication/topic_lookup.h"

namespace moldau::broker {
namespace {

using wire::ErrorCode;
using Coordinator = wire::FindCoordinatorResponse::Coordinator;

// The frozen numbers of key types.
constexpr std::int8_t kGroupType = 0;
constexpr std::int8_t kTransactionType = 1;

// A request asks for several keys from here on.
constexpr std::int16_t kManyKeysVersion = 4;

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
                type == kTransactionType
                    ? "This broker does not serve transactions."
                    : "This broker serves no coordinators of type " + std::to_string(type) + ".");
}

Coordinator find(const ApiContext& shard, const RequestContext& context, std::string key) {
  const ImagePtr image = shard.image();
  const metadata::Topic* topic = image->topic(kOffsetsTopic);
  if (topic == nullptr) return refuse(std::move(key), ErrorCode::kCoordinatorNotAvailable);
  const auto partitions = static_cast<std::int32_t>(topic->partitions.size());
  const metadata::Partition* partition =
      topic->partitions.find(coord::partition_of_group(base::GroupId(key), partitions));
  const metadata::BrokerRegistration* broker =
      partition == nullptr ? nullptr : image->broker(partition->leader);
  const metadata::Endpoint* endpoint =
      broker == nullptr || broker->fenced ? nullptr : broker->endpoint(context.listener->name);
  if (endpoint == nullptr) return refuse(std::move(key), ErrorCode::kCoordinatorNotAvailable);
  Coordinator found;
  found.key = std::move(key);
  found.node_id = partition->leader;
  found.host = endpoint->host;
  found.port = endpoint->port;
  return found;
}

}  // namespace

rt::Task<wire::FindCoordinatorResponse> handle_find_coordinator(
    ApiContext& shard, RequestContext context, wire::FindCoordinatorRequest request) {
  const bool many = context.api_version >= kManyKeysVersion;
  if (!many) request.coordinator_keys = {std::move(request.key)};
  const auto allowed = [&](const std::string& key) {
    return may(shard, context, Operation::kDescribe, base::GroupId(key));
  };
  const bool wanted =
      request.key_type == kGroupType && std::ranges::any_of(request.coordinator_keys, allowed);
  if (wanted && shard.image()->topic(kOffsetsTopic) == nullptr) {
    co_await rt::call(shard.loop(), shard.broker().loop0(),
                      shard.broker().offsets_topic().create());
  }
  // Once a request: the lines about what clients do wrong are few.
  if (request.key_type == kTransactionType && !request.coordinator_keys.empty()) {
    tell_no_transactions(shard, context, request.coordinator_keys.front());
  }
  wire::FindCoordinatorResponse response;
  for (std::string& key : request.coordinator_keys) {
    if (request.key_type != kGroupType) {
      response.coordinators.push_back(refuse_type(std::move(key), request.key_type));
    } else if (!allowed(key)) {
      response.coordinators.push_back(refuse(std::move(key), ErrorCode::kGroupAuthorizationFailed));
    } else {
      response.coordinators.push_back(find(shard, context, std::move(key)));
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
