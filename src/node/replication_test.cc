// Replication between three whole nodes: what an acknowledgement means, and how replicas become
// equal again.
#include "apis/records/follower_fetch.h"
#include "node/cluster_test.h"
#include "replication/aligned_records.h"
#include "replication/replica_fetcher.h"
#include "wire/alter_partition_reassignments_request.h"
#include "wire/alter_partition_reassignments_response.h"
#include "wire/delete_records_request.h"
#include "wire/delete_records_response.h"
#include "wire/delete_topics_request.h"
#include "wire/delete_topics_response.h"

namespace moldau::broker::testing {
namespace replication {

using wire::ErrorCode;
using Ids = TestCluster::Ids;

void expect_equal_replicas(TestCluster& cluster, int leader) {
  ASSERT_TRUE(cluster.eventually([&] { return cluster.isr(leader, "t") == Ids{1, 2, 3}; }));
  const std::string bytes = cluster.bytes(leader, "t");
  EXPECT_FALSE(bytes.empty());
  for (const int id : {1, 2, 3}) EXPECT_TRUE(cluster.bytes(id, "t") == bytes) << "node " << id;
}

void fill(TestCluster& cluster, int leader, int batches, const BatchSpec& batch = {}) {
  for (int i = 0; i < batches; ++i)
    ASSERT_EQ(cluster.produce(leader, "t", batch), ErrorCode::kNone);
}

ErrorCode delete_below(TestCluster& cluster, int leader, std::int64_t offset) {
  wire::DeleteRecordsRequest request;
  request.timeout_ms = 20s;
  request.topics.emplace_back().name = base::TopicName("t");
  request.topics.back().partitions.emplace_back().offset = base::Offset(offset);
  const auto response = cluster.ask<wire::DeleteRecordsResponse>(leader, request);
  return response.topics.at(0).partitions.at(0).error_code;
}

void set_config(TestCluster& cluster, std::int8_t type, const std::string& name,
                const std::string& key, const std::string& value) {
  wire::IncrementalAlterConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = type;
  resource.resource_name = name;
  resource.configs.emplace_back().name = key;
  resource.configs.back().value = value;
  const auto response = cluster.ask<wire::IncrementalAlterConfigsResponse>(1, request);
  ASSERT_EQ(response.responses.at(0).error_code, ErrorCode::kNone);
}

TEST(Replication, AnAcknowledgedRecordIsDurableOnEveryInSyncReplica) {
  TestCluster cluster;
  cluster.create("t", {1, 2, 3});
  cluster.machine(3).disk_faults().slowness = 20;
  for (int i = 1; i <= 10; ++i) {
    ASSERT_EQ(cluster.produce(1, "t"), ErrorCode::kNone);
    for (const int id : {1, 2, 3}) EXPECT_EQ(cluster.durable_end(id, "t"), i) << "node " << id;
  }
  expect_equal_replicas(cluster, 1);
  EXPECT_EQ(cluster.produce(2, "t"), ErrorCode::kNotLeaderOrFollower);
  EXPECT_EQ(part_of(cluster.fetch(2, "t", 0), 0).error_code, ErrorCode::kNotLeaderOrFollower);
}

TEST(Replication, ANewPartitionDoesNotWaitForTheLongPollOfOthers) {
  TestCluster cluster({{"replica.fetch.wait.max.ms", "20000"}});
  cluster.create("earlier", {1, 2, 3}, {}, 2);
  cluster.world.run_for(1s);
  cluster.create("t", {1, 2, 3});
  EXPECT_EQ(cluster.produce(1, "t", {}, -1, 5s), ErrorCode::kNone);
}

TEST(Replication, AFormerLeaderDropsWhatOnlyItHad) {
  TestCluster cluster;
  cluster.create("t", {1, 2, 3});
  fill(cluster, 1, 3);
  cluster.isolate(1);
  for (int i = 0; i < 5; ++i) ASSERT_EQ(cluster.produce(1, "t", {}, 1), ErrorCode::kNone);
  EXPECT_EQ(cluster.produce(1, "t", {}, -1, 1s), ErrorCode::kRequestTimedOut);
  EXPECT_EQ(offsets_of(cluster.fetch(1, "t", 0), 0).size(), 3U) << "only what is committed";
  ASSERT_TRUE(cluster.eventually([&] { return cluster.isr(2, "t") == Ids{2, 3}; }));
  fill(cluster, 2, 2, {.value_bytes = 77});
  cluster.isolate(1, false);
  expect_equal_replicas(cluster, 2);
  EXPECT_EQ(cluster.durable_end(1, "t"), 5);
}

TEST(Replication, BelowMinIsrAcksAllIsRefusedUntilAFollowerIsBack) {
  TestCluster cluster;
  cluster.create("t", {1, 2});
  fill(cluster, 1, 1);
  cluster.crash(2, sim::CrashKind::kPower);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.isr(1, "t") == Ids{1}; }));
  EXPECT_EQ(cluster.produce(1, "t"), ErrorCode::kNotEnoughReplicas);
  cluster.restart(2);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.isr(1, "t") == Ids{1, 2}; }));
  EXPECT_EQ(cluster.produce(1, "t"), ErrorCode::kNone);
}

