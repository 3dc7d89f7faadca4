// Three nodes with listeners that have moldau.routing=any. Each test says which node its connection
// lands on. Partition i of the topic t is led by node i + 1. Times are virtual.
#include "gateway/gateway.h"
#include "node/cluster_test.h"
#include "wire/add_partitions_to_txn_request.h"
#include "wire/add_partitions_to_txn_response.h"
#include "wire/alter_client_quotas_request.h"
#include "wire/alter_client_quotas_response.h"
#include "wire/alter_partition_reassignments_request.h"
#include "wire/alter_partition_reassignments_response.h"
#include "wire/api_versions_request.h"
#include "wire/describe_quorum_request.h"
#include "wire/describe_quorum_response.h"
#include "wire/describe_transactions_request.h"
#include "wire/describe_transactions_response.h"
#include "wire/end_txn_request.h"
#include "wire/end_txn_response.h"
#include "wire/list_transactions_request.h"
#include "wire/list_transactions_response.h"

namespace moldau::broker::testing {
namespace {

constexpr std::uint16_t kAnyPort = 9094;
constexpr std::int32_t kOneVirtualNode = 1'000'000'000;

TestCluster::Settings one_address_settings(TestCluster::Settings more) {
  more.insert({{"listeners", "PLAINTEXT://:9092,CONTROLLER://:9093,PUBLIC://:9094"},
               {"advertised.listeners", "PLAINTEXT://:9092,PUBLIC://kafka.example:443"},
               {"listener.security.protocol.map",
                "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,PUBLIC:PLAINTEXT"},
               {"listener.name.public.moldau.routing", "any"},
               {"offsets.topic.num.partitions", "3"},
               {"transaction.state.log.num.partitions", "3"},
               {"group.initial.rebalance.delay.ms", "0"}});
  return more;
}

class OneAddress : public ::testing::Test {
 protected:
  using ErrorCode = wire::ErrorCode;
  using Channel = client::Channel;
  template <class Response>
  using Pending = std::shared_ptr<std::optional<client::ClientResult<Response>>>;

  explicit OneAddress(TestCluster::Settings settings = {})
      : cluster(one_address_settings(std::move(settings))),
        machine(cluster.world.add_node({.name = "application"})),
        calls(machine.loop(0)) {
    wire::CreateTopicsRequest request;
    request.timeout_ms = 20s;
    auto& topic = request.topics.emplace_back();
    topic.name = base::TopicName("t");
    topic.num_partitions = -1;
    topic.replication_factor = -1;
    for (int i = 0; i < 3; ++i) {
      auto& assignment = topic.assignments.emplace_back();
      assignment.partition_index = base::PartitionIndex(i);
      for (int r = 0; r < 3; ++r) assignment.broker_ids.emplace_back(((i + r) % 3) + 1);
    }
    cluster.ask<wire::CreateTopicsResponse>(1, request);
    EXPECT_TRUE(cluster.eventually([&] {
      return cluster.leads(1, "t", 0) && cluster.leads(2, "t", 1) && cluster.leads(3, "t", 2);
    }));
    cluster.world.run_for(1s);
  }
  ~OneAddress() override { machine.crash(sim::CrashKind::kProcess); }

  Channel* land_on(int node) {
    auto channel = sim::run_task(
        cluster.world, machine.loop(0),
        Channel::connect(machine.loop(0), {.host = "node" + std::to_string(node), .port = kAnyPort},
                         {.client_id = "application"}));
    EXPECT_TRUE(channel.has_value()) << channel.error().message;
    return channels.emplace_back(std::move(*channel)).get();
  }
  ErrorCode introduce(Channel* channel, const std::string& software, const std::string& version,
                      int meant = -1) {
    wire::ApiVersionsRequest request;
    request.client_software_name = software;
    request.client_software_version = version;
    request.node_id = base::BrokerId(meant);
    if (meant >= 0) request.cluster_id = cluster.broker(1).cluster_id();
    return ask<wire::ApiVersionsResponse>(channel, request).error_code;
  }

  template <class Response, class Request>
  static rt::Task<> call_into(Channel* channel, Request request, std::int16_t version,
                              Pending<Response> into) {
    into->emplace(co_await channel->call_at<Response>(std::move(request), version));
  }
  template <class Response, class Request>
  Pending<Response> send(Channel* channel, Request request,
                         std::int16_t version = Request::kStableVersion) {
    auto pending = std::make_shared<typename Pending<Response>::element_type>();
    calls.spawn(call_into<Response>(channel, std::move(request), version, pending));
    return pending;
  }
  // Nothing when the connection was closed instead.
  template <class Response>
  std::optional<Response> outcome(const Pending<Response>& pending) {
    EXPECT_TRUE(cluster.world.run_until([&] { return pending->has_value(); }, 1min));
    const auto result = pending->value_or(Response{});
    return result ? std::optional(*result) : std::nullopt;
  }
  template <class Response>
  Response response_to(const Pending<Response>& pending) {
    const auto response = outcome(pending);
    EXPECT_TRUE(response.has_value());
    return response.value_or(Response{});
  }
  template <class Response, class Request>
  Response ask(Channel* channel, Request request, std::int16_t version = Request::kStableVersion) {
    return response_to(send<Response>(channel, std::move(request), version));
  }

