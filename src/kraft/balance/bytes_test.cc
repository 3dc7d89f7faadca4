// The brokers' bytes get even in the controller's rounds, and then stay where they are.
#include <cmath>

#include <gtest/gtest.h>

#include "balance/clusters_test.h"
#include "base/rng.h"

namespace moldau::balance {
namespace {

constexpr std::int64_t kSmallestBytes = 1 << 20;

// In each, the largest partition has up to a thousand times the bytes of the smallest.
enum class Sizes : std::uint8_t { kUniform, kLogUniform, kByRank, kFewGiants };

std::int64_t draw_size(Sizes sizes, int rank, base::Rng& rng) {
  const double chance = static_cast<double>(rng.below(1000)) / 1000;
  double factor = 1 + 999 * chance;
  if (sizes == Sizes::kLogUniform) factor = std::pow(1000, chance);
  if (sizes == Sizes::kByRank) factor = std::max(1000.0 / (rank + 1), 1.0);
  if (sizes == Sizes::kFewGiants) factor = rank % 6 == 0 ? 1000 : 1 + 9 * chance;
  return static_cast<std::int64_t>(factor * kSmallestBytes);
}

std::vector<std::int64_t> bytes_by_broker(const Placement& placement) {
  std::vector<std::int64_t> bytes(placement.brokers.size());
  for (const PlacedPartition& one : placement.partitions) {
    for (const base::BrokerId id : one.replicas) bytes[slot(id)] += one.bytes;
  }
  return bytes;
}

// Moves end in any order. Returns the bytes that were copied.
std::int64_t run_to_rest(Placement* placement, base::Rng& rng) {
  std::int64_t copied = 0;
  for (int round = 0; round < 5000; ++round) {
    const MovePlan moves = plan_rebalance(*placement, kRound).moves;
    for (const PartitionMove& move : moves) {
      copied += move.bytes_to_copy();
      begin_move(placement, move);
    }
    bool rests = moves.empty();
    for (PlacedPartition& one : placement->partitions) {
      rests = rests && !one.moving();
      if (one.moving() && rng.below(2) == 0) end_move(placement, &one);
    }
    if (rests) return copied;
  }
  ADD_FAILURE() << "the moves do not end";
  return copied;
}

void expect_even_after_doubling(Placement placement, base::Rng& rng) {
  const std::int64_t copied = run_to_rest(&placement, rng);
  const std::vector<std::int64_t> bytes = bytes_by_broker(placement);
  double total = 0;
  for (const std::int64_t one : bytes) total += static_cast<double>(one);
  const double mean = total / static_cast<double>(bytes.size());
  for (const std::int64_t one : bytes) EXPECT_NEAR(static_cast<double>(one) / mean, 1, 0.1);
  EXPECT_LE(static_cast<double>(copied) / (total / 2), 1.6) << "of the bytes that must move";
}

TEST(BalanceBytes, AfterTheBrokersAreDoubledEachIsWithinATenthOfTheMean) {
  const std::vector<std::string> zones{"a", "b", "c", "a", "b", "c"};
  std::uint64_t seed = 0;
  for (const Sizes sizes :
       {Sizes::kUniform, Sizes::kLogUniform, Sizes::kByRank, Sizes::kFewGiants}) {
    for (const auto& [partitions, in_topic] :
         {std::pair(24, 1), std::pair(24, 24), std::pair(60, 1), std::pair(60, 3),
          std::pair(240, 12)}) {
      for (const auto& racks : {zones, std::vector<std::string>(6)}) {
        SCOPED_TRACE(testing::Message() << "sizes " << static_cast<int>(sizes) << ", " << partitions
                                        << " in topics of " << in_topic << ", rack " << racks[0]);
        base::Rng rng(++seed);
        Placement placement = striped(racks, 3, partitions, in_topic);
        for (int rank = 0; PlacedPartition & one : placement.partitions) {
          one.bytes = draw_size(sizes, rank++, rng);
        }
        expect_even_after_doubling(std::move(placement), rng);
      }
    }
  }
}

TEST(BalanceBytes, ATradeLeavesTheCountsOfEachTopicEven) {
  Placement placement = with_brokers({"", ""});
  for (const int size : {100, 90}) place(&placement, "t", {1}, size * kSmallestBytes);
  for (const int size : {5, 5}) place(&placement, "t", {2}, size * kSmallestBytes);
  place(&placement, "u", {1}, 2 * kSmallestBytes);
  place(&placement, "u", {2}, kSmallestBytes);
  const MovePlan moves = plan_rebalance(placement, kRound).moves;
  ASSERT_EQ(moves.size(), 2U);
  for (const PartitionMove& move : moves) EXPECT_EQ(move.id.topic.value(), "t");
  EXPECT_TRUE(plan_rebalance(after(placement, moves), kRound).moves.empty());
  placement.brokers[1].disks = {{200 * kSmallestBytes, 100 * kSmallestBytes}};
  EXPECT_TRUE(plan_rebalance(placement, kRound).moves.empty()) << "the disk is too small";
}

TEST(BalanceBytes, RetentionAndAHugePartitionMoveNothing) {
  for (const std::int64_t huge : {0, 1000}) {
    Placement placement = striped({"", "", "", ""}, 3, 8, 8);
    base::Rng rng(1);
    run_to_rest(&placement, rng);
    for (int day = 0; day < 100; ++day) {
      for (PlacedPartition& one : placement.partitions) {
        one.bytes = rng.between(100 * kSmallestBytes, 200 * kSmallestBytes);
      }
      placement.partitions[0].bytes *= 1 + huge;
      ASSERT_TRUE(plan_rebalance(placement, kRound).moves.empty()) << huge << " " << day;
    }
  }
}

}  // namespace
}  // namespace moldau::balance
