// What the search's three partitions cannot show: limits, running moves, and how much is copied.
#include <gtest/gtest.h>

#include "balance/clusters_test.h"
#include "base/rng.h"

namespace moldau::balance {
namespace {

using base::BrokerId;

bool is_blocked(const Plan& plan) { return std::ranges::any_of(plan.obstacles, &Obstacle::blocks); }

// Moves end in any order, and the new broker's report is often late. Returns the copies.
int copies_until_rest(Placement* placement, base::Rng* rng) {
  int copies = 0;
  for (int round = 0; round < 500; ++round) {
    placement->brokers[3].disks_current = round % 3 != 1;
    const Plan plan = plan_rebalance(*placement, kRound);
    EXPECT_FALSE(is_blocked(plan));
    copies += copies_in(plan.moves);
    for (const PartitionMove& move : plan.moves) begin_move(placement, move);
    bool rests = plan.moves.empty() && placement->brokers[3].disks_current;
    for (PlacedPartition& one : placement->partitions) {
      rests = rests && !one.moving();
      if (one.moving() && rng->below(2) == 0) end_move(placement, &one);
    }
    if (rests) return copies;
  }
  ADD_FAILURE() << "the moves do not end";
  return copies;
}

TEST(BalanceRound, AFourthBrokerCostsLittleMoreThanTheFewestCopies) {
  for (const std::size_t factor : {1U, 2U, 3U}) {
    for (const int in_topic : {1, 2, 3, 5, 12, 120}) {
      SCOPED_TRACE(testing::Message() << factor << " replicas, topics of " << in_topic);
      Placement placement = striped({"", "", "", ""}, 3, 120, in_topic);
      for (PlacedPartition& one : placement.partitions) {
        one.replicas.resize(factor);
        one.isr = one.replicas;
      }
      const double fewest = 120.0 * static_cast<double>(factor) / 4;
      EXPECT_LE(copies_in(plan_rebalance(placement).moves), 1.2 * fewest);
      base::Rng rng(factor);
      const int copies = copies_until_rest(&placement, &rng);
      const auto got =
          static_cast<double>(std::ranges::count_if(placement.partitions, [](const auto& one) {
            return std::ranges::count(one.replicas, BrokerId(4)) > 0;
          }));
      EXPECT_GE(got, 0.9 * fewest);
      EXPECT_LE(copies, 1.2 * std::min(got, fewest));
    }
  }
}

TEST(BalanceRound, EvennessAndTieredPartitionsGetHalfOfThePlaces) {
  for (const int share : {1, 2}) {
    Placement placement = striped({"", "", "", ""}, 3, 100, 100);
    placement.topics[base::TopicName("topic-0")].tiered = share == 2;
    const MovePlan even = plan_rebalance(placement, kRound).moves;
    EXPECT_EQ(copies_in(even), 10 / share);
    for (const PartitionMove& move : even) begin_move(&placement, move);
    EXPECT_EQ(copies_in(plan_rebalance(placement, kRound).moves), 0);

    stop_broker(&placement, 3);
    placement.partitions.back().isr.resize(1);
    const Plan urgent = plan_rebalance(placement, kRound);
    ASSERT_EQ(copies_in(urgent.moves), 10 / share);
    EXPECT_EQ(urgent.moves.back().id, placement.partitions.back().id) << "the fewest copies";
    EXPECT_FALSE(is_blocked(urgent));
  }
}

TEST(BalanceRound, FollowersMoveFirst) {
  const Placement placement = striped({"", "", "", ""}, 3, 100, 100);
  const MovePlan moves = plan_rebalance(placement, kRound).moves;
  ASSERT_FALSE(moves.empty());
  for (const PartitionMove& move : moves) EXPECT_EQ(move.to.front(), move.from.front());
}

TEST(BalanceRound, RunningMovesCountAsDone) {
  Placement placement = striped({"", "", "", ""}, 3, 24, 8);
  for (const PartitionMove& move : plan_rebalance(placement).moves) begin_move(&placement, move);
  EXPECT_TRUE(plan_rebalance(placement).moves.empty());
  const MovePlan back = plan_drain(placement, {BrokerId(4)}).value();
  EXPECT_EQ(back.size(), 18U);
  for (const PartitionMove& move : back) EXPECT_EQ(move.to.size(), 3U);
}

TEST(BalanceRound, TotalsWithinATenthAndExcludedTopicsAreLeftAlone) {
  Placement placement = with_brokers({"", ""});
  for (int i = 0; i < 57; ++i) place(&placement, std::to_string(i), {i < 30 ? 1 : 2});
  EXPECT_TRUE(plan_rebalance(placement, kRound).moves.empty());
  EXPECT_EQ(plan_rebalance(placement).moves.size(), 1U);
  placement.partitions.pop_back();
  EXPECT_EQ(plan_rebalance(placement, kRound).moves.size(), 1U);
  for (const auto& one : placement.partitions) placement.topics[one.id.topic].excluded = true;
  EXPECT_TRUE(plan_rebalance(placement, kRound).moves.empty());
}

TEST(BalanceRound, ReliefTakesTheSmallestThatSufficesOrElseTheLargestThatFits) {
  Placement placement = with_brokers({"", ""});
  for (const int bytes : {10, 20, 60, 80, 300}) place(&placement, "t", {1}, bytes);
  place(&placement, "t", {1}, 70);
  placement.partitions.back().disks = {1};
  placement.brokers[0].disks = {{1000, 130}, {1000, 900}};
  const auto relieved = [&](std::int64_t free) {
    placement.brokers[1].disks = {{1000, 1000}, {1000, free}, {1000, 0, true}};
    std::vector<std::int64_t> sizes;
    for (const PartitionMove& move : plan_rebalance(placement, kRound).moves) {
      if (move.reason == Reason::kDisk) sizes.push_back(move.bytes);
    }
    return sizes;
  };
  EXPECT_EQ(relieved(900), (std::vector<std::int64_t>{80}));
  EXPECT_EQ(relieved(325), (std::vector<std::int64_t>{10, 60}));
  EXPECT_TRUE(relieved(255).empty());
}

TEST(BalanceRound, AFullDiskOfAClusterOfThreeNeedsSpaceAndNoRepair) {
  Placement placement = striped({"", "", ""}, 3, 3, 3);
  placement.brokers[0].disks = {{10'000, 1000}};
  const Plan plan = plan_rebalance(placement, kRound);
  EXPECT_TRUE(plan.obstacles.at(0).fix.starts_with("add disk space")) << plan.obstacles[0].fix;
}

TEST(BalanceRound, TheDirectoriesThatTheBrokerWillChooseNeedRoom) {
  Placement placement = with_brokers({"", "", "", ""});
  for (int i = 0; i < 3; ++i) place(&placement, "t", {1, 2, 4}, 200);
  place(&placement, "old", {1, 2, 3});
  stop_broker(&placement, 4);
  PlacementBroker& target = placement.brokers[2];
  const auto rebuilt = [&] { return copies_in(plan_rebalance(placement, kRound).moves); };
  // After one replica both directories have one log.
  target.disks = {{1000, 150}, {1000, 1000}};
  EXPECT_EQ(rebuilt(), 1);
  target.avoids_full_disks = true;
  EXPECT_EQ(rebuilt(), 3);
  target.disks = {{1000, 1000}, {1000, 300}};
  EXPECT_EQ(rebuilt(), 0) << "the fuller directory has fewer logs, and is not near the limit";
}

TEST(BalanceRound, AnUnregisteredBrokerIsReplacedInAnyRegion) {
  Placement placement = with_brokers({"eu/a", "eu/b", "", "eu/c", "us/a"});
  place(&placement, "t", {1, 2, 3});
  placement.topics[base::TopicName("t")].barred = {BrokerId(5)};
  stop_broker(&placement, 3);
  EXPECT_EQ(plan_rebalance(placement, kRound).moves.at(0).to, broker_ids({1, 2, 4}));
}

TEST(BalanceRound, ALostZoneWaitsForABrokerInThatZone) {
  Placement placement = with_brokers({"a", "a", "a", "b", "b", "b"});
  place(&placement, "t", {1, 2, 4, 5});
  place(&placement, "u", {3});
  for (const int id : {4, 5, 6}) stop_broker(&placement, id);
  const Plan plan = plan_rebalance(placement, kRound);
  EXPECT_TRUE(plan.moves.empty());
  ASSERT_TRUE(is_blocked(plan));
  EXPECT_TRUE(plan.obstacles[0].fix.ends_with("add a broker in rack b")) << plan.obstacles[0].fix;
  placement.brokers[5].down_for.reset();
  EXPECT_EQ(plan_rebalance(placement, kRound).moves.at(0).to, broker_ids({1, 2, 6, 5}));
}

TEST(BalanceRound, ABrokerWithoutARackTakesNoRackAway) {
  const Placement placement = striped({"a", "b", "c", ""}, 3, 12, 12);
  EXPECT_EQ(copies_in(plan_rebalance(placement, kRound).moves), 0);
  EXPECT_EQ(copies_in(plan_rebalance(placement).moves), 9);
}

TEST(BalanceRound, AReplicaInADeadDirectoryGoesToAnotherBroker) {
  Placement placement = striped({"", "", "", ""}, 3, 1, 1);
  placement.partitions[0].isr = broker_ids({1, 3});
  EXPECT_TRUE(plan_rebalance(placement, kRound).moves.empty());
  placement.partitions[0].dead = broker_ids({2});
  EXPECT_EQ(plan_rebalance(placement, kRound).moves.at(0).to, broker_ids({1, 4, 3}));
}

TEST(BalanceRound, OnlyACleanCancelEndsAMoveToADeadOrFullTarget) {
  Placement placement = striped({"", "", "", ""}, 3, 1, 1);
  PlacedPartition& one = placement.partitions[0];
  begin_move(&placement, {.id = one.id, .from = one.replicas, .to = broker_ids({1, 2, 4})});
  const auto cancels = [&] { return plan_rebalance(placement, kRound).cancels; };
  placement.brokers[3].disks = {{100, 20}};
  EXPECT_TRUE(cancels().empty());
  placement.brokers[3].disks = {{100, 19}};
  EXPECT_EQ(cancels().at(0).reason, Reason::kDisk);
  stop_broker(&placement, 4, std::chrono::seconds(1));
  EXPECT_TRUE(cancels().empty());
  stop_broker(&placement, 4);
  EXPECT_EQ(cancels().at(0).reason, Reason::kDead);
  one.isr = broker_ids({1});
  one.can_commit = false;
  EXPECT_TRUE(cancels().empty());
  EXPECT_TRUE(is_blocked(plan_rebalance(placement, kRound)));
}

TEST(BalanceRound, AMoveWhoseOnlySourceIsDeadIsBlocked) {
  Placement placement = with_brokers({"", "", ""});
  place(&placement, "t", {1});
  place(&placement, "t", {3});
  const PlacedPartition& one = placement.partitions[0];
  begin_move(&placement, {.id = one.id, .from = one.replicas, .to = broker_ids({2})});
  stop_broker(&placement, 1, std::chrono::seconds(1));
  EXPECT_FALSE(is_blocked(plan_rebalance(placement, kRound)));
  stop_broker(&placement, 1);
  EXPECT_TRUE(is_blocked(plan_rebalance(placement, kRound)));
}

TEST(BalanceRound, ReordersAreLimited) {
  Placement placement = with_brokers({"a", "b"});
  for (int i = 0; i <= kReordersMax; ++i) place(&placement, "t", {1, 2});
  placement.topics[base::TopicName("t")].leader_racks = {"b"};
  EXPECT_EQ(std::ssize(plan_rebalance(placement, kRound).moves), kReordersMax);
}

}  // namespace
}  // namespace moldau::balance