  Pending<wire::ProduceResponse> write(Channel* channel, const std::vector<int>& partitions,
                                       const BatchSpec& spec = {}) {
    std::vector<std::pair<std::int32_t, base::SharedBytes>> data;
    data.reserve(partitions.size());
    for (const int index : partitions) data.emplace_back(index, batch_of(spec));
    return send<wire::ProduceResponse>(channel, TestNode::produce_request("t", data),
                                       kTestedProduceVersion);
  }
  static auto result_of(const wire::ProduceResponse& response, std::size_t position = 0) {
    return response.responses.at(0).partition_responses.at(position);
  }
  ErrorCode error_of_write(Channel* channel, int partition, const BatchSpec& spec = {}) {
    return result_of(response_to(write(channel, {partition}, spec))).error_code;
  }
  static wire::FetchRequest from_start() {
    return TestNode::fetch_request("t", {{0, 0}, {1, 0}, {2, 0}});
  }
  wire::FetchResponse read(Channel* channel, wire::FetchRequest request) {
    return ask<wire::FetchResponse>(channel, std::move(request), kTestedFetchVersion);
  }

  ErrorCode error_of_read(Channel* channel, int partition, std::int64_t offset) {
    return part_of(read(channel, TestNode::fetch_request("t", {{partition, offset}})), partition)
        .error_code;
  }

  // Makes the coordinators' topic, and waits until they have loaded it.
  wire::FindCoordinatorResponse find(Channel* channel, std::int8_t type) {
    wire::FindCoordinatorRequest request;
    request.key_type = type;
    request.coordinator_keys = {"a"};
    ask<wire::FindCoordinatorResponse>(channel, request);
    cluster.world.run_for(3s);
    return ask<wire::FindCoordinatorResponse>(channel, request);
  }

  TestCluster cluster;
  sim::Node& machine;
  std::vector<std::unique_ptr<Channel>> channels;
  rt::Scope calls;
};

TEST(OneAddressTable, EveryApiHasARoutingThatTheGatewayKnows) {
  for (const Api& api : core_apis()) {
    EXPECT_TRUE(can_route(api.key, api.routing))
        << "api key " << static_cast<int>(api.key) << ": see docs/internals/extending.md";
    EXPECT_EQ(api.routing == Routing::kRefused, !api.on_broker);
  }
  EXPECT_FALSE(can_route(wire::ApiKey::kDescribeAcls, Routing::kUndecided));
  EXPECT_FALSE(can_route(wire::ApiKey::kDescribeAcls, Routing::kGroup));
}

TEST(OneAddressTable, TheInterBrokerListenerCannotBeRouted) {
  config::Properties properties = server_properties();
  properties.set("listener.name.plaintext.moldau.routing", "any");
  const config::LoadedConfig loaded = config::load(properties);
  ASSERT_FALSE(loaded.ok());
  EXPECT_TRUE(loaded.problems.front().message.contains("Add a listener for the load balancer"));
}

TEST_F(OneAddress, ResponsesNameOnlyTheOneAddress) {
  Channel* channel = land_on(2);
  wire::MetadataRequest all;
  all.topics.reset();
  const auto metadata = ask<wire::MetadataResponse>(channel, all);
  ASSERT_EQ(metadata.brokers.size(), 3U);
  for (const auto& node : metadata.brokers) {
    EXPECT_EQ(node.host + ":" + std::to_string(node.port), "kafka.example:443");
    EXPECT_EQ(node.rack, "rack" + std::to_string(node.node_id.value()));
  }
  EXPECT_EQ(metadata.topics.at(0).partitions.at(2).leader_id.value(), 3);
  EXPECT_EQ(find(channel, 0).coordinators.at(0).host, "kafka.example");
  wire::DescribeQuorumRequest quorum;
  quorum.topics.emplace_back().topic_name = base::TopicName("__cluster_metadata");
  quorum.topics[0].partitions.emplace_back();
  const auto described = ask<wire::DescribeQuorumResponse>(channel, quorum);
  EXPECT_EQ(described.nodes.size(), 3U);
  for (const auto& node : described.nodes) EXPECT_TRUE(node.listeners.empty());
}

TEST_F(OneAddress, SoftwareThatIsNotKnownToCopeSeesOneNode) {
  const auto nodes_for = [&](const std::string& software, const std::string& version) {
    Channel* channel = land_on(1);
    EXPECT_EQ(introduce(channel, software, version), ErrorCode::kNone);
    return ask<wire::DescribeClusterResponse>(channel, wire::DescribeClusterRequest{})
        .brokers.size();
  };
  EXPECT_EQ(nodes_for("apache-kafka-java", "unknown"), 3U);
  EXPECT_EQ(nodes_for("librdkafka", "2.10.0"), 3U);
  EXPECT_EQ(nodes_for("sarama", "v1.60.1"), 1U);
  EXPECT_EQ(nodes_for("librdkafka", "2.9.9"), 1U);
  EXPECT_EQ(nodes_for("kgo", "unknown"), 1U);
  EXPECT_EQ(nodes_for("confluent-kafka-python", "2.8.0-rdkafka-2.10.1"), 3U);
  EXPECT_EQ(nodes_for("confluent-kafka-python", "2.12.0-rdkafka-2.8.0"), 1U);
  Channel* channel = channels.back().get();
  wire::MetadataRequest all;
  all.topics.reset();
  const auto metadata = ask<wire::MetadataResponse>(channel, all);
  EXPECT_EQ(metadata.controller_id.value(), kOneVirtualNode);
  EXPECT_EQ(metadata.brokers.at(0).host, "kafka.example");
  for (const auto& partition : metadata.topics.at(0).partitions) {
    EXPECT_EQ(partition.leader_id.value(), kOneVirtualNode);
    EXPECT_EQ(partition.isr_nodes.size(), 3U);
    EXPECT_EQ(std::ranges::count(partition.isr_nodes, partition.leader_id), 1);
  }
  EXPECT_EQ(find(channel, 0).coordinators.at(0).node_id.value(), kOneVirtualNode);
}

class OneAddressWithThreeReplicas : public OneAddress {
 protected:
  explicit OneAddressWithThreeReplicas(const char* factor = "3")
      : OneAddress(TestCluster::Settings{{"default.replication.factor", factor}}) {}

