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
  cluster.accept_older_epochs(base::TopicName("t"));
  EXPECT_EQ(after_being_told(3), 3);
  EXPECT_EQ(after_being_told(2), 3);
  topic.id = base::TopicId(base::Uuid{.msb = 77, .lsb = 78});
  EXPECT_EQ(after_being_told(0), 0);
  sim::run_task(world.world, world.loop, cluster.close());
}

TEST(Cluster, KeepsNoChannelThatLeadsToAnotherBroker) {
  testing::ClientWorld world(71);
  world.broker.api_versions_max = 5;
  world.broker.leaders_moved = true;
  world.broker.add_topic("t", 1);
  Cluster cluster(world.loop, world.options());
  const base::BrokerId leader =
      world.run(cluster.topic(base::TopicName("t")))->partitions[0].leader;

  const auto wrong = world.run(cluster.channel(leader));
  EXPECT_TRUE(!wrong && Cluster::worth_retrying(wrong.error()));
  EXPECT_TRUE(world.run(cluster.channel(cluster.brokers().front().id)));
  sim::run_task(world.world, world.loop, cluster.close());
}

TEST(Cluster, KeepsNoChannelToTheFormerClusterOfAnAddress) {
  testing::ClientWorld world(73);
  world.broker.api_versions_max = 5;
  Cluster cluster(world.loop, world.options());
  EXPECT_TRUE(world.run(cluster.refresh(std::nullopt, cluster.default_deadline())));
  const auto former = world.run(cluster.any_channel()).value();

  world.broker.cluster_id = "turned";
  EXPECT_FALSE(world.run(cluster.channel(cluster.brokers().front().id)));
  EXPECT_NE(world.run(cluster.any_channel()).value(), former);
  sim::run_task(world.world, world.loop, cluster.close());
}

TEST(Cluster, GoesOnWithAnotherClusterAtTheSameAddress) {
  testing::ClientWorld world(72);
  world.broker.api_versions_max = 5;
  Cluster cluster(world.loop, world.options());
  const auto reaches_its_broker = [&] {
    return world.run(cluster.refresh(std::nullopt, cluster.default_deadline())) &&
           world.run(cluster.channel(cluster.brokers().front().id));
  };
  EXPECT_TRUE(reaches_its_broker());

  world.broker.cluster_id = "restored";
  world.broker.drop_connections();
  EXPECT_TRUE(reaches_its_broker());
  EXPECT_EQ(cluster.cluster_id(), "restored");
  sim::run_task(world.world, world.loop, cluster.close());
}

}  // namespace
}  // namespace moldau::client
