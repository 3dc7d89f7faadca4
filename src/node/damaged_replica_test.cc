// A replica with a turned bit returns to the ISR only with the records and epochs of the others.
#include "node/cluster_test.h"
#include "sim_runtime/file_system.h"

namespace moldau::broker::testing {
namespace {

class DamagedReplica : public ::testing::Test {
 protected:
  static constexpr std::size_t kBatches = 5;
  static constexpr std::size_t kEpochByte = 14;

  void SetUp() override {
    // The other partitions keep the followers' fetches waiting at the leader.
    cluster_.create("t", {1, 2, 3}, {}, 6);
    for (std::size_t i = 0; i < kBatches; ++i) produce(1);
    batch_bytes_ = cluster_.bytes(1, "t").size() / kBatches;
  }
  void produce(int leader, std::int16_t acks = -1) {
    ASSERT_EQ(cluster_.produce(leader, "t", {}, acks), wire::ErrorCode::kNone);
  }
  sim::FileContent& file(int id, const std::string& name) {
    return cluster_.machine(id).file_system().find("/data/t-0/" + name).value()->content;
  }
  void turn(int id, std::size_t batch, std::size_t byte) {
    file(id, "00000000000000000000.log").flip(batch * batch_bytes_ + byte, std::byte{1});
  }
  void expect_third_in_sync() {
    ASSERT_TRUE(cluster_.eventually([&] {
      return cluster_.serves(3) && cluster_.isr(1, "t").size() == 3 &&
             cluster_.durable_end(3, "t") == cluster_.durable_end(1, "t");
    }));
    for (const int id : {1, 3}) EXPECT_TRUE(cluster_.bytes(id, "t") == cluster_.bytes(2, "t"));
  }

  TestCluster cluster_{TestCluster::Settings{{"moldau.tail.cache.bytes", "0"},
                                             {"replica.fetch.wait.max.ms", "2000"}}};
  std::size_t batch_bytes_ = 0;
};

// Regression: an append woke the old fetch, and the replica was in the ISR when it truncated.
// Guards: damaged-replica
TEST_F(DamagedReplica, DoesNotRejoinByAFetchFromBeforeItWithdrew) {
  cluster_.world.run_for(2500ms);  // The fetch that waits now has not looked at the partition.
  turn(3, 1, record::kBatchHeaderBytes);
  static_cast<void>(cluster_.bytes(3, "t"));
  ASSERT_TRUE(cluster_.eventually([&] { return cluster_.isr(1, "t").size() == 2; }));
  produce(1, 1);
  ASSERT_TRUE(cluster_.partition(3, "t")->recovery().repair.withdrawn());
  EXPECT_EQ(cluster_.partition(1, "t")->replica()->maximal_isr().size(), 2U);
  expect_third_in_sync();
}

TEST_F(DamagedReplica, RejoinsWithATurnedEpochInItsLastBatch) {
  cluster_.stop(3);
  produce(1);
  turn(3, kBatches - 1, kEpochByte);
  cluster_.restart(3);
  expect_third_in_sync();
  EXPECT_FALSE(cluster_.world.marks().contains("replica withdrew"));
}

TEST_F(DamagedReplica, CopiesTheLastBatchAgainWhenNoFileKnowsItsEpoch) {
  cluster_.stop(3);
  produce(1);
  turn(3, kBatches - 1, kEpochByte);
  file(3, "leader-epoch-checkpoint").cut(1);
  cluster_.restart(3);
  expect_third_in_sync();
  EXPECT_TRUE(cluster_.world.marks().contains("replica dropped its damage"));
}

TEST_F(DamagedReplica, DoesNotPassATurnedEpochOnAsLeader) {
  cluster_.stop(3);
  for (int i = 0; i < 3; ++i) produce(1);
  turn(1, kBatches + 1, kEpochByte);
  cluster_.restart(3);
  expect_third_in_sync();
  EXPECT_TRUE(cluster_.log.contains("the batch at offset 6 of /data/t-0 has leader epoch 256"));
}

}  // namespace
}  // namespace moldau::broker::testing
