// A fetch visits only the loops that have something new for it, and misses nothing on the others.
#include <numeric>

#include "apis/records/follower_fetch.h"
#include "node/cluster_test.h"

namespace moldau::broker::testing {
namespace {

constexpr std::size_t kManyLoops = 12;
constexpr std::int32_t kSpreadPartitions = 24;

// The jobs that a machine has run on its loops, but for loop 0 and `busy`.
std::uint64_t jobs_elsewhere(sim::Node& machine, std::size_t busy) {
  std::uint64_t jobs = 0;
  for (std::size_t loop = 1; loop < kManyLoops; ++loop) {
    if (loop != busy) jobs += machine.loop(loop).stats().jobs;
  }
  return jobs;
}

class ServesFetches {
 public:
  virtual rt::Task<wire::FetchResponse> serve(wire::FetchRequest request) = 0;

 protected:
  ~ServesFetches() = default;
};

// A consumer or a follower of the topic "t", which tracks its offsets as a client does.
class SpreadReader {
 public:
  SpreadReader(sim::Simulation& world, rt::Loop& loop, std::int32_t partitions, bool in_session,
               ServesFetches& server)
      : offsets(static_cast<std::size_t>(partitions)),
        world_(&world),
        server_(&server),
        epoch_(in_session ? kInitialSessionEpoch : kFinalSessionEpoch),
        scope_(loop) {}
  ~SpreadReader() {
    world_->run_until([this] { return !waits(); }, 1h);
  }

  void send(base::Milliseconds32 wait) {
    std::vector<std::pair<std::int32_t, std::int64_t>> named;
    for (std::size_t i = 0; i < offsets.size(); ++i) {
      if (epoch_ <= 0 || offsets[i] != told_[i]) named.emplace_back(i, offsets[i]);
    }
    told_ = offsets;
    wire::FetchRequest request = TestNode::fetch_request("t", named);
    request.max_wait_ms = wait;
    request.min_bytes = min_bytes;
    request.max_bytes = max_bytes;
    request.session_id = response.session_id;
    request.session_epoch = epoch_;
    if (epoch_ != kFinalSessionEpoch) ++epoch_;
    scope_.spawn(exchange(std::move(request)));
  }
  [[nodiscard]] bool waits() const { return scope_.size() > 0; }
  // Whether the response comes within that time.
  [[nodiscard]] bool ends(base::Duration limit = 1s) {
    return world_->run_until([this] { return !waits(); }, limit);
  }
  void fetch(base::Milliseconds32 wait = 0ms) {
    send(wait);
    ASSERT_TRUE(ends(wait + 1s));
  }
  void begin_long_poll() {
    send(60s);
    ASSERT_FALSE(ends(20ms));
  }

  std::vector<std::int64_t> offsets;
  std::int32_t min_bytes = 1;
  std::int32_t max_bytes = 1 << 20;
  wire::FetchResponse response;

 private:
  rt::Task<> exchange(wire::FetchRequest request) {
    response = co_await server_->serve(std::move(request));
    EXPECT_EQ(response.error_code, wire::ErrorCode::kNone);
    std::set<base::PartitionIndex> seen;
    for (const auto& topic : response.responses) {
      for (const auto& data : topic.partitions) {
        EXPECT_TRUE(seen.insert(data.partition_index).second);
        const std::int32_t index = data.partition_index.value();
        for (const std::int64_t offset : offsets_of(response, index)) {
          EXPECT_EQ(offset, offsets[static_cast<std::size_t>(index)]++);
        }
      }
    }
  }

  sim::Simulation* world_;
  ServesFetches* server_;
  std::int32_t epoch_;
  std::vector<std::int64_t> told_;
  rt::Scope scope_;
};

struct ConsumerShape {
  std::int32_t partitions;
  bool in_session;
};

class SpreadConsumer : public ::testing::TestWithParam<ConsumerShape>, public ServesFetches {
 protected:
  SpreadConsumer() {
    node.create("t", GetParam().partitions);
    for (int i = 0; i < 3; ++i) reader.fetch();
  }
  rt::Task<wire::FetchResponse> serve(wire::FetchRequest request) override {
    request.isolation_level = isolation;
    co_return co_await node.fetch_task(std::move(request), {});
  }
  void produce(std::int32_t index, const BatchSpec& batch = {}) {
    ASSERT_EQ(node.produce("t", index, batch_of(batch)).error_code, wire::ErrorCode::kNone);
  }

