// Metadata, DescribeTopicPartitions and DescribeCluster: the image as clients see it. A topic that
// is asked for and does not exist is created when both the client and the node allow it.
#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "apis/api_context.h"
#include "apis/auto_create.h"
#include "apis/broker_services.h"
#include "apis/handlers.h"
#include "apis/security/allowed_operations.h"
#include "config/residency.h"
#include "controller/topic_name.h"
#include "membership/metadata_publisher.h"
#include "metadata/rack_rules.h"
#include "metadata/rack_tags.h"
#include "metadata/replica_status.h"
#include "metadata/reserved_topics.h"
#include "metadata/set_aside.h"
#include "replication/topic_lookup.h"
#include "replication/uncounted_replicas.h"
#include "rt/call.h"
#include "wire/balancing_tags.h"
#include "wire/hidden_topics.h"

namespace moldau::broker {
namespace {

// The listener's absence became an error of its own in this version.
constexpr std::int16_t kListenerNotFoundVersion = 6;
// In these versions a topic has a place for its id and can only be asked for by name.
constexpr std::int16_t kNamesOnlyUntil = 11;

std::int32_t cluster_operations(const ApiContext& shard, const RequestContext& context) {
  const bool describes = shard.authorizer().allows(context, Operation::kDescribe,
                                                   ResourceType::kCluster, kClusterResource);
  return describes ? allowed_operations(shard, context, ResourceType::kCluster, kClusterResource,
                                        kClusterOperations)
                   : 0;
}

bool is_online(const metadata::Image& image, base::BrokerId id) {
  const metadata::BrokerRegistration* broker = image.broker(id);
  return broker != nullptr && !broker->fenced;
}

std::vector<base::BrokerId> offline_replicas(const metadata::Image& image,
                                             const metadata::Partition& partition) {
  std::vector<base::BrokerId> offline;
  for (const base::BrokerId id : partition.replicas) {
    const metadata::BrokerRegistration* broker = image.broker(id);
    const bool online =
        broker != nullptr && !broker->fenced && !metadata::is_offline(*broker, partition);
    if (!online) offline.push_back(id);
  }
  return offline;
}

// Whether a client can reach the broker through the listener it came on.
const metadata::Endpoint* reachable(const metadata::Image& image, base::BrokerId id,
                                    const std::string& listener) {
  const metadata::BrokerRegistration* broker = image.broker(id);
  if (broker == nullptr || broker->fenced) return nullptr;
  return broker->endpoint(listener);
}

template <class PartitionEntry>
void describe(const metadata::Image& image, const std::string& listener, base::PartitionIndex index,
              const metadata::Partition& partition, PartitionEntry& entry) {
  entry.partition_index = index;
  entry.leader_id = partition.leader;
  entry.leader_epoch = partition.leader_epoch;
  entry.replica_nodes = partition.replicas.to_vector();
  entry.isr_nodes = partition.isr.to_vector();
  entry.offline_replicas = offline_replicas(image, partition);
  entry.error_code = wire::ErrorCode::kNone;
  if (!partition.has_leader() || !is_online(image, partition.leader)) {
    entry.leader_id = base::kNoBroker;
    entry.error_code = wire::ErrorCode::kLeaderNotAvailable;
  } else if (reachable(image, partition.leader, listener) == nullptr) {
    entry.leader_id = base::kNoBroker;
    entry.error_code = wire::ErrorCode::kListenerNotFound;
  }
}

// With a member in the ELR, the leader counts the replicas that are being added.
void tell_adding(const metadata::Partition& partition,
                 wire::MetadataResponse::MetadataResponsePartition& entry) {
  if (partition.adding_replicas.empty() || !partition.eligible_leader_replicas.empty()) return;
  entry.unknown_tags.push_back(
      wire::adding_replicas_body_tag({.replicas = partition.adding_replicas.to_vector()}));
}

// Clients of version 0 look every replica up in the list of brokers.
void leave_out_unreachable(const metadata::Image& image, const std::string& listener,
                           wire::MetadataResponse::MetadataResponsePartition& entry) {
  const auto away = [&](base::BrokerId id) { return reachable(image, id, listener) == nullptr; };
  const auto gone = std::erase_if(entry.replica_nodes, away) + std::erase_if(entry.isr_nodes, away);
  if (gone > 0 && entry.error_code == wire::ErrorCode::kNone) {
    entry.error_code = wire::ErrorCode::kReplicaNotAvailable;
  }
}

// These clients, of every release, subscribe to no pattern.
bool is_own_tool(std::string_view client_id) {
  return client_id == "moldau-cli" || client_id == "moldau-console" || client_id == "moldau-http" ||
         config::LinkCaller::of(client_id);
}

class MetadataAnswer {
 public:
  MetadataAnswer(ApiContext& shard, const RequestContext& context,
                 const wire::MetadataRequest& request, ImagePtr image)
      : shard_(shard), context_(context), request_(request), image_(std::move(image)) {}

