// LogClaims protects a partition from a leader whose disk is an older copy, as after a restore from
// a snapshot. A follower sends a claim: a summary of its log (replica/log_claim.h). A leader that
// lacks committed records of the claim gives up its role, and one that has missed a deletion
// repeats it. Used on the partition's loop only.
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

  // Returns this follower's claim, or nothing when its log proves nothing.
  [[nodiscard]] std::optional<replica::LogClaim> claim() const;
  // Corrects the outcome of PartitionLeader::check_fetch() by the follower's claim.
  void weigh_claim(const replica::FetchPosition& position, const replica::LogClaim& claim,
                   ReadOutcome& outcome);
  // Returns a consumer's response to OffsetForLeaderEpoch. Call Partition::check_read() first.
  [[nodiscard]] logstate::EpochEndOffset end_for_consumer(base::LeaderEpoch requested);

  // Reports whether an operator or a setting asked for the unclean election of this replica. It
  // must be called with each registration, because the result depends on the earlier ones.
  [[nodiscard]] bool is_elected_on_request(const metadata::Partition& registration);
  // Informs the core where the log's unshared records begin: those that the leader neither sends
  // nor commits while it may be an older copy.
  void sync_unshared();
  // Starts a task if unshared records have to be released, or a missed deletion to be repeated.
  void resolve_if_due();
  // To be called when the replica does not lead.
  void forget_missed_deletion() { deleted_on_follower_ = base::Offset(0); }

 private:
  // log_claims.cc
  // Returns true when the follower must keep its records and fetch again.
  [[nodiscard]] bool yields_to(const metadata::Image& image, base::BrokerId follower,
                               const replica::LogClaim& claim, base::Offset common);

  // log_claims_older_copy.cc
  void note_missed_deletion(base::Offset deleted_below);
  // Returns the offset below which the leader has to delete; at most its log start if none.
  [[nodiscard]] base::Offset deletion_due() const;
  // Returns false when the deletion has to be tried again.
  rt::Task<bool> repeat_deletion(base::Offset start);
  static rt::Task<> resolve_of(ReplicaManager* replicas, base::TopicIdPartition id);

  // The highest replica::LogClaim::deleted_below that this leader has accepted from a follower.
  base::Offset deleted_on_follower_{0};
  bool resolving_ = false;  // resolve_of() is running
  // The partition had no leader, and no rule would have elected this replica uncleanly.
  bool needs_operator_ = false;
};

}  // namespace moldau::broker