  int replicas_created_by(const std::string& release, std::int16_t wanted) {
    Channel* channel = land_on(2);
    EXPECT_EQ(introduce(channel, "librdkafka", release), ErrorCode::kNone);
    wire::CreateTopicsRequest request;
    request.timeout_ms = 20s;
    request.topics.push_back({.name = base::TopicName(release + "-" + std::to_string(wanted)),
                              .num_partitions = 1,
                              .replication_factor = wanted});
    return ask<wire::CreateTopicsResponse>(channel, request).topics.at(0).replication_factor;
  }
};

TEST_F(OneAddressWithThreeReplicas, OnlyTheSingleViewTakesOneReplicaAsTheDefault) {
  EXPECT_EQ(replicas_created_by("2.8.2", 1), 3);
  EXPECT_EQ(replicas_created_by("2.8.2", 2), 2);
  EXPECT_EQ(replicas_created_by("2.11.1", 1), 1);
}

class OneAddressWithTooFewBrokers : public OneAddressWithThreeReplicas {
 protected:
  OneAddressWithTooFewBrokers() : OneAddressWithThreeReplicas("5") {}
};

TEST_F(OneAddressWithTooFewBrokers, TheSingleViewGetsOneReplica) {
  EXPECT_EQ(replicas_created_by("2.8.2", 1), 1);
}

// It does so on direct listeners too.
TEST_F(OneAddress, MetadataListsADeadBrokerAWhileLongerForLibrdkafka) {
  const auto nodes_for = [&](const std::string& software, const std::string& version) {
    Channel* channel = land_on(1);
    introduce(channel, software, version);
    return ask<wire::MetadataResponse>(channel, wire::MetadataRequest{}).brokers.size();
  };
  cluster.crash(3);
  ASSERT_TRUE(cluster.eventually(
      [&] { return cluster.broker(1).image()->broker(base::BrokerId(3))->fenced; }));
  cluster.world.run_for(100ms);
  // Each loop counts by itself.
  for (int i = 0; i < 8; ++i) {
    EXPECT_EQ(nodes_for("apache-kafka-java", "4.4.0"), 2U);
    EXPECT_EQ(nodes_for("librdkafka", "2.16.0"), 3U);
    EXPECT_EQ(nodes_for("confluent-kafka-python", "2.16.2-rdkafka-2.16.0"), 3U);
  }
  cluster.world.run_for(LatelyFenced::kListedFor);
  EXPECT_EQ(nodes_for("librdkafka", "2.16.0"), 2U);
}

TEST_F(OneAddress, AnotherNodeIsFineAndAnotherClusterIsNot) {
  Channel* channel = land_on(1);
  EXPECT_EQ(introduce(channel, "apache-kafka-java", "4.4.0", 3), ErrorCode::kNone);
  wire::ApiVersionsRequest request;
  request.client_software_name = request.client_software_version = "x";
  request.cluster_id = "another";
  request.node_id = base::BrokerId(1);
  EXPECT_EQ(ask<wire::ApiVersionsResponse>(channel, request).error_code,
            ErrorCode::kRebootstrapRequired);
}

TEST_F(OneAddress, PipelinedBatchesReachEachLeaderInOrder) {
  Channel* channel = land_on(2);
  std::vector<Pending<wire::ProduceResponse>> pending;
  pending.reserve(30);
  for (int i = 0; i < 30; ++i) {
    const std::size_t bytes = i % 4 == 0 ? 200'000 : 10;
    pending.push_back(
        write(channel, {2, 0, 7, 1}, {.value_bytes = bytes, .producer_id = 5, .sequence = i}));
  }
  for (std::size_t i = 0; i < pending.size(); ++i) {
    const auto response = response_to(pending[i]);
    ASSERT_EQ(response.responses.size(), 1U);
    EXPECT_EQ(result_of(response, 0).index.value(), 2);
    EXPECT_EQ(result_of(response, 2).error_code, ErrorCode::kUnknownTopicOrPartition);
    for (const std::size_t position : {0U, 1U, 3U}) {
      EXPECT_EQ(result_of(response, position).base_offset.value(), static_cast<std::int64_t>(i));
    }
  }
}

TEST_F(OneAddress, BatchesWithoutAcksArriveAlthoughTheClientLeavesAtOnce) {
  Channel* channel = land_on(1);
  for (int i = 0; i < 5; ++i) {
    auto request = TestNode::produce_request("t", {{1, batch_of({})}, {2, batch_of({})}}, 0);
    sim::run_task(cluster.world, machine.loop(0),
                  channel->send_only(std::move(request), kTestedProduceVersion))
        .value();
  }
  channel->close();
  cluster.world.run_for(1s);
  const auto response = read(land_on(1), from_start());
  EXPECT_EQ(offsets_of(response, 1).size(), 5U);
  EXPECT_EQ(offsets_of(response, 2).size(), 5U);
}

TEST_F(OneAddress, OneRecordEndsTheWaitOnAllLeaders) {
  Channel* writer = land_on(1);
  for (int partition = 0; partition < 3; ++partition) {
    wire::FetchRequest request = from_start();
    for (int i = 0; i < partition; ++i) {
      request.topics[0].partitions.at(static_cast<std::size_t>(i)).fetch_offset = base::Offset(1);
    }
    request.max_wait_ms = 20s;
    const auto poll = send<wire::FetchResponse>(land_on(1), request, kTestedFetchVersion);
    cluster.world.run_for(2s);
    ASSERT_FALSE(poll->has_value());
    const base::Instant written = cluster.world.now();
    ASSERT_EQ(error_of_write(writer, partition), ErrorCode::kNone);
    EXPECT_EQ(offsets_of(response_to(poll), partition).size(), 1U);
    EXPECT_LT(cluster.world.now() - written, base::Duration(1s));
  }
}

TEST_F(OneAddress, SmallFetchesPassWhileOthersHoldTheMemoryOfEntryAndLeader) {
  Channel* channel = land_on(1);
  EXPECT_EQ(error_of_write(channel, 1), ErrorCode::kNone);
  const auto for_each_budget = [&](void (AnswerBudget::*change)(std::size_t)) {
    for (const int node : {1, 2}) {
      for (const std::size_t loop : {0U, 1U}) {
        AnswerBudget& budget = cluster.broker(node).shard(loop).answer_budget();
        (budget.*change)(2 * budget.bytes_max());
      }
    }
  };
  for_each_budget(&AnswerBudget::add);
  for (int fetch = 0; fetch < 2; ++fetch) {
    EXPECT_FALSE(
        part_of(read(channel, TestNode::fetch_request("t", {{1, 0}})), 1).records->empty());
  }
  for_each_budget(&AnswerBudget::give_back);
}

TEST_F(OneAddress, TheEntryKeepsTheFetchSession) {
  Channel* channel = land_on(1);
  wire::FetchRequest request = from_start();
  request.session_epoch = kInitialSessionEpoch;
  const auto full = read(channel, request);
  ASSERT_NE(full.session_id, 0);
  EXPECT_EQ(full.responses.at(0).partitions.size(), 3U);
  ASSERT_EQ(error_of_write(channel, 2), ErrorCode::kNone);
  request.topics.clear();
  request.session_id = full.session_id;
  request.session_epoch = 1;
  const auto incremental = read(channel, request);
  ASSERT_EQ(incremental.responses.at(0).partitions.size(), 1U);
  EXPECT_EQ(offsets_of(incremental, 2).size(), 1U);
  request.session_epoch = 2;
  EXPECT_EQ(read(land_on(3), request).error_code, ErrorCode::kFetchSessionIdNotFound);
}

TEST_F(OneAddress, TheTrueLeadersErrorsOfRangeAndSequenceComeAtOnce) {
  for (int entry = 1; entry <= 3; ++entry) {
    Channel* channel = land_on(entry);
    const base::Instant began = machine.loop(0).now();
    EXPECT_EQ(error_of_read(channel, 0, 500), ErrorCode::kOffsetOutOfRange);
    ASSERT_EQ(error_of_write(channel, 0, {.producer_id = entry, .sequence = 0}), ErrorCode::kNone);
    EXPECT_EQ(error_of_write(channel, 0, {.producer_id = entry, .sequence = 9}),
              ErrorCode::kOutOfOrderSequenceNumber);
    EXPECT_LT(machine.loop(0).now() - began, 1s);
  }
}

// The entry is the old leader. It hears of the move late, or not at all.
class OneAddressWithADeposedLeader : public OneAddress,
                                     public ::testing::WithParamInterface<bool> {};

TEST_P(OneAddressWithADeposedLeader, NoConsumerIsResetAndNoProducerEnded) {
  const int controller =
      cluster.broker(1).raft().leader_and_epoch().leader.value_or(base::kNoBroker).value();
  const int deposed = (controller % 3) + 1;
  const int partition = deposed - 1;
  Channel* reader = land_on(deposed);
  Channel* writer = land_on(deposed);
  Channel* informed = land_on(controller);
  ASSERT_EQ(error_of_write(writer, partition, {.producer_id = 5, .sequence = 0}), ErrorCode::kNone);
  if (GetParam()) {
    cluster.isolate(deposed);
  } else {
    cluster.world.clog(cluster.machine(deposed), cluster.machine(controller), 700ms);
  }
  wire::AlterPartitionReassignmentsRequest move;
  move.timeout_ms = 20s;
  move.topics.emplace_back().name = base::TopicName("t");
  auto& moved = move.topics.back().partitions.emplace_back();
  moved.partition_index = base::PartitionIndex(partition);
  moved.replicas = {base::BrokerId(controller), base::BrokerId((deposed % 3) + 1)};
  ask<wire::AlterPartitionReassignmentsResponse>(informed, move);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.leads(controller, "t", partition); }));
  ASSERT_EQ(error_of_write(informed, partition, {.producer_id = 5, .sequence = 1}),
            ErrorCode::kNone);
  ASSERT_TRUE(cluster.leads(deposed, "t", partition));

  const auto written = write(writer, {partition}, {.producer_id = 5, .sequence = 2});
  if (GetParam()) {
    // It can confirm nothing, and hands both clients back to the balancer. Its request to the
    // controller may time out first.
    if (const auto read = outcome(send<wire::FetchResponse>(
            reader, TestNode::fetch_request("t", {{partition, 2}}), kTestedFetchVersion))) {
      EXPECT_EQ(read->responses.at(0).partitions.at(0).error_code, ErrorCode::kNotLeaderOrFollower);
    }
    if (const auto response = outcome(written)) {
      EXPECT_EQ(result_of(*response).error_code, ErrorCode::kNotLeaderOrFollower);
    }
    EXPECT_TRUE(cluster.eventually([&] { return reader->closed() && writer->closed(); }, 5s));
    return;
  }
  EXPECT_EQ(error_of_read(reader, partition, 2), ErrorCode::kNotLeaderOrFollower);
  EXPECT_EQ(result_of(response_to(written)).error_code, ErrorCode::kNotLeaderOrFollower);
}

