#include "client/cluster.h"

#include <gtest/gtest.h>

#include "client/testing/client_world.h"

namespace moldau::client {
namespace {

TEST(Cluster, KeepsANewerLeaderUnlessTheTopicIsAnother) {
  testing::ClientWorld world(70);
  auto& topic = world.broker.add_topic("t", 1);
  Cluster cluster(world.loop, world.options());
  const auto after_being_told = [&](std::int32_t epoch) {
    topic.partitions[0].leader_epoch = base::LeaderEpoch(epoch);
    cluster.mark_stale(base::TopicName("t"));
    return world.run(cluster.topic(base::TopicName("t")))->partitions[0].leader_epoch.value();
  };
  EXPECT_EQ(after_being_told(5), 5);
  EXPECT_EQ(after_being_told(4), 5);
  EXPECT_EQ(after_being_told(6), 6);
  topic.id = base::TopicId(base::Uuid{.msb = 77, .lsb = 78});
  EXPECT_EQ(after_being_told(0), 0);
  sim::run_task(world.world, world.loop, cluster.close());
}

}  // namespace
}  // namespace moldau::client
