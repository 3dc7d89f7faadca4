// Three whole nodes that balance themselves.
#include "client/topic_fork.h"
#include "node/cluster_test.h"
#include "sim_runtime/file_system.h"
#include "wire/admin_tags.h"
#include "wire/alter_partition_reassignments_request.h"
#include "wire/alter_partition_reassignments_response.h"
#include "wire/balance_status.h"
#include "wire/describe_log_dirs_request.h"
#include "wire/describe_log_dirs_response.h"

namespace moldau::broker::testing {
namespace balancing {

class Balancing : public ::testing::Test {
 protected:
  void set(const std::string& key, const std::string& value) {
    wire::IncrementalAlterConfigsRequest request;
    request.resources.push_back({.resource_type = 4, .configs = {{.name = key, .value = value}}});
    const auto response = cluster.ask<wire::IncrementalAlterConfigsResponse>(1, request);
    ASSERT_EQ(response.responses.at(0).error_code, wire::ErrorCode::kNone);
  }
  void turn_on() {
    set("moldau.balance.enable", "true");
    cluster.world.run_for(2s);
  }
  void fill(const std::string& topic, int batches, std::size_t bytes = 10'000) {
    for (int i = 0; i < batches; ++i) {
      ASSERT_EQ(cluster.produce(1, topic, {.value_bytes = bytes}), wire::ErrorCode::kNone);
    }
  }
  // Broker 3 replaces broker 2 in 40 batches, of which the default rate allows one a second.
  void begin_slow_move(const TestCluster::Settings& configs = {}, const char* rate = "10000") {
    cluster.create("t", {1, 2}, configs);
    fill("t", 40);
    set("moldau.balance.rate", rate);
    turn_on();
    begin_move();
  }
  void begin_move() {
    wire::AlterPartitionReassignmentsRequest request;
    request.topics.emplace_back().name = base::TopicName("t");
    request.topics[0].partitions.emplace_back().replicas = {base::BrokerId(1), base::BrokerId(3)};
    cluster.ask<wire::AlterPartitionReassignmentsResponse>(1, request);
    ASSERT_TRUE(cluster.eventually([&] { return cluster.durable_end(3, "t") > 0; }));
  }
  TestCluster::Ids replicas(const std::string& topic) {
    const ImagePtr image = cluster.broker(1).image();
    TestCluster::Ids ids;
    for (const auto id : image->topic(topic)->partitions.find(base::PartitionIndex(0))->replicas) {
      ids.push_back(id.value());
    }
    std::ranges::sort(ids);
    return ids;
  }
  bool ends_on(const TestCluster::Ids& ids, base::Duration limit = 30s) {
    return cluster.eventually([&] { return replicas("t") == ids; }, limit);
  }
  wire::BalanceStatus status() {
    wire::DescribeLogDirsRequest request;
    request.unknown_tags.push_back({.tag = wire::kHealthTag, .bytes = {}});
    const auto response = cluster.ask<wire::DescribeLogDirsResponse>(1, request);
    return wire::balance_status_in(response.unknown_tags).value_or(wire::BalanceStatus());
  }
  std::string_view state_after(base::Duration time) {
    cluster.world.run_for(time);
    return wire::to_string(status().state);
  }
  // Shrinks the disk until so many bytes lie above the limit of 50 %.
  void overfill(int id, std::uint64_t bytes) {
    set("moldau.balance.disk.percent", "50");
    sim::Node& node = cluster.machine(id);
    node.disk_options().capacity_bytes = 2 * (node.file_system().used_bytes() - bytes);
  }
  // Bypasses the controller's checks. Returns false unless the node leads the quorum.
  static rt::Task<bool> store_unchecked(RaftDriver* raft, std::string key, std::string value) {
    const wire::ConfigRecord record{.resource_type = 4, .name = key, .value = value};
    const std::vector values{metadata::encode_record({.record = record}).value()};
    co_return raft->append(raft->leader_and_epoch().epoch, values).has_value();
  }
  static rt::Task<bool> fork(rt::Loop* loop) {
    client::Cluster client(*loop, {.bootstrap = {{.host = "node1", .port = 9092}}});
    const client::ForkOptions options{.source = base::TopicName("t"), .name = base::TopicName("f")};
    const auto made = co_await client::fork_topic(&client, options);
    co_await client.close();
    co_return made.has_value();
  }