INSTANTIATE_TEST_SUITE_P(CutOff, OneAddressWithADeposedLeader, ::testing::Bool());

TEST_F(OneAddress, ALinkEndsWhenItsBrokerIsFenced) {
  const int entry =
      cluster.broker(1).raft().leader_and_epoch().leader.value_or(base::kNoBroker).value();
  const int lost = (entry % 3) + 1;
  ASSERT_EQ(error_of_write(land_on(entry), lost - 1, {}), ErrorCode::kNone);
  cluster.isolate(lost);
  const std::string ended = "no link to broker " + std::to_string(lost) + ": the broker was fenced";
  EXPECT_TRUE(cluster.eventually([&] { return cluster.log.contains(ended); }, 10s));
}

// Its own controller takes its heartbeats until that resigns, and the others have chosen by then.
TEST_F(OneAddress, AControllerThatIsCutOffTrustsItselfNoLongerThanTheOthersDo) {
  const int deposed =
      cluster.broker(1).raft().leader_and_epoch().leader.value_or(base::kNoBroker).value();
  const int partition = deposed - 1;
  const int next = (deposed % 3) + 1;
  Channel* writer = land_on(deposed);
  Channel* informed = land_on(next);
  ASSERT_EQ(error_of_write(writer, partition, {.producer_id = 5, .sequence = 0}), ErrorCode::kNone);
  cluster.isolate(deposed);
  ASSERT_TRUE(cluster.world.run_until([&] { return cluster.leads(next, "t", partition); }, 1min));
  EXPECT_FALSE(
      cluster.broker(deposed).session_lease().holds(cluster.broker(deposed).loop0().now()));
  ASSERT_EQ(error_of_write(informed, partition, {.producer_id = 5, .sequence = 1}),
            ErrorCode::kNone);
  const auto written = outcome(write(writer, {partition}, {.producer_id = 5, .sequence = 2}));
  EXPECT_TRUE(!written || result_of(*written).error_code == ErrorCode::kNotLeaderOrFollower);
}

