// What a replica does when its own disk lets it down and other replicas exist. It tells the
// controller that its directory is lost, which takes the leadership from it and takes it out of the
// ISR. Only then does it take a role again, so whatever it has lost, it has lost in an old leader
// epoch. PartitionHost::follow() names the real directory again.
#include <chrono>

#include "replication/partition.h"
#include "replication/replica_manager.h"

namespace moldau::broker {
namespace {

// When all disks are full, each new leader refuses too: the leadership must not go round and round.
constexpr base::Duration kWithdrawAgainAfter = std::chrono::seconds(30);
constexpr base::Duration kRepairLook = std::chrono::milliseconds(100);

}  // namespace

bool Partition::may_withdraw() const {
  const auto version = replicas_->image()->metadata_version();
  return replicated_ && replica_ && version && version->directory_assignment();
}

void Partition::append_failed(const storage::Error& error) {
  if (error.code != storage::ErrorCode::kKafkaStorageError || error.offline) return;
  if (!follows_in_sync_ || !isr_has_spare_ || now() < may_withdraw_at_ || !may_withdraw()) return;
  may_withdraw_at_ = now() + kWithdrawAgainAfter;
  withdraw(error.message);
}

void Partition::withdraw(std::string_view cause) {
  if (withdrawn_ || stopped_) return;
  withdrawn_ = true;
  LOG_WARN(replicas_->loop().log(), "replication",
           "this replica of {topic}-{partition} leaves the ISR, and another one leads: {error}; it "
           "copies what it lacks as soon as it can",
           topic_, id_.partition, cause);
  replicas_->loop().mark("replica withdrew");
  apply(replica_->stop(wire::ErrorCode::kNotLeaderOrFollower));
  replicas_->tell_directory(id_, base::kDirectoryLost);
  replicas_->spawn(repair_of(replicas_, id_));
}

rt::Task<> Partition::repair_of(ReplicaManager* replicas, base::TopicIdPartition id) {
  Partition* partition = replicas->partitions().find_awake(id);
  if (partition != nullptr && partition->withdrawn_) co_await partition->repair();
}

rt::Task<std::optional<metadata::Partition>> Partition::wait_until_offline() {
  while (!stopped_) {
    const ImagePtr image = replicas_->image();
    const metadata::Partition* registration = image->partition(id_);
    if (registration != nullptr && !truncating_ && log_->failure() == nullptr &&
        registration->directory_of(replicas_->node_id()) == base::kDirectoryLost) {
      co_return *registration;
    }
    // A log does not tell when it takes records again. stop() ends the wait as it does a fetch's.
    rt::TimedEvent look(replicas_->loop(), now() + kRepairLook);
    FetchWatch stopping(look);
    watch(stopping);
    co_await look.wait();
  }
  co_return std::nullopt;
}

rt::Task<> Partition::repair() {
  const Use use(*this);
  const std::optional<metadata::Partition> registration = co_await wait_until_offline();
  if (!registration) co_return;
  withdrawn_ = false;
  apply(replica_->step(replica::LogChanged{log_offsets()}, now()));
  replicas_->partitions().follow(*this, *registration);
}

}  // namespace moldau::broker
