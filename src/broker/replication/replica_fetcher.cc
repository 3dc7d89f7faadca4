#include "replication/replica_fetcher.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "base/backoff.h"
#include "replication/aligned_records.h"
#include "replication/replica_manager.h"
#include "rt/call.h"
#include "wire/api_versions_request.h"
#include "wire/replication_tags.h"

namespace moldau::broker {
namespace {

constexpr base::Duration kReconnectPauseMin = std::chrono::milliseconds(20);
// Lines in half a minute about single partitions.
constexpr std::uint32_t kFetcherLinesMax = 10;
// From this version on a follower says its broker epoch (KIP-903).
constexpr std::int16_t kReplicaStateVersion = 15;
// At once. Each holds a response and a connection to the leader.
constexpr std::size_t kEpochComparisonsMax = 4;

rt::Task<base::BrokerEpoch> own_broker_epoch(ReplicationServices* node) {
  co_return node->broker_epoch();
}

// The epoch of the last record. The newest entry of the cache may be of an epoch without records.
base::LeaderEpoch last_record_epoch(const storage::Log& log) {
  if (log.end_offset() == log.log_start_offset()) return base::kNoLeaderEpoch;
  return log.epoch_for_offset(log.end_offset() - 1).value_or(base::kNoLeaderEpoch);
}

// The entry of a topic; partitions come in the order of their topics.
template <class Topics>
auto& entry_of_topic(Topics& topics, const base::TopicId& id) {
  if (topics.empty() || topics.back().topic_id != id) topics.emplace_back().topic_id = id;
  return topics.back();
}

}  // namespace

ReplicaFetcher::ReplicaFetcher(ReplicaManager& replicas, base::BrokerId leader)
    : replicas_(&replicas),
      leader_(leader),
      peer_(replicas.brokers().make_channel(leader, PeerPurpose::kFetch)),
      paused_(replicas.loop()),
      comparing_(replicas.loop(), kEpochComparisonsMax),
      connection_log_(replicas.loop(), "replication", 1),
      partition_log_(replicas.loop(), "replication", kFetcherLinesMax),
      scope_(replicas.loop()) {
  replicas.brokers().on_brokers_changed([this] { peer_->follow_peer(); });
  scope_.spawn(run());
}

void ReplicaFetcher::add(Partition& partition) {
  const auto [at, is_new] =
      followed_.emplace(partition.id(), Followed{.partition = &partition, .serial = ++serial_});
  ASSERT(is_new);
  scope_.spawn(make_ready(ticket_of(at->second), base::Duration(0)));
}

void ReplicaFetcher::remove(const base::TopicIdPartition& id) {
  leave_session(followed_.at(id));
  followed_.erase(id);
  // The leader may hang, and its response would be of no use.
  if (followed_.empty()) peer_->abandon("no partition follows that broker any more");
}

rt::Task<> ReplicaFetcher::stop() {
  ASSERT(followed_.empty());
  co_await scope_.stop_and_join();
}

ReplicaFetcher::Followed* ReplicaFetcher::find(const Ticket& ticket) {
  const auto found = followed_.find(ticket.id);
  if (found == followed_.end() || found->second.serial != ticket.serial) return nullptr;
  return &found->second;
}

ReplicaFetcher::Ticket ReplicaFetcher::ticket_of(const Followed& followed) {
  return {.id = followed.partition->id(), .serial = followed.serial};
}

void ReplicaFetcher::changed(const base::TopicIdPartition& id) {
  changed_.insert(id);
  paused_.notify_all();
  if (std::exchange(polling_, false)) scope_.spawn(end_long_poll());
}

void ReplicaFetcher::tell_leader(const base::TopicIdPartition& id) {
  const auto found = followed_.find(id);
  if (found == followed_.end() || !found->second.ready) return;
  // An append under way asks for that itself.
  const storage::Log& log = *found->second.partition->log();
  if (log.durable_end() == log.end_offset()) changed(id);
}

void ReplicaFetcher::leave_session(Followed& followed) {
  followed.ready = false;
  without_space_.erase(followed.partition->id());
  changed_.erase(followed.partition->id());
  if (!std::exchange(followed.in_session, false)) return;
  --in_session_;
  forgotten_.insert(followed.partition->id());
}

void ReplicaFetcher::reset_session() {
  session_id_ = 0;
  session_epoch_ = kInitialSessionEpoch;
  in_session_ = 0;
  forgotten_.clear();
  for (auto& [id, followed] : followed_) {
    followed.in_session = false;
    if (followed.ready) changed_.insert(id);
  }
}

// Our leaders end a follower's long poll as soon as another request waits behind it. Without this
// a partition whose leader has just changed would wait for replica.fetch.wait.max.ms.
rt::Task<> ReplicaFetcher::end_long_poll() {
  const std::shared_ptr<client::Channel> channel = channel_;
  if (channel == nullptr || channel->closed()) co_return;
  // An error closes the channel, which the fetch hears of.
  static_cast<void>(
      co_await channel->call<wire::ApiVersionsResponse>(wire::ApiVersionsRequest{}, 0));
}

// Until a partition is ready to be fetched, at the longest.
rt::Task<> ReplicaFetcher::pause(base::Duration time) {
  rt::Loop& loop = replicas_->loop();
  co_await paused_.wait(time == base::Duration::max() ? base::kNever : loop.now() + time,
                        scope_.token());
}

rt::Task<> ReplicaFetcher::run() {
  const base::Duration pause_max = replicas_->node().config().replication.fetch_backoff;
  base::Backoff after_error(kReconnectPauseMin, std::max(kReconnectPauseMin, pause_max));
  while (!scope_.stop_requested()) {
    if (channel_ != nullptr && channel_->closed()) {
      const std::shared_ptr<client::Channel> closed = std::exchange(channel_, nullptr);
      co_await closed->close_and_join();
      reset_session();
    } else if (in_session_ == 0 && changed_.empty() && forgotten_.empty()) {
      co_await pause(base::Duration::max());
    } else if (channel_ == nullptr ? co_await connect() : co_await fetch_once()) {
      if (session_id_ != 0) after_error.reset();
    } else {
      co_await pause(after_error.next());
    }
  }
  co_await peer_->close();
}

void ReplicaFetcher::report_connection(std::string_view error) {
  if (followed_.empty()) return;
  connection_log_.write(base::LogLevel::kWarn,
                        "cannot fetch {} partitions from their leader, broker {}: {}; trying again",
                        {followed_.size(), leader_.value(), error});
}

rt::Task<bool> ReplicaFetcher::connect() {
  auto opened = co_await peer_->open(scope_.token());
  if (!opened) {
    report_connection(opened.error().message);
    co_return false;
  }
  channel_ = std::move(*opened);
  if (followed_.empty() || !channel_->common_version(wire::ApiKey::kFetch, kReplicaStateVersion,
                                                     wire::FetchRequest::kStableVersion)) {
    report_connection("it serves no Fetch of version 15 or newer, as Kafka does since 3.5");
    channel_->close();
    co_return false;
  }
  // A small fetch tells the leader whose connection this is. A large first request could wait for
  // memory that is held by the very produces that wait for this follower.
  const auto response = co_await peer_->call_on<wire::FetchResponse>(channel_, empty_request());
  if (!response) report_connection(response.error().message);
  co_return response.has_value();
}

wire::FetchRequest ReplicaFetcher::empty_request() const {
  wire::FetchRequest request;
  request.replica_state.replica_id = replicas_->node_id();
  request.replica_state.replica_epoch = broker_epoch_;
  return request;
}

wire::FetchRequest ReplicaFetcher::next_request() {
  const config::ReplicationSettings& settings = replicas_->node().config().replication;
  wire::FetchRequest request = empty_request();
  request.max_wait_ms = std::chrono::duration_cast<base::Milliseconds32>(settings.fetch_wait_max);
  request.min_bytes = 1;
  request.max_bytes = settings.fetch_response_bytes_max;
  request.session_id = session_id_;
  request.session_epoch = session_epoch_;
  for (const base::TopicIdPartition& id : without_space_) {
    if (followed_.at(id).partition->log()->has_space_to_catch_up()) tell_leader(id);
  }
  looks_ += without_space_.size() + changed_.size();
  // Most requests name one topic.
  if (!changed_.empty()) {
    entry_of_topic(request.topics, changed_.begin()->topic_id).partitions.reserve(changed_.size());
  }
  for (const base::TopicIdPartition& id : changed_) {
    Followed& followed = followed_.at(id);
    if (!std::exchange(followed.in_session, true)) ++in_session_;
    forgotten_.erase(id);
    const storage::Log& log = *followed.partition->log();
    auto& asked = entry_of_topic(request.topics, id.topic_id).partitions.emplace_back();
    asked.partition = id.partition;
    asked.current_leader_epoch = followed.partition->replica()->leader_epoch();
    asked.fetch_offset = log.end_offset();
    asked.last_fetched_epoch = last_record_epoch(log);
    if (followed.claims) {
      const auto claim = followed.partition->recovery().claims.claim();
      if (claim) asked.unknown_tags = {replica::claim_tag(*claim)};
    }
    if (followed.partition->recovery().keeper.is_incomplete()) {
      asked.unknown_tags.push_back({.tag = wire::kIncompleteTag, .bytes = {}});
    }
    without_space_.erase(id);
    if (!log.has_space_to_catch_up()) {
      without_space_.insert(id);
      asked.unknown_tags.push_back({.tag = wire::kNoSpaceTag, .bytes = {}});
    }
    if (followed.gets_large_batches) {
      channel_->receive_for_disk(kPlacedBlockBytes);
      asked.unknown_tags.push_back(block_place_tag(log.end_position()));
    }
    // A start that is not durable yet must not complete a DeleteRecords.
    asked.log_start_offset = followed.moving_start ? base::Offset(0) : log.log_start_offset();
    // A throttle is the more even, the less one fetch brings.
    const bool fixed =
        settings.fetch_bytes_chosen || followed.partition->as_follower().is_throttled();
    asked.partition_max_bytes =
        fixed ? settings.fetch_bytes_max : channel_->fetch_bytes(settings.fetch_bytes_max);
  }
  changed_.clear();
  for (const base::TopicIdPartition& id : forgotten_) {
    entry_of_topic(request.forgotten_topics_data, id.topic_id).partitions.push_back(id.partition);
  }
  forgotten_.clear();
  return request;
}

rt::Task<bool> ReplicaFetcher::fetch_once() {
  // Not the image's epoch: that may belong to another process with this node's id.
  ReplicationServices& node = replicas_->node();
  const ImagePtr image = replicas_->image();
  const metadata::BrokerRegistration* self = image->broker(node.node_id());
  if (self != nullptr && self->epoch != broker_epoch_) {
    const base::BrokerEpoch epoch =
        co_await rt::call(replicas_->loop(), node.loop0(), own_broker_epoch(&node));
    if (std::exchange(broker_epoch_, epoch) != epoch) reset_session();
  }
  wire::FetchRequest request = next_request();
  polling_ = true;
  auto response = co_await peer_->call_on<wire::FetchResponse>(channel_, std::move(request));
  polling_ = false;
  if (!response) {
    report_connection(response.error().message);
    channel_->close();
    co_return false;
  }
  if (response->error_code != wire::ErrorCode::kNone) {
    replicas_->loop().mark("follower lost its fetch session");
    reset_session();
    co_return false;
  }
  session_id_ = response->session_id;
  session_epoch_ = next_session_epoch(session_epoch_);
  note_role(*response);
  co_await take_response(std::move(*response));
  if (session_id_ == 0) reset_session();
  co_return true;
}

// A response leaves out partitions without news, and partitions with errors leave the session for
// a while. So the broker denies its role when it rejects the whole session, and an empty session
// says nothing.
void ReplicaFetcher::note_role(const wire::FetchResponse& response) {
  if (in_session_ == 0) return;
  std::size_t denied = 0;
  for (const auto& topic : response.responses) {
    for (const PartitionData& data : topic.partitions) denied += denies_role(data) ? 1U : 0U;
  }
  peer_->note_role(*channel_, denied >= in_session_);
}

ReplicaFetcher& ReplicaFetchers::of_leader(base::BrokerId leader) {
  std::unique_ptr<ReplicaFetcher>& fetcher = fetchers_[leader];
  if (fetcher == nullptr) fetcher = std::make_unique<ReplicaFetcher>(*replicas_, leader);
  return *fetcher;
}

rt::Task<> ReplicaFetchers::stop() {
  for (const auto& [leader, fetcher] : fetchers_) co_await fetcher->stop();
}

}  // namespace moldau::broker
