#include "balance/plan.h"

#include <algorithm>
#include <map>

#include <gtest/gtest.h>

#include "balance/clusters_test.h"
#include "base/rng.h"

namespace moldau::balance {
namespace {

using base::BrokerId;

// By broker, in the order of their ids.
std::vector<int> replica_counts(const Placement& placement, const std::string& topic = "") {
  std::vector<int> counts(placement.brokers.size());
  for (const PlacedPartition& partition : placement.partitions) {
    if (!topic.empty() && partition.id.topic.value() != topic) continue;
    for (const BrokerId id : partition.replicas) ++counts[static_cast<std::size_t>(id.value() - 1)];
  }
  return counts;
}

std::vector<int> leader_counts(Placement placement) {
  for (PlacedPartition& partition : placement.partitions) partition.replicas.resize(1);
  return replica_counts(placement);
}

std::int64_t copied(const MovePlan& plan) {
  std::int64_t bytes = 0;
  for (const PartitionMove& move : plan) bytes += move.bytes_to_copy();
  return bytes;
}

TEST(MovePlan, AtLeastAddsReplicasInOtherRacksAndWithinRegions) {
  Placement placement = with_brokers({"a", "a", "b", "c"});
  place(&placement, "one", {1});
  place(&placement, "four", {1, 2, 3, 4});
  place(&placement, "resident", {1});
  placement.topics[base::TopicName("resident")].barred = {BrokerId(3), BrokerId(4)};
  const Placement grown = after(placement, plan_at_least(placement, 3).value());
  EXPECT_EQ(grown.partitions[0].replicas, broker_ids({1, 3, 4}));
  EXPECT_EQ(grown.partitions[1].replicas, broker_ids({1, 2, 3, 4}));
  EXPECT_EQ(grown.partitions[2].replicas, broker_ids({1, 2}));
  EXPECT_TRUE(plan_at_least(grown, 3).value().empty());

  EXPECT_FALSE(plan_at_least(placement, 5).has_value());
  placement.brokers[1].available = false;
  EXPECT_FALSE(plan_at_least(placement, 3).has_value());
}

TEST(MovePlan, ANewBrokerGetsPartitionsOfTheUsualSizeOfEachTopic) {
  Placement placement = with_brokers({"", ""});
  for (const int bytes : {4000, 1000, 3000, 2000}) place(&placement, "busy", {1}, bytes);
  for (const int bytes : {1, 4, 3, 2}) place(&placement, "idle", {1}, bytes);
  const MovePlan plan = plan_rebalance(placement).moves;
  EXPECT_EQ(copied(plan), 2000 + 3000 + 2 + 3);
  EXPECT_EQ(replica_counts(after(placement, plan), "busy"), (std::vector{2, 2}));
}

TEST(MovePlan, TopicsOfOnePartitionAreSpreadToo) {
  Placement placement = with_brokers({"", "", ""});
  for (int i = 1; i <= 6; ++i) place(&placement, "t" + std::to_string(i), {1}, i);
  const MovePlan plan = plan_rebalance(placement).moves;
  EXPECT_EQ(replica_counts(after(placement, plan)), (std::vector{2, 2, 2}));
  EXPECT_EQ(copied(plan), 2 + 3 + 4 + 5);
}

TEST(MovePlan, LeadersAreEvenedOutWithoutCopying) {
  Placement placement = with_brokers({"", "", ""});
  for (int i = 0; i < 6; ++i) place(&placement, "t", {1, 2, 3}, 100);
  const MovePlan plan = plan_rebalance(placement).moves;
  EXPECT_EQ(copied(plan), 0);
  EXPECT_EQ(plan.size(), 4U);
  EXPECT_EQ(leader_counts(after(placement, plan)), (std::vector{2, 2, 2}));
}

TEST(MovePlan, RacksComeBeforeEvenCounts) {
  Placement placement = with_brokers({"a", "a", "a", "b"});
  for (int i = 0; i < 6; ++i) place(&placement, "t", {1, 2}, 10);
  EXPECT_EQ(replica_counts(after(placement, plan_rebalance(placement).moves)),
            (std::vector{2, 2, 2, 6}));
}

TEST(MovePlan, ARebalanceLeavesAloneWhatIsDown) {
  Placement placement = with_brokers({"", "", ""});
  placement.brokers[2].available = false;
  for (int i = 0; i < 4; ++i) place(&placement, "t", {1}, i);
  placement.partitions[0].leader = base::kNoBroker;
  const MovePlan plan = plan_rebalance(placement).moves;
  EXPECT_EQ(replica_counts(after(placement, plan)), (std::vector{2, 2, 0}));
  EXPECT_EQ(copied(plan), 1 + 2);
}

TEST(MovePlan, ADrainMovesOnlyWhatItMustAndKeepsRacks) {
  Placement placement = with_brokers({"a", "b", "a", "b"});
  place(&placement, "t", {1, 2}, 10);
  place(&placement, "t", {4, 1}, 20);
  place(&placement, "t", {3, 2}, 40);
  const auto plan = plan_drain(placement, {BrokerId(1)});
  ASSERT_TRUE(plan);
  ASSERT_EQ(plan->size(), 2U);
  EXPECT_EQ((*plan)[0].to, broker_ids({3, 2}));
  EXPECT_EQ((*plan)[1].to, broker_ids({4, 3}));
  EXPECT_EQ(copied(*plan), 30);
}

TEST(MovePlan, ADrainThatCannotWorkSaysWhy) {
  Placement placement = with_brokers({"", "", ""});
  place(&placement, "t", {1, 2, 3});
  auto plan = plan_drain(placement, {BrokerId(3)});
  ASSERT_FALSE(plan);
  EXPECT_TRUE(plan.error().ends_with("moldau topic alter t --replication-factor 2"));
  placement.partitions[0].leader = base::kNoBroker;
  plan = plan_drain(placement, {BrokerId(3)});
  ASSERT_FALSE(plan);
  EXPECT_TRUE(plan.error().starts_with("t-0 has no leader"));
}

TEST(MovePlan, ADrainAsksForACordonOnlyWhileThereIsNone) {
  Placement placement = with_brokers({"", "", ""});
  place(&placement, "__consumer_offsets", {1, 2, 3});
  EXPECT_TRUE(plan_drain(placement, {BrokerId(3)}).error().ends_with("'cordoned.log.dirs=*'"));
  placement.brokers[2].disks = {{.cordoned = true}};
  EXPECT_TRUE(plan_drain(placement, {BrokerId(3)}).error().ends_with("--replication-factor 2"));
}

TEST(MovePlan, NewReplicasGoToOtherRacksAndTheLeaderStays) {
  Placement placement = with_brokers({"a", "a", "b", "b"});
  place(&placement, "t", {1}, 10);
  place(&placement, "t", {1}, 10);
  place(&placement, "other", {1}, 10);
  const auto plan = plan_replication_factor(placement, {base::TopicName("t")}, 2);
  ASSERT_TRUE(plan);
  ASSERT_EQ(plan->size(), 2U);
  EXPECT_EQ((*plan)[0].to, broker_ids({1, 3}));
  EXPECT_EQ((*plan)[1].to, broker_ids({1, 4}));
  EXPECT_FALSE(plan_replication_factor(placement, {base::TopicName("t")}, 5));
}

TEST(MovePlan, ReplicasOutOfSyncAreRemovedFirstAndTheLeaderNever) {
  Placement placement = with_brokers({"", "", ""});
  place(&placement, "t", {1, 2, 3});
  placement.partitions[0].isr = broker_ids({1, 3});
  placement.partitions[0].leader = BrokerId(3);
  for (const std::vector<int>& kept : {std::vector{1, 3}, std::vector{3}}) {
    const auto plan = plan_replication_factor(placement, {base::TopicName("t")}, kept.size());
    ASSERT_TRUE(plan);
    EXPECT_EQ(plan->at(0).to, broker_ids(kept));
  }
}

Placement random_placement(base::Rng* rng, std::uint64_t rack_count) {
  std::vector<std::string> racks(3 + rng->below(5));
  for (std::string& rack : racks) {
    if (rack_count > 0) rack = std::to_string(rng->below(rack_count));
  }
  Placement placement = with_brokers(racks);
  for (std::uint64_t topic = 1 + rng->below(5); topic > 0; --topic) {
    const std::uint64_t factor = 1 + rng->below(3);
    const std::uint64_t used = factor + rng->below(racks.size() - factor + 1);
    for (std::uint64_t left = 1 + rng->below(12); left > 0; --left) {
      std::vector<int> replicas;
      while (replicas.size() < factor) {
        const int id = 1 + static_cast<int>(rng->below(used));
        if (std::ranges::count(replicas, id) == 0) replicas.push_back(id);
      }
      place(&placement, "t" + std::to_string(topic), replicas, rng->between(0, 1000));
    }
  }
  return placement;
}

void expect_distinct_racks(const Placement& placement) {
  std::set<std::string> all;
  for (const PlacementBroker& broker : placement.brokers) all.insert(broker.rack);
  for (const PlacedPartition& partition : placement.partitions) {
    std::set<std::string> racks;
    for (const BrokerId id : partition.replicas) {
      racks.insert(placement.brokers[static_cast<std::size_t>(id.value() - 1)].rack);
    }
    EXPECT_EQ(racks.size(), std::min(all.size(), partition.replicas.size()));
  }
}

TEST(MovePlan, AnyRebalanceIsValidEvenAndFinal) {
  for (std::uint64_t seed = 1; seed <= 120; ++seed) {
    SCOPED_TRACE(seed);
    base::Rng rng(seed);
    const std::uint64_t rack_count = seed % 4;
    const Placement before = random_placement(&rng, rack_count);
    const MovePlan plan = plan_rebalance(before).moves;
    for (const PartitionMove& move : plan) {
      EXPECT_EQ(std::set(move.to.begin(), move.to.end()).size(), move.from.size());
    }
    const Placement placement = after(before, plan);
    expect_distinct_racks(placement);
    EXPECT_TRUE(plan_rebalance(placement).moves.empty());
    if (rack_count > 0) continue;
    for (const char* topic : {"", "t1"}) {
      const std::vector<int> counts = replica_counts(placement, topic);
      EXPECT_LE(std::ranges::max(counts) - std::ranges::min(counts), 1) << topic;
    }
  }
}

TEST(MovePlan, NoReplicaGoesWhereItsResidencyForbids) {
  Placement placement = with_brokers({"eu/a", "eu/b", "us/a"});
  for (int i = 0; i < 6; ++i) place(&placement, "patients", {1});
  placement.topics[base::TopicName("patients")].barred = {BrokerId(3)};
  EXPECT_EQ(replica_counts(after(placement, plan_rebalance(placement).moves)),
            std::vector({3, 3, 0}));
  EXPECT_EQ(replica_counts(after(placement, *plan_drain(placement, {BrokerId(1)}))),
            std::vector({0, 6, 0}));
  EXPECT_FALSE(plan_drain(placement, {BrokerId(1), BrokerId(2)}));
  EXPECT_FALSE(plan_replication_factor(placement, {base::TopicName("patients")}, 3));
}

TEST(MovePlan, RegionsComeBeforeRacks) {
  Placement placement = with_brokers({"eu/a", "eu/b", "eu/c", "us/a", "ap/a"});
  place(&placement, "t", {1, 2, 3});
  const PartitionMove move = plan_rebalance(placement).moves.at(0);
  EXPECT_TRUE(std::ranges::is_permutation(move.to, broker_ids({1, 4, 5})));
  EXPECT_EQ(move.reason, Reason::kRack);
}

TEST(MovePlan, TwoRegionsGetTwoReplicasEachUnlessARackCouldThenCommitAlone) {
  Placement placement = with_brokers({"eu/a", "eu/b", "eu/c", "us/a", "us/a"});
  place(&placement, "t", {1, 2, 3, 4});
  TopicRules& rules = placement.topics[base::TopicName("t")];
  rules.min_replicas = 2;
  const Plan held = plan_rebalance(placement);
  EXPECT_TRUE(held.moves.empty() && held.obstacles.empty());
  EXPECT_EQ(plan_rebalance(placement, {.regions = true}).moves.at(0).added(), broker_ids({5}));
  rules.min_regions = 2;
  const MovePlan moves = plan_rebalance(placement).moves;
  EXPECT_EQ(moves.at(0).added(), broker_ids({5}));
  rules.min_regions = 1;
  EXPECT_TRUE(plan_rebalance(after(placement, moves)).moves.empty());
}

TEST(MovePlan, ADrainKeepsTheVerdictWhereItCan) {
  Placement placement = with_brokers({"eu/a", "eu/b", "eu/c", "us/a", "us/a", "eu/d"});
  place(&placement, "t", {1, 2, 3, 4});
  placement.topics[base::TopicName("t")].min_replicas = 2;
  EXPECT_EQ(plan_drain(placement, {BrokerId(3)})->at(0).added(), broker_ids({6}));
}

TEST(MovePlan, LeadersAreEvenWithinTheBestRank) {
  Placement placement = with_brokers({"ap/a", "us/a", "eu/a", "eu/b"});
  for (int i = 0; i < 6; ++i) place(&placement, "t", {1, 2, 3, 4});
  placement.topics[base::TopicName("t")].leader_racks = {"eu", "us/a"};
  placement = after(placement, plan_rebalance(placement).moves);
  EXPECT_EQ(leader_counts(placement), (std::vector{0, 0, 3, 3}));
  for (const auto& one : placement.partitions) EXPECT_EQ(one.replicas.back(), BrokerId(1));
}

TEST(MovePlan, ADrainAndFewerReplicasKeepTheRuleOrFail) {
  const base::TopicName topic("t");
  for (const auto rule : {&TopicRules::min_racks, &TopicRules::min_regions}) {
    Placement placement = with_brokers({"a", "a", "b", "", "a", "b"});
    place(&placement, "t", {1, 2, 3});
    placement.partitions[0].isr = broker_ids({1, 2});
    EXPECT_TRUE(plan_drain(placement, {BrokerId(3), BrokerId(6)}));
    placement.topics[topic].*rule = 2;
    EXPECT_EQ(plan_drain(placement, {BrokerId(3)})->at(0).to, broker_ids({1, 2, 6}));
    const auto refused = plan_drain(placement, {BrokerId(3), BrokerId(6)});
    ASSERT_FALSE(refused);
    EXPECT_TRUE(refused.error().contains(rule == &TopicRules::min_racks ? "2 racks" : "2 regions"));
    EXPECT_EQ(plan_replication_factor(placement, {topic}, 2)->at(0).to, broker_ids({1, 3}));
    EXPECT_FALSE(plan_replication_factor(placement, {topic}, 1));
  }
}

TEST(MovePlan, WithoutADiskLimitAReplicaOnlyHasToFit) {
  Placement placement = with_brokers({"", ""});
  place(&placement, "t", {1}, 10);
  place(&placement, "t", {1}, 10);
  placement.brokers[1].disks = {{1000, 30}};
  EXPECT_EQ(plan_rebalance(placement, {.disk_percent = 100}).moves.size(), 1U);
  EXPECT_TRUE(plan_rebalance(placement, {.disk_percent = 99}).moves.empty());
  placement.brokers[1].disks = {{1000, 9}};
  EXPECT_TRUE(plan_rebalance(placement, {.disk_percent = 100}).moves.empty());
}

TEST(MovePlan, ADrainPrefersADiskWithRoomAndNeedsNone) {
  Placement placement = with_brokers({"", "", ""});
  place(&placement, "t", {1}, 10);
  placement.brokers[1].disks = {{100, 25}};
  EXPECT_EQ(plan_drain(placement, {BrokerId(1)})->at(0).to, broker_ids({3}));
  EXPECT_EQ(plan_drain(placement, {BrokerId(1), BrokerId(3)})->at(0).to, broker_ids({2}));
}

}  // namespace
}  // namespace moldau::balance
