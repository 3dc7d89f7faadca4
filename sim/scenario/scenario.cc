#include "sim/scenario/scenario.h"

#include <algorithm>
#include <array>

#include "sim/scenario/anomalies.h"
#include "sim/scenario/cluster.h"
#include "sim/scenario/cluster_world.h"
#include "sim/scenario/compaction.h"
#include "sim/scenario/consumer_protocol.h"
#include "sim/scenario/damage.h"
#include "sim/scenario/eras.h"
#include "sim/scenario/erasures.h"
#include "sim/scenario/full_disk.h"
#include "sim/scenario/groups.h"
#include "sim/scenario/holds.h"
#include "sim/scenario/ledger.h"
#include "sim/scenario/linked_regions.h"
#include "sim/scenario/lookups.h"
#include "sim/scenario/one_address.h"
#include "sim/scenario/produce_consume.h"
#include "sim/scenario/queue.h"
#include "sim/scenario/returning_replica.h"
#include "sim/scenario/swarm.h"
#include "sim/scenario/tiered.h"
#include "sim/scenario/topics.h"
#include "sim/scenario/transfers.h"
#include "sim/scenario/year.h"
#include "sim/scenario/zones.h"

namespace moldau::sim {
namespace {

constexpr std::array<std::string_view, 22> kProduceConsumeMarks = {
    "journal replayed",
    "journal filled a gap",
    "journal discarded",
    "journal region recycled",
    "opened with its tail in the journal",
    "synced in place",
    "torn tail cut",
    "walk begun at an entry of the index",
    "duplicate recognised after a crash",
    "snapshot loaded",
    "crash during a segment roll",
    "crash during topic deletion",
    "deletion finished by a start",
    "log start moved",
    "zeros behind a segment cut",
    "written past the page cache",
    "journaled from the stage",
    "segment write deferred",
    "deferred batches written",
    "deferred batches fill their memory",
    "crash during the first start",
    "metadata log truncated",
};

constexpr std::array<std::string_view, 5> kGroupsMarks = {
    "broker crash during a rebalance",     "commit of an old generation refused",
    "commit of a removed member refused",  "commit of a fenced process refused",
    "partitions kept through a rebalance",
};

constexpr std::array<std::string_view, 5> kTopicsMarks = {
    "restart loop",
    "snapshot loaded",
    "metadata log truncated",
    "metadata log begins with a snapshot",
    "deletion finished by a start",
};

constexpr std::array<std::string_view, 2> kCompactionMarks = {
    "segments replaced",
    "compaction taken back",
};

constexpr std::array<std::string_view, 1> kFullDiskMarks = {
    "disk full",
};

constexpr std::array<std::string_view, 17> kDamageMarks = {
    "damage taken out",
    "index rebuilt",
    "start refused",
    "damaged: bootstrap checkpoint",
    "damaged: clean-shutdown marker",
    "damaged: journal",
    "damaged: leader epochs",
    "damaged: log of committed offsets",
    "damaged: meta.properties",
    "damaged: metadata log",
    "damaged: offset checkpoint",
    "damaged: other",
    "damaged: partition.metadata",
    "damaged: producer snapshot",
    "damaged: quorum-state",
    "damaged: reserve",
    "damaged: segment",
};

constexpr std::array<std::string_view, 17> kClusterMarks = {
    "controller moved",
    "leader moved",
    "leader alone in the ISR",
    "power loss of all nodes",
    "controlled shutdown",
    "disk emptied",
    "network partition",
    "decision divided",
    "decision in a transaction",
    "controller killed in a decision",
    "checked ahead",
    "read directly",
    "segment write deferred",
    "balancing began a move",
    "loop takes its own connection",
    "loop shares again",
    "shared fetch leaves a slow sync behind",
};

constexpr std::array<std::string_view, 2> kVoterMarks = {"voter removed", "disk emptied"};
constexpr std::array<std::string_view, 1> kLeaderMarks = {"leader moved"};
constexpr std::array<std::string_view, 1> kLastReplicaMarks = {"last replica lost"};
constexpr std::array<std::string_view, 1> kReassignmentMarks = {"partition reassigned"};
constexpr std::array<std::string_view, 2> kDamagedReplicaMarks = {"file damaged",
                                                                  "damaged node leads"};
constexpr std::array<std::string_view, 1> kDamagedSnapshotMarks = {"file damaged"};

constexpr std::array<std::string_view, 5> kTransfersMarks = {
    "leader moved",        "network partition", "late Produce refused",
    "late EndTxn refused", "offset not stable",
};
constexpr std::array<std::string_view, 1> kLateProduceMarks = {"late Produce refused"};
constexpr std::array<std::string_view, 1> kLateEndMarks = {"late EndTxn refused"};
constexpr std::array<std::string_view, 1> kLateCommitMarks = {"commit after the timeout refused"};
constexpr std::array<std::string_view, 1> kUncleanMarks = {"unclean election"};

constexpr Scenario of_cluster(std::string_view name, WorldReport (*run)(const WorldOptions&),
                              std::span<const std::string_view> marks, std::uint64_t seeds = 10,
                              std::uint64_t later_seeds = 0) {
  return {.name = name,
          .unit = "batches",
          .run = run,
          .acknowledged_min = kClusterBatchesMin,
          .crashes_min = kClusterNodesMin,
          .seeds_for_marks = seeds,
          .required_marks = marks,
          .needs_cluster = true,
          .later_seeds_for_marks = later_seeds};
}

// On a cluster these faults are those of one node, which the others have to make good.
WorldReport run_any_full_disk(const WorldOptions& options) {
  return options.nodes > 1 ? run_full_replica(options) : run_full_disk(options);
}

WorldReport run_any_damage(const WorldOptions& options) {
  return options.nodes > 1 ? run_damaged_replica(options) : run_damage(options);
}

constexpr Scenario of_regions(std::string_view name, WorldReport (*run)(const WorldOptions&),
                              std::span<const std::string_view> marks) {
  Scenario scenario = of_cluster(name, run, marks);
  scenario.unit = "records";
  scenario.acknowledged_min = kLinkedRecordsMin;
  scenario.crashes_min = 0;
  return scenario;
}

// The comment above a scenario names the promises of docs/guarantees.md that it checks.
constexpr std::array<Scenario, 49> kScenarios = {{
    // Guards: crash
    {.name = "produce-consume",
     .unit = "batches",
     .run = run_produce_consume,
     .acknowledged_min = kBatchesMin,
     .crashes_min = kCrashesMin,
     .seeds_for_marks = 300,
     .required_marks = kProduceConsumeMarks},
    {.name = "groups",
     .unit = "commits",
     .run = run_groups,
     .acknowledged_min = kCommitsMin,
     .crashes_min = 1,
     .seeds_for_marks = 150,
     .required_marks = kGroupsMarks},
    {.name = "consumer-protocol",
     .unit = "commits",
     .run = run_consumer_protocol,
     .acknowledged_min = kOwnedCommitsMin,
     .crashes_min = 1,
     .seeds_for_marks = 60,
     .required_marks = kConsumerProtocolMarks},
    {.name = "topics",
     .unit = "changes",
     .run = run_topics,
     .acknowledged_min = kChangesMin,
     .crashes_min = 2,
     .seeds_for_marks = 200,
     .required_marks = kTopicsMarks},
    {.name = "compaction",
     .unit = "records",
     .run = run_compaction,
     .acknowledged_min = kKeyedRecordsMin,
     .crashes_min = 3,
     .seeds_for_marks = 200,
     .required_marks = kCompactionMarks},
    // Guards: full-disk
    {.name = "full-disk",
     .unit = "batches",
     .run = run_any_full_disk,
     .acknowledged_min = kBatchesOnFullDisk,
     .crashes_min = 1,
     .seeds_for_marks = 150,
     .required_marks = kFullDiskMarks},
    {.name = "damage",
     .unit = "batches",
     .run = run_any_damage,
     .acknowledged_min = kBatchesBeforeDamage,
     .crashes_min = 0,
     .seeds_for_marks = 150,
     .required_marks = kDamageMarks},
    // Guards: crash, empty-disk
    of_cluster("cluster", run_cluster, kClusterMarks, 50),
    // Guards: crash, empty-disk, replaced-process, damaged-replica, queue, tier, links, schema-ids
    of_cluster("swarm", run_swarm, kSwarmMarks, 40, 400),
    // Guards: crash, deposed-coordinator
    of_cluster("swarm-transfers", run_swarm_transfers, kLeaderMarks, 5),
    of_cluster("swarm-lookups", run_swarm_lookups, kLeaderMarks, 5),
    // Guards: long-absence
    of_cluster("returning-replica", run_returning_replica, kReturningReplicaMarks),
    // Guards: long-absence
    {.name = "year",
     .unit = "records",
     .run = run_year,
     .acknowledged_min = 500,
     .crashes_min = 1,
     .seeds_for_marks = 3,
     .required_marks = kYearMarks,
     .needs_cluster = true},
    of_cluster("voter-changes", run_voter_changes, kVoterMarks),
    of_cluster("isolated-leader", run_isolated_leader, kLeaderMarks),
    // Guards: empty-disk
    of_cluster("last-replica", run_last_replica, kLastReplicaMarks),
    // Guards: crash
    of_cluster("retried-batch", run_retried_batch, kLeaderMarks),
    // Guards: crash
    of_cluster("diverged-log", run_diverged_log, kLeaderMarks),
    // Guards: moves
    of_cluster("moving-replicas", run_moving_replicas, kReassignmentMarks),
    // Guards: moves
    of_cluster("moved-leader", run_moved_leader, kReassignmentMarks),
    // Guards: moves, lost-rack
    of_cluster("zones", run_zones, kZonesMarks, 12),
    // Guards: crash
    of_cluster("power-loss", run_power_loss, kLeaderMarks),
    of_cluster("damaged-replica", run_damaged_replica, kDamagedReplicaMarks),
    of_cluster("damaged-snapshot", run_damaged_snapshot, kDamagedSnapshotMarks),
    // Guards: crash
    of_cluster("transfers", run_transfers, kTransfersMarks, 20),
    of_cluster("late-produce", run_late_produce, kLateProduceMarks, 5),
    of_cluster("late-end", run_late_end, kLateEndMarks, 5),
    of_cluster("late-commit", run_late_commit, kLateCommitMarks, 5),
    of_cluster("moved-coordinator", run_moved_coordinator, kLeaderMarks, 5),
    of_cluster("aborted-read", run_aborted_read, kLeaderMarks, 5),
    of_cluster("aborted-codecs", run_aborted_codecs, kLeaderMarks, 5),
    of_cluster("unclean-election", run_unclean_election, kUncleanMarks, 5),
    // Guards: links
    of_regions("mirror", run_mirror, kMirrorMarks),
    // Guards: links, restore
    of_regions("failover", run_failover, kFailoverMarks),
    // Guards: links
    of_regions("merge", run_merge, kMergeMarks),
    // Guards: residency
    of_regions("residency", run_residency, kResidencyMarks),
    // Guards: links, link-source, one-writer
    {.name = "operator",
     .unit = "records",
     .run = run_operator,
     .acknowledged_min = 1,
     .crashes_min = 0,
     .seeds_for_marks = 100,
     .required_marks = kOperatorMarks,
     .needs_cluster = true},
    // Guards: deposed-leader
    of_cluster("lookups", run_lookups, kLookupMarks, 20),
    // Guards: queue
    of_cluster("queue", run_queue, kQueueMarks, 8),
    // Guards: tier, restore
    of_cluster("tier", run_tier, kTierMarks, 9, 200),
    // Guards: erased
    of_cluster("erasure", run_erasure, kErasureMarks, 6),
    // Guards: one-owner, restore, tier
    {.name = "eras",
     .unit = "records",
     .run = run_eras,
     .acknowledged_min = 1,
     .crashes_min = 0,
     .seeds_for_marks = 60,
     .required_marks = kEraMarks,
     .needs_cluster = true},
    // Guards: protected
    {.name = "holds",
     .unit = "records",
     .run = run_holds,
     .acknowledged_min = 10,
     .crashes_min = 2,
     .seeds_for_marks = 20,
     .required_marks = kHoldMarks,
     .needs_cluster = true},
    of_cluster("one-address", run_one_address, kOneAddressMarks),
    of_cluster("one-address-transfers", run_one_address_transfers, kBalancedMarks),
    {.name = "one-address-groups",
     .unit = "commits",
     .run = run_one_address_groups,
     .acknowledged_min = kOwnedCommitsMin,
     .crashes_min = 1,
     .seeds_for_marks = 10,
     .required_marks = kBalancedMarks,
     .needs_cluster = true},
    of_cluster("edge", run_edge, kEdgeMarks),
    of_cluster("edge-transfers", run_edge_transfers, kBehindEdgeMarks, 5),
    {.name = "edge-groups",
     .unit = "commits",
     .run = run_edge_groups,
     .acknowledged_min = kOwnedCommitsMin,
     .crashes_min = 1,
     .seeds_for_marks = 5,
     .required_marks = kBehindEdgeMarks,
     .needs_cluster = true},
}};

}  // namespace

WorldReport report_of(const Simulation& world, const Problems& problems, std::uint64_t acknowledged,
                      std::uint64_t crashes) {
  return {.seed = world.options().seed,
          .trace_hash = world.trace_hash(),
          .steps = world.steps(),
          .simulated = world.now().since_start,
          .acknowledged = acknowledged,
          .crashes = crashes,
          .marks = world.marks(),
          .problems = problems.texts()};
}

std::span<const Scenario> scenarios() { return kScenarios; }

const Scenario* find_scenario(std::string_view name) {
  const auto* found = std::ranges::find(kScenarios, name, &Scenario::name);
  return found == kScenarios.end() ? nullptr : found;
}

}  // namespace moldau::sim
