// The loops of a follower share their fetches from a leader, unless one would hold up the others.
// The tests count requests, and times are virtual.
#include <ranges>
#include <set>

#include "node/cluster_test.h"

namespace moldau::broker::testing {
namespace shared_fetches {

using wire::ErrorCode;

constexpr int kPartitions = 32;

// Broker 1 leads all partitions of "t", and broker 2 follows.
class Following {
 public:
  explicit Following(std::size_t loops, TestCluster::Settings settings = {})
      : cluster(std::move(settings), 1, loops) {
    cluster.create("t", {1, 2}, {}, kPartitions);
    cluster.world.run_for(2s);
    cluster.world.silence_connections(
        [this](const sim::Node& from, const sim::Node& to, base::Bytes bytes) {
          if (&from == &cluster.machine(2) && &to == &cluster.machine(1)) count(bytes);
          return std::optional<sim::Silence>();
        });
  }

  // One batch for each partition.
  void produce(std::size_t value_bytes, std::int16_t acks = -1) {
    std::vector<std::pair<std::int32_t, base::SharedBytes>> batches;
    for (int i = 0; i < kPartitions; ++i) {
      batches.emplace_back(i, batch_of({.value_bytes = value_bytes}));
    }
    const auto response = cluster.ask<wire::ProduceResponse>(
        1, TestNode::produce_request("t", batches, acks), kTestedProduceVersion);
    for (const auto& partition : response.responses.at(0).partition_responses) {
      EXPECT_EQ(partition.error_code, ErrorCode::kNone);
    }
  }

  [[nodiscard]] bool is_durable_on_follower(std::int64_t end) {
    return std::ranges::all_of(std::views::iota(0, kPartitions), [&](int index) {
      return cluster.partition(2, "t", index)->log()->durable_end() == base::Offset(end);
    });
  }

  // Returns how many loops of the follower send requests in the next second.
  [[nodiscard]] std::size_t fetching_loops() {
    senders_.clear();
    cluster.world.run_for(1s);
    return senders_.size();
  }

  [[nodiscard]] bool marked(std::string_view mark) { return cluster.world.marks().contains(mark); }

  std::size_t requests = 0;

 private:
  void count(base::Bytes request) {
    constexpr std::string_view kClient = "broker-2-fetcher-";
    const std::string_view text = base::as_text(request);
    const std::size_t at = text.find(kClient);
    if (at == std::string_view::npos) return;
    ++requests;
    const std::string_view rest = text.substr(at + kClient.size());
    senders_.emplace(rest.substr(0, rest.find_first_not_of("0123456789")));
  }

  std::set<std::string> senders_;

