// Three whole nodes: a replica or a coordinator that may lack committed records does not serve.
#include "node/cluster_test.h"
#include "wire/elect_leaders_request.h"
#include "wire/elect_leaders_response.h"
#include "wire/log_end.h"

namespace moldau::broker::testing {
namespace complete_copy {

using wire::ErrorCode;
using Ids = TestCluster::Ids;

// Node 1 has lost its log. Node 2 is down, eligible, and has the bytes that are returned.
std::string lose_the_log_of_the_leader(TestCluster& cluster, const std::string& unclean) {
  cluster.create("t", {1, 2}, {{"unclean.leader.election.enable", unclean}});
  for (int i = 0; i < 10; ++i) EXPECT_EQ(cluster.produce(1, "t"), ErrorCode::kNone);
  std::string whole = cluster.bytes(1, "t");
  cluster.stop(2);
  cluster.stop(1);
  cluster.restart(1, "/data/t-0");
  EXPECT_TRUE(cluster.eventually([&] { return cluster.serves(1); }));
  return whole;
}

// Guards: damaged-replica
TEST(CompleteCopy, ADamagedReplicaWaitsForTheEligibleOne) {
  TestCluster cluster;
  const std::string whole = lose_the_log_of_the_leader(cluster, "false");
  EXPECT_FALSE(cluster.eventually([&] { return cluster.leads(1, "t"); }, 70s));
  EXPECT_TRUE(cluster.log.contains("moldau cluster elect --topic t --partition 0 --without "));
  cluster.restart(2);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.isr(2, "t") == Ids{1, 2}; }));
  EXPECT_TRUE(cluster.bytes(1, "t") == whole);
}

TEST(CompleteCopy, ADamagedReplicaLeadsWhenAnOperatorAsks) {
  TestCluster cluster;
  lose_the_log_of_the_leader(cluster, "false");
  EXPECT_FALSE(cluster.eventually([&] { return cluster.leads(1, "t"); }, 5s));
  wire::ElectLeadersRequest request;
  request.election_type = 1;
  request.topic_partitions = std::nullopt;
  cluster.ask<wire::ElectLeadersResponse>(1, request);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.leads(1, "t"); }, 5s));
  EXPECT_EQ(cluster.produce(1, "t", {}, 1), ErrorCode::kNone);
}

TEST(CompleteCopy, ADamagedReplicaThatCountsAsLostLeadsWhenAnOperatorNamesIt) {
  TestCluster cluster;
  lose_the_log_of_the_leader(cluster, "false");
  EXPECT_FALSE(cluster.eventually([&] { return cluster.leads(1, "t"); }, 5s));
  const base::TopicIdPartition id = cluster.partition(1, "t")->id();
  const auto report_as_lost = [](ApiContext* shard, base::TopicIdPartition lost) -> rt::Task<> {
    shard->replicas().tell_directory(lost, base::kDirectoryLost);
    co_return;
  };
  ApiContext& shard = cluster.broker(1).shard(loop_of(id, 2));
  sim::run_task(cluster.world, shard.loop(), report_as_lost(&shard, id));
  ASSERT_TRUE(cluster.eventually([&] {
    return shard.image()->partition(id)->directory_of(base::BrokerId(1)) == base::kDirectoryLost;
  }));
  wire::ElectLeadersRequest request{.election_type = wire::kDesignatedElection};
  request.topic_partitions = std::nullopt;
  request.unknown_tags.push_back(wire::designated_leader_tag(base::BrokerId(1)));
  cluster.ask<wire::ElectLeadersResponse>(1, request);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.leads(1, "t"); }, 5s));
  EXPECT_EQ(cluster.produce(1, "t", {}, 1), ErrorCode::kNone);
}

TEST(CompleteCopy, ADamagedReplicaLeadsWhenTheTopicAllowsIt) {
  TestCluster cluster;
  lose_the_log_of_the_leader(cluster, "true");
  EXPECT_TRUE(cluster.eventually([&] { return cluster.leads(1, "t"); }, 5s));
}

TEST(CompleteCopy, ANewCoordinatorLoadsUntilItsLogIsCommitted) {
  TestCluster cluster(TestCluster::Settings{{"offsets.topic.num.partitions", "1"},
                                            {"replica.fetch.wait.max.ms", "2000"}});
  const std::string offsets = "__consumer_offsets";
  cluster.create("t", {3});
  cluster.create(offsets, {1, 2});
  wire::OffsetCommitRequest commit;
  commit.group_id = base::GroupId("g");
  commit.topics.emplace_back().name = base::TopicName("t");
  commit.topics.back().partitions.emplace_back().committed_offset = base::Offset(7);
  ASSERT_TRUE(cluster.eventually([&] {
    const auto response = cluster.ask<wire::OffsetCommitResponse>(1, commit, 8);
    return response.topics.at(0).partitions.at(0).error_code == ErrorCode::kNone;
  }));
  // Node 2 has the commit, and has not heard of the high watermark behind it.
  cluster.crash(1);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.leads(2, offsets); }));
  cluster.world.run_for(2s);
  wire::OffsetFetchRequest request;
  request.group_id = commit.group_id;
  request.topics = std::nullopt;
  const auto fetch = [&] { return cluster.ask<wire::OffsetFetchResponse>(2, request, 7); };
  EXPECT_EQ(fetch().error_code, ErrorCode::kCoordinatorLoadInProgress);
  cluster.restart(1);
  ASSERT_TRUE(cluster.eventually([&] { return fetch().error_code == ErrorCode::kNone; }));
  EXPECT_EQ(fetch().topics.at(0).partitions.at(0).committed_offset, base::Offset(7));
}

}  // namespace complete_copy
}  // namespace moldau::broker::testing
