// ReplicaRecovery groups the objects that handle a replica's log when it is damaged, or older than
// that of another replica. It is a member of its Partition, and used on that partition's loop only.
#pragma once

#include "replication/log_claims.h"
#include "replication/record_keeper.h"
#include "replication/replica_repair.h"

namespace moldau::broker {

struct ReplicaRecovery {
  explicit ReplicaRecovery(Partition& partition)
      : repair(partition), claims(partition), keeper(partition) {}

  ReplicaRepair repair;  // gets back the records that this replica's log has lost
  LogClaims claims;      // finds out that the leader's log is older than a follower's
  RecordKeeper keeper;   // decides which records are saved before a truncation or a removal
};

}  // namespace moldau::broker
