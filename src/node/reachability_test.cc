// Three whole nodes whose inter-broker listeners are blocked, while the quorum works.
#include "node/cluster_test.h"

namespace moldau::broker::testing {
namespace reachability {

using wire::ErrorCode;
using Ids = TestCluster::Ids;

// Requests vanish, as behind a firewall that drops packets. "21" is the path from node 2 to node 1.
// Only the fetchers' client id is hit, which leaves heartbeats and the metadata log alone.
void block(TestCluster& cluster, const std::string& paths) {
  cluster.world.silence_connections([paths](const sim::Node& from, const sim::Node& to,
                                            base::Bytes bytes) -> std::optional<sim::Silence> {
    const std::string_view text(reinterpret_cast<const char*>(bytes.data()), bytes.size());
    const std::string path{from.name().back(), to.name().back()};
    if (!paths.contains(path) || !text.contains("-fetcher-")) return std::nullopt;
    return sim::Silence{};
  });
}

// Node 1 leads t, and node 2 leads u.
void create_topics(TestCluster& cluster) {
  cluster.create("t", {1, 2, 3});
  cluster.create("u", {2, 3, 1});
  ASSERT_EQ(cluster.produce(1, "t"), ErrorCode::kNone);
  cluster.world.run_for(2s);
}

void expect_no_change(TestCluster& cluster) {
  for (const char* topic : {"t", "u"}) {
    EXPECT_EQ(cluster.partition(1, topic)->replica()->partition_epoch().value(), 0) << topic;
  }
}

std::size_t reported_unreachable(TestCluster& cluster) {
  const Health health =
      sim::run_task(cluster.world, cluster.machine(1).loop(0), cluster.broker(1).health());
  return health.of(HealthKind::kUnreachable).count;
}

// Guards: cut-link
TEST(Unreachable, BothEndsOfACutLinkGoOnWithTheThirdBroker) {
  for (const char* wait : {"500", "20000"}) {
    TestCluster cluster(TestCluster::Settings{{"replica.fetch.wait.max.ms", wait}});
    create_topics(cluster);
    cluster.world.run_for(6s);
    expect_no_change(cluster);
    block(cluster, "12 21");
    EXPECT_EQ(cluster.produce(1, "t", {}, -1, 6s), ErrorCode::kNone) << wait;
    EXPECT_EQ(cluster.isr(1, "t"), (Ids{1, 3})) << wait;
    EXPECT_TRUE(cluster.eventually([&] { return cluster.isr(2, "u") == Ids{2, 3}; }, 2s)) << wait;
    block(cluster, "");
    EXPECT_TRUE(cluster.eventually(
        [&] { return cluster.isr(1, "t").size() == 3 && cluster.isr(2, "u").size() == 3; }, 45s))
        << wait;
  }
}

TEST(Unreachable, WithTransactionsOneEndOfACutLinkYieldsUntilTheLinkIsBack) {
  TestCluster cluster(TestCluster::Settings{{"auto.leader.rebalance.enable", "true"},
                                            {"leader.imbalance.check.interval.seconds", "1"}});
  const std::string state = "__transaction_state";
  cluster.create(state, {2, 1, 3});
  create_topics(cluster);
  block(cluster, "12 21");
  const auto has_yielded = [&] {
    return cluster.leads(1, "t") && cluster.leads(3, "u") && cluster.leads(3, state);
  };
  ASSERT_TRUE(
      cluster.eventually([&] { return has_yielded() && cluster.isr(3, "u").size() > 1; }, 8s));
  EXPECT_EQ(cluster.produce(1, "t", {}, -1, 2s), ErrorCode::kNone);
  EXPECT_EQ(cluster.produce(3, "u", {}, -1, 2s), ErrorCode::kNone);
  EXPECT_FALSE(cluster.eventually([&] { return !has_yielded(); }, 15s));
  block(cluster, "");
  EXPECT_TRUE(cluster.eventually([&] { return cluster.isr(2, "u") == Ids{1, 2, 3}; }, 45s));
}

TEST(Unreachable, TheEndThatIsNotReachedYieldsIfTheOtherReachesAThird) {
  for (const std::string paths : {"21", "21 23"}) {
    SCOPED_TRACE(paths);
    TestCluster cluster(TestCluster::Settings{{"auto.leader.rebalance.enable", "true"},
                                              {"leader.imbalance.check.interval.seconds", "1"}});
    const std::string state = "__transaction_state";
    cluster.create(state, {3, 2, 1});
    create_topics(cluster);
    block(cluster, paths);
    cluster.world.run_for(9s);
    const int leader = paths == "21" ? 3 : 1;
    const auto has_moved = [&] {
      return !cluster.leads(leader, "t") || !cluster.leads(2, "u") || !cluster.leads(3, state);
    };
    EXPECT_FALSE(cluster.eventually(has_moved, 40s));
    EXPECT_EQ(cluster.produce(leader, "t", {}, -1, 2s), ErrorCode::kNone);
    block(cluster, "");
    EXPECT_TRUE(cluster.eventually([&] { return cluster.isr(1, "t") == Ids{1, 2, 3}; }, 45s));
  }
}

TEST(Unreachable, NobodyYieldsToABrokerThatReachesNoOther) {
  TestCluster cluster;
  cluster.create("__transaction_state", {3, 2, 1});
  create_topics(cluster);
  block(cluster, "21 31 12 13");
  EXPECT_FALSE(cluster.eventually(
      [&] { return !cluster.leads(2, "u") || !cluster.leads(3, "__transaction_state"); }, 15s));
  EXPECT_TRUE(cluster.leads(2, "t"));
}

TEST(Unreachable, ALeaderHandsOverUntilItIsReachedAgain) {
  for (const char* paths : {"21 31", "21 31 12 13"}) {
    SCOPED_TRACE(paths);
    TestCluster cluster(TestCluster::Settings{{"auto.leader.rebalance.enable", "true"},
                                              {"leader.imbalance.check.interval.seconds", "1"}});
    create_topics(cluster);
    block(cluster, paths);
    ASSERT_TRUE(cluster.eventually([&] { return cluster.leads(2, "t"); }, 7s));
    EXPECT_EQ(cluster.produce(2, "t", {}, -1, 2s), ErrorCode::kNone);
    EXPECT_FALSE(cluster.eventually([&] { return !cluster.leads(2, "t"); }, 15s));
    EXPECT_EQ(reported_unreachable(cluster), 1U);
    block(cluster, "");
    ASSERT_TRUE(cluster.eventually([&] { return cluster.isr(1, "t") == Ids{1, 2, 3}; }, 30s));
    EXPECT_EQ(cluster.durable_end(1, "t"), 2);
    EXPECT_EQ(reported_unreachable(cluster), 0U);
  }
}

TEST(Unreachable, AnEligibleReplicaTakesOverAndTheFormerLeaderIsTheLastResort) {
  TestCluster cluster;
  cluster.create("t", {1, 2});
  ASSERT_EQ(cluster.produce(1, "t"), ErrorCode::kNone);
  cluster.stop(2);
  block(cluster, "21 31");
  cluster.restart(2);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.isr(2, "t") == Ids{1, 2}; }, 15s));
  EXPECT_EQ(cluster.produce(2, "t"), ErrorCode::kNone);
  cluster.crash(2);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.leads(1, "t"); }, 10s));
  EXPECT_EQ(cluster.durable_end(1, "t"), 2);
}

TEST(Unreachable, AnOutageOfAllPathsChangesNothing) {
  TestCluster cluster;
  create_topics(cluster);
  block(cluster, "12 13 21 23 31 32");
  EXPECT_EQ(cluster.produce(1, "t", {}, -1, 12s), ErrorCode::kRequestTimedOut);
  block(cluster, "");
  EXPECT_EQ(cluster.produce(1, "t"), ErrorCode::kNone);
  cluster.world.run_for(6s);
  expect_no_change(cluster);
}

}  // namespace reachability
}  // namespace moldau::broker::testing