  TestCluster cluster{TestCluster::Settings{{"moldau.balance.interval.ms", "1000"},
                                            {"moldau.disk.reserve.bytes", "1048576"},
                                            {"min.insync.replicas", "1"},
                                            {"replica.fetch.max.bytes", "20000"}}};
};

TEST_F(Balancing, ItIsOffUntilSetAndAnEndedMoveStartsARound) {
  cluster.create("t", {1}, {}, 90);
  EXPECT_EQ(state_after(10s), "off");
  set("moldau.balance.interval.ms", "20000");
  turn_on();
  EXPECT_EQ(state_after(30s), "idle");
  EXPECT_FALSE(cluster.log.contains("decided to"));
  EXPECT_EQ(state_after(25s), "idle");
  EXPECT_EQ(cluster.world.marks().at("balancing began a move"), 60U);
  set("moldau.balance.enable", "false");
  EXPECT_EQ(state_after(2s), "off");
}

TEST_F(Balancing, AnInvalidValueOfAnOlderReleaseBlocksNoStartAndNoOtherSetting) {
  cluster.world.run_for(1300ms);
  const int leader = cluster.broker(1).raft().leader_and_epoch().leader.value().value();
  ASSERT_TRUE(sim::run_task(
      cluster.world, cluster.machine(leader).loop(0),
      store_unchecked(&cluster.broker(leader).raft(), "moldau.balance.rate", "fast")));
  cluster.world.run_for(1s);
  cluster.stop(1);
  cluster.restart(1);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.serves(1); }));
  ASSERT_TRUE(cluster.broker(1).publisher().layers().is_unreadable("moldau.balance.rate"));
  turn_on();
  EXPECT_EQ(state_after(2s), "idle");
}

TEST_F(Balancing, ADeadBrokerIsNamedAndItsReplicaRebuilt) {
  cluster.create("t", {1, 2});
  cluster.create("u", {3});
  fill("t", 3);
  set("moldau.balance.exclude.topics", "t");
  turn_on();
  cluster.crash(2);
  EXPECT_EQ(state_after(20s), "idle");
  set("moldau.balance.down.ms", "5000");
  EXPECT_EQ(state_after(5s), "blocked");
  EXPECT_EQ(status().dead_brokers, std::vector{base::BrokerId(2)});
  set("moldau.balance.exclude.topics", "");
  ASSERT_TRUE(ends_on({1, 3}));
  EXPECT_EQ(state_after(5s), "idle");
  EXPECT_EQ(cluster.bytes(3, "t"), cluster.bytes(1, "t"));
}

TEST_F(Balancing, ByDefaultADeadReplicaIsRebuiltAndNothingElseMoves) {
  cluster.create("t", {1, 2});
  cluster.create("u", {3}, {}, 30);
  fill("t", 3);
  set("moldau.balance.down.ms", "60000");
  cluster.stop(2);
  cluster.world.run_for(30s);
  cluster.restart(2);
  EXPECT_EQ(state_after(90s), "off");
  EXPECT_FALSE(cluster.log.contains("decided to"));
  cluster.crash(2);
  ASSERT_TRUE(ends_on({1, 3}, 120s));
  EXPECT_EQ(cluster.bytes(3, "t"), cluster.bytes(1, "t"));
  EXPECT_EQ(state_after(10s), "off");
  EXPECT_EQ(status(), wire::BalanceStatus());
  EXPECT_EQ(cluster.world.marks().at("balancing began a move"), 1U);
}

TEST_F(Balancing, AnInternalTopicGrowsWithItsMinimum) {
  const std::string topic = "__transaction_state";
  cluster.create(topic, {1}, {{"min.insync.replicas", "1"}, {"cleanup.policy", "compact"}});
  set("moldau.balance.exclude.topics", "");
  ASSERT_TRUE(cluster.eventually([&] { return cluster.isr(1, topic).size() == 3; }));
  const ImagePtr image = cluster.broker(1).image();
  EXPECT_EQ(image->configs(metadata::ResourceType::kTopic, topic).at("min.insync.replicas"), "2");
}

