#include "replication/record_keeper.h"

#include <algorithm>
#include <utility>

#include "metadata/replica_status.h"
#include "replication/keep_rules.h"
#include "replication/partition.h"
#include "replication/replica_manager.h"

namespace moldau::broker {
namespace {

// One for the removal, and one for another leader. A replica that goes on without lost records
// takes two besides the removal: the partition has no leader, and then that one.
constexpr int kEpochsSinceHoldersMax = 2;

}  // namespace

// A log whose first files are missing still has their epochs.
replica::MissingStart RecordKeeper::missing_start() const {
  const base::Offset start = log()->log_start_offset();
  const auto earliest = log()->epochs().earliest();
  return {.from = earliest ? std::min(start, earliest->start_offset) : start, .upto = start};
}

CopyFacts RecordKeeper::copy_facts() const {
  CopyFacts facts;
  for (const auto& feature : replicas()->features()) feature->add_copy_facts(partition(), facts);
  return facts;
}

storage::Keep RecordKeeper::keep_for(const Truncation& truncation) const {
  const CopyFacts copy = copy_facts();
  const ImagePtr image = replicas()->image();
  const metadata::Partition* registration = image->partition(partition().id());
  const bool unclean = registration != nullptr && registration->leader_recovery_state ==
                                                      metadata::LeaderRecoveryState::kRecovering;
  return what_to_keep(
      {.truncate_to = truncation.end,
       .everything = truncation.everything,
       .for_damage = truncation.for_damage,
       .log_start = log()->log_start_offset(),
       .log_end = log()->end_offset(),
       .high_watermark = log()->high_watermark(),
       .has_unshared = log()->unshared_from().has_value(),
       .half_seeded = partition().remote_log() != nullptr && remote()->is_half_seeded(),
       .unclean_leader = unclean,
       .missing_on_leader = missing_on_leader_,
       .is_copy = copy.is_copy,
       .copied_from = copy.copied_from});
}

void RecordKeeper::matched_leader() {
  if (std::exchange(matched_in_, core().leader_epoch()) != core().leader_epoch()) note_holders();
}

// A move completes with the ISR change that adds its last replica, so proposed members count.
void RecordKeeper::note_holders(const replica::AlterPartition* proposed) {
  if (partition().is_leader()) missing_on_leader_ = {};
  if (!partition().is_leader() && matched_in_ != core().leader_epoch()) return;
  const ImagePtr image = replicas()->image();
  const metadata::Partition* registration = image->partition(partition().id());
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

bool RecordKeeper::is_incomplete() const { return log() != nullptr && log()->is_damaged(); }

void RecordKeeper::note_incomplete(base::BrokerId other, bool incomplete) {
  std::erase(incomplete_, other);
  if (incomplete) incomplete_.push_back(other);
}

// A process that had the records still has them, or has set them aside, unless damage took them.
// After a restart its disk may be an older copy.
bool RecordKeeper::may_be_only_copy() const {
  const ImagePtr image = replicas()->image();
  const metadata::Partition* registration = image->partition(partition().id());
  if (registration == nullptr) return false;  // The topic is deleted.
  if (partition().replica() == nullptr) return true;
  if (core().log_start() == core().log_end()) return false;
  if (missing_on_leader_.overlaps(core().log_start(), core().log_end())) return true;
  const auto has_holes = [&](base::BrokerId id) { return std::ranges::count(incomplete_, id) > 0; };
  // Its followers copy them.
  if (has_holes(core().leader())) return true;
  // The removal itself takes one epoch, so the leader that had all of this log has led until now.
  const bool followed_until_now = !partition().is_leader() && matched_in_ != base::kNoLeaderEpoch &&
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
