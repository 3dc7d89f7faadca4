#include "replication/leader_connection.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "base/backoff.h"
#include "replica/fetch_sharing.h"
#include "replication/aligned_records.h"
#include "replication/replica_fetcher.h"
#include "replication/replica_manager.h"
#include "replication/route.h"
#include "rt/call.h"
#include "rt/call_all.h"
#include "wire/api_versions_request.h"
#include "wire/topic_entry.h"

namespace moldau::broker {
namespace {

constexpr base::Duration kReconnectPauseMin = std::chrono::milliseconds(20);
// From this version on a follower says its broker epoch (KIP-903).
constexpr std::int16_t kReplicaStateVersion = 15;

rt::Task<base::BrokerEpoch> own_broker_epoch(ReplicationServices* node) {
  co_return node->broker_epoch();
}

}  // namespace

LeaderConnection::LeaderConnection(ReplicaManager& replicas, base::BrokerId leader, Sharing sharing)
    : replicas_(&replicas),
      leader_(leader),
      sharing_(sharing),
      members_(replicas.node().loops().size()),
      peer_(replicas.brokers().make_channel(leader, PeerPurpose::kFetch)),
      paused_(replicas.loop()),
      log_(replicas.loop(), "replication", 1),
      scope_(replicas.loop()) {
  replicas.brokers().on_brokers_changed([this] { peer_->follow_peer(); });
  scope_.spawn(run());
}

void LeaderConnection::wake_for(std::size_t loop, ReplicaFetcher& fetcher) {
  if (scope_.stop_requested()) return;
  Member& member = members_.at(loop);
  member.fetcher = &fetcher;
  member.present = true;
  member.due = true;
  paused_.notify_all();
  if (std::exchange(polling_, false)) scope_.spawn(end_long_poll());
}

void LeaderConnection::release(std::size_t loop) {
  members_.at(loop).present = false;
  // The leader may hang, and its response would be of no use.
  if (!any(&Member::present)) peer_->abandon("no partition follows that broker any more");
}

void LeaderConnection::shut() {
  scope_.stop();
  peer_->shut();
}

rt::Task<> LeaderConnection::stop() {
  shut();
  co_await scope_.join();
}

bool LeaderConnection::any(bool Member::* flag) const {
  return std::ranges::any_of(members_, flag);
}

void LeaderConnection::reset_session() {
  ++session_;
  session_id_ = 0;
  session_epoch_ = kInitialSessionEpoch;
  in_session_ = 0;
  next_.reset();
  for (Member& member : members_) {
    member.in_session = 0;
    member.due = member.present;
  }
}

// Our leaders end a follower's long poll as soon as another request waits behind it. Without this
// a partition whose leader has just changed would wait for replica.fetch.wait.max.ms.
rt::Task<> LeaderConnection::end_long_poll() {
  const std::shared_ptr<client::Channel> channel = channel_;
  if (channel == nullptr || channel->closed()) co_return;
  // An error closes the channel, which the fetch hears of.
  static_cast<void>(
      co_await channel->call<wire::ApiVersionsResponse>(wire::ApiVersionsRequest{}, 0));
}

rt::Task<std::optional<wire::ListOffsetsResponse>> LeaderConnection::list_offsets(
    wire::ListOffsetsRequest request) {
  const std::shared_ptr<client::Channel> channel = channel_;
  if (channel == nullptr || channel->closed()) co_return std::nullopt;
  auto response = co_await channel->call<wire::ListOffsetsResponse>(std::move(request));
  if (!response) co_return std::nullopt;
  co_return std::move(*response);
}

// Until a partition is ready to be fetched, at the longest.
rt::Task<> LeaderConnection::pause(base::Duration time) {
  rt::Loop& loop = replicas_->loop();
  co_await paused_.wait(time == base::Duration::max() ? base::kNever : loop.now() + time,
                        scope_.token());
}

rt::Task<> LeaderConnection::run() {
  const base::Duration pause_max = replicas_->node().config().replication.fetch_backoff;
  base::Backoff after_error(kReconnectPauseMin, std::max(kReconnectPauseMin, pause_max));
  while (!scope_.stop_requested()) {
    if (channel_ != nullptr && channel_->closed()) {
      const std::shared_ptr<client::Channel> closed = std::exchange(channel_, nullptr);
      co_await closed->close_and_join();
      reset_session();
    } else if (!any(&Member::present) || (!next_ && !any(&Member::due))) {
      co_await pause(base::Duration::max());
    } else if (channel_ == nullptr ? co_await connect() : co_await fetch_once()) {
      if (session_id_ != 0) after_error.reset();
    } else {
      co_await pause(after_error.next());
    }
  }
  co_await peer_->close();
}

void LeaderConnection::report_connection(std::string_view error) {
  std::size_t partitions = 0;
  for (const Member& member : members_) partitions += member.present ? member.fetcher->size() : 0;
  if (partitions == 0 || scope_.stop_requested()) return;
  log_.write(base::LogLevel::kWarn,
             "cannot fetch {} partitions from their leader, broker {}: {}; trying again",
             {partitions, leader_.value(), error});
}

rt::Task<bool> LeaderConnection::connect() {
  auto opened = co_await peer_->open(scope_.token());
  if (!opened) {
    report_connection(opened.error().message);
    co_return false;
  }
  channel_ = std::move(*opened);
  if (!any(&Member::present) ||
      !channel_->common_version(wire::ApiKey::kFetch, kReplicaStateVersion,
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

wire::FetchRequest LeaderConnection::empty_request() const {
  wire::FetchRequest request;
  request.replica_state.replica_id = replicas_->node_id();
  request.replica_state.replica_epoch = broker_epoch_;
  return request;
}

// Not the image's epoch: that may belong to another process with this node's id.
rt::Task<> LeaderConnection::follow_broker_epoch() {
  ReplicationServices& node = replicas_->node();
  const base::BrokerEpoch epoch =
      co_await rt::call(replicas_->loop(), node.loop0(), own_broker_epoch(&node));
  if (std::exchange(broker_epoch_, epoch) != epoch) reset_session();
}

rt::Task<bool> LeaderConnection::fetch_once() {
  const ImagePtr image = replicas_->image();
  const metadata::BrokerRegistration* self = image->broker(replicas_->node_id());
  if (self != nullptr && self->epoch != broker_epoch_) co_await follow_broker_epoch();
  if (!next_) co_await visit_loops();
  if (!next_) co_return true;
  wire::FetchRequest request = std::move(*next_);
  next_.reset();
  polling_ = !any(&Member::due);
  if (!polling_) request.max_wait_ms = base::Milliseconds32(0);
  request.session_id = session_id_;
  request.session_epoch = session_epoch_;
  auto response = co_await peer_->call_on<wire::FetchResponse>(channel_, std::move(request));
  polling_ = false;
  if (!response) {
    report_connection(response.error().message);
    channel_->close();
    // Each loop of the leader may add one batch beyond the limit, so a shared response can be too
    // large to arrive. Loops whose fetches keep failing take connections of their own.
    for (Member& member : members_) {
      if (member.in_session > 0) member.part.response_bytes = SIZE_MAX;
    }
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
  split(std::move(*response));
  if (session_id_ == 0) reset_session();
  co_await visit_loops();
  co_return true;
}

// A response leaves out partitions without news, and partitions with errors leave the session for
// a while. So the broker denies its role when it rejects the whole session, and an empty session
// says nothing.
void LeaderConnection::note_role(const wire::FetchResponse& response) {
  if (in_session_ == 0) return;
  std::size_t denied = 0;
  for (const auto& topic : response.responses) {
    for (const auto& data : topic.partitions) denied += denies_role(data) ? 1U : 0U;
  }
  peer_->note_role(*channel_, denied >= in_session_);
}

void LeaderConnection::split(wire::FetchResponse response) {
  std::size_t bytes = 0;
  ResponsePart* largest = nullptr;
  for (auto& topic : response.responses) {
    for (auto& data : topic.partitions) {
      Member& member = members_[loop_of({topic.topic_id, data.partition_index}, members_.size())];
      if (member.in_session == 0) continue;
      ResponsePart& part = member.part;
      const std::size_t records = data.records ? data.records->size() : 0;
      bytes += records;
      part.bytes += records;
      if (largest == nullptr || part.bytes > largest->bytes) largest = &part;
      part.items.push_back({.topic_id = topic.topic_id, .data = std::move(data)});
    }
  }
  if (largest != nullptr) largest->response_bytes = bytes;
}

// A request has all that the loops did before the response to the last one arrived. The leader
// relies on that: it must not count a replica that has stopped fetching (count_progress()).
rt::Task<> LeaderConnection::visit_loops() {
  const config::ReplicationSettings& settings = replicas_->node().config().replication;
  base::ReusedVector<std::size_t> loops;
  for (std::size_t loop = 0; loop < members_.size(); ++loop) {
    Member& member = members_[loop];
    if (member.fetcher == nullptr) continue;
    if (std::exchange(member.due, false) || !member.part.items.empty() ||
        sharing_ == Sharing::kOwn || member.fetcher->has_shared_changes()) {
      loops.push_back(loop);
    }
  }
  const auto part_of = [&](std::size_t loop) {
    ResponsePart part = std::exchange(members_[loop].part, {});
    part.connection = sharing_;
    part.session = session_;
    part.partition_bytes_max = settings.fetch_bytes_chosen
                                   ? settings.fetch_bytes_max
                                   : channel_->fetch_bytes(settings.fetch_bytes_max);
    return part;
  };
  wire::FetchRequest& next = next_.emplace(empty_request());
  next.max_wait_ms = std::chrono::duration_cast<base::Milliseconds32>(settings.fetch_wait_max);
  next.min_bytes = 1;
  next.max_bytes = settings.fetch_response_bytes_max;
  const rt::Loops all = replicas_->node().loops();
  if (loops.size() == 1) {
    const std::size_t loop = loops.front();
    add_to_next(loop, co_await rt::call(replicas_->loop(), *all[loop],
                                        members_[loop].fetcher->exchange(part_of(loop))));
  } else {
    rt::CallAll<RequestPart> calls(replicas_->loop());
    for (const std::size_t loop : loops) {
      calls.add(*all[loop], members_[loop].fetcher->exchange(part_of(loop)));
    }
    std::vector<RequestPart> parts = co_await calls;
    for (std::size_t i = 0; i < loops.size(); ++i) add_to_next(loops[i], std::move(parts[i]));
  }
  if (in_session_ == 0 && next.forgotten_topics_data.empty()) next_.reset();
}

void LeaderConnection::add_to_next(std::size_t loop, RequestPart part) {
  ASSERT(next_.has_value());
  wire::FetchRequest& next = *next_;
  Member& member = members_[loop];
  in_session_ += part.in_session - std::exchange(member.in_session, part.in_session);
  member.due = member.due || part.is_leaving;
  if (part.gets_large_batches) channel_->receive_for_disk(kPlacedBlockBytes);
  // Apache Kafka does not end a long poll for a partition that returns.
  if (part.is_syncing) {
    next.max_wait_ms =
        std::min(next.max_wait_ms,
                 std::chrono::duration_cast<base::Milliseconds32>(replica::kSharedSyncWaitMax));
  }
  for (const base::TopicIdPartition& id : part.forgotten) {
    wire::entry_of_topic(next.forgotten_topics_data, id.topic_id)
        .partitions.push_back(id.partition);
  }
  if (next.topics.empty()) return next.topics.swap(part.topics);
  for (auto& topic : part.topics) {
    std::ranges::move(
        topic.partitions,
        std::back_inserter(wire::entry_of_topic(next.topics, topic.topic_id).partitions));
  }
}

}  // namespace moldau::broker