  wire::MetadataResponse all_topics() {
    for (const auto& [name, id] : image_->topic_names()) {
      const std::size_t listed = response_.topics.size();
      // Consumers hold their patterns against this list.
      const bool hidden =
          !metadata::set_aside_from(*image_, name).empty() && !is_own_tool(context_.client_id);
      if (hidden && !context_.client_id.starts_with("adminclient-")) continue;
      add(*image_->topic(id));
      // Of the users of Java's admin client, Kafka's tools list internal topics, and the patterns
      // of Spark and Flink leave them out.
      if (hidden && response_.topics.size() > listed) response_.topics.back().is_internal = true;
    }
    return finish();
  }

  // Names that do not exist are left in `missing`.
  wire::MetadataResponse asked_topics(std::set<base::TopicName>& missing) {
    // One answer for each: copies of an id or a name would make a small request a huge answer.
    std::set<base::TopicName> seen;
    std::set<base::TopicId> seen_ids;
    // As in Kafka, one id makes it a request by ids.
    const bool by_id = std::ranges::any_of(
        *request_.topics, [](const auto& asked) { return !asked.topic_id.is_zero(); });
    for (const auto& asked : *request_.topics) {
      if (by_id && asked.topic_id.is_zero()) continue;
      if (by_id && !seen_ids.insert(asked.topic_id).second) continue;
      if (!by_id && (!asked.name || !seen.insert(*asked.name).second)) continue;
      const metadata::Topic* topic =
          by_id ? image_->topic(asked.topic_id) : image_->topic(asked.name->view());
      if (topic != nullptr) {
        add(*topic, by_id);
      } else if (by_id) {
        auto& entry = response_.topics.emplace_back();
        entry.error_code = wire::ErrorCode::kUnknownTopicId;
        entry.topic_id = asked.topic_id;
        entry.name = std::nullopt;
      } else {
        add_missing(*asked.name, missing);
      }
    }
    return finish();
  }

 private:
  [[nodiscard]] bool may(Operation operation, std::string_view topic) const {
    return shard_.authorizer().authorize(context_, operation, ResourceType::kTopic, topic);
  }

  void add_missing(const base::TopicName& name, std::set<base::TopicName>& missing) {
    auto& entry = response_.topics.emplace_back();
    entry.name = name;
    if (!may(Operation::kDescribe, name.view())) {
      entry.error_code = wire::ErrorCode::kTopicAuthorizationFailed;
      return;
    }
    entry.is_internal = metadata::is_clusters_own(name.view());
    set_operations(entry, name.view());
    if (controller::topic_name_problem(name.view())) {
      entry.error_code = wire::ErrorCode::kInvalidTopicException;
      return;
    }
    entry.error_code = wire::ErrorCode::kUnknownTopicOrPartition;
    missing.insert(name);
  }

