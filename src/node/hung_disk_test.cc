// Disks of three nodes hang without an error, or the nodes pause together. Times are virtual.
#include "node/cluster_test.h"

namespace moldau::broker::testing {
namespace {

// Each sync that begins in the next 10 s takes 30 s.
void hang_disk(TestCluster& cluster, int id) {
  auto& sync = cluster.machine(id).disk_options().sync;
  cluster.world.after(10s, [&sync, before = sync] { sync = before; });
  sync = {30s, 30s, 0, 30s};
}

int partition_epoch_of_t(TestCluster& cluster) {
  return cluster.broker(1)
      .image()
      ->topic("t")
      ->partitions.find(base::PartitionIndex(0))
      ->partition_epoch.value();
}

// One of the three is the active controller.
// Guards: hung-disk
TEST(HungDisk, ItsNodeHandsOverAndReturns) {
  for (const int victim : {1, 2, 3}) {
    SCOPED_TRACE(victim);
    TestCluster cluster;
    const int next = (victim % 3) + 1;
    cluster.create("t", {victim, next, (next % 3) + 1});
    ASSERT_EQ(cluster.produce(victim, "t"), wire::ErrorCode::kNone);
    const base::Instant began = cluster.world.now();
    hang_disk(cluster, victim);
    ASSERT_TRUE(cluster.eventually([&] { return cluster.leads(next, "t"); }, 10s));
    EXPECT_EQ(cluster.produce(next, "t"), wire::ErrorCode::kNone);
    EXPECT_LT(cluster.world.now() - began, base::Duration(10s));
    cluster.world.run_for(2s);
    Broker& node = cluster.broker(victim);
    EXPECT_EQ(node.unready(), "fenced, and the disk of /data hangs");
    EXPECT_NE(cluster.broker(next).raft().leader_and_epoch().leader, node.node_id());
    const Health health = sim::run_task(cluster.world, node.loop0(), node.health());
    EXPECT_EQ(health.sentence(HealthKind::kNoQuorumLeader), "");
    EXPECT_EQ(health.sentence(HealthKind::kDiskStalled),
              "1 data directory has a disk that hangs (/data)");
    ASSERT_TRUE(cluster.eventually(
        [&] { return cluster.isr(next, "t").size() == 3 && node.unready().empty(); }, 45s));
    EXPECT_EQ(cluster.bytes(victim, "t"), cluster.bytes(next, "t"));
  }
}

TEST(HungDisk, AnOnlyReplicaKeepsItsPartition) {
  TestCluster cluster;
  cluster.create("t", {2});
  ASSERT_EQ(cluster.produce(2, "t"), wire::ErrorCode::kNone);
  cluster.world.run_for(2s);
  const int before = partition_epoch_of_t(cluster);
  hang_disk(cluster, 2);
  cluster.world.run_for(50s);
  EXPECT_EQ(partition_epoch_of_t(cluster), before);
}

TEST(HungDisk, NodesThatAreSlowTogetherKeepTheirPartitions) {
  for (const bool paused : {false, true}) {
    TestCluster cluster;
    cluster.create("t", {1, 2, 3});
    cluster.world.run_for(2s);
    const int before = partition_epoch_of_t(cluster);
    for (const int id : {1, 2, 3})
      paused ? cluster.machine(id).pause(6s + id * 500ms) : hang_disk(cluster, id);
    cluster.world.run_for(60s);
    EXPECT_EQ(partition_epoch_of_t(cluster), before) << paused;
    EXPECT_EQ(cluster.produce(1, "t"), wire::ErrorCode::kNone);
  }
}

}  // namespace
}  // namespace moldau::broker::testing
