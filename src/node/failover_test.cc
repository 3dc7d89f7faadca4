// Three nodes lose one, or all, and the controller finds the others. Times are virtual.
#include "node/cluster_test.h"
#include "wire/alter_partition_reassignments_request.h"
#include "wire/alter_partition_reassignments_response.h"
#include "wire/describe_topic_partitions_request.h"
#include "wire/describe_topic_partitions_response.h"

namespace moldau::broker::testing {
namespace {

int active_controller_of(TestCluster& cluster) {
  for (int id = 1; id <= TestCluster::kNodes; ++id) {
    if (cluster.serves(id) && cluster.broker(id).controller().active()) return id;
  }
  return 0;
}

int node_after(int id) { return (id % TestCluster::kNodes) + 1; }

// Makes the topic t, led by `leader`, with one record.
void lead_with(TestCluster& cluster, int leader) {
  cluster.create("t", {leader, node_after(leader), node_after(node_after(leader))});
  ASSERT_EQ(cluster.produce(leader, "t"), wire::ErrorCode::kNone);
}

wire::CreateTopicsRequest creation_of(const std::string& name) {
  wire::CreateTopicsRequest request;
  request.timeout_ms = 20s;
  auto& topic = request.topics.emplace_back();
  topic.name = base::TopicName(name);
  topic.num_partitions = 1;
  topic.replication_factor = 1;
  return request;
}

// Guards: crash
TEST(Failover, AKilledLeaderIsReplacedWithinASecond) {
  for (const bool is_controller : {false, true}) {
    TestCluster cluster;
    const int active = active_controller_of(cluster);
    const int victim = is_controller ? active : node_after(active);
    lead_with(cluster, victim);
    cluster.world.run_for(2s);
    const base::Instant killed = cluster.world.now();
    cluster.crash(victim);
    ASSERT_TRUE(cluster.eventually([&] { return cluster.leads(node_after(victim), "t"); }));
    EXPECT_EQ(cluster.produce(node_after(victim), "t"), wire::ErrorCode::kNone);
    EXPECT_LT(cluster.world.now() - killed, base::Duration(1s)) << is_controller;
  }
}

TEST(Failover, AFrozenControllerCostsNoOtherBrokerItsSession) {
  TestCluster cluster;
  const int frozen = active_controller_of(cluster);
  lead_with(cluster, frozen);
  cluster.machine(frozen).pause(20s);
  // The request goes to the frozen node first.
  EXPECT_EQ(cluster.ask<wire::CreateTopicsResponse>(node_after(frozen), creation_of("u"))
                .topics.at(0)
                .error_code,
            wire::ErrorCode::kNone);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.leads(node_after(frozen), "t"); }, 7s));
  ASSERT_TRUE(cluster.eventually([&] { return cluster.isr(node_after(frozen), "t").size() == 3; }));
  for (const int other : {node_after(frozen), node_after(node_after(frozen))}) {
    EXPECT_FALSE(cluster.log.contains("fences broker " + std::to_string(other)));
  }
}

TEST(Failover, ABrokerFindsTheTopicThatItsClientHasCreated) {
  TestCluster cluster;
  const int broker = node_after(active_controller_of(cluster));
  // The other two commit without it.
  cluster.machine(broker).disk_options().sync = {300ms, 300ms, 0, 300ms};
  for (const std::string name : {"a", "b", "c"}) {
    cluster.ask<wire::CreateTopicsResponse>(broker, creation_of(name));
    EXPECT_NE(cluster.broker(broker).image()->topic(name), nullptr) << name;
  }
}

TEST(Failover, AStoppingBrokerHandsOverFirst) {
  TestCluster cluster;
  const int leaving = active_controller_of(cluster);
  lead_with(cluster, leaving);
  const base::Instant began = cluster.world.now();
  cluster.stop(leaving);
  EXPECT_TRUE(cluster.leads(node_after(leaving), "t"));
  EXPECT_LT(cluster.world.now() - began, base::Duration(2s));
  // The second one still has a quorum, and the last one has none.
  cluster.stop(node_after(leaving));
  cluster.stop(node_after(node_after(leaving)));
  EXPECT_LT(cluster.world.now() - began, base::Duration(12s));
}

TEST(Failover, AnyTwoNodesServeAllRecordsAfterALossOfPower) {
  for (int missing = 1; missing <= TestCluster::kNodes; ++missing) {
    TestCluster cluster;
    lead_with(cluster, 1);
    const std::string acknowledged = cluster.bytes(1, "t");
    for (const int id : {1, 2, 3}) cluster.crash(id, sim::CrashKind::kPower);
    const int one = node_after(missing);
    const int other = node_after(one);
    cluster.restart(one);
    cluster.restart(other);
    ASSERT_TRUE(cluster.eventually(
        [&] { return cluster.isr(one, "t").size() + cluster.isr(other, "t").size() == 2; }));
    EXPECT_EQ(cluster.bytes(one, "t"), acknowledged);
    EXPECT_EQ(cluster.bytes(other, "t"), acknowledged);
  }
}

TEST(Failover, EachBrokerDescribesWhoIsOfflineAndWhoIsEligible) {
  TestCluster cluster;
  cluster.create("t", {1, 2});
  cluster.crash(2);
  cluster.world.run_for(2s);
  const std::vector<base::BrokerId> second{base::BrokerId(2)};
  for (const int id : {1, 3}) {
    const auto described = cluster.ask<wire::DescribeTopicPartitionsResponse>(
        id, wire::DescribeTopicPartitionsRequest());
    const auto& partition = described.topics.at(0).partitions.at(0);
    EXPECT_EQ(partition.leader_id, base::BrokerId(1));
    EXPECT_EQ(partition.offline_replicas, second);
    EXPECT_EQ(partition.eligible_leader_replicas, second);
    const auto metadata = cluster.ask<wire::MetadataResponse>(id, wire::MetadataRequest());
    EXPECT_EQ(metadata.brokers.size(), 2U);
    EXPECT_EQ(metadata.controller_id, base::BrokerId(1));
  }
}

TEST(Failover, AMoveOutlivesTheControllerThatBeganIt) {
  TestCluster cluster;
  const int target = active_controller_of(cluster);
  const int source = node_after(target);
  cluster.create("t", {source});
  ASSERT_EQ(cluster.produce(source, "t"), wire::ErrorCode::kNone);
  const std::string acknowledged = cluster.bytes(source, "t");
  wire::AlterPartitionReassignmentsRequest request;
  auto& topic = request.topics.emplace_back();
  topic.name = base::TopicName("t");
  topic.partitions.emplace_back().replicas = {{base::BrokerId(target)}};
  const auto response = cluster.ask<wire::AlterPartitionReassignmentsResponse>(source, request);
  ASSERT_EQ(response.responses.at(0).partitions.at(0).error_code, wire::ErrorCode::kNone);
  cluster.crash(target);
  cluster.restart(target);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.leads(target, "t"); }));
  EXPECT_EQ(cluster.bytes(target, "t"), acknowledged);
  EXPECT_TRUE(cluster.eventually([&] { return cluster.partition(source, "t") == nullptr; }));
}

}  // namespace
}  // namespace moldau::broker::testing