  void add(const metadata::Topic& topic, bool by_id = false) {
    if (!request_.topics) {  // A list of all shows what may be seen.
      if (!shard_.authorizer().allows(context_, Operation::kDescribe, ResourceType::kTopic,
                                      topic.name.view())) {
        return;
      }
    } else if (!may(Operation::kDescribe, topic.name.view())) {
      auto& entry = response_.topics.emplace_back();
      // The client gets back what it has sent: neither the name of an id nor the id of a name.
      entry.name = by_id ? std::nullopt : std::optional(topic.name);
      entry.topic_id = by_id ? topic.id : base::TopicId();
      entry.error_code = wire::ErrorCode::kTopicAuthorizationFailed;
      return;
    }
    auto& entry = response_.topics.emplace_back();
    entry.name = topic.name;
    entry.topic_id = topic.id;
    entry.is_internal = metadata::is_clusters_own(topic.name.view());
    entry.partitions.reserve(topic.partitions.size());
    const bool tells_adding = wire::has_tag(request_.unknown_tags, wire::kAddingReplicasTag);
    for (const auto& [index, partition] : topic.partitions) {
      auto& described = entry.partitions.emplace_back();
      describe(*image_, context_.listener->name, index, partition, described);
      if (tells_adding) tell_adding(partition, described);
      if (described.error_code == wire::ErrorCode::kListenerNotFound &&
          context_.api_version < kListenerNotFoundVersion) {
        described.error_code = wire::ErrorCode::kLeaderNotAvailable;
      }
      if (context_.api_version == 0) {
        leave_out_unreachable(*image_, context_.listener->name, described);
      }
    }
    set_operations(entry, topic.name.view());
  }

  // Also of a topic that does not exist.
  void set_operations(wire::MetadataResponse::MetadataResponseTopic& entry,
                      std::string_view name) const {
    if (!request_.include_topic_authorized_operations) return;
    entry.topic_authorized_operations =
        allowed_operations(shard_, context_, ResourceType::kTopic, name, kTopicOperations);
  }

  wire::MetadataResponse finish() {
    const base::Instant now = shard_.loop().now();
    shard_.lately_fenced().look(*image_, now);
    for (const auto& [id, broker] : image_->brokers()) {
      const bool listed = !broker.fenced || (context_.drops_unlisted_brokers &&
                                             shard_.lately_fenced().is_listed(id, now));
      const metadata::Endpoint* endpoint =
          listed ? broker.endpoint(context_.listener->name) : nullptr;
      if (endpoint == nullptr) continue;
      auto& entry = response_.brokers.emplace_back();
      entry.node_id = id;
      entry.host = endpoint->host;
      entry.port = endpoint->port;
      entry.rack = broker.rack;
      // Clients send admin requests to any broker, which forwards them: name one that lives.
      if (response_.controller_id == base::kNoBroker && !broker.fenced)
        response_.controller_id = id;
    }
    response_.cluster_id = shard_.broker().cluster_id();
    if (request_.include_cluster_authorized_operations) {
      response_.cluster_authorized_operations = cluster_operations(shard_, context_);
    }
    shard_.newer_leaders().correct(response_);
    return std::move(response_);
  }

