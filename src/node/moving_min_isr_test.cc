// A partition with fewer replicas than min.insync.replicas, which is 2, gets new ones.
#include "node/cluster_test.h"
#include "wire/alter_partition_reassignments_request.h"
#include "wire/alter_partition_reassignments_response.h"

namespace moldau::broker::testing {
namespace moving_min_isr {

using wire::ErrorCode;
using Ids = TestCluster::Ids;

// The fetches of these nodes vanish, so their replicas do not catch up.
void hold_back(TestCluster& cluster, const std::string& nodes) {
  cluster.world.silence_connections([nodes](const sim::Node& from, const sim::Node&,
                                            base::Bytes bytes) -> std::optional<sim::Silence> {
    const std::string_view text(reinterpret_cast<const char*>(bytes.data()), bytes.size());
    if (!nodes.contains(from.name().back()) || !text.contains("-fetcher-")) return std::nullopt;
    return sim::Silence{};
  });
}

void begin_move(TestCluster& cluster, const Ids& replicas) {
  cluster.create("t", {1});
  cluster.world.run_for(1s);
  ASSERT_EQ(cluster.produce(1, "t"), ErrorCode::kNone);
  hold_back(cluster, "3");
  wire::AlterPartitionReassignmentsRequest request;
  request.topics.emplace_back().name = base::TopicName("t");
  auto& ids = request.topics.back().partitions.emplace_back().replicas.emplace();
  for (const int id : replicas) ids.emplace_back(id);
  cluster.ask<wire::AlterPartitionReassignmentsResponse>(1, request);
  ASSERT_TRUE(cluster.eventually([&] { return !cluster.partition(1, "t")->replica()->is_sole(); }));
}

// Guards: moves
TEST(MovingMinIsr, WritesGoOnWhileTheNewReplicaCopies) {
  TestCluster cluster;
  begin_move(cluster, {3});
  EXPECT_EQ(cluster.produce(1, "t"), ErrorCode::kNone);
  EXPECT_EQ(cluster.isr(1, "t"), Ids{1});
  hold_back(cluster, "");
  ASSERT_TRUE(cluster.eventually([&] { return cluster.leads(3, "t"); }));
  EXPECT_EQ(cluster.durable_end(3, "t"), 2);
}

TEST(MovingMinIsr, NothingIsCommittedWithoutAnEligibleReplica) {
  TestCluster cluster;
  begin_move(cluster, {1, 2, 3});
  ASSERT_TRUE(cluster.eventually([&] { return cluster.isr(1, "t") == Ids{1, 2}; }));
  cluster.stop(2);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.isr(1, "t") == Ids{1}; }));
  EXPECT_EQ(cluster.produce(1, "t"), ErrorCode::kNotEnoughReplicas);
}

// The leader learns of this ISR from the AlterPartition response, which names no eligible replicas.
TEST(MovingMinIsr, NothingIsCommittedWhenTheLeaderShrinksTheIsr) {
  // The long session keeps the leader from handing over.
  TestCluster cluster(TestCluster::Settings{{"replica.lag.time.max.ms", "2000"},
                                            {"broker.session.timeout.ms", "60000"}});
  begin_move(cluster, {1, 2, 3});
  ASSERT_TRUE(cluster.eventually([&] { return cluster.isr(1, "t") == Ids{1, 2}; }));
  hold_back(cluster, "23");
  EXPECT_EQ(cluster.produce(1, "t", {}, -1, 8s), ErrorCode::kRequestTimedOut);
  EXPECT_EQ(cluster.isr(1, "t"), Ids{1});
  EXPECT_EQ(cluster.partition(1, "t")->replica()->high_watermark(), base::Offset(1));
}

}  // namespace moving_min_isr
}  // namespace moldau::broker::testing
