// What a broker tells clients while its metadata stands still. Times are virtual.
#include "node/cluster_test.h"
#include "wire/find_coordinator_request.h"
#include "wire/find_coordinator_response.h"
#include "wire/metadata_request.h"
#include "wire/metadata_response.h"

namespace moldau::broker::testing {
namespace {

class StaleBroker : public ::testing::Test {
 protected:
  StaleBroker() {
    while (!cluster.broker(active).controller().active()) ++active;
    stale = (active % 3) + 1;
    third = (stale % 3) + 1;
    cluster.create("__consumer_offsets", {stale, third, active});
    cluster.world.run_for(2s);
  }
  // The leader, the coordinator and the size of the ISR, after a client has asked for so long.
  TestCluster::Ids view_after(base::Duration time) {
    wire::MetadataRequest describe;
    describe.topics.emplace().emplace_back().name = base::TopicName("__consumer_offsets");
    wire::FindCoordinatorRequest find;
    find.coordinator_keys = {"g"};
    TestCluster::Ids view;
    for (const base::Instant end = cluster.world.now() + time; cluster.world.now() < end;) {
      cluster.world.run_for(200ms);
      const auto described = cluster.ask<wire::MetadataResponse>(stale, describe);
      const auto found = cluster.ask<wire::FindCoordinatorResponse>(stale, find);
      const auto& partition = described.topics.at(0).partitions.at(0);
      view = {partition.leader_id.value(), found.coordinators.at(0).node_id.value(),
              static_cast<int>(partition.isr_nodes.size())};
    }
    return view;
  }

  TestCluster cluster;
  int active = 1;
  int stale = 0;
  int third = 0;
};

TEST_F(StaleBroker, SendsClientsToItsSuccessor) {
  cluster.world.cut(cluster.machine(stale), cluster.machine(active));
  EXPECT_EQ(view_after(7s), (TestCluster::Ids{third, third, 2}));
  EXPECT_TRUE(cluster.leads(stale, "__consumer_offsets"));
  cluster.world.heal(cluster.machine(stale), cluster.machine(active));
  ASSERT_TRUE(
      cluster.eventually([&] { return cluster.isr(third, "__consumer_offsets").size() == 3; }));
  EXPECT_EQ(view_after(1s), (TestCluster::Ids{third, third, 3}));
}

TEST_F(StaleBroker, KeepsItsClientsWhenTheQuorumIsDown) {
  cluster.crash(active);
  cluster.crash(third);
  EXPECT_EQ(view_after(7s), (TestCluster::Ids{stale, stale, 3}));
}

}  // namespace
}  // namespace moldau::broker::testing