  ApiContext& shard_;
  const RequestContext& context_;
  const wire::MetadataRequest& request_;
  ImagePtr image_;
  wire::MetadataResponse response_;
};

// Version 0 had no way to ask for nothing: an empty list means all.
bool wants_all(const wire::MetadataRequest& request, std::int16_t version) {
  return !request.topics || (version == 0 && request.topics->empty());
}

bool is_valid(const wire::MetadataRequest& request, std::int16_t version) {
  if (version > kNamesOnlyUntil) return true;
  return std::ranges::all_of(*request.topics, [](const auto& topic) {
    return topic.name.has_value() && topic.topic_id.is_zero();
  });
}

wire::MetadataResponse refuse_topics(const wire::MetadataRequest& request) {
  wire::MetadataResponse response;
  for (const auto& asked : *request.topics) {
    auto& entry = response.topics.emplace_back();
    entry.error_code = wire::ErrorCode::kInvalidRequest;
    entry.name = asked.name.value_or(base::TopicName());
    entry.topic_id = asked.topic_id;
  }
  return response;
}

// Which of the missing topics come into being by being asked for. Internal topics need their own
// settings: the caller creates those of the coordinators.
std::set<base::TopicName> creatable(const ApiContext& shard, const RequestContext& context,
                                    const std::set<base::TopicName>& missing,
                                    std::map<base::TopicName, wire::ErrorCode>& failed) {
  std::set<base::TopicName> names;
  const Authorizer& authorizer = shard.authorizer();
  const bool may_create_all =
      authorizer.allows(context, Operation::kCreate, ResourceType::kCluster, kClusterResource);
  for (const base::TopicName& name : missing) {
    const bool may_create =
        may_create_all ||
        authorizer.authorize(context, Operation::kCreate, ResourceType::kTopic, name.view());
    if (!may_create) {
      failed.emplace(name, wire::ErrorCode::kTopicAuthorizationFailed);
    } else if (metadata::is_clusters_own(name.view())) {
      failed.emplace(name, wire::ErrorCode::kUnknownTopicOrPartition);
    } else {
      names.insert(name);
    }
  }
  return names;
}

// Runs on loop 0, which has the topics' settings.
rt::Task<> replace_ids_by_min_isrs(BrokerServices* broker, wire::MetadataResponse* response) {
  const ImagePtr image = broker->publisher().image();
  for (auto& entry : response->topics) {
    const metadata::Topic* topic = image->topic(std::exchange(entry.topic_id, {}));
    if (topic == nullptr) continue;
    const metadata::Minimum minimum =
        metadata::minimum_of(*image, topic->name.view(), *broker->publisher().topic_config(*topic));
    entry.unknown_tags.push_back(wire::hidden_min_isr_tag(
        static_cast<std::uint32_t>(metadata::shown_min_isr(minimum, *topic))));
    if (minimum.has_rack_rule())
      entry.unknown_tags.push_back(metadata::hidden_rack_rule_tag(minimum));
  }
  co_return;
}

// Describe on the cluster reveals each replica's broker through DescribeLogDirs anyway. Other
// principals get only the partitions that keep the cluster from being healthy.
rt::Task<wire::MetadataResponse> describe_hidden_topics(ApiContext* shard, RequestContext context) {
  const auto describes = [&](ResourceType type, std::string_view name) {
    return shard->authorizer().allows(context, Operation::kDescribe, type, name);
  };
  const bool all_partitions = describes(ResourceType::kCluster, kClusterResource);
  const ImagePtr image = shard->image();
  wire::MetadataResponse response;
  for (const auto& [name, id] : image->topic_names()) {
    if (describes(ResourceType::kTopic, name)) continue;
    wire::MetadataResponse::MetadataResponseTopic entry;
    entry.name.emplace();
    entry.topic_id = id;
    entry.is_internal = metadata::is_clusters_own(name);
    for (const auto& [index, partition] : image->topic(id)->partitions) {
      const bool whole =
          partition.has_leader() &&
          (partition.isr.size() >= partition.replicas.size() || uncounted_replicas(partition) > 0);
      if (whole && !all_partitions) continue;
      describe(*image, context.listener->name, index, partition, entry.partitions.emplace_back());
      tell_adding(partition, entry.partitions.back());
    }
    if (!entry.partitions.empty()) response.topics.push_back(std::move(entry));
  }
  co_await rt::call(shard->loop(), shard->broker().loop0(),
                    replace_ids_by_min_isrs(&shard->broker(), &response));
  co_return response;
}

}  // namespace

rt::Task<wire::MetadataResponse> handle_metadata(ApiContext& shard, RequestContext context,
                                                 wire::MetadataRequest request) {
  if (wire::asks_for_hidden_topics(request.unknown_tags)) {
    co_return co_await describe_hidden_topics(&shard, std::move(context));
  }
  MetadataAnswer now(shard, context, request, shard.image());
  if (wants_all(request, context.api_version)) {
    request.topics.reset();
    co_return now.all_topics();
  }
  if (!is_valid(request, context.api_version)) co_return refuse_topics(request);
  std::set<base::TopicName> missing;
  wire::MetadataResponse response = now.asked_topics(missing);
  const bool create = !missing.empty() && request.allow_auto_topic_creation &&
                      shard.broker().config().topics.auto_create;
  if (!create) co_return response;
  std::map<base::TopicName, wire::ErrorCode> failed;
  auto names = creatable(shard, context, missing, failed);
  const auto wanted = [&](std::string_view name) {
    const auto found = failed.find(base::TopicName(std::string(name)));
    return found != failed.end() && found->second == wire::ErrorCode::kUnknownTopicOrPartition;
  };
  BrokerServices& broker = shard.broker();
  if (wanted(kOffsetsTopic)) {
    co_await rt::call(shard.loop(), broker.loop0(), broker.offsets_topic().create());
  }
  if (wanted(kTransactionsTopic)) {
    co_await rt::call(shard.loop(), broker.loop0(), broker.transactions_topic().create());
  }
  if (wanted(kShareStateTopic)) {
    co_await rt::call(shard.loop(), broker.loop0(), broker.share_state_topic().create());
  }
  co_await broker.remove_awaited_topics(&shard, &names);
  if (!names.empty()) failed.merge(co_await auto_create_topics(shard, context, std::move(names)));
  // One that was created stays unknown in this answer, as Kafka has it: who deletes a topic and
  // looks whether it is gone must not find its successor. The client asks again and finds it.
  for (auto& topic : response.topics) {
    const auto found = topic.name ? failed.find(*topic.name) : failed.end();
    if (found != failed.end()) topic.error_code = found->second;
  }
  co_return response;
}

namespace {

using DescribedTopic = wire::DescribeTopicPartitionsResponse::DescribeTopicPartitionsResponseTopic;

// The topics to describe, in order, from the cursor on.
std::vector<base::TopicName> topics_from_cursor(
    const ApiContext& shard, const RequestContext& context, const metadata::Image& image,
    const wire::DescribeTopicPartitionsRequest& request) {
  std::set<base::TopicName> names;
  if (request.topics.empty()) {
    for (const auto& [name, id] : image.topic_names()) {
      if (shard.authorizer().allows(context, Operation::kDescribe, ResourceType::kTopic, name)) {
        names.emplace(name);
      }
    }
  }
  for (const auto& topic : request.topics) names.insert(topic.name);
  std::vector<base::TopicName> ordered;
  for (const base::TopicName& name : names) {
    if (!request.cursor || name >= request.cursor->topic_name) ordered.push_back(name);
  }
  return ordered;
}

// A cursor goes on where an answer to the same list ended.
bool is_valid(const wire::DescribeTopicPartitionsRequest& request) {
  if (!request.cursor) return true;
  const bool listed =
      request.topics.empty() || std::ranges::any_of(request.topics, [&](const auto& topic) {
        return topic.name == request.cursor->topic_name;
      });
  return listed && request.cursor->partition_index >= base::PartitionIndex(0);
}

}  // namespace

rt::Task<wire::DescribeTopicPartitionsResponse> handle_describe_topic_partitions(
    ApiContext& shard, RequestContext context, wire::DescribeTopicPartitionsRequest request) {
  wire::DescribeTopicPartitionsResponse response;
  if (!is_valid(request)) {
    for (const auto& topic : request.topics) {
      auto& entry = response.topics.emplace_back();
      entry.name = topic.name;
      entry.error_code = wire::ErrorCode::kInvalidRequest;
    }
    co_return response;
  }
  const ImagePtr image = shard.image();
  const std::int32_t limit_of_config = shard.broker().config().fetch.partitions_in_request_max;
  auto left = std::max(1, std::min(request.response_partition_limit, limit_of_config));
  for (const base::TopicName& name : topics_from_cursor(shard, context, *image, request)) {
    if (left == 0) {
      response.next_cursor.emplace();
      response.next_cursor->topic_name = name;
      co_return response;
    }
    DescribedTopic& entry = response.topics.emplace_back();
    entry.name = name;
    entry.is_internal = metadata::is_clusters_own(name.view());
    const bool allowed = shard.authorizer().authorize(context, Operation::kDescribe,
                                                      ResourceType::kTopic, name.view());
    const metadata::Topic* topic = image->topic(name.view());
    if (allowed) {
      entry.topic_authorized_operations =
          allowed_operations(shard, context, ResourceType::kTopic, name.view(), kTopicOperations);
    }
    if (!allowed || topic == nullptr) {
      entry.error_code = !allowed ? wire::ErrorCode::kTopicAuthorizationFailed
                         : controller::topic_name_problem(name.view())
                             ? wire::ErrorCode::kInvalidTopicException
                             : wire::ErrorCode::kUnknownTopicOrPartition;
      continue;
    }
    entry.topic_id = topic->id;
    const bool at_cursor = request.cursor && request.cursor->topic_name == name;
    const base::PartitionIndex first =
        at_cursor ? request.cursor->partition_index : base::PartitionIndex(0);
    for (const auto& [index, partition] : topic->partitions) {
      if (index < first) continue;
      if (left == 0) {
        response.next_cursor.emplace();
        response.next_cursor->topic_name = name;
        response.next_cursor->partition_index = index;
        co_return response;
      }
      --left;
      auto& described = entry.partitions.emplace_back();
      describe(*image, context.listener->name, index, partition, described);
      described.error_code = wire::ErrorCode::kNone;  // As in Kafka, the leader -1 says it here.
      described.eligible_leader_replicas = partition.eligible_leader_replicas.to_vector();
      described.last_known_elr = partition.last_known_elr.to_vector();
    }
  }
  co_return response;
}

namespace {

constexpr std::int8_t kBrokerEndpoints = 1;
constexpr std::int8_t kControllerEndpoints = 2;

template <class Registration>
void add_node(wire::DescribeClusterResponse& response, const Registration& node,
              const std::string& listener) {
  for (const metadata::Endpoint& endpoint : node.endpoints) {
    if (endpoint.name != listener) continue;
    auto& entry = response.brokers.emplace_back();
    entry.broker_id = node.id;
    entry.host = endpoint.host;
    entry.port = endpoint.port;
    return;
  }
}

}  // namespace

rt::Task<wire::DescribeClusterResponse> handle_describe_cluster(
    ApiContext& shard, RequestContext context, wire::DescribeClusterRequest request) {
  wire::DescribeClusterResponse response;
  const bool for_controllers = context.listener->kind == ListenerKind::kController;
  const std::int8_t here = for_controllers ? kControllerEndpoints : kBrokerEndpoints;
  if (for_controllers && !shard.authorizer().authorize(context, Operation::kAlter,
                                                       ResourceType::kCluster, kClusterResource)) {
    response.error_code = wire::ErrorCode::kClusterAuthorizationFailed;
    co_return response;
  }
  if (request.endpoint_type != here) {
    const bool known =
        request.endpoint_type == kBrokerEndpoints || request.endpoint_type == kControllerEndpoints;
    // Version 0 has neither the types nor their errors.
    response.error_code = context.api_version == 0 ? wire::ErrorCode::kInvalidRequest
                          : known                  ? wire::ErrorCode::kMismatchedEndpointType
                                                   : wire::ErrorCode::kUnsupportedEndpointType;
    // Kafka's words: its tools show them.
    const auto name_of = [](bool controller) { return controller ? "CONTROLLER" : "BROKER"; };
    response.error_message =
        known ? "The request was sent to an endpoint of type " +
                    std::string(name_of(for_controllers)) + ", but we wanted an endpoint of type " +
                    name_of(!for_controllers)
              : "Unsupported endpoint type " + std::to_string(request.endpoint_type);
    co_return response;
  }
  response.endpoint_type = here;
  const ImagePtr image = shard.image();
  response.cluster_id = shard.broker().cluster_id();
  const std::string& listener = context.listener->name;
  if (for_controllers) {
    for (const auto& [id, node] : image->controllers()) add_node(response, node, listener);
    response.controller_id =
        co_await rt::call(shard.loop(), shard.broker().loop0(), active_controller(shard.broker()));
    const bool listed = std::ranges::any_of(response.brokers, [&](const auto& node) {
      return node.broker_id == response.controller_id;
    });
    if (!listed) response.controller_id = base::kNoBroker;
  } else {
    for (const auto& [id, node] : image->brokers()) {
      if (node.fenced && !request.include_fenced_brokers) continue;
      const std::size_t before = response.brokers.size();
      add_node(response, node, listener);
      if (response.brokers.size() == before) continue;
      response.brokers.back().rack = node.rack;
      response.brokers.back().is_fenced = node.fenced;
      if (response.controller_id == base::kNoBroker && !node.fenced) response.controller_id = id;
    }
  }
  if (request.include_cluster_authorized_operations) {
    response.cluster_authorized_operations = cluster_operations(shard, context);
  }
  co_return response;
}

}  // namespace moldau::broker
