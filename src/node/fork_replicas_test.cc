// A topic is forked while replicas of its source are down, or lose their staged files.
#include "client/topic_fork.h"
#include "node/cluster_test.h"
#include "security/fork_ticket.h"
#include "storage/fork.h"
#include "wire/fork_receipts.h"
#include "wire/stage_fork_request.h"
#include "wire/stage_fork_response.h"

namespace moldau::broker::testing {
namespace {

class ForkReplicas : public ::testing::Test {
 protected:
  void fill_source(const TestCluster::Ids& replicas) {
    cluster.create("t", replicas);
    ASSERT_EQ(cluster.produce(1, "t", {.records = 5}), wire::ErrorCode::kNone);
  }
  rt::Task<> make_fork() {
    client::Cluster client(forker.loop(0),
                           {.bootstrap = {{.host = "node2", .port = 9092}}, .call_timeout = 30s});
    const client::ForkOptions options{.source = base::TopicName("t"), .name = base::TopicName("f")};
    const auto made = co_await client::fork_topic(&client, options);
    outcome = made ? "made" : made.error().message;
    co_await client.close();
  }
  bool fork_ends() {
    return cluster.eventually([this] { return forking.size() == 0; });
  }

  TestCluster cluster;
  sim::Node& forker = cluster.world.add_node({.name = "forker"});
  std::string outcome;
  rt::Scope forking{forker.loop(0)};
};

TEST_F(ForkReplicas, NoForkIsMadeOnTooFewReplicas) {
  fill_source({1, 3});
  cluster.stop(3);
  forking.spawn(make_fork());
  ASSERT_TRUE(fork_ends());
  EXPECT_TRUE(outcome.contains("Broker 3 is down")) << outcome;
  EXPECT_EQ(cluster.broker(1).image()->topic("f"), nullptr);
  EXPECT_FALSE(cluster.world.marks().contains("fork staged"));
}

TEST_F(ForkReplicas, AForkWaitsForAReplicaThatReturns) {
  fill_source({1, 3});
  cluster.stop(3);
  forking.spawn(make_fork());
  cluster.world.run_for(3s);
  EXPECT_EQ(outcome, "");
  cluster.restart(3);
  ASSERT_TRUE(fork_ends());
  ASSERT_EQ(outcome, "made");
  EXPECT_EQ(cluster.isr(1, "f"), (TestCluster::Ids{1, 3}));
  EXPECT_EQ(cluster.bytes(1, "f"), cluster.bytes(1, "t"));
}

// Staging and creation are separate requests here, so that the restart falls between them.
TEST_F(ForkReplicas, ABrokerThatLostItsStagedFilesDoesNotLead) {
  fill_source({1, 2, 3});
  const security::ForkTicket ticket{.secret = {.msb = 1, .lsb = 2}};
  const base::TopicPartition name{.topic = base::TopicName("f"),
                                  .partition = base::PartitionIndex(0)};
  wire::StageForkRequest stage{.source = base::TopicName("t"),
                               .source_id = cluster.partition(1, "t")->id().topic_id,
                               .name = name.topic,
                               .secret = ticket.secret,
                               .abort_time = base::Timestamp(0)};
  stage.partitions.push_back({.partition_index = name.partition,
                              .start_offset = base::Offset(0),
                              .end_offset = base::Offset(5),
                              .last_epoch = base::LeaderEpoch(0)});
  wire::CreateTopicsRequest create;
  create.timeout_ms = 20s;
  auto& topic = create.topics.emplace_back();
  topic.name = name.topic;
  topic.num_partitions = -1;
  topic.replication_factor = -1;
  topic.assignments.emplace_back().partition_index = name.partition;
  topic.configs.push_back({.name = "moldau.fork.epoch", .value = "1"});
  topic.configs.push_back({.name = "moldau.fork.ticket", .value = security::to_text(ticket)});
  std::vector<wire::ForkReceipt> receipts;
  for (const int id : {1, 2, 3}) {
    stage.broker_id = topic.assignments.front().broker_ids.emplace_back(id);
    ASSERT_TRUE(cluster.eventually(
        [&] { return cluster.ask<wire::StageForkResponse>(id, stage).partitions.at(0).done; }));
    const auto staged = cluster.ask<wire::StageForkResponse>(id, stage);
    receipts.push_back(wire::fork_receipts_in(staged.unknown_tags).at(0));
  }
  topic.unknown_tags.push_back(wire::fork_receipts_tag(receipts));
  cluster.stop(1);
  cluster.restart(1, "/data/" + storage::staged_fork_name(
                                    name, security::fork_topic_id(ticket.secret, name.topic)));
  ASSERT_TRUE(cluster.eventually([&] { return cluster.isr(2, "t").size() == 3; }));
  ASSERT_EQ(cluster.ask<wire::CreateTopicsResponse>(2, create).topics.at(0).error_code,
            wire::ErrorCode::kNone);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.isr(2, "f").size() == 3; }));
  EXPECT_EQ(cluster.bytes(1, "f"), cluster.bytes(2, "t"));
}

}  // namespace
}  // namespace moldau::broker::testing
