// Remembers where each leader epoch began in the records that a consumer has read of a partition.
// After two unclean elections, the leader may have more of an old epoch than the log that the
// consumer read. The end offset that the leader reports for the epoch then lies after the first
// record that differs (KIP-279). A value; one owner.
#pragma once

#include <algorithm>
#include <cstddef>
#include <vector>

#include "base/ids.h"

namespace moldau::client {

class ReadEpochs {
 public:
  // Records a batch's leader epoch and offset; call it for each batch. No checksum covers the
  // epoch, so a later batch overrules an earlier one with a higher epoch.
  void note(base::LeaderEpoch epoch, base::Offset from) {
    while (!starts_.empty() && (starts_.back().epoch > epoch || starts_.back().offset >= from))
      starts_.pop_back();
    if (!starts_.empty() && starts_.back().epoch == epoch) return;
    if (starts_.size() == kEpochsMax) starts_.erase(starts_.begin());
    starts_.push_back({.epoch = epoch, .offset = from});
  }

  // Returns the offset up to which the leader has the same records as were read, given that `epoch`
  // is the last shared epoch and ends at `end` on the leader. Forgets the later epochs.
  [[nodiscard]] base::Offset cut(base::LeaderEpoch epoch, base::Offset end) {
    while (epoch != base::kNoLeaderEpoch && !starts_.empty() && starts_.back().epoch > epoch) {
      end = std::min(end, starts_.back().offset);
      starts_.pop_back();
    }
    return end;
  }

 private:
  static constexpr std::size_t kEpochsMax = 32;

  struct Start {
    base::LeaderEpoch epoch;
    base::Offset offset;
  };
  std::vector<Start> starts_;
};

}  // namespace moldau::client
