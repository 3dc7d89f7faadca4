// Decides what a replica sets aside before it truncates, empties or deletes its log.
#include <algorithm>
#include <utility>

#include "metadata/replica_status.h"
#include "replication/partition.h"
#include "replication/replica_manager.h"

namespace moldau::broker {
namespace {

// One for the removal, and one for another leader. A replica that goes on without lost records
// takes two besides the removal: the partition has no leader, and then that one.
constexpr int kEpochsSinceHoldersMax = 2;

}  // namespace

// A log whose first files are missing still has their epochs.
replica::MissingStart Partition::missing_start() const {
  const base::Offset start = log_->log_start_offset();
  const auto earliest = log_->epochs().earliest();
  return {.from = earliest ? std::min(start, earliest->start_offset) : start, .upto = start};
}

CopyFacts Partition::copy_facts() const {
  CopyFacts facts;
  for (const auto& feature : replicas_->features()) feature->add_copy_facts(*this, facts);
  return facts;
}

storage::Keep Partition::keep_for(const Truncation& truncation) const {
  if (truncation.for_damage) return storage::Keep::kCommitted;
  const CopyFacts copy = copy_facts();
  if (std::max(truncation.end, log_->log_start_offset()) < copy.copied_from) {
    return storage::Keep::kCommitted;
  }
  if (truncation.everything) {
    if (missing_on_leader_.overlaps(log_->log_start_offset(), log_->end_offset())) {
      return storage::Keep::kCommitted;
    }
    // The leader has deleted these offsets, or the store has them. A log that is copied afresh
    // instead relies on records of the leader that may turn out to be damaged.
    const bool given_up = truncation.end >= log_->end_offset() && !log_->unshared_from();
    const bool is_partial = remote_log() != nullptr && remote_->is_half_seeded();
    return given_up || is_partial ? storage::Keep::kNothing : storage::Keep::kUnconfirmed;
  }
  const ImagePtr image = replicas_->image();
  // This replica's high watermark may be stale, and only a clean leader proves that it was not.
  const metadata::Partition* registration = image->partition(id_);
  const bool unclean = registration != nullptr && registration->leader_recovery_state ==
                                                      metadata::LeaderRecoveryState::kRecovering;
  const bool committed =
      unclean || std::max(truncation.end, log_->log_start_offset()) < log_->high_watermark();
  return committed && !copy.is_copy ? storage::Keep::kCommitted : storage::Keep::kUnconfirmed;
}

void Partition::matched_leader() {
  if (std::exchange(matched_in_, core().leader_epoch()) != core().leader_epoch()) note_holders();
}

// A move completes with the ISR change that adds its last replica, so proposed members count.
void Partition::note_holders(const replica::AlterPartition* proposed) {
  if (is_leader()) missing_on_leader_ = {};
  if (!is_leader() && matched_in_ != core().leader_epoch()) return;
  const ImagePtr image = replicas_->image();
  const metadata::Partition* registration = image->partition(id_);
  if (registration == nullptr || registration->leader_epoch != core().leader_epoch()) return;
  holders_in_ = core().leader_epoch();
  if (proposed != nullptr) holders_ = proposed->new_isr;
  std::erase_if(holders_, [&](const replica::IsrMember& holder) {
    return registration->isr.contains(holder.id) ||
           std::ranges::count(core().maximal_isr(), holder.id) == 0;
  });
  for (const base::BrokerId id : registration->isr) {
    if (const metadata::BrokerRegistration* broker = image->broker(id)) {
      holders_.push_back({.id = id, .epoch = broker->epoch});
    }
  }
}

bool Partition::is_incomplete() const { return log_ != nullptr && log_->is_damaged(); }

void Partition::note_incomplete(base::BrokerId other, bool incomplete) {
  std::erase(incomplete_, other);
  if (incomplete) incomplete_.push_back(other);
}

// A process that had the records still has them, or has set them aside, unless damage took them.
// After a restart its disk may be an older copy.
bool Partition::may_be_only_copy() const {
  const ImagePtr image = replicas_->image();
  const metadata::Partition* registration = image->partition(id_);
  if (registration == nullptr) return false;  // The topic is deleted.
  if (!replica_) return true;
  if (core().log_start() == core().log_end()) return false;
  if (missing_on_leader_.overlaps(core().log_start(), core().log_end())) return true;
  const auto has_holes = [&](base::BrokerId id) { return std::ranges::count(incomplete_, id) > 0; };
  // Its followers copy them.
  if (has_holes(core().leader())) return true;
  // The removal itself takes one epoch, so the leader that had all of this log has led until now.
  const bool followed_until_now = !is_leader() && matched_in_ != base::kNoLeaderEpoch &&
                                  registration->leader_epoch.value() - 1 == matched_in_.value();
  if (followed_until_now) return false;
  if (registration->leader_epoch.value() - holders_in_.value() > kEpochsSinceHoldersMax)
    return true;
  return std::ranges::none_of(holders_, [&](const replica::IsrMember& holder) {
    const metadata::BrokerRegistration* broker = image->broker(holder.id);
    return registration->isr.contains(holder.id) && broker != nullptr &&
           broker->epoch == holder.epoch && !core().starts_later(holder.id) &&
           !has_holes(holder.id) && !metadata::is_offline(*broker, *registration);
  });
}

}  // namespace moldau::broker
