// EpochRecovery adds the epochs that a start finds in a log's batches to its LeaderEpochCache. No
// checksum covers a batch's epoch, so a new epoch counts only when the next batches bear it out.
// The last batch has none behind it, and is believed unless the checkpoint file was written after
// it. Pure; any loop.
#pragma once

#include <optional>

#include "base/ids.h"
#include "logstate/leader_epoch_cache.h"

namespace moldau::logstate {

class EpochRecovery {
 public:
  explicit EpochRecovery(LeaderEpochCache& epochs) : epochs_(&epochs) {}

  // The checkpoint file, which the cache holds, was written after all batches below `offset`.
  void set_saved_below(base::Offset offset) { saved_below_ = offset; }
  // A batch's epoch and base offset. Batches come in order, but a walk may start again.
  void add(EpochEntry batch);
  // No more batches follow.
  void finish();
  [[nodiscard]] bool changed_cache() const { return changed_cache_; }

 private:
  void drop_unused_epoch(EpochEntry batch);
  void accept(EpochEntry candidate);
  void reject(EpochEntry candidate, EpochEntry dissenter);
  [[nodiscard]] base::LeaderEpoch known_at(base::Offset offset) const;

  LeaderEpochCache* epochs_;
  base::Offset saved_below_{0};
  base::Offset last_batch_start_ = base::kNoOffset;
  std::optional<EpochEntry> candidate_;  // a batch with an epoch above all in the cache
  std::optional<EpochEntry> dissenter_;  // the next batch, if that contradicts the candidate
  bool changed_cache_ = false;
};

}  // namespace moldau::logstate