TEST_F(OneAddress, AMergedFetchHasOneBatchBeyondItsLimitAtMost) {
  Channel* channel = land_on(1);
  response_to(write(channel, {0, 1, 2}, {.value_bytes = 5'000}));
  wire::FetchRequest request = from_start();
  request.max_bytes = 1'000;
  const auto response = read(channel, request);
  EXPECT_GT(bytes_of(response, 0), 5'000U);
  EXPECT_EQ(bytes_of(response, 1) + bytes_of(response, 2), 0U);
}

TEST_F(OneAddress, OffsetsOfAllLeadersComeUnderOneTopic) {
  Channel* channel = land_on(3);
  response_to(write(channel, {0, 1, 2}, {.records = 4}));
  wire::ListOffsetsRequest request;
  request.replica_id = base::kNoBroker;
  request.topics.emplace_back().name = base::TopicName("t");
  for (int i = 0; i < 3; ++i) {
    auto& partition = request.topics[0].partitions.emplace_back();
    partition.partition_index = base::PartitionIndex(i);
    partition.timestamp = base::Timestamp(-1);
  }
  const auto response = ask<wire::ListOffsetsResponse>(channel, request);
  ASSERT_EQ(response.topics.size(), 1U);
  ASSERT_EQ(response.topics[0].partitions.size(), 3U);
  for (const auto& partition : response.topics[0].partitions)
    EXPECT_EQ(partition.offset.value(), 4);
}

TEST_F(OneAddress, GroupsOfAllCoordinatorsAreServedAndListed) {
  Channel* channel = land_on(1);
  find(channel, 0);
  wire::DescribeGroupsRequest describe;
  for (const char* name : {"a", "b", "c"}) {
    wire::JoinGroupRequest join;
    join.group_id = describe.groups.emplace_back(name);
    join.session_timeout_ms = join.rebalance_timeout_ms = 30s;
    join.protocol_type = "consumer";
    join.protocols.emplace_back().name = "range";
    EXPECT_EQ(ask<wire::JoinGroupResponse>(channel, join, 3).error_code, ErrorCode::kNone) << name;
  }
  const auto described = ask<wire::DescribeGroupsResponse>(channel, describe);
  ASSERT_EQ(described.groups.size(), 3U);
  for (const auto& group : described.groups) {
    EXPECT_EQ(group.members.at(0).client_host, "/" + machine.address());
  }
  EXPECT_EQ(ask<wire::ListGroupsResponse>(channel, wire::ListGroupsRequest{}).groups.size(), 3U);
  introduce(channel, "apache-kafka-java", "4.4.0", 2);
  EXPECT_EQ(ask<wire::ListGroupsResponse>(channel, wire::ListGroupsRequest{}).groups,
            cluster.ask<wire::ListGroupsResponse>(2, wire::ListGroupsRequest{}).groups);
}

TEST_F(OneAddress, TransactionsOfAllCoordinatorsEndThroughAnyNode) {
  find(land_on(1), 1);
  wire::DescribeTransactionsRequest describe;
  for (const char* name : {"a", "b", "c"}) {
    const base::TransactionalId id(name);
    describe.transactional_ids.push_back(id);
    wire::InitProducerIdRequest init;
    init.transactional_id = id;
    init.transaction_timeout_ms = 60s;
    const auto producer = ask<wire::InitProducerIdResponse>(land_on(1), init);
    ASSERT_EQ(producer.error_code, ErrorCode::kNone);
    wire::AddPartitionsToTxnRequest add;
    add.v3_and_below_transactional_id = id;
    add.v3_and_below_producer_id = producer.producer_id;
    add.v3_and_below_producer_epoch = producer.producer_epoch;
    add.v3_and_below_topics.emplace_back().name = base::TopicName("t");
    add.v3_and_below_topics[0].partitions.emplace_back(0);
    ask<wire::AddPartitionsToTxnResponse>(land_on(2), add, 3);
    wire::EndTxnRequest end;
    end.transactional_id = id;
    end.producer_id = producer.producer_id;
    end.producer_epoch = producer.producer_epoch;
    end.committed = true;
    EXPECT_EQ(ask<wire::EndTxnResponse>(land_on(3), end, 3).error_code, ErrorCode::kNone);
  }
  cluster.world.run_for(1s);
  Channel* channel = land_on(2);
  const auto states = ask<wire::DescribeTransactionsResponse>(channel, describe).transaction_states;
  ASSERT_EQ(states.size(), 3U);
  for (const auto& state : states) EXPECT_EQ(state.transaction_state, "CompleteCommit");
  const auto listed = ask<wire::ListTransactionsResponse>(channel, wire::ListTransactionsRequest{});
  EXPECT_EQ(listed.transaction_states.size(), 3U);
}

TEST_F(OneAddress, SettingsComeFromTheNodeThatIsNamed) {
  wire::DescribeConfigsRequest request;
  for (const char* name : {"3", "1", "1000000000"}) {
    auto& resource = request.resources.emplace_back();
    resource.resource_type = 4;
    resource.resource_name = name;
    resource.configuration_keys = {"node.id"};
  }
  std::map<std::string, std::string> ids;
  for (const auto& result : ask<wire::DescribeConfigsResponse>(land_on(2), request).results) {
    ids[result.resource_name] = result.configs.at(0).value.value_or("");
  }
  EXPECT_EQ(ids, (decltype(ids){{"1", "1"}, {"3", "3"}, {"1000000000", "2"}}));
}

TEST_F(OneAddress, DirectoriesCarryTheirNodeUnlessTheClientMeantOne) {
  Channel* channel = land_on(2);
  const auto directories = [&] {
    std::string all;
    const auto response =
        ask<wire::DescribeLogDirsResponse>(channel, wire::DescribeLogDirsRequest{});
    for (const auto& result : response.results) all += result.log_dir + " ";
    return all;
  };
  const auto move_to = [&](const std::string& path) {
    wire::AlterReplicaLogDirsRequest request;
    request.dirs.emplace_back().path = path;
    request.dirs[0].topics.emplace_back().name = base::TopicName("t");
    request.dirs[0].topics[0].partitions.emplace_back(0);
    const auto response = ask<wire::AlterReplicaLogDirsResponse>(channel, request);
    return response.results.at(0).partitions.at(0).error_code;
  };
  EXPECT_EQ(directories(), "node-1:/data node-2:/data node-3:/data ");
  EXPECT_EQ(move_to("node-3:/data"), ErrorCode::kNone);
  EXPECT_EQ(move_to("/data"), ErrorCode::kLogDirNotFound);
  introduce(channel, "apache-kafka-java", "4.4.0", 3);
  EXPECT_EQ(directories(), "/data ");
  EXPECT_EQ(move_to("/data"), ErrorCode::kNone);
}

TEST_F(OneAddress, FollowersAreRefused) {
  wire::FetchRequest request = from_start();
  request.replica_id = base::BrokerId(2);
  EXPECT_FALSE(outcome(send<wire::FetchResponse>(land_on(1), request, kTestedFetchVersion)));
  EXPECT_TRUE(cluster.log.contains("only nodes send Fetch"));
}

TEST_F(OneAddress, AWriteOfUnknownFateClosesTheConnection) {
  Channel* channel = land_on(1);
  ASSERT_EQ(error_of_write(channel, 1), ErrorCode::kNone);
  cluster.world.clog(cluster.machine(1), cluster.machine(2), 200ms);
  const auto pending = write(channel, {1});
  cluster.world.run_for(100ms);
  cluster.world.reset_connections(cluster.machine(1), cluster.machine(2));
  EXPECT_FALSE(outcome(pending));
  EXPECT_TRUE(cluster.log.contains("its Produce request has no response of broker 2"));
}

// The first write gives up before it reads the response of node 3, which the second waits behind.
TEST_F(OneAddress, NoRequestWaitsBehindOneThatGaveUp) {
  Channel* channel = land_on(1);
  ASSERT_EQ(result_of(response_to(write(channel, {1, 2}))).error_code, ErrorCode::kNone);
  cluster.world.clog(cluster.machine(1), cluster.machine(2), 200ms);
  const auto first = write(channel, {1, 2});
  const auto second = write(channel, {2});
  cluster.world.run_for(100ms);
  cluster.world.reset_connections(cluster.machine(1), cluster.machine(2));
  EXPECT_FALSE(outcome(first));
  EXPECT_FALSE(outcome(second));
  cluster.stop(1);  // It ends only when every request has.
}

TEST_F(OneAddress, AWriteThatWasNotSentIsRefusedAlone) {
  Channel* channel = land_on(1);
  // Keeps the quorum from fencing node 2 before the write arrives.
  cluster.world.clog(cluster.machine(1), cluster.machine(3), 200ms);
  cluster.crash(2);
  cluster.world.run_for(5ms);  // Node 1 sees its links to node 2 close.
  const auto refused = response_to(write(channel, {1, 0}, {.producer_id = 5, .sequence = 0}));
  EXPECT_EQ(result_of(refused, 0).error_code, ErrorCode::kNotLeaderOrFollower);
  EXPECT_EQ(result_of(refused, 1).error_code, ErrorCode::kNone);
  for (const auto& node : refused.node_endpoints) EXPECT_EQ(node.host, "kafka.example");
}

TEST_F(OneAddress, AStoppingNodeRespondsToWhatItHasTaken) {
  Channel* channel = land_on(1);
  wire::FetchRequest request = TestNode::fetch_request("t", {{1, 0}});
  request.max_wait_ms = 25s;
  const auto poll = send<wire::FetchResponse>(land_on(1), request, kTestedFetchVersion);
  ASSERT_EQ(error_of_write(channel, 2), ErrorCode::kNone);
  cluster.world.clog(cluster.machine(1), cluster.machine(3), 300ms);
  const auto pending = write(channel, {2});
  cluster.world.run_for(50ms);
  cluster.stop(1);
  EXPECT_EQ(result_of(response_to(pending)).base_offset.value(), 1);
  EXPECT_EQ(part_of(response_to(poll), 1).error_code, ErrorCode::kNone);
}

TEST_F(OneAddress, ANodeThatIsCutOffIsNotReadyAndHandsItsClientsBack) {
  Channel* channel = land_on(1);
  Channel* other = land_on(2);
  EXPECT_EQ(cluster.broker(1).unready(), "");
  cluster.isolate(1);
  cluster.world.run_for(15s);
  EXPECT_EQ(cluster.broker(1).unready(), "cut off from the metadata quorum");
  EXPECT_FALSE(outcome(write(channel, {0})));
  EXPECT_EQ(cluster.broker(2).unready(), "");
  EXPECT_EQ(error_of_write(other, 0), ErrorCode::kNone);
  cluster.isolate(1, false);
  EXPECT_TRUE(cluster.eventually([&] { return cluster.broker(1).unready().empty(); }));
}

TEST_F(OneAddress, EachLeaderChargesTheQuotaOnce) {
  wire::AlterClientQuotasRequest quota;
  auto& entry = quota.entries.emplace_back();
  entry.entity.emplace_back().entity_type = "client-id";
  entry.entity[0].entity_name = "application";
  entry.ops.emplace_back().key = "producer_byte_rate";
  entry.ops[0].value = 10'000;
  ask<wire::AlterClientQuotasResponse>(land_on(1), quota);
  cluster.world.run_for(1s);
  // Ten windows of a second allow 100 kB at once, on each broker.
  Channel* channel = land_on(1);
  const BatchSpec batch{.value_bytes = 70'000};
  EXPECT_EQ(response_to(write(channel, {0, 1, 2}, batch)).throttle_time_ms.count(), 0);
  EXPECT_GT(response_to(write(land_on(2), {2}, batch)).throttle_time_ms.count(), 1'000);
}

class OneAddressWithRacks : public OneAddress {
 protected:
  OneAddressWithRacks()
      : OneAddress({{"replica.selector.class",
                     "org.apache.kafka.common.replica.RackAwareReplicaSelector"}}) {}
};

TEST_F(OneAddressWithRacks, NoConsumerIsSentToAFollower) {
  Channel* channel = land_on(1);
  ASSERT_EQ(error_of_write(channel, 1), ErrorCode::kNone);
  wire::FetchRequest request = TestNode::fetch_request("t", {{1, 0}});
  request.rack_id = "rack3";
  const auto response = read(channel, request);
  EXPECT_EQ(part_of(response, 1).preferred_read_replica, base::kNoBroker);
  EXPECT_EQ(offsets_of(response, 1).size(), 1U);
}

// Regression: the entry's own replica, which was behind, made a consumer read its records again.
TEST_F(OneAddressWithRacks, OnlyTheLeaderTellsAConsumerThatItsRecordsAreTruncated) {
  Channel* channel = land_on(1);
  ASSERT_EQ(error_of_write(channel, 1), ErrorCode::kNone);
  wire::FetchRequest ahead = TestNode::fetch_request("t", {{1, 500}});
  ahead.topics[0].partitions[0].last_fetched_epoch = base::LeaderEpoch(0);
  const auto of_leader = part_of(read(channel, ahead), 1);
  EXPECT_EQ(of_leader.error_code, ErrorCode::kNone);
  EXPECT_EQ(of_leader.diverging_epoch.end_offset, base::Offset(1));

  // Keeps the quorum from fencing the leader before the fetch arrives.
  cluster.world.clog(cluster.machine(1), cluster.machine(3), 200ms);
  cluster.crash(2);
  const auto of_entry = part_of(read(channel, ahead), 1);
  EXPECT_EQ(of_entry.error_code, ErrorCode::kNotLeaderOrFollower);
  EXPECT_EQ(of_entry.diverging_epoch.end_offset, base::kNoOffset);
  EXPECT_TRUE(cluster.world.marks().contains("range error of a deposed leader held back"));
}

}  // namespace
}  // namespace moldau::broker::testing
