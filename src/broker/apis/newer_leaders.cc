#include "apis/newer_leaders.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "apis/let_go_times.h"
#include "rt/sleep.h"
#include "wire/metadata_request.h"

namespace moldau::broker {
namespace {

constexpr base::Duration kAskPeersInterval = std::chrono::milliseconds(250);
// In one round. Some may be out of reach, as the controller is.
constexpr std::size_t kPeersAskedMax = 3;
// The list of all topics can be large.
constexpr base::Duration kReadPeerTopicsInterval = std::chrono::seconds(2);
// An election gives the lease back sooner. After a cut, the others have their new leaders by then.
constexpr base::Duration kUnconfirmedMax = std::chrono::seconds(3);
constexpr base::Duration kWatchInterval = std::chrono::milliseconds(500);

bool lists_broker(const wire::MetadataResponse& response, base::BrokerId id) {
  return std::ranges::any_of(response.brokers,
                             [id](const auto& each) { return each.node_id == id; });
}

}  // namespace

base::BrokerId NewerLeaders::leader_of(const base::TopicIdPartition& id, base::BrokerId in_image) {
  refresh();
  const auto found = newer_.find(id);
  return found == newer_.end() ? in_image : found->second.leader_id;
}

void NewerLeaders::correct(wire::MetadataResponse& response) {
  refresh();
  if (newer_.empty()) return;
  // This broker stays in the list: librdkafka can hang when its coordinator leaves the metadata.
  for (auto& topic : response.topics) {
    for (auto& partition : topic.partitions) {
      const auto found =
          newer_.find({.topic_id = topic.topic_id, .partition = partition.partition_index});
      if (found == newer_.end()) continue;
      partition = found->second;
      if (lists_broker(response, partition.leader_id)) continue;
      partition.leader_id = base::kNoBroker;
      partition.error_code = wire::ErrorCode::kLeaderNotAvailable;
    }
  }
}

rt::Task<> NewerLeaders::watch(rt::StopToken token) {
  rt::Loop& loop = shard_->loop();
  std::optional<base::Instant> since;
  while (co_await rt::sleep_for(loop, kWatchInterval, token)) {
    if (!may_be_replaced()) {
      if (since) LOG_INFO(loop.log(), "network", "this broker keeps its clients again");
      since.reset();
    } else if (!since) {
      since = loop.now();
      LOG_WARN(loop.log(), "network",
               "this broker has no session with the controller, and others may lead in its place; "
               "it closes its clients' connections from time to time, so that they try those");
    }
    lets_go_.store(since && is_time_to_let_go(loop.now() - *since), std::memory_order_relaxed);
  }
  lets_go_.store(false, std::memory_order_relaxed);
}

bool NewerLeaders::may_be_replaced() {
  refresh();
  const base::Instant now = shard_->loop().now();
  return std::ranges::any_of(
      unconfirmed_since_, [now](const auto& each) { return now - each.second >= kUnconfirmedMax; });
}

void NewerLeaders::forget_if_outdated() {
  const base::Offset offset = shard_->broker().image_offset();
  if (offset == image_offset_) return;
  image_offset_ = offset;
  newer_.clear();
}

void NewerLeaders::refresh() {
  forget_if_outdated();
  const BrokerServices& broker = shard_->broker();
  const base::Instant now = shard_->loop().now();
  const bool doubts = broker.serving() && !broker.session_lease().holds(now);
  // After a gap, as when this process was paused, the lease may have been back or be on its way.
  if (!doubts || now - kUnconfirmedMax > ask_at_) unconfirmed_since_.clear();
  if (!doubts || now < ask_at_) return;
  ask_at_ = now + kAskPeersInterval;
  const ImagePtr image = shard_->image();
  std::vector<base::BrokerId> peers;
  for (const auto& [id, peer] : image->brokers()) {
    if (id != shard_->node_id() && !peer.fenced) peers.push_back(id);
  }
  std::erase_if(unconfirmed_since_,
                [&](const auto& each) { return std::ranges::count(peers, each.first) == 0; });
  std::set<base::BrokerId> chosen;
  // One failed request must not count until that peer's next turn.
  for (const auto& [peer, since] : unconfirmed_since_) {
    if (now - since < kUnconfirmedMax) chosen.insert(peer);
  }
  for (std::size_t i = 0; i < std::min(peers.size(), kPeersAskedMax); ++i) {
    chosen.insert(peers[next_peer_++ % peers.size()]);
  }
  for (const base::BrokerId peer : chosen) {
    unconfirmed_since_.try_emplace(peer, now);
    if (asking_.insert(peer).second) shard_->replicas().spawn(ask(peer));
  }
}

// First without topics: when the quorum is down, no broker has a lease and none has news.
rt::Task<> NewerLeaders::ask(base::BrokerId peer) {
  BrokerChannels& channels = shard_->replicas().brokers();
  wire::MetadataRequest request;
  request.topics.emplace();
  const auto brokers = co_await channels.call<wire::MetadataResponse>(peer, request);
  const base::Instant now = shard_->loop().now();
  const ImagePtr image = shard_->image();
  const metadata::BrokerRegistration* self = image->broker(shard_->node_id());
  // A broker that knows of its fencing also knows who leads in its place.
  const bool is_news = self != nullptr && !self->fenced;
  if (brokers && lists_broker(*brokers, shard_->node_id())) {
    unconfirmed_since_.erase(peer);
  } else if (brokers && is_news && now >= read_topics_at_) {
    read_topics_at_ = now + kReadPeerTopicsInterval;
    request.topics.reset();
    const auto topics = co_await channels.call<wire::MetadataResponse>(peer, request);
    if (topics) learn(*topics);
  }
  asking_.erase(peer);
}

void NewerLeaders::learn(const wire::MetadataResponse& response) {
  forget_if_outdated();
  const ImagePtr image = shard_->image();
  for (const auto& topic : response.topics) {
    for (const auto& partition : topic.partitions) {
      const base::TopicIdPartition id{.topic_id = topic.topic_id,
                                      .partition = partition.partition_index};
      const metadata::Partition* known = image->partition(id);
      if (known == nullptr || partition.leader_epoch <= known->leader_epoch) continue;
      auto& newest = newer_.try_emplace(id, partition).first->second;
      if (partition.leader_epoch >= newest.leader_epoch) newest = partition;
    }
  }
}

}  // namespace moldau::broker
