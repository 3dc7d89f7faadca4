// Bugs, planted on purpose, each found by a world of the first few hundred seeds; without
// them the same worlds keep their promises. A found bug is a broken promise towards a client: a
// broker that aborts, or that cannot start, would not show that the checker sees anything.
#include "base/planted.h"

#include <algorithm>
#include <cstdio>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <gtest/gtest.h>

#include "sim/scenario/seeds.h"

namespace moldau::base {
namespace {

PlantedBug present = PlantedBug::kNone;

}  // namespace

bool planted(PlantedBug bug) { return bug == present; }

}  // namespace moldau::base

namespace moldau::sim {
namespace {

using base::PlantedBug;

constexpr std::uint64_t kSeeds = 300;
// What groups come to when the faults are over.
constexpr std::string_view kNoProgress = "a group does not become stable, or makes no progress";

class WithBug {
 public:
  explicit WithBug(PlantedBug bug) { base::present = bug; }
  WithBug(const WithBug&) = delete;
  WithBug& operator=(const WithBug&) = delete;
  ~WithBug() { base::present = PlantedBug::kNone; }
};

struct Plant {
  PlantedBug bug;
  std::string_view scenario;      // that finds it
  std::string_view problem = {};  // words of the checker that has to; empty: of any
  std::string_view with = {};     // the features of a swarm
  // The search goes round its block of kSeeds from here. A seed that finds the bug saves minutes.
  std::uint64_t first_seed = 1;
};

bool has_broken_promise(const WorldReport& world, std::string_view words) {
  return std::ranges::any_of(world.problems, [words](const std::string& problem) {
    return !problem.starts_with("the broker ") && problem.contains(words);
  });
}

struct PlantedBugs : ::testing::TestWithParam<Plant> {};

TEST_P(PlantedBugs, AreFound) {
  const Scenario& scenario = *find_scenario(GetParam().scenario);
  const std::string with(GetParam().with);
  std::optional<WorldReport> found;
  const std::uint64_t before = (GetParam().first_seed - 1) / kSeeds * kSeeds;
  for (std::uint64_t tried = 0; tried < kSeeds && !found; ++tried) {
    const std::uint64_t seed = before + 1 + ((GetParam().first_seed - 1 + tried) % kSeeds);
    const WithBug bug(GetParam().bug);
    WorldReport world = run_world(scenario, {.seed = seed, .on_log = {}, .with = with});
    if (has_broken_promise(world, GetParam().problem)) found = std::move(world);
  }
  ASSERT_TRUE(found.has_value()) << "no world of " << kSeeds << " seeds noticed";
  std::printf("found by seed %llu of %s: %s\n", static_cast<unsigned long long>(found->seed),
              std::string(scenario.name).c_str(), found->problems.front().c_str());
  const WorldReport control =
      run_world(scenario, {.seed = found->seed, .on_log = {}, .with = with});
  EXPECT_TRUE(control.problems.empty()) << "it fails without the bug too";
}

INSTANTIATE_TEST_SUITE_P(
    Each, PlantedBugs,
    ::testing::Values(Plant{PlantedBug::kAnswerBeforeSync, "produce-consume"},
                      Plant{PlantedBug::kTailNotCut, "produce-consume"},
                      Plant{PlantedBug::kProducersForgotten, "produce-consume"},
                      Plant{PlantedBug::kCutTooEarly, "produce-consume"},
                      Plant{PlantedBug::kIndexTrusted, "produce-consume"},
                      Plant{PlantedBug::kNamesNotSynced, "produce-consume"},
                      Plant{PlantedBug::kOldJournalReplayed, "produce-consume"},
                      Plant{PlantedBug::kReplayedTwice, "produce-consume"},
                      Plant{PlantedBug::kDeletionForgotten, "produce-consume"},
                      Plant{PlantedBug::kDeferredFreed, "produce-consume", {}, {}, 5},
                      Plant{PlantedBug::kDeferredSkipped, "produce-consume", {}, {}, 122},
                      Plant{PlantedBug::kChangeAnsweredEarly, "topics"},
                      Plant{PlantedBug::kTombstonesGoAtOnce, "compaction"},
                      Plant{PlantedBug::kCleanedNotSynced, "compaction"},
                      Plant{PlantedBug::kFullForEver, "full-disk"},
                      Plant{PlantedBug::kDamageNotTold, "damage"},
                      Plant{PlantedBug::kGroupAnswerBeforeSync, "groups"},
                      Plant{PlantedBug::kGenerationForgotten, "groups"},
                      Plant{PlantedBug::kOldGenerationCommits, "groups"},
                      Plant{PlantedBug::kOneAssignmentForAll, "groups"},
                      Plant{PlantedBug::kAssignedBeforeRevoked, "consumer-protocol", "two owners"},
                      Plant{PlantedBug::kStableCannotCommit, "groups", kNoProgress}));

INSTANTIATE_TEST_SUITE_P(
    OfACluster, PlantedBugs,
    ::testing::Values(Plant{PlantedBug::kLaggardsIgnored, "isolated-leader"},
                      Plant{PlantedBug::kNoEligibleLeaders, "last-replica"},
                      Plant{PlantedBug::kFollowerForgetsProducers, "retried-batch"},
                      Plant{PlantedBug::kDivergenceIgnored, "diverged-log"},
                      Plant{PlantedBug::kMoveEndsEarly, "moving-replicas"},
                      Plant{PlantedBug::kMoveIsUnknownError, "moved-leader"},
                      Plant{PlantedBug::kFollowerFetchesUnsynced, "power-loss"},
                      Plant{PlantedBug::kDamagedReplicaStays, "damaged-replica"},
                      Plant{PlantedBug::kSnapshotNotChecked, "damaged-snapshot"}));

// Each first seed begins with the trap for its bug.
INSTANTIATE_TEST_SUITE_P(
    OfZones, PlantedBugs,
    ::testing::Values(
        Plant{PlantedBug::kEligibleByCountAlone, "zones", "too few sites", {}, 1},
        Plant{PlantedBug::kEligibleKept, "zones", "may lead, and lacks", {}, 2},
        Plant{PlantedBug::kMinimumKeepsEpochs, "zones", "min.insync.replicas=2 and", {}, 3},
        Plant{PlantedBug::kMinimumKeepsEpochs, "zones", "min.insync.replicas=3 and", {}, 4},
        Plant{PlantedBug::kMoveEndsInOneRack, "zones", "too few sites", {}, 5},
        Plant{PlantedBug::kCancelLeavesOneRack, "zones", "too few sites", {}, 6}));

// Each takes several faults in a certain order, which no script gives. Features would only cost
// time.
INSTANTIATE_TEST_SUITE_P(
    OfTheSwarm, PlantedBugs,
    ::testing::Values(
        Plant{PlantedBug::kRetryTakesNewEpochs, "swarm", "in-sync replica", "none", 207},
        Plant{PlantedBug::kReplacedBrokerGoesOn, "swarm", "two processes lead", "none"},
        Plant{PlantedBug::kDamagedReplicaOutwaits, "swarm", "offset", "none", 658},
        Plant{PlantedBug::kClaimNeverUpheld, "swarm", "kept-", "none", 12},
        Plant{PlantedBug::kFollowerExpiresByOwnClock, "swarm", "kept-", "none"},
        Plant{PlantedBug::kRestoredVoterCounts, "swarm", {}, "none", 12},
        Plant{PlantedBug::kUnsentDeliveryCounts, "swarm", "counted unseen in an outage", "queue",
              10}));

INSTANTIATE_TEST_SUITE_P(
    OfLinks, PlantedBugs,
    ::testing::Values(Plant{PlantedBug::kMirrorSkipsBatch, "mirror"},
                      Plant{PlantedBug::kFenceIgnored, "mirror"},
                      Plant{PlantedBug::kTailKept, "mirror"},
                      Plant{PlantedBug::kImportedTwice, "merge", "has arrived twice"},
                      Plant{PlantedBug::kNothingPassedOn, "merge", "lacks an acknowledged record"},
                      Plant{PlantedBug::kLastArrivalWins, "merge"},
                      Plant{PlantedBug::kVersionByClockAlone, "merge"},
                      Plant{PlantedBug::kTombstonesNotHeld, "merge"},
                      Plant{PlantedBug::kReplicasAnywhere, "residency"},
                      Plant{PlantedBug::kLinksFromAnywhere, "residency"}));

INSTANTIATE_TEST_SUITE_P(
    OfAnOperator, PlantedBugs,
    ::testing::Values(Plant{PlantedBug::kWriterFollowsCopy, "operator", "gave way: ", {}, 8},
                      Plant{PlantedBug::kStoppedMirrorPassed, "operator", "ahead: ", {}, 12},
                      Plant{PlantedBug::kTrimTakenForExpiry, "operator", "verify: ", {}, 3},
                      Plant{PlantedBug::kLinkRaisesLock, "operator", "protection: ", {}, 3}));

INSTANTIATE_TEST_SUITE_P(
    OfAFailover, PlantedBugs,
    ::testing::Values(Plant{PlantedBug::kMarkersNotHeld, "failover", "torn: ", {}, 106},
                      Plant{PlantedBug::kOffsetsAheadOfCut, "failover", "once: "},
                      Plant{PlantedBug::kStableBeyondCut, "failover", "unsaid: "},
                      Plant{PlantedBug::kCutNotRenewed, "failover", "cut age: ", {}, 14},
                      Plant{PlantedBug::kEpochsNotRaised, "failover", "epochs: "},
                      Plant{PlantedBug::kEpochEndsFromLog, "failover", "position: "},
                      Plant{PlantedBug::kProducersReset, "failover", "acknowledged: "},
                      Plant{PlantedBug::kFenceFailsProducers, "failover", "no fatal: ", {}, 2}));

INSTANTIATE_TEST_SUITE_P(
    OfTransactions, PlantedBugs,
    ::testing::Values(
        Plant{PlantedBug::kEveryProduceVerified, "late-produce"},
        Plant{PlantedBug::kEndTxnOfAnyEpoch, "late-end", "transfer"},
        Plant{PlantedBug::kLateCommitIsFatal, "late-commit", "an error that ends it"},
        Plant{PlantedBug::kBeginOnlyInMemory, "moved-coordinator"},
        Plant{PlantedBug::kOpenCountsAsStable, "aborted-read", "an aborted read"},
        Plant{PlantedBug::kCompressedAbortsNotListed, "aborted-codecs", "an aborted read"},
        Plant{PlantedBug::kOutdatedMarkerRetried, "unclean-election", "commits nothing"}));

INSTANTIATE_TEST_SUITE_P(
    OfShareGroups, PlantedBugs,
    ::testing::Values(Plant{PlantedBug::kReleaseAccepts, "queue", "is lost"},
                      Plant{PlantedBug::kDeadLetterSkipped, "queue", "has no dead letter"},
                      Plant{PlantedBug::kLockedTwice, "queue", "locked twice"},
                      Plant{PlantedBug::kAcceptNotStored, "queue", "delivered again"},
                      Plant{PlantedBug::kAbortedAcquired, "queue", "is aborted"},
                      Plant{PlantedBug::kLocksNotInherited, "queue", "overtaken", {}, 7},
                      Plant{PlantedBug::kUnknownKeyPassed, "queue", "out of order"},
                      Plant{PlantedBug::kBackoffForgotten, "queue", "in its back-off", {}, 15}));

INSTANTIATE_TEST_SUITE_P(
    OfTheTier, PlantedBugs,
    ::testing::Values(Plant{PlantedBug::kUncopiedDeleted, "tier", "has deleted its records"},
                      Plant{PlantedBug::kFailedPutCommitted, "tier", "which is absent"},
                      Plant{PlantedBug::kAbortsNotCopied, "tier", "an aborted read"},
                      Plant{PlantedBug::kChunkNotChecked, "tier"},
                      Plant{PlantedBug::kRestoreDropsLock, "tier", "changed the protection", {}, 3},
                      Plant{PlantedBug::kSyncIgnoresLag, "tier", "a sync succeeds"},
                      Plant{PlantedBug::kOrphansKept, "tier", "stays orphaned"}));

INSTANTIATE_TEST_SUITE_P(
    OfAnErasure, PlantedBugs,
    ::testing::Values(Plant{PlantedBug::kJournalTakenForWiped, "erasure", "an erased value is in"},
                      Plant{PlantedBug::kForksNotSearched, "erasure", "an erased value is in"}));

INSTANTIATE_TEST_SUITE_P(OfAYear, PlantedBugs,
                         ::testing::Values(Plant{PlantedBug::kDeletedIndexesKept, "year",
                                                 "not level: bytes of indexes"}));

INSTANTIATE_TEST_SUITE_P(
    OfEras, PlantedBugs,
    ::testing::Values(Plant{PlantedBug::kOlderDisksTakeOver, "eras", "takes over, and lacks"},
                      Plant{PlantedBug::kRestoredOffsetsAhead, "eras", "skips the work"},
                      Plant{PlantedBug::kSyncIgnoresLag, "eras", "a sync succeeds"},
                      Plant{PlantedBug::kCopyChangesStore, "eras", "does not own the store"},
                      Plant{PlantedBug::kErasedKeyStays, "eras", "deleted, and back", {}, 222}));

constexpr std::string_view kProtectedGone = "the protected record";
INSTANTIATE_TEST_SUITE_P(
    OfHolds, PlantedBugs,
    ::testing::Values(Plant{PlantedBug::kHeldRecordsExpire, "holds", kProtectedGone},
                      Plant{PlantedBug::kProtectedTopicDeleted, "holds", kProtectedGone},
                      Plant{PlantedBug::kProtectedTopicTrimmed, "holds", kProtectedGone},
                      Plant{PlantedBug::kProtectedTierEnded, "holds", kProtectedGone},
                      Plant{PlantedBug::kHoldDroppedUnasked, "holds", kProtectedGone},
                      Plant{PlantedBug::kLockedMinimumLowered, "holds", kProtectedGone},
                      Plant{PlantedBug::kLockRemoved, "holds", kProtectedGone},
                      Plant{PlantedBug::kLockEndsWithoutNotice, "holds", kProtectedGone},
                      Plant{PlantedBug::kLockTrustsProducers, "holds", kProtectedGone},
                      Plant{PlantedBug::kHoldReturnsEarly, "holds", kProtectedGone},
                      Plant{PlantedBug::kRestoreDropsLock, "holds", kProtectedGone}));

INSTANTIATE_TEST_SUITE_P(
    OfLookups, PlantedBugs,
    ::testing::Values(
        Plant{PlantedBug::kLookupSeesAborted, "lookups", "is not committed"},
        Plant{PlantedBug::kLookupIgnoresTruncation, "lookups", "misses version", {}, 29}));

}  // namespace
}  // namespace moldau::sim
