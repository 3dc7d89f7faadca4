// A topic is forked while replicas of its source are down, or lose their staged files.
#include "client/topic_fork.h"
#include "node/cluster_test.h"
#include "security/fork_ticket.h"
#include "storage/fork.h"
#include "wire/describe_quorum_request.h"
#include "wire/describe_quorum_response.h"
#include "wire/fork_receipts.h"
#include "wire/stage_fork_request.h"
#include "wire/stage_fork_response.h"

namespace moldau::broker::testing {
namespace {

class ForkReplicas : public ::testing::Test {
 protected:
  explicit ForkReplicas(TestCluster::Settings settings = {}) : cluster(std::move(settings)) {}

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

// Staging and creation are separate requests here, so that a fault can fall between them.
class ForkInSteps : public ForkReplicas {
 protected:
  explicit ForkInSteps(TestCluster::Settings settings = {}) : ForkReplicas(std::move(settings)) {}
  void SetUp() override { fill_source({1, 2, 3}); }

  void stage_on(int id) {
    wire::StageForkRequest stage{.source = base::TopicName("t"),
                                 .source_id = cluster.partition(1, "t")->id().topic_id,
                                 .name = name.topic,
                                 .secret = ticket.secret,
                                 .abort_time = base::Timestamp(0)};
    stage.broker_id = base::BrokerId(id);
    stage.partitions.push_back({.partition_index = name.partition,
                                .start_offset = base::Offset(0),
                                .end_offset = base::Offset(5),
                                .last_epoch = base::LeaderEpoch(0)});
    ASSERT_TRUE(cluster.eventually(
        [&] { return cluster.ask<wire::StageForkResponse>(id, stage).partitions.at(0).done; }));
    const auto staged = cluster.ask<wire::StageForkResponse>(id, stage);
    receipts.push_back(wire::fork_receipts_in(staged.unknown_tags).at(0));
  }
  // On the brokers that have staged it, in that order.
  void create_at(int id) {
    wire::CreateTopicsRequest create;
    create.timeout_ms = 20s;
    auto& topic = create.topics.emplace_back();
    topic.name = name.topic;
    topic.num_partitions = -1;
    topic.replication_factor = -1;
    auto& assignment = topic.assignments.emplace_back();
    assignment.partition_index = name.partition;
    for (const auto& receipt : receipts) assignment.broker_ids.push_back(receipt.broker);
    topic.configs.push_back({.name = "moldau.fork.epoch", .value = "1"});
    topic.configs.push_back({.name = "moldau.fork.ticket", .value = security::to_text(ticket)});
    topic.unknown_tags.push_back(wire::fork_receipts_tag(receipts));
    ASSERT_EQ(cluster.ask<wire::CreateTopicsResponse>(id, create).topics.at(0).error_code,
              wire::ErrorCode::kNone);
  }
  std::string staged_path() {
    return "/data/" +
           storage::staged_fork_name(name, security::fork_topic_id(ticket.secret, name.topic));
  }
  bool has_staged_files(int id) { return !cluster.machine(id).files(staged_path()).empty(); }
  // For the timers of one node, which is much cheaper than for the whole cluster.
  void let_pass(int id, base::Duration time) {
    cluster.machine(id).skip_time(time);
    cluster.machine(id).shift_wall_clock(-time);
    cluster.world.run_for(30s);
  }

  const security::ForkTicket ticket{.secret = {.msb = 1, .lsb = 2}};
  const base::TopicPartition name{.topic = base::TopicName("f"),
                                  .partition = base::PartitionIndex(0)};
  std::vector<wire::ForkReceipt> receipts;
};

TEST_F(ForkInSteps, ABrokerThatLostItsStagedFilesDoesNotLead) {
  for (const int id : {1, 2, 3}) stage_on(id);
  cluster.stop(1);
  cluster.restart(1, staged_path());
  ASSERT_TRUE(cluster.eventually([&] { return cluster.isr(2, "t").size() == 3; }));
  create_at(2);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.isr(2, "f").size() == 3; }));
  EXPECT_EQ(cluster.bytes(1, "f"), cluster.bytes(2, "t"));
}

// With this timeout a node without new metadata counts as in touch, like one that fetches slowly.
class ForkUnderStaleMetadata : public ForkInSteps {
 protected:
  ForkUnderStaleMetadata()
      : ForkInSteps(TestCluster::Settings{{"controller.quorum.fetch.timeout.ms", "3600000"}}) {}
};

TEST_F(ForkUnderStaleMetadata, StagedFilesStayWhileHeartbeatsPass) {
  wire::DescribeQuorumRequest describe;
  describe.topics.emplace_back().topic_name = base::TopicName("__cluster_metadata");
  describe.topics.back().partitions.emplace_back();
  const auto quorum = cluster.ask<wire::DescribeQuorumResponse>(1, describe);
  const int controller = quorum.topics.at(0).partitions.at(0).leader_id.value();
  const int late = (controller % 3) + 1;
  for (const int id : {late, (late % 3) + 1, controller}) stage_on(id);
  const std::string records = cluster.bytes(1, "t");
  cluster.world.silence_connections(
      [&](const sim::Node& from, const sim::Node&, base::Bytes bytes) {
        // After the frame's length comes the API key, which is 1 for Fetch.
        const bool fetch = bytes.size() > 5 && bytes[4] == std::byte{0} && bytes[5] == std::byte{1};
        const bool silent = fetch && &from == &cluster.machine(late);
        return silent ? std::optional(sim::Silence{.length = 40s, .ends_by_reset = true})
                      : std::nullopt;
      });
  cluster.world.run_for(1s);
  create_at(controller);
  let_pass(late, 11min);
  ASSERT_EQ(cluster.broker(late).image()->topic("f"), nullptr);
  ASSERT_TRUE(cluster.broker(late).session_lease().holds(cluster.machine(late).loop(0).now()));
  EXPECT_TRUE(has_staged_files(late));
  cluster.world.silence_connections({});
  ASSERT_TRUE(cluster.eventually([&] { return cluster.durable_end(late, "f") == 5; }));
  EXPECT_EQ(cluster.bytes(late, "f"), records);
}

TEST_F(ForkInSteps, StagedFilesGoTenMinutesAfterTheLastRequest) {
  stage_on(1);
  cluster.stop(1);
  cluster.restart(1);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.isr(2, "t").size() == 3; }));
  let_pass(1, 6min);
  stage_on(1);
  let_pass(1, 6min);
  EXPECT_TRUE(has_staged_files(1));
  let_pass(1, 6min);
  EXPECT_FALSE(has_staged_files(1));
}

}  // namespace
}  // namespace moldau::broker::testing