TEST_F(Balancing, TheRateHoldsAndProducersCannotOutrunIt) {
  begin_slow_move();
  EXPECT_EQ(state_after(10s), "moving");
  EXPECT_GE(cluster.durable_end(3, "t"), 8);
  EXPECT_LE(cluster.durable_end(3, "t"), 15);
  fill("t", 100);
  EXPECT_TRUE(ends_on({1, 3}, 40s));
  EXPECT_TRUE(cluster.broker(1).image()->configs(metadata::ResourceType::kTopic, "t").empty());
}

TEST_F(Balancing, AMoveBeginsWithoutABurst) {
  begin_slow_move({}, "200000");
  cluster.world.run_for(200ms);
  EXPECT_LE(cluster.durable_end(3, "t"), 10);
  EXPECT_TRUE(ends_on({1, 3}, 4s));
}

TEST_F(Balancing, AnOperatorsThrottleTakesPrecedence) {
  begin_slow_move({{"follower.replication.throttled.replicas", "*"}});
  EXPECT_FALSE(ends_on({1, 3}, 5s));
  set("follower.replication.throttled.rate", "10000000");
  EXPECT_TRUE(ends_on({1, 3}, 5s));
}

TEST_F(Balancing, AMoveKeepsItsRateWhenItIsTurnedOffAlsoThroughARestart) {
  begin_slow_move();
  set("moldau.balance.enable", "false");
  EXPECT_FALSE(ends_on({1, 3}, 5s));
  cluster.stop(3);
  cluster.restart(3);
  EXPECT_FALSE(ends_on({1, 3}, 15s));
  set("moldau.balance.rate", "10000000");
  EXPECT_TRUE(ends_on({1, 3}, 5s));
}

TEST_F(Balancing, AMoveThatBeginsWhileItIsOffHasNoRate) {
  cluster.create("t", {1, 2});
  fill("t", 40);
  set("moldau.balance.rate", "1");
  set("moldau.balance.enable", "false");
  begin_move();
  EXPECT_TRUE(ends_on({1, 3}, 5s));
}

TEST_F(Balancing, AReplicaThatOnlyCatchesUpIsNotThrottled) {
  cluster.create("t", {1, 2, 3});
  set("moldau.balance.rate", "1");
  turn_on();
  cluster.stop(3);
  fill("t", 10);
  cluster.restart(3);
  EXPECT_TRUE(cluster.eventually([&] { return cluster.isr(1, "t").size() == 3; }));
}

TEST_F(Balancing, AMoveToADeadTargetIsCancelled) {
  begin_slow_move();
  cluster.crash(3);
  EXPECT_FALSE(ends_on({1, 2}, 15s));
  set("moldau.balance.down.ms", "1000");
  EXPECT_TRUE(ends_on({1, 2}));
}

TEST_F(Balancing, AMoveToAFullTargetIsCancelled) {
  begin_slow_move();
  overfill(3, 1000);
  EXPECT_TRUE(ends_on({1, 2}));
}

TEST_F(Balancing, FilesThatAwaitDeletionCountAsFree) {
  // Broker 3 has so many that evenness moves nothing there.
  cluster.create("other", {3}, {}, 2);
  for (const char* topic : {"t", "u"}) cluster.create(topic, {1, 2});
  fill("t", 2, 500'000);
  fill("u", 4, 500'000);
  set("moldau.balance.exclude.topics", "other");
  cluster.world.run_for(10s);
  overfill(2, 500'000);
  turn_on();
  ASSERT_TRUE(ends_on({1, 3}));
  EXPECT_EQ(state_after(80s), "idle");
  EXPECT_EQ(replicas("u"), (TestCluster::Ids{1, 2}));
}

TEST_F(Balancing, AForkThatMeetsAMoveIsWholeAndHasNoExtraReplica) {
  set("moldau.balance.exclude.topics", "f");
  begin_slow_move();
  rt::Loop& loop = cluster.world.add_node({.name = "forker"}).loop(0);
  ASSERT_TRUE(sim::run_task(cluster.world, loop, fork(&loop)));
  ASSERT_TRUE(ends_on({1, 3}, 60s));
  ASSERT_EQ(replicas("f"), (TestCluster::Ids{1, 2}));
  EXPECT_EQ(cluster.bytes(2, "f"), cluster.bytes(1, "t"));
}

}  // namespace balancing
}  // namespace moldau::broker::testing
