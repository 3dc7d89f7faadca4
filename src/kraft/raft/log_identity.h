// LogIdentity says which metadata log a replica has. Raft compares logs by epoch and offset, which
// is sound only while no voter forgets anything. A node that was formatted again, or a quorum that
// was restored from a backup, uses the same numbers for other records. So each request and response
// carries its sender's log identity, in a tagged field that Apache Kafka neither sends nor reads.
// The times in it serve as names and are only compared for equality. Value types; any loop.
#pragma once

#include <optional>
#include <string>

#include "base/time.h"
#include "raft/epoch_history.h"
#include "raft/offset_and_epoch.h"
#include "raft/voter_set.h"
#include "raft/witness.h"
#include "wire/unknown_tag.h"

namespace moldau::raft {

// An epoch, and the timestamp of its first batch.
struct EpochFingerprint {
  base::LeaderEpoch epoch{0};
  base::Timestamp began{-1};
  friend bool operator==(const EpochFingerprint&, const EpochFingerprint&) = default;
};

// The address at which the sender listens, with the name of that listener. While the voters change
// their listeners, a peer may use another listener, with another security protocol. Such a peer
// must not connect to this address.
struct AnnouncedAddress {
  std::string listener;  // the sender's first controller listener
  HostPort at;
  friend bool operator==(const AnnouncedAddress&, const AnnouncedAddress&) = default;
};

struct LogIdentity {
  ReplicaKey replica;
  // The timestamp of the log's first batch; see Committed::founded.
  std::optional<base::Timestamp> founded;
  // The offset of the latest voter set in the sender's log. Set only if the sender is a voter.
  std::optional<base::Offset> voters_offset;
  std::optional<EpochFingerprint> mark;
  // The leader epochs of the committed records, with their offsets. It is left out of the fetches
  // of a working quorum.
  EpochHistory history;
  // The leader epochs of the rest of the log. It is sent only in a vote request.
  EpochHistory uncommitted;
  // What the sender knows of each voter's progress (witness.h).
  std::optional<ProgressReport> testimony;
  std::optional<AnnouncedAddress> address;  // where a voter of a dynamic quorum listens now
  friend bool operator==(const LogIdentity&, const LogIdentity&) = default;
};

// What a replica knows to be committed. Unlike the high watermark, it outlives a restart.
struct Committed {
  OffsetAndEpoch end;
  // The timestamp of the batch at offset 0. A replica that starts from a snapshot takes it from its
  // leader. It stays unknown if every replica deleted that batch without noting it.
  std::optional<base::Timestamp> founded;
  // The leader epochs of the deleted records below the start of the log.
  EpochHistory trimmed;
  VoterProgress witnessed;
  friend bool operator==(const Committed&, const Committed&) = default;
};

[[nodiscard]] wire::UnknownTags log_identity_tags(const std::optional<LogIdentity>& lineage);
[[nodiscard]] std::optional<LogIdentity> log_identity_in(const wire::UnknownTags& tags);

}  // namespace moldau::raft
