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

// While the voters change their listeners a peer may use another one, with another security
// protocol, and must not dial this address.
struct AnnouncedAddress {
  std::string listener;  // the sender's first controller listener
  HostPort at;
  friend bool operator==(const AnnouncedAddress&, const AnnouncedAddress&) = default;
};

struct LogIdentity {
  ReplicaKey replica;
  std::optional<base::Timestamp> founded;  // see Committed
  // Where the sender's log has the voters, if the sender is one of them.
  std::optional<base::Offset> voters_offset;
  std::optional<EpochFingerprint> mark;
  EpochHistory history;      // of what is committed; left out of the fetches of a working quorum
  EpochHistory uncommitted;  // the rest of the log; only in a vote request
  std::optional<ProgressReport> testimony;  // releases up to 0.6.2 send none
  std::optional<AnnouncedAddress> address;  // where a voter of a dynamic quorum listens now
  friend bool operator==(const LogIdentity&, const LogIdentity&) = default;
};

// What a replica knows to be committed. Unlike the high watermark, it outlives a restart.
struct Committed {
  OffsetAndEpoch end;
  // The timestamp of the batch at offset 0. A replica that starts from a snapshot takes it from its
  // leader. It stays unknown if every replica deleted that batch without noting it.
  std::optional<base::Timestamp> founded;
  EpochHistory trimmed;  // of the offsets below the start of the log
  VoterProgress witnessed;
  friend bool operator==(const Committed&, const Committed&) = default;
};

[[nodiscard]] wire::UnknownTags log_identity_tags(const std::optional<LogIdentity>& lineage);
[[nodiscard]] std::optional<LogIdentity> log_identity_in(const wire::UnknownTags& tags);

}  // namespace moldau::raft
