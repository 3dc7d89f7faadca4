// LogClaims protects a partition from a leader whose disk is an older copy, as after a restore from
// a snapshot. A follower sends a claim: a summary of its log (replica/log_claim.h). If the claim
// shows committed records that the leader lacks, the leader gives up its role. If it shows that old
// records were deleted which the leader still has, the leader deletes them too. Used on the
// partition's loop only.
#pragma once

#include <optional>

#include "base/ids.h"
#include "metadata/image.h"
#include "replica/log_claim.h"
#include "replication/partition_part.h"
#include "rt/task.h"

namespace moldau::broker {

class LogClaims : private PartitionPart {
 public:
  using PartitionPart::PartitionPart;

  // Returns the summary of its log that this follower sends to the leader. Returns nullopt if the
  // log has lost records, ends at offset 0, or has records but no leader epoch for them.
  [[nodiscard]] std::optional<replica::LogClaim> claim() const;
  // Adjusts `outcome`, the result of PartitionLeader::check_fetch(), for the follower's claim. If
  // the follower must keep records that this leader lacks, the outcome becomes
  // LEADER_NOT_AVAILABLE, so that the follower fetches again instead of truncating.
  void weigh_claim(const replica::FetchPosition& position, const replica::LogClaim& claim,
                   ReadOutcome& outcome);
  // Returns a consumer's response to OffsetForLeaderEpoch. Call Partition::check_read() first.
  [[nodiscard]] logstate::EpochEndOffset end_for_consumer(base::LeaderEpoch requested);

  // Reports whether an operator or a setting asked for the unclean election of this replica. It
  // must be called with each registration, because the result depends on the earlier ones.
  [[nodiscard]] bool is_elected_on_request(const metadata::Partition& registration);
  // Passes storage::Log::unshared_from() on to the replica's state machine. That is where the
  // unshared records begin: those that the leader neither sends to followers nor commits while its
  // disk may be an older copy.
  void sync_unshared();
  // Starts a task if the unshared records (see sync_unshared()) are due to be replicated, or if
  // this leader has to delete old records that a follower's claim shows as deleted.
  void resolve_if_due();
  // Forgets which records the followers have reported as deleted. Call it when the replica does not
  // lead.
  void forget_missed_deletion() { deleted_on_follower_ = base::Offset(0); }

 private:
  // log_claims.cc
  // Decides whether this leader gives up its role because of the follower's claim, and if so begins
  // that. Returns true in that case: the follower must keep its records and fetch again.
  [[nodiscard]] bool yields_to(const metadata::Image& image, base::BrokerId follower,
                               const replica::LogClaim& claim, base::Offset common);

  // log_claims_older_copy.cc
  void note_missed_deletion(base::Offset deleted_below);
  // Returns the offset below which this leader has to delete records because followers have deleted
  // them. If there is nothing to delete, the result is at most the log start offset.
  [[nodiscard]] base::Offset deletion_due() const;
  // Returns false when the deletion has to be tried again.
  rt::Task<bool> repeat_deletion(base::Offset start);
  static rt::Task<> resolve_of(ReplicaManager* replicas, base::TopicIdPartition id);

  // The highest replica::LogClaim::deleted_below that this leader has accepted from a follower.
  base::Offset deleted_on_follower_{0};
  bool resolving_ = false;  // resolve_of() is running
  // True if the partition had no leader, and no rule would have elected this replica uncleanly. An
  // unclean election of it that follows must then have been requested by an operator.
  bool needs_operator_ = false;
};

}  // namespace moldau::broker
