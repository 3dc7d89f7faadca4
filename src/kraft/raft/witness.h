// What replicas remember of each other, so that a voter with an emptied or restored disk is
// noticed. Such a voter has forgotten votes and records that it acknowledged, and Raft's elections
// rely on both. Only committed records count as a voter's progress, because no leader truncates
// those. Value types; any loop.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "raft/offset_and_epoch.h"

namespace moldau::raft {

// So many fit into the last sector of moldau.committed.
inline constexpr std::size_t kWitnessedVotersMax = 29;

// The part that outlives a restart.
struct Witnessed {
  // For each voter, the end of the committed records that it has had on its disk.
  std::map<base::BrokerId, OffsetAndEpoch> progress;
  // This replica was found with less than it once had, and has not caught up with a leader since.
  bool restored = false;

  void raise(base::BrokerId voter, OffsetAndEpoch reached);
  [[nodiscard]] OffsetAndEpoch of(base::BrokerId voter) const;
  // Every legitimate leader has a log that reaches this point.
  [[nodiscard]] OffsetAndEpoch furthest() const;
  friend bool operator==(const Witnessed&, const Witnessed&) = default;
};

// What a replica tells its peers in each message.
struct Testimony {
  Witnessed witnessed;
  bool just_started = false;  // it has met no leader yet, so it may be restored without knowing
  bool accepts_loss = false;  // the operator has told it to count restored voters
  friend bool operator==(const Testimony&, const Testimony&) = default;
};

// A byte of flags, a byte for the count, and 16 bytes for each voter. Frozen; see docs/formats.md.
inline constexpr std::size_t kTestimonyHeadBytes = 2;
inline constexpr std::size_t kTestimonyVoterBytes = 16;
[[nodiscard]] std::vector<std::byte> encode_testimony(const Testimony& testimony);
// Passes over bytes behind the last voter.
[[nodiscard]] std::optional<Testimony> decode_testimony(base::Bytes bytes);

}  // namespace moldau::raft
