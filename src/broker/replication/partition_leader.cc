#include "replication/partition_leader.h"

#include <algorithm>
#include <utility>

#include "replication/partition.h"
#include "replication/replica_manager.h"
#include "replication/throttled_replicas.h"

namespace moldau::broker {

void FollowerWatch::leave() {
  if (partition_ == nullptr) return;
  std::erase(std::exchange(partition_, nullptr)->as_leader().followers_, this);
}

void PartitionLeader::watch_for(base::BrokerId follower, FollowerWatch& watch) {
  if (watch.partition_ == &partition()) return;
  watch.leave();
  const auto earlier = std::ranges::find(followers_, follower, &FollowerWatch::follower_);
  if (earlier != followers_.end()) {
    FollowerWatch& displaced = **earlier;
    displaced.leave();
    displaced.displaced();
  }
  watch.partition_ = &partition();
  watch.follower_ = follower;
  followers_.push_back(&watch);
}

void PartitionLeader::drop_watches() {
  while (!followers_.empty()) followers_.back()->leave();
}

void PartitionLeader::notify_followers(bool urgent) {
  for (FollowerWatch* watch : followers_) watch->partition_changed(urgent);
}

ReadOutcome PartitionLeader::check_fetch(const replica::FetchPosition& position) {
  ReadOutcome outcome;
  outcome.error = unavailable();
  if (outcome.error != wire::ErrorCode::kNone) return outcome;
  if (core().is_leader() && !log()->prepared()) {
    // The follower asks again in a moment, and its other partitions do not wait for this disk.
    if (!std::exchange(loading_, true))
      replicas()->spawn(load_log_of(replicas(), partition().id()));
    outcome.error = wire::ErrorCode::kLeaderNotAvailable;
    return outcome;
  }
  partition().recovery().claims.sync_unshared();
  check_position(position, outcome);
  return outcome;
}

rt::Task<> PartitionLeader::load_log_of(ReplicaManager* replicas, base::TopicIdPartition id) {
  Partition* partition = replicas->partitions().find_awake(id);
  if (partition == nullptr || partition->log() == nullptr) co_return;
  const Partition::Use use(*partition);
  // A log that fails for good tells its listener; after other errors the next fetch tries again.
  static_cast<void>(co_await partition->log()->prepare());
  partition->as_leader().loading_ = false;
  ReplicaRepair& repair = partition->recovery().repair;
  if (!repair.leads_with_loss()) repair.check_for_loss(*partition->log());
}

void PartitionLeader::follower_fetched(const replica::FetchPosition& position,
                                       base::Offset log_start, bool lacks_space) {
  apply(core().step(replica::FollowerFetched{.id = position.replica,
                                             .broker_epoch = position.broker_epoch,
                                             .fetch_offset = position.fetch_offset,
                                             .log_start = log_start,
                                             .leader_end = core().log_end(),
                                             .lacks_space = lacks_space},
                    now()));
}

bool PartitionLeader::is_in_sync(base::BrokerId replica) const {
  return partition().replica() != nullptr &&
         std::ranges::find(core().isr(), replica) != core().isr().end();
}

bool PartitionLeader::is_throttled() const {
  return names_replica(partition().config().leader_throttled_replicas, partition().id().partition,
                       replicas()->node_id());
}

void PartitionLeader::brokers_changed(const metadata::Image& image) {
  if (!partition().is_leader() || core().is_sole()) return;
  replica::BrokersChanged changed;
  for (const base::BrokerId id : core().followers()) {
    if (const metadata::BrokerRegistration* broker = image.broker(id)) {
      changed.brokers.push_back({.id = id, .epoch = broker->epoch, .alive = broker->active()});
    }
  }
  apply(core().step(changed, now()));
}

base::BrokerId PartitionLeader::replica_in_rack(std::string_view rack, base::Offset offset) const {
  if (!partition().is_leader() || rack.empty()) return base::kNoBroker;
  const ImagePtr image = replicas()->image();
  const auto in_rack = [&](base::BrokerId id) {
    const metadata::BrokerRegistration* broker = image->broker(id);
    return broker != nullptr && broker->rack == rack;
  };
  if (in_rack(replicas()->node_id())) return base::kNoBroker;
  for (const base::BrokerId id : core().followers_with(offset)) {
    if (in_rack(id)) return id;
  }
  return base::kNoBroker;
}

void PartitionLeader::count_isr_change(const replica::Output& output) {
  if (output.isr_changed || output.role_changed) {
    const auto before = std::exchange(isr_size_, static_cast<std::uint16_t>(core().isr().size()));
    const auto asked = std::exchange(asked_isr_size_, 0);
    if (asked > 0 && partition().is_leader()) {
      if (asked < before && isr_size_ < before) ++replicas()->traffic().isr_shrinks;
      // The request that completes a move can take the old replicas out too.
      if (asked > before && output.isr_changed) ++replicas()->traffic().isr_expands;
    }
  }
  if (output.alter_partition) {
    asked_isr_size_ = static_cast<std::uint16_t>(output.alter_partition->new_isr.size());
  }
}

void PartitionLeader::altered(const replica::AlterPartitionAnswer& answer) {
  if (partition().replica() != nullptr) apply(core().step(answer, now()));
}

}  // namespace moldau::broker
