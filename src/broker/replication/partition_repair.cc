// What a replica does when its own disk lets it down and other replicas exist. It tells the
// controller that its directory is offline, which takes the leadership from it and takes it out of
// the ISR. Only then does it take a role again, so whatever it has lost, it has lost in an old
// leader epoch. PartitionHost::follow() names the real directory again.
#include <chrono>
#include <string>
#include <utility>

#include "base/planted.h"
#include "metadata/node_kind.h"
#include "metadata/withdrawn_directory.h"
#include "replica/repair.h"
#include "replication/partition.h"
#include "replication/replica_manager.h"

namespace moldau::broker {
namespace {

// When all disks are full, each new leader refuses too: the leadership must not go round and round.
constexpr base::Duration kWithdrawAgainAfter = std::chrono::seconds(30);
constexpr base::Duration kRepairLook = std::chrono::milliseconds(100);
// With doubling pauses these outlast a request's timeout.
constexpr int kReturnReportsMax = 10;

void log_wait_for_copy(rt::Loop& loop, const Partition& partition,
                       const replica::RepairFacts& facts) {
  std::string brokers;
  for (const base::BrokerId id : replica::other_candidates(facts)) {
    brokers += (brokers.empty() ? "" : ",") + std::to_string(id.value());
  }
  const std::string selection = "--topic " + partition.topic().value() + " --partition " +
                                std::to_string(partition.id().partition.value()) + " --without " +
                                brokers;
  LOG_ERROR(loop.log(), "replication",
            "{topic}-{partition} has no leader: this replica has lost records, and waits for the "
            "eligible replica on broker {brokers}. Bring that back, or give up the records with "
            "`moldau cluster elect {selection}`",
            partition.topic(), partition.id().partition, brokers, selection);
  loop.mark("damaged replica waits for a copy");
}

std::string loss_text(base::Offset from) {
  return "its log has lost records from offset " + std::to_string(from.value()) + " on";
}

// The controller ignores a report of the directory that it has on record.
base::DirectoryId other_offline_directory(const base::DirectoryId& recorded,
                                          const storage::Log& log) {
  const base::DirectoryId withdrawn = metadata::withdrawn_from(log.directory_id());
  return recorded == withdrawn ? base::kDirectoryLost : withdrawn;
}

// stop() ends the wait as it does a fetch's.
rt::Task<> wait_before_next_look(rt::Loop* loop, Partition* partition) {
  rt::TimedEvent look(*loop, loop->now() + kRepairLook);
  FetchWatch stopping(look);
  partition->watch(stopping);
  co_await look.wait();
}

bool has_controller_of_kafka(const metadata::Image& image) {
  for (const auto& [id, controller] : image.controllers()) {
    if (metadata::runs_kafka(controller.features)) return true;
  }
  return false;
}

// A controller of Apache Kafka elects by the directories from before a report. So it records the
// replica's return and leaves the partition without a leader, until it hears the same again.
// A report that is made while the first one awaits its response is not sent, so it takes several.
rt::Task<> repeat_return_for_kafka(ReplicaManager* replicas, Partition* partition,
                                   const replica::PartitionState* state) {
  int reports = 0;
  base::Instant due = replicas->loop().now();
  while (!state->stopped() && !state->withdrawn() && !partition->handed_over()) {
    const ImagePtr image = replicas->image();
    const metadata::Partition* registration = image->partition(partition->id());
    const storage::Log* log = partition->log();
    if (registration == nullptr || registration->has_leader() || log == nullptr ||
        !registration->replicas.contains(replicas->node_id()) || !has_controller_of_kafka(*image)) {
      co_return;
    }
    if (!replicas->is_offline(*registration) && replicas->loop().now() >= due) {
      replicas->tell_directory(partition->id(), log->directory_id());
      if (++reports == kReturnReportsMax) co_return;
      due = replicas->loop().now() + kRepairLook * (1 << reports);
    }
    co_await wait_before_next_look(&replicas->loop(), partition);
  }
}

}  // namespace

bool Partition::may_withdraw() const {
  if (base::planted(base::PlantedBug::kDamagedReplicaStays)) return false;
  const auto version = replicas_->image()->metadata_version();
  return replicated_ && replica_ && version && version->directory_assignment();
}

void Partition::append_failed(const storage::Error& error) {
  if (error.code != storage::ErrorCode::kKafkaStorageError || error.offline) return;
  if (!follows_in_sync_ || !isr_has_spare_ || now() < may_withdraw_at_ || !may_withdraw()) return;
  may_withdraw_at_ = now() + kWithdrawAgainAfter;
  withdraw(error.message);
}

void Partition::records_lost(storage::Log& log) {
  const std::optional<base::Offset> from = log.lost_from();
  if (from && may_withdraw()) withdraw(loss_text(*from));
  if (from && tier_ != nullptr) visit_tier();
}

bool Partition::withdraws_for_loss(const metadata::Partition& registration) {
  const std::optional<base::Offset> from = log_->lost_from();
  if (!from || !may_withdraw()) return false;
  if (leads_with_loss_ && !registration.has_leader()) return false;
  if (leads_with_loss_ && registration.leader == replicas_->node_id()) {
    if (!is_leader()) replicas_->spawn(settle_loss_of(replicas_, id_));
    return false;
  }
  withdraw(loss_text(*from));
  return true;
}

rt::Task<> Partition::settle_loss_of(ReplicaManager* replicas, base::TopicIdPartition id) {
  Partition* partition = replicas->partitions().find_awake(id);
  if (partition == nullptr || !partition->is_leader()) co_return;
  const Use use(*partition);
  LOG_ERROR(replicas->loop().log(), "replication",
            "{topic}-{partition} goes on without the records that it has lost: no other replica "
            "is eligible, or the election was unclean",
            partition->topic_, id.partition);
  replicas->loop().mark("last replica leads with a loss");
  // Should this fail, the replica withdraws once more after its next start.
  static_cast<void>(co_await partition->log_->settle_loss());
}

void Partition::withdraw(std::string_view cause) {
  if (state_.withdrawn() || state_.stopped()) return;
  state_.step(Event::kWithdraw);
  leads_with_loss_ = false;
  deferred_.reset();
  fence_directory_.reset();
  const ImagePtr image = replicas_->image();
  const metadata::Partition* registration = image->partition(id_);
  if (fetcher_ != nullptr && registration != nullptr && replicas_->is_offline(*registration)) {
    fence_directory_ =
        other_offline_directory(registration->directory_of(replicas_->node_id()), *log_);
  }
  if (replicated_) {
    LOG_WARN(replicas_->loop().log(), "replication",
             "this replica of {topic}-{partition} leaves the ISR, and another one leads: {error}; "
             "it copies what it lacks as soon as it can",
             topic_, id_.partition, cause);
  } else {
    LOG_WARN(replicas_->loop().log(), "replication",
             "the only replica of {topic}-{partition} asks to be elected again: {error}", topic_,
             id_.partition, cause);
  }
  replicas_->loop().mark("replica withdrew");
  apply(core().stop(wire::ErrorCode::kNotLeaderOrFollower));
  replicas_->tell_directory(id_, metadata::withdrawn_from(log_->directory_id()));
  replicas_->spawn(repair_of(replicas_, id_));
}

rt::Task<> Partition::repair_of(ReplicaManager* replicas, base::TopicIdPartition id) {
  Partition* partition = replicas->partitions().find_awake(id);
  if (partition != nullptr && partition->state_.withdrawn()) co_await partition->repair();
}

rt::Task<std::optional<metadata::Partition>> Partition::wait_until_offline() {
  while (!state_.stopped()) {
    const ImagePtr image = replicas_->image();
    const metadata::Partition* registration = image->partition(id_);
    if (registration != nullptr && !state_.truncating() && log_->failure() == nullptr &&
        replicas_->is_offline(*registration)) {
      co_return *registration;
    }
    // A log does not tell when it takes records again.
    co_await wait_before_next_look(&replicas_->loop(), this);
  }
  co_return std::nullopt;
}

rt::Task<bool> Partition::repair_loss(metadata::Partition registration, bool* wait_logged) {
  const std::optional<base::Offset> from = log_->lost_from();
  if (!from) co_return true;
  const base::DirectoryId recorded = registration.directory_of(replicas_->node_id());
  const base::DirectoryId fence = fence_directory_.value_or(recorded);
  const replica::RepairFacts facts{.self = replicas_->node_id(),
                                   .has_leader = registration.has_leader(),
                                   .isr = registration.isr.to_vector(),
                                   .eligible = registration.eligible_leader_replicas.to_vector(),
                                   .unclean_election = config_->unclean_leader_election,
                                   .may_be_joining = recorded != fence};
  switch (replica::next_repair_step(facts)) {
    case replica::RepairStep::kWaitForCopy:
      if (!std::exchange(*wait_logged, true)) log_wait_for_copy(replicas_->loop(), *this, facts);
      co_return false;
    case replica::RepairStep::kLeadWithLoss:
      leads_with_loss_ = true;
      co_return true;
    case replica::RepairStep::kLeaveIsr:
      replicas_->tell_directory(id_, metadata::withdrawn_from(log_->directory_id()));
      co_return false;
    case replica::RepairStep::kLeaveElr:
      replicas_->tell_directory(id_, other_offline_directory(recorded, *log_));
      co_return false;
    case replica::RepairStep::kFenceJoin:
      replicas_->tell_directory(id_, fence);
      co_return false;
    case replica::RepairStep::kTruncate:
      break;
  }
  // The next look finds what is left: the truncation may fail, or meet more damage.
  const storage::Result<void> truncated = co_await truncate_log({.end = *from});
  if (truncated && log_->end_offset() <= *from && log_->lost_from() >= log_->end_offset()) {
    static_cast<void>(co_await log_->settle_loss());
  }
  replicas_->loop().mark("replica dropped its damage");
  co_return false;
}

rt::Task<> Partition::repair() {
  const Use use(*this);
  bool wait_logged = false;
  const base::Instant since = now();
  for (;;) {
    const std::optional<metadata::Partition> registration = co_await wait_until_offline();
    if (!registration) co_return;
    const bool gives_up = base::planted(base::PlantedBug::kDamagedReplicaOutwaits) &&
                          !registration->has_leader() && now() - since > std::chrono::minutes(1);
    if (gives_up) leads_with_loss_ = true;
    if (gives_up || co_await repair_loss(*registration, &wait_logged)) {
      state_.step(Event::kRepaired);
      apply(core().step(replica::LogChanged{log_offsets()}, now()));
      replicas_->partitions().follow(*this, *registration);
      co_await repeat_return_for_kafka(replicas_, this, &state_);
      co_return;
    }
    if (!state_.stopped()) co_await wait_before_next_look(&replicas_->loop(), this);
  }
}

}  // namespace moldau::broker
