#include "replication/replica_fetcher.h"

#include <utility>

#include "replication/aligned_records.h"
#include "replication/replica_manager.h"
#include "rt/call.h"
#include "wire/replication_tags.h"
#include "wire/topic_entry.h"

namespace moldau::broker {
namespace {

using Place = replica::FetchSharing::Place;

// Lines in half a minute about single partitions.
constexpr std::uint32_t kFetcherLinesMax = 10;
// At once. Each holds a response and a connection to the leader.
constexpr std::size_t kEpochComparisonsMax = 4;

// The epoch of the last record. The newest entry of the cache may be of an epoch without records.
base::LeaderEpoch last_record_epoch(const storage::Log& log) {
  if (log.end_offset() == log.log_start_offset()) return base::kNoLeaderEpoch;
  return log.epoch_for_offset(log.end_offset() - 1).value_or(base::kNoLeaderEpoch);
}

// These four run on the loop of the shared connection.
rt::Task<> wake_shared(ReplicaFetchers* home, base::BrokerId leader, std::size_t loop,
                       ReplicaFetcher* fetcher) {
  if (LeaderConnection* shared = home->shared_connection(leader)) shared->wake_for(loop, *fetcher);
  co_return;
}

rt::Task<> release_shared(ReplicaFetchers* home, base::BrokerId leader, std::size_t loop) {
  if (LeaderConnection* shared = home->shared_connection(leader)) shared->release(loop);
  co_return;
}

rt::Task<> shut_shared(ReplicaFetchers* home, base::BrokerId leader) {
  if (LeaderConnection* shared = home->shared_connection(leader)) shared->shut();
  co_return;
}

rt::Task<std::optional<wire::ListOffsetsResponse>> list_on_shared(
    ReplicaFetchers* home, base::BrokerId leader, wire::ListOffsetsRequest request) {
  LeaderConnection* shared = home->shared_connection(leader);
  if (shared == nullptr) co_return std::nullopt;
  co_return co_await shared->list_offsets(std::move(request));
}

}  // namespace

ReplicaFetcher::ReplicaFetcher(ReplicaManager& replicas, base::BrokerId leader)
    : replicas_(&replicas),
      leader_(leader),
      home_(&replicas.fetchers().home_of(leader)),
      sharing_(replicas.node().loops().size()),
      synced_(replicas.loop()),
      comparing_(replicas.loop(), kEpochComparisonsMax),
      partition_log_(replicas.loop(), "replication", kFetcherLinesMax),
      scope_(replicas.loop()) {}

void ReplicaFetcher::add(Partition& partition) {
  const auto [at, is_new] =
      followed_.emplace(partition.id(), Followed{.partition = &partition, .serial = ++serial_});
  ASSERT(is_new);
  size_.store(followed_.size(), std::memory_order_relaxed);
  scope_.spawn(make_ready(ticket_of(at->second), base::Duration(0)));
}

void ReplicaFetcher::remove(const base::TopicIdPartition& id) {
  leave_session(followed_.at(id));
  followed_.erase(id);
  size_.store(followed_.size(), std::memory_order_relaxed);
  if (followed_.empty()) tell_connection();
}

rt::Task<> ReplicaFetcher::stop() {
  ASSERT(followed_.empty());
  scope_.stop();
  // A task of this fetcher may wait there for a leader that hangs.
  co_await rt::call(replicas_->loop(), home_->loop(), shut_shared(home_, leader_));
  if (own_ != nullptr) co_await own_->stop();
  co_await scope_.join();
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
  if (exchanging_) return;
  shared_changes_ = sharing_.shares();
  tell_connection();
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
  forget(followed);
}

void ReplicaFetcher::forget(Followed& followed) {
  if (!std::exchange(followed.in_session, false)) return;
  --in_session_;
  forgotten_.insert(followed.partition->id());
  shared_changes_ = sharing_.shares();
}

void ReplicaFetcher::begin_session(std::uint64_t session) {
  session_ = session;
  in_session_ = 0;
  forgotten_.clear();
  for (auto& [id, followed] : followed_) {
    followed.in_session = false;
    if (followed.ready) changed_.insert(id);
  }
}

// One message for all changes of a turn.
void ReplicaFetcher::tell_connection() {
  if (scope_.stop_requested() || std::exchange(will_tell_, true)) return;
  scope_.spawn(send_state());
}

rt::Task<> ReplicaFetcher::send_state() {
  will_tell_ = false;
  if (scope_.stop_requested()) co_return;
  rt::Loop& loop = replicas_->loop();
  if (followed_.empty() || !sharing_.shares()) {
    if (std::exchange(known_to_shared_, false)) {
      scope_.spawn(rt::call(loop, home_->loop(), release_shared(home_, leader_, loop.index())));
    }
  } else {
    known_to_shared_ = true;
    scope_.spawn(rt::call(loop, home_->loop(), wake_shared(home_, leader_, loop.index(), this)));
  }
  if (followed_.empty() || sharing_.shares()) {
    if (own_ != nullptr) own_->release(loop.index());
  } else {
    if (own_ == nullptr)
      own_ = std::make_unique<LeaderConnection>(*replicas_, leader_, Sharing::kOwn);
    own_->wake_for(loop.index(), *this);
  }
}

rt::Task<std::optional<wire::ListOffsetsResponse>> ReplicaFetcher::list_offsets(
    wire::ListOffsetsRequest request) {
  if (sharing_.shares()) {
    co_return co_await rt::call(replicas_->loop(), home_->loop(),
                                list_on_shared(home_, leader_, std::move(request)));
  }
  if (own_ == nullptr) co_return std::nullopt;
  co_return co_await own_->list_offsets(std::move(request));
}

rt::Task<RequestPart> ReplicaFetcher::exchange(ResponsePart part) {
  const bool shared = sharing_.shares();
  // The connection that this loop has left may not have heard of that yet.
  if (shared != (part.connection == Sharing::kShared)) co_return RequestPart{};
  ASSERT(!exchanging_);
  exchanging_ = true;
  replica::FetchLoad load{.bytes = part.bytes,
                          .response_bytes = part.response_bytes,
                          .response_bytes_max = static_cast<std::size_t>(
                              replicas_->node().config().replication.fetch_response_bytes_max)};
  if (!part.items.empty()) co_await take_response(std::move(part.items), &load);
  load.syncs_slowly = load.syncs_slowly || syncing_ > 0;
  sharing_.step(load, replicas_->loop().now());
  RequestPart next;
  if (sharing_.shares() != shared) {
    replicas_->loop().mark(shared ? "loop takes its own connection" : "loop shares again");
    begin_session(0);
    tell_connection();
  } else {
    if (part.session != session_) begin_session(part.session);
    next = next_request(part.partition_bytes_max);
  }
  // Nothing reports that a disk has space again, so each request looks.
  shared_changes_ = sharing_.shares() && (next.is_syncing || !without_space_.empty());
  exchanging_ = false;
  co_return next;
}

RequestPart ReplicaFetcher::next_request(std::int32_t partition_bytes_max) {
  RequestPart part{.is_syncing = syncing_ > 0, .is_leaving = sharing_.place() == Place::kLeaving};
  for (const base::TopicIdPartition& id : without_space_) {
    if (followed_.at(id).partition->log()->has_space_to_catch_up()) tell_leader(id);
  }
  if (part.is_leaving) {
    for (auto& [id, followed] : followed_) forget(followed);
    changed_.clear();
  }
  looks_ += without_space_.size() + changed_.size();
  for (const base::TopicIdPartition& id : changed_) {
    Followed& followed = followed_.at(id);
    // The end of the sync names it.
    if (followed.syncing) continue;
    if (!std::exchange(followed.in_session, true)) ++in_session_;
    forgotten_.erase(id);
    const bool is_first = part.topics.empty();
    auto& partitions = wire::entry_of_topic(part.topics, id.topic_id).partitions;
    if (is_first) partitions.reserve(changed_.size());  // Most requests name one topic.
    describe(followed, partition_bytes_max, partitions.emplace_back());
    part.gets_large_batches = part.gets_large_batches || followed.gets_large_batches;
  }
  changed_.clear();
  part.forgotten.assign(forgotten_.begin(), forgotten_.end());
  forgotten_.clear();
  part.in_session = in_session_;
  return part;
}

void ReplicaFetcher::describe(const Followed& followed, std::int32_t bytes_max,
                              wire::FetchRequest::FetchPartition& asked) {
  const base::TopicIdPartition& id = followed.partition->id();
  const storage::Log& log = *followed.partition->log();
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
  if (followed.gets_large_batches)
    asked.unknown_tags.push_back(block_place_tag(log.end_position()));
  // A start that is not durable yet must not complete a DeleteRecords.
  asked.log_start_offset = followed.moving_start ? base::Offset(0) : log.log_start_offset();
  // A throttle is the more even, the less one fetch brings.
  asked.partition_max_bytes = followed.partition->as_follower().is_throttled()
                                  ? replicas_->node().config().replication.fetch_bytes_max
                                  : bytes_max;
}

}  // namespace moldau::broker
