// The audit topic: its creation, and the fetches that fill it.
#include "audit/audit_collector.h"

#include <chrono>

#include "apis/broker_services.h"
#include "apis/internal_replicas.h"
#include "apis/on_partition.h"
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
constexpr base::Duration kAuditAppendTimeMax = std::chrono::minutes(2);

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

rt::Task<wire::ErrorCode> append_audit_here(Located at, base::SharedBytes records) {
  Partition* partition = at.shard->partitions().find(at.id);
  if (partition == nullptr) co_return wire::ErrorCode::kNotLeaderOrFollower;
  rt::Loop& loop = at.shard->loop();
  ProduceWait wait(loop);
  ProduceOutcome outcome;
  ParkedProduce parked{.wait = &wait, .outcome = &outcome};
  {
    const Partition::Use use(*partition);
    co_await partition->produce(
        partition->take_append_ticket(), {.records = std::move(records)},
        {.deadline = loop.now() + kAuditAppendTimeMax, .arrived = loop.wall_now()}, parked);
  }
  while (wait.parked > 0) {
    wait.done.reset();
    co_await wait.done.wait();
  }
  co_return outcome.error;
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
    if (!leads()) continue;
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
  const config::BrokerConfig& config = broker_->config();
  const std::int16_t replicas =
      internal_replicas(config.offsets.topic_replication_factor, loop_->now() - since,
                        config.layers, *broker_->image());
  const auto answer = co_await broker_->controller_channel().call<wire::CreateTopicsResponse>(
      audit_topic_request(replicas));
  if (!answer || answer->topics.empty() || loop_->now() - since < kAuditTopicPatience) co_return;
  const auto& topic = answer->topics.front();
  if (topic.error_code == wire::ErrorCode::kNone) co_return;
  log_.write(base::LogLevel::kWarn,
             "audit entries have to wait: {topic} cannot be created with "
             "offsets.topic.replication.factor={brokers}: {error} ({code})",
             {kAuditTopic, broker_->config().offsets.topic_replication_factor,
              topic.error_message.value_or(""), name(topic.error_code)});
}

bool AuditCollector::leads() const {
  const ImagePtr image = broker_->image();
  const metadata::Topic* topic = image->topic(kAuditTopic);
  return locate(broker_->shard(0), topic, wire::ErrorCode::kUnknownTopicOrPartition, {})
      .has_value();
}

std::optional<Peer> AuditCollector::address_of(const Source& source) const {
  const ImagePtr image = broker_->image();
  const config::NetworkConfig& network = broker_->config().network;
  if (source.listener == ListenerKind::kBroker) {
    return locate_broker(*image, source.node, network.inter_broker_listener);
  }
  const auto* controller = image->controllers().find(source.node);
  if (controller == nullptr || image->broker(source.node) != nullptr) return std::nullopt;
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
  while (!scope_.stop_requested() && leads() && address_of(source)) {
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
  const ImagePtr image = broker_->image();
  const auto at = locate(broker_->shard(0), image->topic(kAuditTopic),
                         wire::ErrorCode::kUnknownTopicOrPartition, {});
  if (!at) co_return false;
  const wire::ErrorCode error =
      co_await rt::call(*loop_, at->shard->loop(), append_audit_here(*at, std::move(records)));
  if (error != wire::ErrorCode::kNone && error != wire::ErrorCode::kNotLeaderOrFollower) {
    log_.write(base::LogLevel::kWarn, "audit entries have to wait: {topic} refuses them: {error}",
               {kAuditTopic, name(error)});
  }
  co_return error == wire::ErrorCode::kNone;
}

}  // namespace moldau::broker
