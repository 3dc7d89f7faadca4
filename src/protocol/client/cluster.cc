#include "client/cluster.h"

#include <algorithm>

#include "client/attempts.h"
#include "config/letter_keys.h"
#include "rt/sleep.h"
#include "wire/balancing_tags.h"
#include "wire/metadata_request.h"

namespace moldau::client {
namespace {

std::string advice_on_missing(const base::TopicName& name) {
  // Created by hand, it would lack its retention and its limit.
  if (name.view() == config::kDefaultLetterTopic) {
    return "; the brokers create it with its first dead letter";
  }
  return "; create it first: moldau topic create " + name.value();
}

// Partitions come in any order; a hole is a partition without a leader.
TopicInfo topic_info(const wire::MetadataResponse::MetadataResponseTopic& topic) {
  TopicInfo info{.name = *topic.name, .id = topic.topic_id, .internal = topic.is_internal};
  info.partitions.resize(topic.partitions.size());
  for (const auto& partition : topic.partitions) {
    const auto index = static_cast<std::size_t>(partition.partition_index.value());
    if (index < info.partitions.size()) info.partitions[index] = PartitionInfo::of(partition);
  }
  return info;
}

// A broker that is cut off goes on naming the leaders it knew. Such a leader lacks records that its
// successor has: it would refuse a producer's sequence, and a consumer's offset as out of range.
// True when it kept one.
bool keep_newer_leaders(const TopicInfo& known, TopicInfo& told) {
  if (known.id != told.id || told.id.is_zero()) return false;
  bool kept = false;
  for (std::size_t i = 0; i < std::min(known.partitions.size(), told.partitions.size()); ++i) {
    const base::LeaderEpoch epoch = told.partitions[i].leader_epoch;
    if (epoch != base::kNoLeaderEpoch && epoch < known.partitions[i].leader_epoch) {
      told.partitions[i] = known.partitions[i];
      kept = true;
    }
  }
  return kept;
}

// A cluster that was restored from a backup has lower leader epochs for good.
constexpr base::Duration kOlderEpochsIgnoredMax = std::chrono::seconds(60);

}  // namespace

PartitionInfo PartitionInfo::of(
    const wire::MetadataResponse::MetadataResponsePartition& partition) {
  PartitionInfo info{.leader = partition.leader_id,
                     .leader_epoch = partition.leader_epoch,
                     .replicas = partition.replica_nodes,
                     .isr = partition.isr_nodes};
  if (auto adding = wire::adding_replicas_body_in(partition.unknown_tags)) {
    info.adding = std::move(adding->replicas);
  }
  return info;
}

std::vector<base::BrokerId> PartitionInfo::counted_replicas() const {
  std::vector<base::BrokerId> counted = replicas;
  for (const base::BrokerId id : adding) std::erase(counted, id);
  return counted;
}

bool PartitionInfo::is_under_replicated() const {
  if (isr.size() >= replicas.size()) return false;
  if (adding.empty()) return true;
  return std::ranges::any_of(
      counted_replicas(), [this](base::BrokerId id) { return std::ranges::count(isr, id) == 0; });
}

void ask_for_adding_replicas(wire::UnknownTags& metadata_request) {
  metadata_request.push_back({.tag = wire::kAddingReplicasTag, .bytes = {}});
}

Cluster::Cluster(rt::Loop& loop, ClusterOptions options)
    : loop_(&loop), options_(std::move(options)), scope_(loop) {
  for (const rt::Endpoint& endpoint : options_.bootstrap) {
    auto node = std::make_shared<Node>(loop);
    node->endpoint = endpoint;
    bootstrap_.push_back(std::move(node));
  }
}

rt::Task<ClientResult<wire::MetadataResponse>> Cluster::refresh(
    std::optional<std::vector<base::TopicName>> topics, base::Instant deadline) {
  wire::MetadataRequest request;
  request.allow_auto_topic_creation = options_.create_topics;
  ask_for_adding_replicas(request.unknown_tags);
  if (topics && topics->empty()) {
    request.topics.reset();
  } else if (topics) {
    for (const base::TopicName& name : *topics) request.topics->push_back({.name = name});
  }
  auto answer = CO_TRY(co_await call_any<wire::MetadataResponse>(std::move(request), deadline));
  learn(answer);
  co_return answer;
}

void Cluster::learn_brokers(const wire::MetadataResponse& metadata) {
  if (metadata.cluster_id) cluster_id_ = *metadata.cluster_id;
  if (metadata.brokers.empty()) return;
  std::map<base::BrokerId, std::shared_ptr<Node>> nodes;
  for (const auto& broker : metadata.brokers) {
    const rt::Endpoint endpoint{.host = broker.host,
                                .port = static_cast<std::uint16_t>(broker.port)};
    const auto known = nodes_.find(broker.node_id);
    const bool same = known != nodes_.end() && known->second->endpoint == endpoint;
    auto node = same ? known->second : std::make_shared<Node>(*loop_);
    node->endpoint = endpoint;
    node->rack = broker.rack.value_or("");
    nodes.emplace(broker.node_id, std::move(node));
  }
  nodes_.swap(nodes);
  for (const auto& [id, node] : nodes) {
    const auto kept = nodes_.find(id);
    if (kept != nodes_.end() && kept->second == node) continue;
    if (node->channel != nullptr) scope_.spawn(retire(std::exchange(node->channel, nullptr)));
  }
}

void Cluster::learn(const wire::MetadataResponse& metadata) {
  learn_brokers(metadata);
  for (const auto& topic : metadata.topics) {
    if (!topic.name) continue;
    if (topic.error_code != wire::ErrorCode::kNone) {
      topics_.erase(*topic.name);
      continue;
    }
    if (topics_.size() >= kTopicsMax) topics_.erase(topics_.begin());
    TopicInfo info = topic_info(topic);
    auto& known = topics_[*topic.name];
    const base::Instant now = loop_->now();
    const base::Instant since = std::min(known.older_epochs_since, now);
    const bool kept = now - since < kOlderEpochsIgnoredMax && keep_newer_leaders(known.info, info);
    known = {.info = std::move(info),
             .learned = now,
             .older_epochs_since = kept ? since : base::kNever,
             .stale = false};
  }
}

rt::Task<ClientResult<wire::ErrorCode>> Cluster::ask_topic(base::TopicName name,
                                                           base::Instant deadline) {
  std::vector<base::TopicName> names{name};
  const auto answer = CO_TRY(co_await refresh(std::move(names), deadline));
  for (const auto& topic : answer.topics) {
    if (topic.name == name) co_return topic.error_code;
  }
  co_return wire::ErrorCode::kUnknownTopicOrPartition;
}

rt::Task<ClientResult<TopicInfo>> Cluster::topic(base::TopicName name) {
  if (const TopicInfo* fresh = fresh_topic(name)) co_return *fresh;
  const base::Instant patience_ends = patience_deadline();
  for (Attempts attempts(*this);;) {
    const wire::ErrorCode code =
        CO_TRY(attempts.track(co_await ask_topic(name, attempts.deadline())));
    if (code == wire::ErrorCode::kNone) {
      const TopicInfo* info = cached_topic(name);
      if (info != nullptr) co_return *info;
    }
    const bool wait = code == wire::ErrorCode::kNone || wire::is_retriable(code);
    if (!wait || !co_await attempts.pause(patience_ends)) {
      if (closing()) co_return std::unexpected(stopped());
      const bool unknown = code == wire::ErrorCode::kUnknownTopicOrPartition;
      co_return fail(code, "topic " + name.value() + ": " + wire::to_string(code) +
                               (unknown ? advice_on_missing(name) : ""));
    }
    if (code != wire::ErrorCode::kNone)
      attempts.note("topic " + name.value() + ": " + wire::to_string(code));
  }
}

const TopicInfo* Cluster::cached_topic(const base::TopicName& name) const {
  const auto known = topics_.find(name);
  return known == topics_.end() ? nullptr : &known->second.info;
}

const TopicInfo* Cluster::fresh_topic(const base::TopicName& name) const {
  const auto known = topics_.find(name);
  const bool fresh = known != topics_.end() && !known->second.stale &&
                     loop_->now() - known->second.learned < options_.metadata_max_age;
  return fresh ? &known->second.info : nullptr;
}

void Cluster::mark_stale(const base::TopicName& name) {
  const auto known = topics_.find(name);
  if (known != topics_.end()) known->second.stale = true;
}

void Cluster::accept_older_epochs(const base::TopicName& name) {
  const auto known = topics_.find(name);
  if (known == topics_.end()) return;
  known->second.older_epochs_since = loop_->now() - kOlderEpochsIgnoredMax;
}

std::vector<BrokerInfo> Cluster::brokers() const {
  std::vector<BrokerInfo> list;
  for (const auto& [id, node] : nodes_) {
    list.push_back({.id = id, .endpoint = node->endpoint, .rack = node->rack});
  }
  return list;
}

rt::Task<Cluster::ChannelResult> Cluster::open(std::shared_ptr<Node> node) {
  const auto turn = co_await node->connecting.lock();
  if (closing()) co_return std::unexpected(stopped());
  if (node->channel != nullptr && !node->channel->closed()) co_return node->channel;
  if (node->channel != nullptr) scope_.spawn(retire(std::exchange(node->channel, nullptr)));
  // A stale host name may lead to another broker. No Metadata response shows that, so the channel
  // would stay in use and get NOT_LEADER_OR_FOLLOWER for ever. Inside a node the tunnels check it.
  ChannelOptions options = options_.channel;
  const auto broker = std::ranges::find(nodes_, node, &decltype(nodes_)::value_type::second);
  if (broker != nodes_.end() && !cluster_id_.empty() && options.dial == nullptr) {
    options.target = {.cluster_id = cluster_id_, .node = broker->first};
  }
  auto opened = co_await Channel::connect(*loop_, node->endpoint, std::move(options), token());
  // Worth a retry: the name may soon be right, or a bootstrap server may tell another cluster id.
  if (!opened && opened.error().code == wire::ErrorCode::kRebootstrapRequired) {
    // A balancer may keep connections to the former cluster, which would go on telling its id.
    for (const std::shared_ptr<Node>& other : candidates()) {
      if (closing() || other->channel == nullptr || other->endpoint != node->endpoint) continue;
      scope_.spawn(retire(std::exchange(other->channel, nullptr)));
    }
    co_return fail(
        ClientErrorKind::kConnection,
        node->endpoint.to_string() + " leads to the wrong broker: " + opened.error().message);
  }
  if (!opened) co_return std::unexpected(opened.error());
  if (closing()) {
    co_await (*opened)->close_and_join();
    co_return std::unexpected(stopped());
  }
  node->channel = std::move(*opened);
  reached_ = true;
  co_return node->channel;
}

// Calls in flight end by the close and hold their own reference until then.
rt::Task<> Cluster::retire(std::shared_ptr<Channel> channel) { co_await channel->close_and_join(); }

rt::Task<Cluster::ChannelResult> Cluster::channel(base::BrokerId id) {
  const auto found = nodes_.find(id);
  if (found == nodes_.end()) {
    co_return fail(ClientErrorKind::kConnection,
                   "broker " + std::to_string(id.value()) + " is not in the cluster's metadata");
  }
  co_return co_await open(found->second);
}

// Open channels first; then the known brokers from a drawn start, then the bootstrap servers.
std::vector<std::shared_ptr<Cluster::Node>> Cluster::candidates() {
  std::vector<std::shared_ptr<Node>> list;
  for (const auto& [id, node] : nodes_) list.push_back(node);
  if (!list.empty()) {
    const auto start = static_cast<std::ptrdiff_t>(loop_->rng().below(list.size()));
    std::rotate(list.begin(), list.begin() + start, list.end());
  }
  list.insert(list.end(), bootstrap_.begin(), bootstrap_.end());
  const auto usable = std::find_if(list.begin(), list.end(), [](const auto& node) {
    return node->channel != nullptr && !node->channel->closed();
  });
  if (usable != list.end()) std::rotate(list.begin(), usable, usable + 1);
  return list;
}

rt::Task<Cluster::ChannelResult> Cluster::any_channel() {
  ClientError last{.kind = ClientErrorKind::kUsage, .message = "no bootstrap server is given"};
  for (const std::shared_ptr<Node>& node : candidates()) {
    auto opened = co_await open(node);
    if (opened) co_return opened;
    last = opened.error();
    if (last.kind == ClientErrorKind::kStopped) co_return std::unexpected(last);
  }
  co_return std::unexpected(unreachable(last));
}

ClientError Cluster::unreachable(const ClientError& last) const {
  if (last.kind != ClientErrorKind::kConnection) return last;
  return {.kind = last.kind,
          .message = last.message + (reached_ ? "" : "; is a broker running there?")};
}

rt::Task<bool> Cluster::pause(base::Duration delay, base::Instant deadline) {
  if (loop_->now() + delay >= deadline) co_return false;
  co_return co_await rt::sleep_for(*loop_, delay, token());
}

bool Cluster::worth_retrying(const ClientError& error) {
  switch (error.kind) {
    case ClientErrorKind::kConnection:
    case ClientErrorKind::kTimeout:
      return true;
    case ClientErrorKind::kBroker:
      return wire::is_retriable(error.code);
    case ClientErrorKind::kUnsupported:
    case ClientErrorKind::kMalformed:
    case ClientErrorKind::kUsage:
    case ClientErrorKind::kAuthentication:
    case ClientErrorKind::kStopped:
      return false;
  }
  return false;
}

ClientError Cluster::stopped() {
  return {.kind = ClientErrorKind::kStopped, .message = "the client was stopped"};
}

rt::Task<> Cluster::close() {
  scope_.stop();
  std::vector<std::shared_ptr<Node>> all = bootstrap_;
  for (const auto& [id, node] : nodes_) all.push_back(node);
  for (const std::shared_ptr<Node>& node : all) {
    const auto turn = co_await node->connecting.lock();
    if (node->channel == nullptr) continue;
    co_await node->channel->close_and_join();
    node->channel.reset();
  }
  co_await scope_.join();
}

rt::Task<ClientResult<void>> Cluster::call_any_untyped(CallMessages messages,
                                                       std::int16_t version_max,
                                                       base::Instant deadline) {
  const base::Instant patience_ends = patience_deadline();
  for (Attempts attempts(*this, base::kNever);;) {
    if (closing()) co_return std::unexpected(stopped());
    ClientResult<void> result;
    const bool first = !reached_;
    const base::Instant began = loop_->now();
    auto open_channel = co_await any_channel();
    if (open_channel) {
      // Silent bootstrap servers must not use up the time of the one that responds.
      if (first && loop_->now() >= deadline) deadline = deadline + (loop_->now() - began);
      result = co_await (*open_channel)->call_untyped(messages, version_max, deadline);
    } else {
      result = std::unexpected(open_channel.error());
    }
    if (result || !worth_retrying(result.error())) co_return result;
    const base::Instant end = reached_ ? deadline : std::min(deadline, patience_ends);
    if (!co_await attempts.pause(end)) co_return result;
  }
}

rt::Task<ClientResult<void>> Cluster::call_broker_untyped(base::BrokerId id, CallMessages messages,
                                                          std::int16_t version_max) {
  const std::shared_ptr<Channel> open_channel = CO_TRY(co_await channel(id));
  co_return co_await open_channel->call_untyped(messages, version_max);
}

}  // namespace moldau::client
