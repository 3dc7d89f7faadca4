// QuorumMeter derives QuorumStats from what the Raft core orders. It remembers the controller's
// batches until they are committed. Pure.
#pragma once

#include <deque>
#include <optional>
#include <utility>

#include "quorum/quorum_stats.h"
#include "raft/raft.h"

namespace moldau::broker {

class QuorumMeter {
 public:
  explicit QuorumMeter(const std::optional<raft::ElectionState>& stored);

  // After each step of the core.
  void note(const raft::Raft& core, const raft::Output& out, base::Instant now);
  [[nodiscard]] QuorumStats stats(const raft::Raft& core, base::Instant now) const;

 private:
  void note_election(raft::Role role, base::Instant now);

  QuorumStats stats_;
  std::deque<std::pair<base::Offset, base::Instant>> uncommitted_;  // last offset, time of append
  std::optional<base::Instant> election_began_;
  base::Instant election_ended_;
};

}  // namespace moldau::broker
