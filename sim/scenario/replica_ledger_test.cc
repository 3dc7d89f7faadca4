// The rules between replicas, each broken once.
#include "sim/scenario/replica_ledger.h"

#include <vector>

#include <gtest/gtest.h>

namespace moldau::sim {
namespace {

HeldBatch held(std::int64_t from, std::int64_t upto, std::int32_t epoch, std::uint32_t crc = 7) {
  return {.base = base::Offset(from),
          .next = base::Offset(upto),
          .epoch = base::LeaderEpoch(epoch),
          .crc = crc};
}

// What is wrong when broker 1 has two batches and broker 2 has these.
std::string beside_two_batches(const std::vector<HeldBatch>& other, bool dense = true) {
  Problems problems;
  ReplicaLedger ledger("t-0", problems);
  ledger.holds(base::BrokerId(1), std::vector{held(0, 3, 0), held(3, 5, 1)}, dense);
  ledger.holds(base::BrokerId(2), other, dense);
  return problems.empty() ? "" : problems.texts().front();
}

TEST(ReplicaLedger, AnEpochHasOneLeader) {
  Problems problems;
  ReplicaLedger ledger("t-0", problems);
  EXPECT_FALSE(ledger.leads(base::BrokerId(1), base::LeaderEpoch(0)));
  EXPECT_TRUE(ledger.leads(base::BrokerId(2), base::LeaderEpoch(1)));
  EXPECT_FALSE(ledger.leads(base::BrokerId(1), base::LeaderEpoch(0)));
  EXPECT_TRUE(problems.empty());
  ledger.leads(base::BrokerId(3), base::LeaderEpoch(1));
  EXPECT_EQ(problems.texts(), std::vector<std::string>{"t-0: epoch 1 has two leaders, 2 and 3"});
}

TEST(ReplicaLedger, AReplicaMayHaveLessOrMore) {
  EXPECT_EQ(beside_two_batches({held(0, 3, 0)}), "");
  EXPECT_EQ(beside_two_batches({held(3, 5, 1), held(5, 9, 1)}), "");
  EXPECT_EQ(beside_two_batches({held(0, 3, 0), held(5, 9, 1)}, false), "");
}

TEST(ReplicaLedger, CommittedRecordsAreTheSameEverywhere) {
  for (const HeldBatch& other :
       {held(3, 5, 2), held(3, 5, 1, 8), held(3, 4, 1), held(4, 6, 1), held(2, 3, 0)}) {
    EXPECT_TRUE(beside_two_batches({other}).contains("committed records differ"));
  }
  EXPECT_TRUE(beside_two_batches({held(0, 3, 0), held(5, 9, 1)}).contains("where 3 comes next"));
}

TEST(ReplicaLedger, InSyncReplicasHaveWhatIsCommitted) {
  Problems problems;
  ReplicaLedger ledger("t-0", problems);
  ledger.in_sync(base::BrokerId(2), base::Offset(5), base::Offset(5));
  EXPECT_TRUE(problems.empty());
  ledger.in_sync(base::BrokerId(2), base::Offset(4), base::Offset(5));
  EXPECT_FALSE(problems.empty());
}

}  // namespace
}  // namespace moldau::sim
