// A broker has lost a partition, or its node.id, and runs on. Times are virtual.
#include "node/cluster_test.h"
#include "wire/add_offsets_to_txn_request.h"
#include "wire/add_offsets_to_txn_response.h"
#include "wire/alter_partition_reassignments_request.h"
#include "wire/alter_partition_reassignments_response.h"
#include "wire/end_txn_request.h"
#include "wire/end_txn_response.h"
#include "wire/incremental_alter_configs_request.h"
#include "wire/incremental_alter_configs_response.h"
#include "wire/init_producer_id_request.h"
#include "wire/init_producer_id_response.h"
#include "wire/look_up_keys_request.h"
#include "wire/look_up_keys_response.h"
#include "wire/offset_fetch_request.h"
#include "wire/offset_fetch_response.h"
#include "wire/plan_fork_request.h"
#include "wire/plan_fork_response.h"

namespace moldau::broker::testing {
namespace {

// The sessions outlast each test, so no lease ends.
class DeposedBroker : public ::testing::Test {
 protected:
  DeposedBroker() {
    while (!cluster.broker(active).controller().active()) ++active;
    leader = (active % 3) + 1;
    third = (leader % 3) + 1;
  }
  void create(const TestCluster::Ids& replicas) {
    cluster.create("t", replicas, {{"moldau.lookup", "true"}});
    cluster.create("__consumer_offsets", replicas);
    cluster.world.run_for(2s);
    ASSERT_EQ(served_by(leader), kAll);
  }
  void reassign(const TestCluster::Ids& replicas, const char* internal = "__consumer_offsets") {
    wire::AlterPartitionReassignmentsRequest request;
    for (const char* name : {"t", internal}) {
      auto& topic = request.topics.emplace_back();
      topic.name = base::TopicName(name);
      auto& ids = topic.partitions.emplace_back().replicas.emplace();
      for (const int id : replicas) ids.emplace_back(id);
    }
    cluster.ask<wire::AlterPartitionReassignmentsResponse>(active, request);
    ASSERT_TRUE(cluster.eventually([&] { return cluster.leads(replicas.front(), "t"); }));
  }
  // The reads that succeed on that broker.
  std::string served_by(int id) {
    std::string served;
    const auto add = [&](const char* name, wire::ErrorCode error) {
      if (error == wire::ErrorCode::kNone) served += name;
    };
    wire::LookUpKeysRequest lookup;
    lookup.topic = base::TopicName("t");
    lookup.timeout_ms = 1s;
    lookup.keys.emplace_back();
    lookup.partitions.emplace_back().partition_index = base::PartitionIndex(0);
    add("lookup ", cluster.ask<wire::LookUpKeysResponse>(id, lookup).partitions.at(0).error_code);
    wire::PlanForkRequest fork;
    fork.topic = lookup.topic;
    fork.partitions.emplace_back().partition_index = base::PartitionIndex(0);
    add("fork ", cluster.ask<wire::PlanForkResponse>(id, fork).partitions.at(0).error_code);
    wire::OffsetFetchRequest offsets;
    offsets.groups.emplace_back().group_id = base::GroupId("g");
    add("offsets", cluster.ask<wire::OffsetFetchResponse>(id, offsets).groups.at(0).error_code);
    return served;
  }
  template <class Request>
  ResponseOf<Request> decide(Request request) {
    Broker& node = cluster.broker(active);
    return sim::run_task(cluster.world, node.loop0(), node.controller().serve(std::move(request)));
  }
  std::string failure_of(int id) {
    return sim::run_task(cluster.world, cluster.broker(id).loop0(), cluster.broker(id).failure({}));
  }

