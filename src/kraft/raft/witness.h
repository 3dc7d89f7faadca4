// The replicas of the metadata log remember each voter's progress, so that a voter whose disk was
// emptied or restored from a backup is noticed. Such a voter has forgotten votes and records that
// it acknowledged, and Raft's elections rely on both. A replica that remembers a voter's progress
// is a "witness" of that voter. Only committed records count as progress, because no leader
// truncates those. These are value types, usable on any loop.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "raft/offset_and_epoch.h"

namespace moldau::raft {

// Progress is kept for at most this many voters, which fit into the last sector of the file
// moldau.committed.
inline constexpr std::size_t kWitnessedVotersMax = 29;

// What a replica knows of the voters' progress. It is stored on disk and survives a restart.
struct VoterProgress {
  // Maps each voter to the end of the committed records that it is known to have had on its disk.
  std::map<base::BrokerId, OffsetAndEpoch> progress;
  // True if this replica was found to have a shorter log than it once had, and has not caught up
  // with a leader since.
  bool restored = false;

  void raise(base::BrokerId voter, OffsetAndEpoch reached);
  [[nodiscard]] OffsetAndEpoch of(base::BrokerId voter) const;
  // Returns the highest progress of any voter. The log of every legitimate leader reaches it.
  [[nodiscard]] OffsetAndEpoch furthest() const;
  friend bool operator==(const VoterProgress&, const VoterProgress&) = default;
};

// What a replica sends to its peers in each Raft message, so that they can detect restored voters.
struct ProgressReport {
  VoterProgress witnessed;
  // True if the sender has had no contact with a leader since it started. Its disk may then have
  // been restored without its knowing.
  bool just_started = false;
  // True if the operator has told the sender to count the votes of restored voters, at the risk of
  // losing metadata.
  bool accepts_loss = false;
  friend bool operator==(const ProgressReport&, const ProgressReport&) = default;
};

// The encoding has a byte of flags, a byte for the number of voters, and 16 bytes for each voter.
// The format is frozen; see docs/formats.md.
inline constexpr std::size_t kTestimonyHeadBytes = 2;
inline constexpr std::size_t kTestimonyVoterBytes = 16;
[[nodiscard]] std::vector<std::byte> encode_progress_report(const ProgressReport& testimony);
// Returns nullopt if the input is too short. Bytes after the last voter are ignored.
[[nodiscard]] std::optional<ProgressReport> decode_progress_report(base::Bytes bytes);

}  // namespace moldau::raft