  TestNode node{1, {}, kManyLoops};
  std::int8_t isolation = 0;
  SpreadReader reader{node.world, node.node->loop(0), GetParam().partitions, GetParam().in_session,
                      *this};
};

INSTANTIATE_TEST_SUITE_P(, SpreadConsumer,
                         ::testing::Values(ConsumerShape{kSpreadPartitions, true},
                                           ConsumerShape{8, true},
                                           ConsumerShape{kSpreadPartitions, false}));

TEST_P(SpreadConsumer, ARecordOrATimeoutCostsTheOtherLoopsNothing) {
  constexpr std::uint64_t kFetches = 50;
  const std::size_t busy = node.loop_of_partition("t", 5);
  for (const std::int32_t min_bytes : {1, 20}) {
    reader.min_bytes = min_bytes;
    const std::uint64_t before = jobs_elsewhere(*node.node, busy);
    for (std::uint64_t i = 0; i < kFetches; ++i) {
      reader.send(60s);
      produce(5);
      ASSERT_TRUE(reader.ends());
      ASSERT_EQ(offsets_of(reader.response, 5).size(), 1U);
      reader.fetch(1ms);
    }
    EXPECT_LT(jobs_elsewhere(*node.node, busy) - before, kFetches);
  }
}

TEST_P(SpreadConsumer, NoRecordIsMissedWhenItRacesWithAFetch) {
  const auto produce_soon = [](TestNode* to, wire::ProduceRequest request) -> rt::Task<> {
    co_await to->produce_task(std::move(request));
  };
  base::Rng rng(7);
  std::vector<std::int64_t> ends(reader.offsets.size());
  rt::Scope producers(node.node->loop(0));
  for (int round = 0; round < 300; ++round) {
    for (std::uint64_t i = rng.below(4); i < 4; ++i) {
      const std::size_t index = rng.below(ends.size());
      ++ends[index];
      producers.spawn(
          produce_soon(&node, TestNode::produce_request("t", {{index, batch_of({})}}, 1)));
    }
    isolation = round % 100 < 50 ? 0 : 1;
    reader.max_bytes = rng.below(2) == 0 ? 100 : 1 << 20;
    node.world.run_for(std::chrono::microseconds(rng.below(2000)));
    while (reader.offsets != ends) {
      reader.send(60s);
      ASSERT_TRUE(reader.ends()) << round;
    }
  }
  node.world.run_until([&] { return producers.size() == 0; }, 1s);
}

TEST_P(SpreadConsumer, MinBytesAreGatheredOverLoopsAndWithinOne) {
  reader.min_bytes = 3'500;
  reader.begin_long_poll();
  for (const std::int32_t index : {1, 2, 1}) {
    produce(index, {.value_bytes = 1'000});
    ASSERT_FALSE(reader.ends(20ms));
  }
  // With 24 partitions, that is the loop of partition 1 again.
  produce((1 + static_cast<std::int32_t>(kManyLoops)) % GetParam().partitions,
          {.value_bytes = 1'000});
  ASSERT_TRUE(reader.ends());
  EXPECT_EQ(std::reduce(reader.offsets.begin(), reader.offsets.end()), 4);
}

TEST_P(SpreadConsumer, AMovedLogStartIsTold) {
  produce(3);
  for (int i = 0; i < 3; ++i) reader.fetch();
  wire::DeleteRecordsRequest request;
  request.topics.emplace_back().name = base::TopicName("t");
  auto& wanted = request.topics[0].partitions.emplace_back();
  wanted.partition_index = base::PartitionIndex(3);
  wanted.offset = base::Offset(1);
  node.run(handle_delete_records(node.broker->shard(0),
                                 node.context(wire::ApiKey::kDeleteRecords, 2), request));
  reader.fetch();
  EXPECT_EQ(part_of(reader.response, 3).log_start_offset, base::Offset(1));
  EXPECT_EQ(part_of(reader.response, 3).high_watermark, base::Offset(1));
}

TEST_P(SpreadConsumer, AnotherOffsetIsReadAgain) {
  produce(3);
  for (int i = 0; i < 3; ++i) reader.fetch();
  reader.offsets[3] = 0;
  reader.fetch();
  EXPECT_EQ(reader.offsets[3], 1);
  reader.offsets[3] = 9;
  reader.fetch();
  EXPECT_EQ(part_of(reader.response, 3).error_code, wire::ErrorCode::kOffsetOutOfRange);
}

TEST_P(SpreadConsumer, ADeletedTopicEndsThePoll) {
  reader.begin_long_poll();
  wire::DeleteTopicsRequest request;
  request.timeout_ms = 10s;
  request.topics.emplace_back().name = base::TopicName("t");
  ASSERT_TRUE(node.run(node.broker->controller_channel().call<wire::DeleteTopicsResponse>(request))
                  .has_value());
  ASSERT_TRUE(reader.ends());
  EXPECT_TRUE(std::ranges::any_of(reader.response.responses.at(0).partitions, [](const auto& data) {
    return data.error_code != wire::ErrorCode::kNone;
  }));
}

TEST_P(SpreadConsumer, ASecondFetchBesideAWaitingOneMissesNothing) {
  reader.begin_long_poll();
  reader.send(0ms);
  node.world.run_for(20ms);
  reader.send(60s);
  node.world.run_for(20ms);
  // An error, because the reader would count a record in both responses as a repeat.
  node.run(rt::call(node.node->loop(0), node.node->loop(node.loop_of_partition("t", 2)),
                    [](Partition* partition) -> rt::Task<> {
                      partition->stop(wire::ErrorCode::kNotLeaderOrFollower);
                      co_return;
                    }(node.partition("t", 2))));
  EXPECT_TRUE(reader.ends());
}

// The test fetches in the name of broker 2, for all partitions of broker 1 in one session.
class SpreadFollower : public ::testing::Test, public ServesFetches {
 protected:
  SpreadFollower() {
    cluster.create("t", {1, 2}, {}, kSpreadPartitions);
    cluster.world.run_for(2s);
    cluster.world.cut(cluster.machine(1), cluster.machine(2));
    cluster.world.run_for(1s);
    for (int i = 0; i < 2; ++i) reader.fetch();
  }
  rt::Task<wire::FetchResponse> serve(wire::FetchRequest request) override {
    request.replica_id = base::BrokerId(2);
    for (auto& asked : request.topics.at(0).partitions) asked.log_start_offset = base::Offset(0);
    const RequestContext context{.listener = cluster.broker(1).listener("PLAINTEXT"),
                                 .api_version = kTestedFetchVersion};
    base::Duration waited(0);
    co_return co_await handle_follower_fetch(&cluster.broker(1).shard(0), &context,
                                             std::move(request), &waited);
  }
  // With acks=0, so the leader's own sync is still to come.
  void append(std::int32_t index = 0) {
    const auto produce = [](Broker* broker, std::int32_t to) -> rt::Task<> {
      wire::Writer out;
      encode(TestNode::produce_request("t", {{to, batch_of({})}}, 0), kTestedProduceVersion, out);
      co_await serve_produce(broker->shard(0),
                             {.context = {.listener = broker->listener("PLAINTEXT"),
                                          .api_key = wire::ApiKey::kProduce,
                                          .api_version = kTestedProduceVersion},
                              .frame = out.finish()->flatten(),
                              .body_from = 0});
    };
    sim::run_task(cluster.world, cluster.machine(1).loop(0), produce(&cluster.broker(1), index));
  }
  [[nodiscard]] std::int64_t committed(std::int32_t index = 0) {
    return cluster.partition(1, "t", index)->replica()->high_watermark().value();
  }

  TestCluster cluster{{}, 1, kManyLoops};
  SpreadReader reader{cluster.world, cluster.machine(1).loop(0), kSpreadPartitions, true, *this};
};

TEST_F(SpreadFollower, ARecordOrATimeoutCostsTheOtherLoopsNothing) {
  constexpr std::int64_t kFetches = 100;
  const std::size_t busy = loop_of(cluster.partition(1, "t")->id(), kManyLoops);
  const std::uint64_t before = jobs_elsewhere(cluster.machine(1), busy);
  for (std::int64_t i = 0; i < kFetches; ++i) {
    reader.send(60s);
    append();
    ASSERT_TRUE(reader.ends());
    ASSERT_EQ(reader.offsets[0], i + 1);
    EXPECT_LE(committed(), i) << "only the next fetch shows that the follower has it";
    reader.fetch(1ms);
  }
  EXPECT_LT(jobs_elsewhere(cluster.machine(1), busy) - before, static_cast<unsigned>(kFetches));
  EXPECT_TRUE(cluster.eventually([&] { return committed() == kFetches; }, 1s));
}

TEST_F(SpreadFollower, EachPartitionEndsTheWait) {
  for (std::int32_t index = 0; index < kSpreadPartitions; ++index) {
    reader.begin_long_poll();
    append(index);
    ASSERT_TRUE(reader.ends());
    EXPECT_EQ(offsets_of(reader.response, index), std::vector<std::int64_t>{0});
  }
}

TEST_F(SpreadFollower, ALateHighWatermarkComesWhenTheWaitExpires) {
  append(1);
  reader.fetch();
  reader.send(400ms);
  ASSERT_TRUE(reader.ends());
  EXPECT_EQ(part_of(reader.response, 1).high_watermark, base::Offset(1));
}

TEST_F(SpreadFollower, ADroppedResponseComesAgain) {
  append(1);
  reader.fetch();
  reader.offsets[1] = 0;  // So the next request does not name it.
  reader.fetch(60s);
  EXPECT_EQ(reader.offsets[1], 1);
}

TEST_F(SpreadFollower, ALoopWithoutVisitsKeepsItsSliceWhenAnotherSessionComes) {
  for (int i = 0; i < 140; ++i) reader.fetch(500ms);
  cluster.create("u", {1, 3}, {}, kSpreadPartitions);
  cluster.world.run_for(1s);
  reader.fetch();
  reader.begin_long_poll();
  append(7);
  ASSERT_TRUE(reader.ends());
  EXPECT_EQ(reader.offsets[7], 1);
}

TEST(ManyLoops, AnIdleClusterLeavesLoopsWithoutWorkAlone) {
  TestCluster cluster({}, 1, kManyLoops);
  cluster.world.run_for(5s);
  std::vector<std::uint64_t> jobs;
  for (const rt::Loop* loop : cluster.machine(1).loops()) jobs.push_back(loop->stats().jobs);
  cluster.world.run_for(20s);
  for (std::size_t i = 0; i < kManyLoops; ++i) {
    jobs[i] = cluster.machine(1).loop(i).stats().jobs - jobs[i];
  }
  EXPECT_LT(std::ranges::min(jobs), 60U);
}

}  // namespace
}  // namespace moldau::broker::testing
