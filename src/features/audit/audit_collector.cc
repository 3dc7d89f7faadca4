// The audit topic: its creation, and the fetches that fill it.
#include "audit/audit_collector.h"

#include <chrono>

#include "apis/broker_services.h"
#include "apis/internal_replicas.h"
#include "metadata/node_kind.h"
#include "rt/sleep.h"
#include "wire/create_topics_request.h"
#include "wire/create_topics_response.h"
#include "wire/fetch_request.h"
#include "wire/fetch_response.h"

namespace moldau::broker {
namespace {

constexpr base::Duration kCollectPeriod = std::chrono::milliseconds(250);
constexpr base::Duration kCollectRetry = std::chrono::seconds(1);
// Brokers of a new cluster come one by one.
constexpr base::Duration kAuditTopicPatience = std::chrono::seconds(30);
// Longer than a dead follower stays in sync: an append that times out is repeated.
constexpr base::Milliseconds32 kAuditAppendTimeMax = std::chrono::minutes(2);

wire::CreateTopicsRequest audit_topic_request(std::int16_t replicas) {
  wire::CreateTopicsRequest request;
  request.timeout_ms = std::chrono::seconds(10);
  auto& topic = request.topics.emplace_back();
  topic.name = base::TopicName(std::string(kAuditTopic));
  topic.num_partitions = 1;
  topic.replication_factor = replicas;
  for (const auto& [name, value] : config::audit_topic_settings()) {
    auto& setting = topic.configs.emplace_back();
    setting.name = name;
    setting.value = value;
  }
  return request;
}

std::optional<base::BrokerId> first_broker_of_moldau(const metadata::Image& image) {
  std::optional<base::BrokerId> first;
  for (const auto& [id, broker] : image.brokers()) {
    if (broker.fenced || metadata::runs_kafka(broker.features)) continue;
    if (!first || id < *first) first = id;
  }
  return first;
}

}  // namespace

AuditCollector::AuditCollector(BrokerServices& broker, AuditTrail& trail)
    : broker_(&broker),
      trail_(&trail),
      loop_(&broker.loop0()),
      log_(*loop_, "audit", 1),
      scope_(*loop_) {
  scope_.spawn(run());
}

rt::Task<> AuditCollector::run() {
  do {
    const ImagePtr image = broker_->image();
    if (image->topic(kAuditTopic) == nullptr) {
      co_await create_topic();
      continue;
    }
    missing_since_.reset();
    if (!target()) continue;
    const auto follow = [this](Source source) {
      if (address_of(source) && sources_.insert(source).second) scope_.spawn(collect(source));
    };
    for (const auto& [id, node] : image->brokers()) follow({id, ListenerKind::kBroker});
    for (const auto& [id, node] : image->controllers()) follow({id, ListenerKind::kController});
  } while (co_await rt::sleep_for(*loop_, kCollectPeriod, scope_.token()));
}

rt::Task<> AuditCollector::create_topic() {
  if (loop_->now() < next_creation_) co_return;
  next_creation_ = loop_->now() + kCollectRetry;
  const base::Instant since = missing_since_.value_or(loop_->now());
  missing_since_ = since;
  const auto replicas = internal_replicas(*broker_, loop_->now() - since);
  if (!replicas) co_return;
  const auto answer = co_await broker_->controller_channel().call<wire::CreateTopicsResponse>(
      audit_topic_request(*replicas));
  if (!answer || answer->topics.empty() || loop_->now() - since < kAuditTopicPatience) co_return;
  const auto& topic = answer->topics.front();
  if (topic.error_code == wire::ErrorCode::kNone) co_return;
  log_.write(base::LogLevel::kWarn,
             "audit entries have to wait: {topic} cannot be created with "
             "offsets.topic.replication.factor={brokers}: {error} ({code})",
             {kAuditTopic, broker_->config().offsets.topic_replication_factor,
              topic.error_message.value_or(""), name(topic.error_code)});
}

std::optional<LedPartition> AuditCollector::target() const {
  const ImagePtr image = broker_->image();
  const metadata::Topic* topic = image->topic(kAuditTopic);
  if (topic == nullptr) return std::nullopt;
  const base::TopicIdPartition id{topic->id, base::PartitionIndex(0)};
  const metadata::Partition* partition = image->partition(id);
  if (partition == nullptr || !partition->has_leader()) return std::nullopt;
  const base::BrokerId self = broker_->config().node_id;
  if (partition->leader != self) {
    const metadata::BrokerRegistration* leader = image->broker(partition->leader);
    const bool of_kafka = leader != nullptr && metadata::runs_kafka(leader->features);
    if (!of_kafka || first_broker_of_moldau(*image) != self) return std::nullopt;
  }
  return LedPartition{.topic = topic->name, .id = id, .leader = partition->leader};
}

std::optional<Peer> AuditCollector::address_of(const Source& source) const {
  const ImagePtr image = broker_->image();
  const config::NetworkConfig& network = broker_->config().network;
  if (source.listener == ListenerKind::kBroker) {
    const auto peer = locate_broker(*image, source.node, network.inter_broker_listener);
    return peer && !peer->kafka ? peer : std::nullopt;
  }
  const auto* controller = image->controllers().find(source.node);
  if (controller == nullptr || image->broker(source.node) != nullptr) return std::nullopt;
  if (metadata::runs_kafka(controller->features)) return std::nullopt;
  for (const metadata::Endpoint& each : controller->endpoints) {
    if (each.name != network.controller_listener_names.front()) continue;
    return Peer{.id = source.node, .endpoint = {.host = each.host, .port = each.port}};
  }
  return std::nullopt;
}

rt::Task<> AuditCollector::collect(Source source) {
  const PeerSecurity& security = broker_->peer_security();
  const PeerSettings settings = peer_settings(
      broker_->config(), broker_->cluster_id(),
      source.listener == ListenerKind::kBroker ? security.to_brokers : security.to_controllers);
  PeerChannel channel(*loop_, [this, source] { return address_of(source); },
                      {PeerPurpose::kAudit, settings});
  base::Offset stored(0);
  while (!scope_.stop_requested() && target() && address_of(source)) {
    std::optional<AuditBatch> batch = co_await fetch(&channel, source, stored);
    const bool idle = batch && batch->records.empty();
    if (batch && !idle && !scope_.stop_requested() && co_await append(batch->records)) {
      stored = batch->end;
      continue;
    }
    co_await rt::sleep_for(*loop_, idle ? kCollectPeriod : kCollectRetry, scope_.token());
  }
  co_await channel.close();
  sources_.erase(source);
}

rt::Task<std::optional<AuditBatch>> AuditCollector::fetch(PeerChannel* channel, Source source,
                                                          base::Offset stored) {
  if (source.node == broker_->config().node_id) co_return trail_->next_batch(stored);
  const auto open = co_await channel->open(scope_.token());
  if (!open) co_return std::nullopt;
  wire::FetchRequest request;
  auto& topic = request.topics.emplace_back();
  topic.topic = base::TopicName(std::string(kAuditTopic));
  auto& asked = topic.partitions.emplace_back();
  asked.partition = base::PartitionIndex(-1);  // A node of Apache Kafka has no such partition.
  asked.fetch_offset = stored;
  const rt::CloseOnStop guard(**open, scope_.token());
  const auto answer =
      co_await channel->call_on<wire::FetchResponse>(*open, std::move(request), kAuditFetchVersion);
  // The node says so itself when its entries are not fetched.
  if (!answer || answer->responses.empty() || answer->responses[0].partitions.empty()) {
    co_return std::nullopt;
  }
  const auto& partition = answer->responses[0].partitions[0];
  if (partition.error_code != wire::ErrorCode::kNone) co_return std::nullopt;
  const auto& records = partition.records;
  co_return AuditBatch{.records = records ? records->flatten() : base::SharedBytes(),
                       .end = partition.high_watermark};
}

rt::Task<bool> AuditCollector::append(base::SharedBytes records) {
  const std::optional<LedPartition> to = target();
  if (!to) co_return false;
  const ProduceOutcome outcome =
      co_await produce_as_node(&broker_->shard(0), *to, std::move(records), kAuditAppendTimeMax);
  const wire::ErrorCode error = outcome.error;
  if (error != wire::ErrorCode::kNone && error != wire::ErrorCode::kNotLeaderOrFollower) {
    log_.write(base::LogLevel::kWarn,
               "audit entries have to wait: {topic} on broker {broker} gives {error}",
               {kAuditTopic, to->leader.value(), name(error)});
  }
  co_return error == wire::ErrorCode::kNone;
}

}  // namespace moldau::broker