 public:
  TestCluster cluster;  // last: its network calls count()
};

TEST(SharedFetches, TheirNumberDoesNotGrowWithTheLoops) {
  constexpr int kRounds = 20;
  for (const std::size_t loops : {1U, 2U, 32U}) {
    SCOPED_TRACE(loops);
    Following following(loops);
    following.cluster.world.run_for(10s);
    EXPECT_NEAR(static_cast<double>(following.requests), 20, 1) << "one for each long poll";
    following.requests = 0;
    for (int i = 1; i <= kRounds; ++i) {
      following.produce(1000);
      ASSERT_TRUE(following.is_durable_on_follower(i));
    }
    // The leader's loops append a moment apart, so a request may take several fetches.
    EXPECT_LE(following.requests, 3U * kRounds);
    EXPECT_FALSE(following.marked("loop takes its own connection"));
  }
}

TEST(SharedFetches, HeavyLoopsFetchSideBySideUntilTheLoadEnds) {
  Following following(8);
  EXPECT_EQ(following.fetching_loops(), 1U);
  for (int i = 1; i <= 6; ++i) {
    following.cluster.world.run_for(100ms);
    following.produce(140'000);
    ASSERT_TRUE(following.is_durable_on_follower(i));
  }
  EXPECT_EQ(following.fetching_loops(), 8U);
  following.cluster.world.run_for(6s);
  EXPECT_EQ(following.fetching_loops(), 1U);
  following.produce(1000);
  EXPECT_TRUE(following.is_durable_on_follower(7));
  EXPECT_FALSE(following.marked("follower lost its fetch session"));
}

TEST(SharedFetches, ASlowSyncIsNotAcknowledgedAndHoldsUpNoOtherPartition) {
  Following following(8);
  TestCluster& cluster = following.cluster;
  cluster.create("slow", {1, 2});
  ASSERT_EQ(cluster.produce(1, "slow"), ErrorCode::kNone);
  cluster.machine(2).disk_faults().odd_path = "slow-0";
  cluster.machine(2).disk_faults().odd_sync_lag = 2s;
  // So large that it is synced in its own file.
  ASSERT_EQ(cluster.produce(1, "slow", {.value_bytes = 120'000}, 1), ErrorCode::kNone);
  const storage::Log& on_leader = *cluster.partition(1, "slow")->log();
  for (int i = 0; i < 3; ++i) following.produce(100);
  EXPECT_TRUE(following.is_durable_on_follower(3));
  EXPECT_EQ(cluster.partition(2, "slow")->log()->end_offset(), base::Offset(2));
  EXPECT_EQ(cluster.durable_end(2, "slow"), 1);
  // A new session does not name it either.
  cluster.world.reset_connections(cluster.machine(1), cluster.machine(2));
  following.produce(100);
  EXPECT_EQ(cluster.durable_end(2, "slow"), 1);
  EXPECT_EQ(on_leader.high_watermark(), base::Offset(1));
  ASSERT_TRUE(cluster.eventually([&] { return on_leader.high_watermark() == base::Offset(2); }));
  EXPECT_EQ(cluster.durable_end(2, "slow"), 2);
  EXPECT_EQ(cluster.bytes(2, "slow"), cluster.bytes(1, "slow"));
}

TEST(SharedFetches, ALoopWithoutRoomHoldsUpNoOtherLoop) {
  constexpr std::size_t kLoops = 4;
  // Each loop has room for 2 MiB.
  Following following(kLoops, TestCluster::Settings{{"moldau.memory.bytes", "33554432"}});
  TestCluster& cluster = following.cluster;
  cluster.create("slow", {3, 2}, {{"max.message.bytes", "3000000"}});
  ASSERT_EQ(cluster.produce(3, "slow"), ErrorCode::kNone);
  const std::size_t full = loop_of(cluster.partition(2, "slow")->id(), kLoops);
  const storage::LogStore& store = cluster.broker(2).shard(full).replicas().log_store();
  cluster.machine(2).disk_faults().odd_path = "slow-0";
  cluster.machine(2).disk_faults().odd_sync_lag = 3s;
  ASSERT_EQ(cluster.produce(3, "slow", {.value_bytes = 2'200'000}, 1), ErrorCode::kNone);
  ASSERT_TRUE(cluster.eventually([&] { return !store.has_room(); }));
  following.produce(100, 1);
  cluster.world.run_for(200ms);
  ASSERT_FALSE(store.has_room());
  for (int index = 0; index < kPartitions; ++index) {
    const Partition& partition = *cluster.partition(2, "t", index);
    EXPECT_EQ(partition.log()->end_offset().value(),
              loop_of(partition.id(), kLoops) == full ? 0 : 1);
  }
  EXPECT_TRUE(following.marked("loop takes its own connection"));
  cluster.machine(2).disk_faults().odd_path.clear();
  EXPECT_TRUE(cluster.eventually([&] { return following.is_durable_on_follower(1); }));
}

TEST(SharedFetches, AFollowerStopsWhileItsLeaderHangs) {
  Following following(
      8, {{"controlled.shutdown.enable", "false"}, {"replica.fetch.wait.max.ms", "20000"}});
  following.cluster.machine(1).pause(60s);
  const base::Instant began = following.cluster.world.now();
  following.cluster.stop(2);
  EXPECT_LT(following.cluster.world.now() - began, 10s);
}

}  // namespace shared_fetches
}  // namespace moldau::broker::testing
