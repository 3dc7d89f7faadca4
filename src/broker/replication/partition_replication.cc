// The part of Partition that exists because there are other replicas: serving followers as the
// leader, and changing the log as a follower.
#include <algorithm>
#include <string>
#include <utility>

#include "base/result.h"
#include "replication/partition.h"
#include "replication/replica_fetcher.h"
#include "replication/replica_manager.h"

namespace moldau::broker {
namespace {

bool names_replica(const std::vector<std::string>& throttled, base::PartitionIndex partition,
                   base::BrokerId broker) {
  if (throttled.empty()) return false;
  const std::string own = std::to_string(partition.value()) + ":" + std::to_string(broker.value());
  return std::ranges::any_of(throttled, [&](const auto& one) { return one == "*" || one == own; });
}

}  // namespace

void FollowerWatch::leave() {
  if (partition_ == nullptr) return;
  std::erase(std::exchange(partition_, nullptr)->followers_, this);
}

void Partition::watch_for(base::BrokerId follower, FollowerWatch& watch) {
  if (watch.partition_ == this) return;
  watch.leave();
  const auto earlier = std::ranges::find(followers_, follower, &FollowerWatch::follower_);
  if (earlier != followers_.end()) {
    FollowerWatch& displaced = **earlier;
    displaced.leave();
    displaced.displaced();
  }
  watch.partition_ = this;
  watch.follower_ = follower;
  followers_.push_back(&watch);
}

void Partition::notify_followers(bool urgent) {
  for (FollowerWatch* watch : followers_) watch->partition_changed(urgent);
}

ReadOutcome Partition::check_follower_fetch(const replica::FetchPosition& position) {
  ReadOutcome outcome;
  outcome.error = unavailable();
  if (outcome.error != wire::ErrorCode::kNone) return outcome;
  if (core().is_leader() && !log_->prepared()) {
    // The follower asks again in a moment, and its other partitions do not wait for this disk.
    if (!std::exchange(loading_, true)) replicas_->spawn(load_log_of(replicas_, id_));
    outcome.error = wire::ErrorCode::kLeaderNotAvailable;
    return outcome;
  }
  tell_core_of_unshared();
  static_cast<void>(check_read_terms({.position = position}, outcome));
  return outcome;
}

rt::Task<> Partition::load_log_of(ReplicaManager* replicas, base::TopicIdPartition id) {
  Partition* partition = replicas->partitions().find_awake(id);
  if (partition == nullptr || partition->log_ == nullptr) co_return;
  const Use use(*partition);
  // A log that fails for good tells its listener; after other errors the next fetch tries again.
  static_cast<void>(co_await partition->log_->prepare());
  partition->loading_ = false;
  if (!partition->leads_with_loss_) partition->records_lost(*partition->log_);
}

void Partition::follower_fetched(const replica::FetchPosition& position, base::Offset log_start,
                                 bool lacks_space) {
  apply(core().step(replica::FollowerFetched{.id = position.replica,
                                             .broker_epoch = position.broker_epoch,
                                             .fetch_offset = position.fetch_offset,
                                             .log_start = log_start,
                                             .leader_end = core().log_end(),
                                             .lacks_space = lacks_space},
                    now()));
}

bool Partition::is_in_sync(base::BrokerId replica) const {
  return replica_ && std::ranges::find(core().isr(), replica) != core().isr().end();
}

bool Partition::throttled_as_leader() const {
  return names_replica(config_->leader_throttled_replicas, id_.partition, replicas_->node_id());
}

ReplicationThrottle* Partition::follower_throttle(base::Offset from) const {
  if (follows_in_sync_) return nullptr;
  ReplicationThrottles& throttles = replicas_->node().throttles();
  if (throttles.follower.has_limit() &&
      names_replica(config_->follower_throttled_replicas, id_.partition, replicas_->node_id())) {
    return &throttles.follower;
  }
  if (!being_added_ || !throttles.balancing.load(std::memory_order_relaxed)) return nullptr;
  // If later records counted too, producers could keep the replica from ever catching up.
  return copy_end_ == base::kNoOffset || from < copy_end_ ? &throttles.new_replicas : nullptr;
}

bool Partition::throttled_as_follower() const {
  return log_ != nullptr && follower_throttle(log_->end_offset()) != nullptr;
}

void Partition::brokers_changed(const metadata::Image& image) {
  if (!is_leader() || core().is_sole()) return;
  replica::BrokersChanged changed;
  for (const base::BrokerId id : core().followers()) {
    if (const metadata::BrokerRegistration* broker = image.broker(id)) {
      changed.brokers.push_back({.id = id, .epoch = broker->epoch, .alive = broker->active()});
    }
  }
  apply(core().step(changed, now()));
}

base::BrokerId Partition::replica_in_rack(std::string_view rack, base::Offset offset) const {
  if (!is_leader() || rack.empty()) return base::kNoBroker;
  const ImagePtr image = replicas_->image();
  const auto in_rack = [&](base::BrokerId id) {
    const metadata::BrokerRegistration* broker = image->broker(id);
    return broker != nullptr && broker->rack == rack;
  };
  if (in_rack(replicas_->node_id())) return base::kNoBroker;
  for (const base::BrokerId id : core().followers_with(offset)) {
    if (in_rack(id)) return id;
  }
  return base::kNoBroker;
}

void Partition::change_fetcher() {
  if (fetcher_ != nullptr) std::exchange(fetcher_, nullptr)->remove(id_);
  if (core().role() != replica::Role::kFollower || core().leader() == base::kNoBroker) return;
  fetcher_ = &replicas_->fetchers().of_leader(core().leader());
  fetcher_->add(*this);
}

rt::Task<storage::Result<void>> Partition::prepare_to_follow() {
  const Use use(*this);
  const ReplicaFetcher* fetcher = fetcher_;
  CO_TRY(co_await log_->prepare());
  if (remote_log() != nullptr && fetcher_ == fetcher && !state_.held() &&
      remote_->is_half_seeded()) {
    CO_TRY(co_await truncate({.end = log_->log_start_offset(), .everything = true}));
  }
  records_lost(*log_);
  CO_TRY(co_await log_->wait_durable(log_->end_offset()));
  // As in append_fetched(), for a leader that has no record left to send.
  if (!log_->latest_epoch() &&
      missing_on_leader_.overlaps(base::Offset(0), log_->log_start_offset())) {
    log_->assign_epoch_start(base::LeaderEpoch(0), missing_on_leader_.from);
    CO_TRY(co_await log_->flush());
  }
  // A truncation leaves the note behind.
  if (!log_->unshared_from()) CO_TRY(co_await log_->end_unshared());
  // This replica led an epoch without records. The leader may send more of the epoch before it.
  const auto latest = log_->epochs().latest();
  // The claim of a log whose records were all deleted needs that entry.
  const bool emptied = log_->log_start_offset() == log_->end_offset() &&
                       log_->end_offset() > base::Offset(0) && remote_log() == nullptr;
  if (fetcher_ == fetcher && !emptied && latest && latest->start_offset >= log_->end_offset()) {
    CO_TRY(co_await log_->truncate_to(log_->end_offset()));
  }
  co_return {};
}

storage::Result<void> Partition::append_fetched(std::span<record::StoredBatch> batches) {
  std::size_t bytes = 0;
  for (const record::StoredBatch& batch : batches) bytes += batch.size();
  want_lost_records(batches);
  // Else this replica, once it leads, would make others delete what its leader has only lost.
  if (!missing_on_leader_.empty() && !log_->epochs().earliest()) {
    log_->assign_epoch_start(batches.front().header.partition_leader_epoch,
                             missing_on_leader_.from);
  }
  const auto appended = log_->append_as_follower(batches);
  if (!appended) {
    append_failed(appended.error());
    return std::unexpected(appended.error());
  }
  seek_wanted();
  replicas_->traffic().replicated_in_bytes += bytes;
  apply(core().step(replica::Appended{log_->end_offset()}, now()));
  return {};
}

void Partition::set_leader_high_watermark(base::Offset offset) {
  if (being_added_ && copy_end_ == base::kNoOffset) copy_end_ = offset;
  apply(core().step(replica::LeaderHighWatermark{offset}, now()));
  if (remote_ != nullptr) remote_->leader_has(offset);
}

rt::Task<storage::Result<void>> Partition::truncate_log(Truncation truncation) {
  const base::Offset end = log_->end_offset();
  replicas_->loop().mark("follower truncated");
  if (truncation.everything) {
    LOG_INFO(replicas_->loop().log(), "replication",
             "{topic}-{partition} ends at offset {end} and starts anew at {offset}", topic_,
             id_.partition, end, truncation.end);
    CO_TRY(co_await log_->set_aside(keep_for(truncation)));
    if (truncation.seed != nullptr) co_return co_await remote_->begin_at(truncation.seed.get());
    co_return co_await log_->truncate_fully_and_start_at(truncation.end);
  }
  LOG_INFO(replicas_->loop().log(), "replication",
           "truncating {topic}-{partition} from offset {end} to {offset} to match its leader",
           topic_, id_.partition, end, truncation.end);
  CO_TRY(co_await log_->truncate_to(truncation.end, keep_for(truncation)));
  co_return {};
}

// The replica must not begin to lead in the middle of this, so a registration waits for its end.
rt::Task<storage::Result<void>> Partition::truncate(Truncation truncation) {
  // A leader's responses start truncations, and must not reach an assertion.
  if (state_.truncating()) {
    co_return storage::error(storage::ErrorCode::kKafkaStorageError,
                             "the log is being truncated already");
  }
  const Use use(*this);
  if (!truncation.everything && truncation.end < core().high_watermark() &&
      core().log_start() < core().high_watermark()) {
    LOG_WARN(replicas_->loop().log(), "replication",
             "the leader of {topic}-{partition} lacks the committed offsets from {offset} to "
             "{high_watermark}, as after an unclean election; this replica drops them too",
             topic_, id_.partition, truncation.end, core().high_watermark());
  }
  state_.step(Event::kTruncate);
  if (remote_ != nullptr) remote_->role_changed();  // It has to catch up again.
  const storage::Result<void> truncated = co_await truncate_log(truncation);
  state_.step(Event::kTruncated);
  apply(core().step(replica::LogChanged{log_offsets()}, now()));
  if (const auto registration = std::exchange(deferred_, nullptr)) set_registration(*registration);
  co_return truncated;
}

void Partition::resume_after_change() {
  state_.step(Event::kTruncated);
  deferred_.reset();
  apply(core().step(replica::LogChanged{log_offsets()}, now()));
  const ImagePtr image = replicas_->image();
  if (const metadata::Partition* registration = image->partition(id_)) {
    set_registration(*registration);
  }
}

}  // namespace moldau::broker