// KAFKA-14616
TEST(Replication, ATopicThatWasRecreatedWhileAReplicaWasAwayHasNoOldRecords) {
  TestCluster cluster;
  cluster.create("t", {1, 2, 3});
  fill(cluster, 1, 3);
  cluster.stop(3);
  wire::DeleteTopicsRequest request;
  request.timeout_ms = 20s;
  request.topics.emplace_back().name = base::TopicName("t");
  ASSERT_EQ(cluster.ask<wire::DeleteTopicsResponse>(1, request).responses.at(0).error_code,
            ErrorCode::kNone);
  cluster.create("t", {1, 2, 3});
  fill(cluster, 1, 5, {.value_bytes = 77});
  cluster.restart(3);
  expect_equal_replicas(cluster, 1);
}

TEST(Replication, TheNextLeaderRecognisesAProducersRetry) {
  TestCluster cluster;
  cluster.create("t", {1, 2, 3});
  const BatchSpec batch{.records = 4, .producer_id = 7, .sequence = 0};
  fill(cluster, 1, 1, batch);
  cluster.crash(1);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.isr(2, "t") == Ids{2, 3}; }));
  fill(cluster, 2, 1, batch);
  EXPECT_EQ(cluster.durable_end(2, "t"), 4);
}

TEST(Replication, DeleteRecordsWaitsForFollowersAndOneThatWasAwayStartsAnew) {
  TestCluster cluster;
  cluster.create("t", {1, 2, 3});
  fill(cluster, 1, 1, {.records = 10});
  cluster.stop(3);
  fill(cluster, 1, 3, {.records = 10});
  // Inside a batch, which the follower then gets whole.
  ASSERT_EQ(delete_below(cluster, 1, 25), ErrorCode::kNone);
  EXPECT_EQ(cluster.partition(2, "t")->log()->log_start_offset(), base::Offset(25));
  cluster.restart(3);
  expect_equal_replicas(cluster, 1);
  EXPECT_TRUE(cluster.eventually(
      [&] { return cluster.partition(3, "t")->log()->log_start_offset() == base::Offset(25); }));
}

TEST(Replication, AConsumerIsSentToTheReplicaInItsRack) {
  TestCluster cluster(TestCluster::Settings{
      {"replica.selector.class", "org.apache.kafka.common.replica.RackAwareReplicaSelector"}});
  cluster.create("t", {1, 2, 3});
  fill(cluster, 1, 2);
  const wire::FetchResponse redirected = cluster.fetch(1, "t", 0, "rack3");
  EXPECT_EQ(part_of(redirected, 0).preferred_read_replica, base::BrokerId(3));
  EXPECT_EQ(bytes_of(redirected, 0), 0U);
  cluster.world.run_for(100ms);
  EXPECT_EQ(offsets_of(cluster.fetch(3, "t", 0, "rack3"), 0).size(), 2U);
  for (const char* rack : {"rack1", "elsewhere", ""}) {
    EXPECT_EQ(offsets_of(cluster.fetch(1, "t", 0, rack), 0).size(), 2U) << rack;
  }
}