  static constexpr std::string_view kAll = "lookup fork offsets";
  TestCluster cluster{TestCluster::Settings{{"broker.session.timeout.ms", "60000"}}};
  int active = 1;
  int leader = 0;
  int third = 0;
};

// Guards: replaced-process, deposed-leader, deposed-coordinator
TEST_F(DeposedBroker, ServesNoReadWhenItIsCutOff) {
  create({leader, third, active});
  cluster.isolate(leader);
  reassign({third, active});
  ASSERT_EQ(cluster.produce(third, "t"), wire::ErrorCode::kNone);
  EXPECT_EQ(served_by(leader), "");
  EXPECT_TRUE(cluster.leads(leader, "t"));
  EXPECT_EQ(served_by(third), kAll);
}

TEST_F(DeposedBroker, GivesNoSequenceError) {
  const auto produce = [&](int id, std::int32_t sequence) {
    return cluster.produce(id, "t", {.producer_id = 5, .sequence = sequence});
  };
  create({leader, third, active});
  ASSERT_EQ(produce(leader, 0), wire::ErrorCode::kNone);
  EXPECT_EQ(produce(leader, 2), wire::ErrorCode::kOutOfOrderSequenceNumber);
  cluster.isolate(leader);
  reassign({third, active});
  ASSERT_EQ(produce(third, 1), wire::ErrorCode::kNone);
  EXPECT_EQ(produce(leader, 2), wire::ErrorCode::kNotLeaderOrFollower);
  EXPECT_TRUE(cluster.leads(leader, "t"));
  EXPECT_TRUE(cluster.broker(leader).session_lease().holds(cluster.broker(leader).loop0().now()));
  EXPECT_EQ(produce(third, 2), wire::ErrorCode::kNone);
}

TEST_F(DeposedBroker, NeitherAcknowledgesNorFencesATransactionOfItsSuccessor) {
  cluster.create("__transaction_state", {leader, third, active});
  create({leader, third, active});
  const base::TransactionalId name("teller");
  wire::InitProducerIdResponse producer;
  const auto init = [&](int id) {
    wire::InitProducerIdRequest request;
    request.transactional_id = name;
    request.transaction_timeout_ms = 60s;
    producer = cluster.ask<wire::InitProducerIdResponse>(id, request);
    return producer.error_code == wire::ErrorCode::kNone;
  };
  const auto begin = [&](int id) {
    const wire::AddOffsetsToTxnRequest request{.transactional_id = name,
                                               .producer_id = producer.producer_id,
                                               .producer_epoch = producer.producer_epoch,
                                               .group_id = base::GroupId("g")};
    return cluster.ask<wire::AddOffsetsToTxnResponse>(id, request).error_code;
  };
  // Up to version 4, all transactions of a producer have one epoch.
  const auto commit = [&](int id) {
    const wire::EndTxnRequest request{.transactional_id = name,
                                      .producer_id = producer.producer_id,
                                      .producer_epoch = producer.producer_epoch,
                                      .committed = true};
    return cluster.ask<wire::EndTxnResponse>(id, request, 4).error_code;
  };
  ASSERT_TRUE(cluster.eventually([&] { return init(leader); }));
  ASSERT_EQ(begin(leader), wire::ErrorCode::kNone);
  ASSERT_EQ(commit(leader), wire::ErrorCode::kNone);
  cluster.world.run_for(1s);
  EXPECT_EQ(commit(leader), wire::ErrorCode::kNone) << "a repeat";

  cluster.isolate(leader);
  reassign({third, active});
  reassign({third, active}, "__transaction_state");
  cluster.world.run_for(2s);
  ASSERT_EQ(begin(third), wire::ErrorCode::kNone);
  EXPECT_EQ(commit(leader), wire::ErrorCode::kNotCoordinator);
  ASSERT_EQ(commit(third), wire::ErrorCode::kNone);
  cluster.world.run_for(1s);
  ASSERT_TRUE(init(third));
  EXPECT_EQ(begin(leader), wire::ErrorCode::kNotCoordinator);
  EXPECT_TRUE(cluster.leads(leader, "__transaction_state"));
}

TEST_F(DeposedBroker, IsNotConfirmedByASuccessorThatHasPassedThePartitionOn) {
  create({leader, third});
  cluster.world.cut(cluster.machine(leader), cluster.machine(active));
  reassign({third});
  EXPECT_EQ(served_by(leader), "");
  reassign({active});
  EXPECT_EQ(served_by(leader), "");
  EXPECT_TRUE(cluster.leads(leader, "t"));
}

TEST_F(DeposedBroker, ATrueLeaderNeedsOnlyItsFollowers) {
  create({leader, third});
  cluster.world.cut(cluster.machine(leader), cluster.machine(active));
  EXPECT_EQ(served_by(leader), kAll);
}

TEST_F(DeposedBroker, ATrueLeaderWithoutItsFollowersNeedsTheController) {
  create({leader, third});
  cluster.world.cut(cluster.machine(leader), cluster.machine(third));
  EXPECT_EQ(served_by(leader), kAll);
  cluster.crash(third);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.isr(leader, "t").size() == 1; }));
  EXPECT_EQ(served_by(leader), kAll);
  // The eligible replica may return and lead.
  cluster.isolate(leader);
  EXPECT_EQ(served_by(leader), "");
}

