// Bugs that sim_planted_test and storage_planted_test plant, to prove that simulated worlds find
// them: a checker that never failed is not known to check. Those tests alone compile the files that
// ask planted() again, with MOLDAU_PLANTED_BUGS; in every other binary the answer is a constant and
// no code is left.
#pragma once

#include <cstdint>

namespace moldau::base {

enum class PlantedBug : std::uint8_t {
  kNone,
  // Of a log.
  kAnswerBeforeSync,    // what is written counts as durable
  kTailNotCut,          // a log goes on behind the bytes of a torn write
  kProducersForgotten,  // a start does not restore what producers had stored
  kCutTooEarly,         // a whole batch goes with the torn one behind it
  kIndexTrusted,        // recovery takes the end of an index for the end of its segment
  kNamesNotSynced,      // a new segment's name may be lost, and it with all that is in it
  kOldJournalReplayed,  // although somebody else has used the directory since
  kReplayedTwice,       // what a segment has of the journal already is written behind itself
  kDeferredFreed,       // the journal gives up batches that their segment still lacks
  kDeferredSkipped,     // a batch that is deferred during its log's write counts as written
  kDeletionForgotten,   // DeleteRecords is answered before the log's new start is durable
  kFullForEver,         // a node whose disk was full takes no records when there is space again
  kDamageNotTold,       // records are given up, and the log of the node does not say so
  kDeletedIndexesKept,  // the cache of indexes goes on counting those of deleted segments
  // Of the metadata log.
  kChangeAnsweredEarly,  // topics are made and changed before it has them
  // Of compaction.
  kTombstonesGoAtOnce,  // it does not wait for delete.retention.ms
  kCleanedNotSynced,    // a segment that it wrote takes its place before it is on disk
  // Of consumer groups.
  kGroupAnswerBeforeSync,  // what a coordinator has written counts as committed
  kGenerationForgotten,    // a coordinator that loads a group begins at generation 0
  kOldGenerationCommits,   // a commit need not be of the group's generation
  kOneAssignmentForAll,    // every member gets that of the first
  kStableCannotCommit,     // a stable group's commits are to be repeated, for ever
  kAssignedBeforeRevoked,  // a member gets a partition that another has not given up
  // Of share groups.
  kAbortedAcquired,    // under read_committed
  kDeadLetterSkipped,  // a record is archived without it
  kLockedTwice,        // a record that was delivered stays available
  kReleaseAccepts,     // a released record counts as accepted
  kAcceptNotStored,    // accepted records behind the start offset are left out of the stored state
  kUnsentDeliveryCounts,  // records count as delivered although no response has carried them
  kOrderNotFenced,        // a record leaves before the end of its key's last one is stored
  kUnknownKeyPassed,      // a record whose key is not read yet holds up no other
  kBackoffForgotten,      // a leader that loads the state delivers failed records at once
  kLocksNotInherited,     // a new leader delivers the ordered records that members still hold
  // Of transactions.
  kEveryProduceVerified,       // a batch that comes after its transaction's end opens another
  kEndTxnOfAnyEpoch,           // a delayed EndTxn ends the producer's next transaction
  kLateCommitIsFatal,          // a commit after the timeout gets an error that producers die of
  kOutdatedMarkerRetried,      // for ever, although the partition knows a later epoch
  kBeginOnlyInMemory,          // the log of the coordinator does not say that a transaction is open
  kOpenCountsAsStable,         // read_committed consumers get the records of open transactions
  kCompressedAbortsNotListed,  // in a fetch that begins with a compressed batch
  // Of key lookups.
  kLookupSeesAborted,        // a record of an aborted transaction counts
  kLookupIgnoresTruncation,  // the index keeps what it knew of offsets that are given again
  // Of tiered storage.
  kUncopiedDeleted,     // a replica deletes local segments that no manifest covers
  kFailedPutCommitted,  // the manifest names a segment whose upload has failed
  kAbortsNotCopied,     // a segment's index lacks its aborted transactions
  kChunkNotChecked,     // what the store sends is served whatever its checksum says
  kOrphansKept,         // objects that no manifest names stay for ever
  // Of storage that goes back.
  kCopyChangesStore,  // a cluster on a copy of the disks writes and deletes as its original does
  kErasedKeyStays,    // the store is not written anew once the topic is compacted no more
  // Of the commands of `moldau tier`.
  kOlderDisksTakeOver,    // a copy becomes the owner of a store that is ahead of it
  kRestoredOffsetsAhead,  // a restore takes the newest offsets of groups, whatever the store lacks
  kSyncIgnoresLag,        // a sync succeeds although a partition is not uploaded
  kRestoreDropsLock,      // the only copy of a locked topic comes back without its lock
  // Of protected topics.
  kHeldRecordsExpire,      // retention.ms counts in spite of a hold or a minimum
  kProtectedTopicDeleted,  // DeleteTopics is not refused
  kProtectedTopicTrimmed,  // nor is DeleteRecords
  kProtectedTierEnded,     // nor is the end of tiering
  kHoldDroppedUnasked,     // a hold can be deleted like any setting
  kLockedMinimumLowered,   // a lock does not guard its minimum
  kLockRemoved,            // a lock can be deleted like any setting
  kLockEndsWithoutNotice,  // a lock takes any end
  kLockTrustsProducers,    // a locked topic takes any timestamp
  kHoldReturnsEarly,       // a new protection does not wait for the removals that are under way
  // Of an erasure.
  kForksNotSearched,      // an erasure does not look into the topics that were made of its own
  kJournalTakenForWiped,  // a broker does not wait for the wipe of its journals
  // Of a cluster.
  kLaggardsIgnored,    // a leader commits without a follower that the controller still counts
  kNoEligibleLeaders,  // the controller forgets who was in sync when the ISR became too small
  kFollowerForgetsProducers,   // it does not track the sequences of what it copies
  kDivergenceIgnored,          // a follower is not told that its log has another history
  kMoveEndsEarly,              // the new replicas of a reassignment count as in sync at once
  kMoveIsUnknownError,         // a leader that steps down fails waiting requests for good
  kFollowerFetchesUnsynced,    // what a follower has written counts as durable
  kDamagedReplicaStays,        // it serves what is left, although others have all
  kSnapshotNotChecked,         // a metadata snapshot is loaded whatever its checksums say
  kRetryTakesNewEpochs,        // a repeated AlterPartition admits a follower that has restarted
  kReplacedBrokerGoesOn,       // a process whose id another has taken acts in its name
  kDamagedReplicaOutwaits,     // it leads after a minute, although an eligible replica is down
  kClaimNeverUpheld,           // a follower truncates whatever its leader lacks
  kFollowerExpiresByOwnClock,  // it applies retention itself, by a clock that nobody has checked
  kRestoredVoterCounts,        // any majority elects
  // Of commits over racks.
  kEligibleByCountAlone,  // the controller ends the ELR when enough replicas of one rack are left
  kEligibleKept,          // replicas stay eligible although the minimum has changed
  kMinimumKeepsEpochs,    // a leader that has not read a raised minimum may shrink its ISR
  kMoveEndsInOneRack,     // a move ends although the ISR that remains lacks a rack
  kCancelLeavesOneRack,   // a cancel removes the only complete replica of a rack
  // Of links between clusters.
  kMirrorSkipsBatch,     // a new leader of a mirror goes on one batch too far
  kFenceIgnored,         // the source of a switchover goes on taking records
  kTailKept,             // a cluster that fails back does not cut off what its successor lacks
  kImportedTwice,        // a merged topic takes a batch that it already has
  kNothingPassedOn,      // a merge without compaction takes only what its source's clients wrote
  kLastArrivalWins,      // an import replaces a key's value whatever its version
  kVersionByClockAlone,  // a local write may be older than an import before it
  kTombstonesNotHeld,    // compaction does not wait for the other regions
  kReplicasAnywhere,     // the controller takes replicas outside of a topic's regions
  kLinksFromAnywhere,    // a source does not look at the region of a link
  kWriterFollowsCopy,    // a writer gives way to a copy that has not taken over
  kStoppedMirrorPassed,  // the offsets of groups do not wait for a mirror that has stopped
  kTrimTakenForExpiry,   // `link verify` excuses all that a copy has deleted
  kLinkRaisesLock,       // a link gives a locked mirror the source's minimum
  // Of a region that fails over.
  kMarkersNotHeld,       // a cut is taken between the markers of one transaction
  kOffsetsAheadOfCut,    // a mirror takes the newest offsets of groups, whatever its cut has
  kStableBeyondCut,      // a mirror serves committed records that a failover takes back
  kCutNotRenewed,        // a mirror keeps its first cut
  kEpochsNotRaised,      // a term goes on with the leader epochs of its mirror
  kEpochEndsFromLog,     // a consumer is told where the epochs of the mirror have ended
  kProducersReset,       // a promotion forgets the sequences of running producers
  kFenceFailsProducers,  // a fenced topic gives an error that producers do not retry
};

#ifdef MOLDAU_PLANTED_BUGS
[[nodiscard]] bool planted(PlantedBug bug);  // the test's
#else
[[nodiscard]] constexpr bool planted(PlantedBug) { return false; }
#endif

}  // namespace moldau::base