TEST(Replication, AThrottleSlowsOnlyAReplicaThatIsOutOfSync) {
  for (const std::string side : {"leader", "follower"}) {
    TestCluster cluster(TestCluster::Settings{{"replica.fetch.max.bytes", "20000"}});
    cluster.create("t", {1, 2, 3}, {{side + ".replication.throttled.replicas", "*"}});
    set_config(cluster, 4, "", side + ".replication.throttled.rate", "10000");
    cluster.stop(3);
    const base::Instant began = cluster.world.now();
    fill(cluster, 1, 40, {.value_bytes = 10'000});
    EXPECT_LT(cluster.world.now() - began, 10s) << side;
    cluster.restart(3);
    ASSERT_TRUE(cluster.eventually([&] { return cluster.durable_end(3, "t") > 0; }));
    cluster.world.run_for(10s);
    EXPECT_GE(cluster.durable_end(3, "t"), 8) << side;
    EXPECT_LE(cluster.durable_end(3, "t"), 15) << side;
    set_config(cluster, 4, "", side + ".replication.throttled.rate", "100000000");
    EXPECT_TRUE(cluster.eventually([&] { return cluster.durable_end(3, "t") == 40; }, 5s)) << side;
  }
}

TEST(Replication, AnIdlePartitionCostsAFetchNothing) {
  TestCluster cluster;
  cluster.create("idle", {1, 2, 3}, {}, 50);
  cluster.create("t", {1, 2, 3});
  cluster.world.run_for(2s);
  wire::FetchRequest request = TestNode::fetch_request("t", {{0, 0}});
  auto& idle = request.topics.emplace_back();
  idle.topic = base::TopicName("idle");
  for (int i = 0; i < 50; ++i) idle.partitions.emplace_back().partition = base::PartitionIndex(i);
  request.replica_id = base::BrokerId(3);
  request.session_epoch = kInitialSessionEpoch;
  cluster.isolate(3);  // The test fetches in its name.
  const auto ask = [&] {
    request.max_wait_ms = 10ms;
    RequestContext context{.listener = cluster.broker(1).listener("PLAINTEXT"),
                           .api_version = kTestedFetchVersion};
    base::Duration waited(0);
    const wire::FetchResponse response = sim::run_task(
        cluster.world, cluster.machine(1).loop(0),
        handle_follower_fetch(&cluster.broker(1).shard(0), &context, request, &waited));
    EXPECT_EQ(response.error_code, ErrorCode::kNone);
    request.session_id = response.session_id;
    ++request.session_epoch;
    request.topics.clear();
    std::size_t partitions = 0;
    for (const auto& topic : response.responses) partitions += topic.partitions.size();
    return partitions;
  };
  EXPECT_EQ(ask(), 51U);
  EXPECT_EQ(ask(), 0U);
  ASSERT_EQ(cluster.produce(1, "t", {}, 1), ErrorCode::kNone);
  EXPECT_EQ(ask(), 1U);
}

TEST(Replication, LeaderAndFollowerLookOnlyAtPartitionsThatHaveChanged) {
  constexpr std::uint64_t kRecords = 20;
  TestCluster cluster;
  cluster.create("t", {1, 2}, {}, 100);
  cluster.world.run_for(5s);
  const auto looks = [&] {
    std::pair<std::uint64_t, std::uint64_t> sums;
    for (const std::size_t loop : {0U, 1U}) {
      sums.first += cluster.broker(1).shard(loop).replicas().follower_reads().looks();
      ReplicaFetchers& fetchers = cluster.broker(2).shard(loop).replicas().fetchers();
      sums.second += fetchers.of_leader(base::BrokerId(1)).looks();
    }
    return sums;
  };
  const auto before = looks();
  cluster.world.run_for(3s);
  EXPECT_EQ(looks(), before);
  fill(cluster, 1, kRecords);
  for (const auto count : {looks().first - before.first, looks().second - before.second}) {
    EXPECT_GE(count, kRecords);
    EXPECT_LE(count, 3 * kRecords);
  }
}

TEST(Replication, LargeBatchesLieInAFollowersMemoryAsInItsFile) {
  TestCluster cluster;
  cluster.create("t", {1, 2, 3});
  fill(cluster, 1, 1, {.value_bytes = 100'000});
  const storage::Log& log = *cluster.partition(2, "t")->log();
  std::set<std::uint64_t> shifts;
  for (const std::size_t bytes : {100'001U, 123'456U, 200'000U}) {
    const base::Offset from = log.end_offset();
    const std::uint64_t position = log.end_position();
    fill(cluster, 1, 1, {.value_bytes = bytes});
    const auto read = log.read_cached({.from = from, .upto = log.end_offset()}).value().value();
    const base::SharedBytes& body = read.batches.parts().back();
    const auto in_frame = body.data() - static_cast<const std::byte*>(body.block());
    shifts.insert((static_cast<std::uint64_t>(in_frame) - position) % kPlacedBlockBytes);
    EXPECT_GT(body.pinned(), read.batches.size()) << "it is still in its frame";
  }
  EXPECT_EQ(shifts.size(), 1U);
  expect_equal_replicas(cluster, 1);
}

TEST(Replication, ALeaderWithAFullDiskHandsOverAndCatchesUpLater) {
  TestCluster cluster(TestCluster::Settings{{"moldau.disk.reserve.bytes", "4194304"}});
  cluster.create("t", {1, 2, 3});
  fill(cluster, 1, 1);
  sim::Node& full = cluster.machine(1);
  const auto space = sim::run_task(cluster.world, full.loop(0), full.disk().space("/data")).value();
  full.disk_options().capacity_bytes =
      space.total_bytes - space.free_bytes + (std::uint64_t{5} << 20);
  cluster.world.run_for(6s);
  const BatchSpec large{.value_bytes = 200'000};
  for (int i = 0; i < 100 && cluster.produce(1, "t", large) == ErrorCode::kNone;) ++i;
  ASSERT_TRUE(cluster.eventually([&] { return cluster.leads(2, "t"); }, 5s));
  const base::Instant began = cluster.world.now();
  fill(cluster, 2, 3, large);
  EXPECT_LT(cluster.world.now() - began, 5s) << "the full replica does not hold up producers";
  full.disk_options().capacity_bytes.reset();
  expect_equal_replicas(cluster, 2);
}

void reassign(TestCluster& cluster, const Ids& replicas) {
  wire::AlterPartitionReassignmentsRequest request;
  request.timeout_ms = 20s;
  request.topics.emplace_back().name = base::TopicName("t");
  auto& wanted = request.topics.back().partitions.emplace_back().replicas.emplace();
  for (const int id : replicas) wanted.emplace_back(id);
  const auto response = cluster.ask<wire::AlterPartitionReassignmentsResponse>(1, request);
  ASSERT_EQ(response.responses.at(0).partitions.at(0).error_code, ErrorCode::kNone);
}

TEST(Replication, AReplicaThatIsRemovedAndAddedAtOnceKeepsItsNewFiles) {
  TestCluster cluster;
  cluster.create("t", {1});
  fill(cluster, 1, 5);
  reassign(cluster, {1, 2, 3});
  expect_equal_replicas(cluster, 1);
  cluster.machine(3).disk_faults().odd_path = "t-0";
  cluster.machine(3).disk_faults().odd_sync_lag = 500ms;
  ASSERT_EQ(cluster.produce(1, "t", {.value_bytes = 500'000}, 1), ErrorCode::kNone);
  reassign(cluster, {1, 2});
  reassign(cluster, {1, 2, 3});
  cluster.world.run_for(10s);
  expect_equal_replicas(cluster, 1);
  cluster.crash(3, sim::CrashKind::kPower);
  cluster.restart(3);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.serves(3); }));
  expect_equal_replicas(cluster, 1);
  EXPECT_EQ(cluster.world.marks().count("replica withdrew"), 0U);
}

TEST(Replication, GoesOnWhileClientsHoldAllMemoryForResponses) {
  TestCluster cluster;
  cluster.create("t", {1, 2, 3});
  fill(cluster, 1, 1);
  Broker& leader = cluster.broker(1);
  const std::size_t all = leader.shard(0).answer_budget().bytes_max() + 1;
  for (const std::size_t loop : {0U, 1U}) leader.shard(loop).answer_budget().add(all);
  for (int i = 0; i < 3; ++i) {
    wire::Writer out;
    encode(TestNode::produce_request("t", {{0, batch_of({})}}), kTestedProduceVersion, out);
    Request request{.context = {.listener = leader.listener("PLAINTEXT"),
                                .api_key = wire::ApiKey::kProduce,
                                .api_version = kTestedProduceVersion},
                    .frame = out.finish().value().flatten()};
    const Answer answer = sim::run_task(cluster.world, cluster.machine(1).loop(0),
                                        serve_produce(leader.shard(0), std::move(request)));
    EXPECT_TRUE(answer.errors.empty());
  }
  EXPECT_EQ(cluster.durable_end(3, "t"), 4);
}

void spoil(TestCluster& cluster, int id) {
  cluster.stop(id);
  ASSERT_TRUE(
      cluster.machine(id).damage("/data/t-0/00000000000000000000.log", sim::Damage::kFlippedBit));
  cluster.restart(id);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.serves(id); }));
}

// Offsets as a consumer gets them that follows the leader.
std::vector<std::int64_t> consume(TestCluster& cluster, std::int64_t end) {
  std::vector<std::int64_t> offsets;
  std::int64_t next = 0;
  for (int attempt = 0; attempt < 300 && next < end; ++attempt) {
    const int id = 1 + attempt % TestCluster::kNodes;
    cluster.world.run_for(20ms);
    if (!cluster.leads(id, "t")) continue;
    const auto records = part_of(cluster.fetch(id, "t", next), 0).records;
    record::BatchIterator batches(records.value_or(base::ByteChain()).flatten());
    for (auto batch = batches.next().value_or(std::nullopt); batch;
         batch = batches.next().value_or(std::nullopt)) {
      if (!batch->header().attributes.control())
        offsets.push_back(batch->header().base_offset.value());
      next = batch->header().next_offset().value();
    }
  }
  return offsets;
}

TEST(Replication, ADamagedLeaderHandsOverBeforeAConsumerSkipsRecords) {
  TestCluster cluster;
  cluster.create("t", {1, 2, 3});
  fill(cluster, 1, 20, {.value_bytes = 5'000});
  const std::string whole = cluster.bytes(1, "t");
  spoil(cluster, 1);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.isr(2, "t") == Ids{1, 2, 3}; }));
  cluster.stop(2);
  cluster.restart(2);
  EXPECT_EQ(consume(cluster, 20).size(), 20U);
  ASSERT_TRUE(cluster.eventually(
      [&] { return cluster.isr(2, "t").size() == 3 || cluster.isr(3, "t").size() == 3; }));
  EXPECT_TRUE(cluster.bytes(1, "t") == whole);
}

TEST(Replication, TheLastInSyncReplicaKeepsWhatItHas) {
  TestCluster cluster(TestCluster::Settings{{"min.insync.replicas", "1"}});
  cluster.create("t", {1, 2});
  cluster.stop(2);
  fill(cluster, 1, 20, {.value_bytes = 5'000});
  spoil(cluster, 1);
  cluster.restart(2);
  EXPECT_EQ(consume(cluster, 20).size(), 19U);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.isr(1, "t") == Ids{1, 2}; }));
  EXPECT_TRUE(cluster.bytes(2, "t") == cluster.bytes(1, "t"));
}

TEST(Replication, AReplicaWhoseFilesAreGoneCopiesAllOfThem) {
  TestCluster cluster;
  cluster.create("t", {1, 2, 3});
  fill(cluster, 1, 20);
  cluster.stop(3);
  cluster.restart(3, "/data/t-0");
  ASSERT_TRUE(
      cluster.eventually([&] { return cluster.serves(3) && cluster.durable_end(3, "t") == 20; }));
  expect_equal_replicas(cluster, 1);
}

}  // namespace replication
}  // namespace moldau::broker::testing
