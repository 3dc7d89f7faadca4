// Lineage says which metadata log a replica has. Raft compares logs by epoch and offset, which is
// sound only while no voter forgets anything. A node that was formatted again, or a quorum that was
// restored from a backup, uses the same numbers for other records. So each request and response
// carries its sender's lineage, in a tagged field that Apache Kafka neither sends nor reads.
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
struct EpochMark {
  base::LeaderEpoch epoch{0};
  base::Timestamp began{-1};
  friend bool operator==(const EpochMark&, const EpochMark&) = default;
};

// While the voters change their listeners a peer may use another one, with another security
// protocol, and must not dial this address.
struct ToldAddress {
  std::string listener;  // the sender's first controller listener
  HostPort at;
  friend bool operator==(const ToldAddress&, const ToldAddress&) = default;
};

struct Lineage {
  ReplicaKey replica;
  std::optional<base::Timestamp> founded;  // see Committed
  // Where the sender's log has the voters, if the sender is one of them.
  std::optional<base::Offset> voters_offset;
  std::optional<EpochMark> mark;
  EpochHistory history;      // of what is committed; left out of the fetches of a working quorum
  EpochHistory uncommitted;  // the rest of the log; only in a vote request
  std::optional<Testimony> testimony;  // releases up to 0.6.2 send none
  std::optional<ToldAddress> address;  // where a voter of a dynamic quorum listens now
  friend bool operator==(const Lineage&, const Lineage&) = default;
};

// What a replica knows to be committed. Unlike the high watermark, it outlives a restart.
struct Committed {
  OffsetAndEpoch end;
  // The timestamp of the batch at offset 0. A replica that starts from a snapshot takes it from its
  // leader. It stays unknown if every replica deleted that batch without noting it.
  std::optional<base::Timestamp> founded;
  EpochHistory trimmed;  // of the offsets below the start of the log
  Witnessed witnessed;
  friend bool operator==(const Committed&, const Committed&) = default;
};

[[nodiscard]] wire::UnknownTags lineage_tags(const std::optional<Lineage>& lineage);
[[nodiscard]] std::optional<Lineage> lineage_in(const wire::UnknownTags& tags);

}  // namespace moldau::raft