TEST_F(DeposedBroker, TakesNoRoleOfItsReplacementAndEnds) {
  const metadata::BrokerRegistration old =
      *cluster.broker(active).image()->broker(base::BrokerId(leader));
  wire::BrokerRegistrationRequest request;
  request.broker_id = old.id;
  request.cluster_id = cluster.broker(active).cluster_id();
  request.log_dirs = old.log_dirs;
  request.previous_broker_epoch = old.epoch;
  for (const auto& [name, range] : old.features) {
    request.features.push_back(
        {.name = name, .min_supported_version = range.min, .max_supported_version = range.max});
  }
  const auto replacement = decide(request);
  ASSERT_EQ(replacement.error_code, wire::ErrorCode::kNone);
  cluster.create("t", {active, leader});
  cluster.world.run_for(5s);
  EXPECT_EQ(cluster.partition(leader, "t"), nullptr);
  ASSERT_EQ(cluster.broker(active).image()->broker(old.id)->epoch, replacement.broker_epoch);
  EXPECT_TRUE(failure_of(leader).contains("another process has registered"));
  EXPECT_FALSE(cluster.broker(leader).unregistered());
}

TEST_F(DeposedBroker, StaysUnregisteredUntilItIsRestarted) {
  create({leader, third, active});
  wire::UnregisterBrokerRequest request;
  request.broker_id = base::BrokerId(leader);
  ASSERT_EQ(decide(request).error_code, wire::ErrorCode::kNone);
  cluster.world.run_for(5s);
  ASSERT_EQ(cluster.broker(active).image()->broker(request.broker_id), nullptr);
  EXPECT_TRUE(failure_of(leader).contains("was unregistered"));
  EXPECT_TRUE(cluster.broker(leader).unregistered());
  cluster.stop(leader);
  cluster.restart(leader);
  EXPECT_TRUE(cluster.eventually([&] { return cluster.isr(third, "t").size() == 3; }));
}

// Guards: protected
TEST(CutOffLeader, RemovesNoRecordUntilItHasReadTheSettingsThatItHasMissed) {
  TestCluster cluster({{"log.retention.check.interval.ms", "100"},
                       {"log.cleaner.backoff.ms", "100"},
                       {"log.message.timestamp.type", "LogAppendTime"},
                       {"log.retention.ms", "30000"}});
  cluster.create("log", {1, 2, 3});
  cluster.create("free", {1, 2, 3});
  cluster.create("table", {1, 2, 3},
                 {{"cleanup.policy", "compact"}, {"max.compaction.lag.ms", "30000"}});
  for (const char* topic : {"log", "free", "table", "table"}) {
    ASSERT_EQ(cluster.produce(1, topic), wire::ErrorCode::kNone);
  }
  const std::string log = cluster.bytes(1, "log");
  const std::string table = cluster.bytes(1, "table");
  cluster.isolate(1);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.leads(2, "log"); }));
  wire::IncrementalAlterConfigsRequest request;
  for (const char* topic : {"log", "table"}) {
    request.resources.push_back(
        {.resource_type = std::to_underlying(metadata::ResourceType::kTopic),
         .resource_name = topic,
         .configs = {{.name = "moldau.retention.holds", .value = "case"}}});
  }
  const auto held = cluster.ask<wire::IncrementalAlterConfigsResponse>(2, request);
  for (const auto& one : held.responses) ASSERT_EQ(one.error_code, wire::ErrorCode::kNone);
  cluster.world.run_for(100s);
  ASSERT_TRUE(cluster.leads(1, "log"));
  cluster.isolate(1, false);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.isr(2, "log").size() == 3; }));
  EXPECT_TRUE(cluster.eventually([&] { return cluster.bytes(1, "free").empty(); }));
  EXPECT_EQ(cluster.bytes(1, "log"), log);
  EXPECT_EQ(cluster.bytes(1, "table"), table);
}

}  // namespace
}  // namespace moldau::broker::testing
