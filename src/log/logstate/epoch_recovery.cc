#include "logstate/epoch_recovery.h"

#include <bit>
#include <cstdint>
#include <utility>

namespace moldau::logstate {
namespace {

int differing_bits(base::LeaderEpoch one, base::LeaderEpoch other) {
  return std::popcount(static_cast<std::uint32_t>(one.value() ^ other.value()));
}

}  // namespace

void EpochRecovery::add(EpochEntry batch) {
  if (batch.epoch < base::LeaderEpoch(0)) return;
  drop_unused_epoch(batch);
  if (candidate_ && batch.start_offset <= candidate_->start_offset) finish();
  if (candidate_ && dissenter_ && batch.epoch != candidate_->epoch) {
    reject(*candidate_, *dissenter_);
  }
  if (candidate_) {
    const EpochEntry candidate = *candidate_;
    // Epochs never fall, so this batch is damaged whatever the candidate is.
    if (batch.epoch < known_at(candidate.start_offset)) return;
    const bool file_denies = candidate.start_offset < saved_below_;
    if (file_denies ? batch.epoch != candidate.epoch : batch.epoch < candidate.epoch) {
      dissenter_ = batch;
      return;
    }
    accept(candidate);
  }
  if (batch.epoch > epochs_->latest().value_or(EpochEntry{}).epoch) candidate_ = batch;
}

void EpochRecovery::finish() {
  if (candidate_ && dissenter_) reject(*candidate_, *dissenter_);
  if (candidate_ && candidate_->start_offset >= saved_below_) accept(*candidate_);
  candidate_.reset();
}

// A leader notes its epoch before the first record. If it writes none, it may copy batches of an
// earlier epoch to that offset as a follower, and crash before it has written the file again.
void EpochRecovery::drop_unused_epoch(EpochEntry batch) {
  const base::Offset previous = std::exchange(last_batch_start_, batch.start_offset);
  const std::optional<EpochEntry> latest = epochs_->latest();
  if (!latest || changed_cache_ || latest->start_offset < saved_below_) return;
  const base::Offset start = latest->start_offset;
  const bool is_first = previous < start && start <= batch.start_offset;
  if (is_first && known_at(start - 1) <= batch.epoch && batch.epoch < latest->epoch) {
    changed_cache_ = epochs_->truncate_from_end(start);
  }
}

void EpochRecovery::accept(EpochEntry candidate) {
  candidate_.reset();
  dissenter_.reset();
  if (epochs_->assign(candidate.epoch, candidate.start_offset)) changed_cache_ = true;
}

// Between two epochs, the damaged batch belongs to the one that it resembles more.
void EpochRecovery::reject(EpochEntry candidate, EpochEntry dissenter) {
  candidate_.reset();
  dissenter_.reset();
  if (candidate.start_offset >= saved_below_ &&
      differing_bits(candidate.epoch, dissenter.epoch) <
          differing_bits(candidate.epoch, known_at(candidate.start_offset))) {
    dissenter.start_offset = candidate.start_offset;
  }
  add(dissenter);
}

base::LeaderEpoch EpochRecovery::known_at(base::Offset offset) const {
  return epochs_->epoch_for_offset(offset).value_or(base::kNoLeaderEpoch);
}

}  // namespace moldau::logstate
