// A connection of a client to a whole simulated node.
#include "server/client_connection.h"

#include <deque>

#include "base/endian.h"
#include "metadata/delta.h"
#include "node/api_tests/node_test.h"
#include "wire/frame.h"
#include "wire/metadata_request.h"

namespace moldau::broker::testing {
namespace {

rt::Task<rt::ConnectionPtr> connect(rt::Loop& loop) {
  auto connection = co_await loop.net().connect({.host = "server", .port = 9092}, 10s, {});
  EXPECT_TRUE(connection.has_value());
  co_return std::move(*connection);
}

rt::Task<> send(rt::Connection& connection, base::SharedBytes bytes) {
  EXPECT_TRUE((co_await connection.send(bytes.span())).has_value());
}

// The correlation ids of the next answers.
rt::Task<std::vector<std::int32_t>> receive(rt::Connection& connection, std::size_t count) {
  std::vector<std::int32_t> ids;
  base::ByteBuffer buffer;
  std::size_t at = 0;
  while (ids.size() < count) {
    if (buffer.size() - at >= 8) {
      const auto size =
          static_cast<std::size_t>(base::load_be<std::int32_t>(buffer.span().data() + at));
      if (buffer.size() - at >= size + 4) {
        ids.push_back(base::load_be<std::int32_t>(buffer.span().data() + at + 4));
        at += size + 4;
        continue;
      }
    }
    const std::size_t before = buffer.size();
    const auto got = co_await connection.receive(buffer.extend(4096));
    if (!got) break;
    buffer.shrink(before + *got);
  }
  co_return ids;
}

// For so long somebody waits for memory of request frames.
rt::Task<> use_up_frames(Shard& shard, base::Duration time) {
  const auto want = [](Shard& from, rt::StopToken token) -> rt::Task<> {
    FrameBudget::Share share(from.frame_budget(), true);
    co_await share.take(from.frame_budget().bytes_max(), token);
  };
  FrameBudget::Share held(shard.frame_budget(), true);
  co_await held.take(shard.frame_budget().free_bytes(), {});
  held.complete();
  rt::Scope waiting(shard.loop());
  waiting.spawn(want(shard, waiting.token()));
  co_await rt::sleep_for(shard.loop(), time);
  EXPECT_TRUE(shard.frame_budget().contended());
  co_await waiting.stop_and_join();
}

// Holds all memory of responses, and waits for more until it is stopped.
rt::Task<> use_up_responses(AnswerBudget* budget, rt::StopToken token) {
  AnswerBudget::Hold held(*budget);
  held.set(2 * budget->bytes_max());
  AnswerBudget::Hold wanted(*budget);
  EXPECT_FALSE(co_await budget->wait_for_batch(&wanted, 900'000, token));
}

// False when the connection ends first.
rt::Task<bool> skip_bytes(rt::Connection* connection, std::size_t count) {
  while (count > 0) {
    base::ByteBuffer buffer;
    const auto got = co_await connection->receive(buffer.extend(count));
    if (!got) co_return false;
    count -= *got;
  }
  co_return true;
}

class ClientConnectionTest : public ::testing::Test {
 protected:
  explicit ClientConnectionTest(const std::map<std::string, std::string>& settings = {})
      : node(1, settings), client_(node.world.add_node({.name = "client", .loops = 1}).loop(0)) {
    node.create("t", 2);
    connection = sim::run_task(node.world, client_, connect(client_));
  }
  ~ClientConnectionTest() override { connection->close(); }

  void send_all(const std::vector<base::SharedBytes>& frames) {
    base::ByteBuffer bytes;
    for (const auto& frame : frames) bytes.append(frame.span());
    sim::run_task(node.world, client_, send(*connection, bytes.freeze()));
  }
  [[nodiscard]] std::vector<std::int32_t> answers(std::size_t count) {
    return sim::run_task(node.world, client_, receive(*connection, count));
  }
  [[nodiscard]] bool takes_bytes(std::size_t count) {
    return sim::run_task(node.world, client_, skip_bytes(connection.get(), count));
  }
  // A poll for what will never be there.
  [[nodiscard]] static base::SharedBytes poll(std::int32_t id, std::int32_t wait_ms) {
    auto request = TestNode::fetch_request("t", {{0, 0}, {1, 0}});
    request.max_wait_ms = base::Milliseconds32(wait_ms);
    return wire::request_frame(request, kTestedFetchVersion, base::CorrelationId(id), "test")
        ->flatten();
  }
  // For what comes behind the first record of partition 0.
  [[nodiscard]] static base::SharedBytes poll_behind(std::int32_t id, std::int32_t wait_ms) {
    auto request = TestNode::fetch_request("t", {{0, 1}});
    request.max_wait_ms = base::Milliseconds32(wait_ms);
    return wire::request_frame(request, kTestedFetchVersion, base::CorrelationId(id), "test")
        ->flatten();
  }
  [[nodiscard]] ApiStats stats_of(wire::ApiKey key) const {
    RequestStats stats;
    for (const std::size_t loop : {0U, 1U}) stats += node.broker->shard(loop).stats();
    return stats.of(key);
  }
  [[nodiscard]] static base::Duration spent(const ApiStats& api, Phase phase) {
    return api.phases[static_cast<std::size_t>(phase)].total();
  }
  [[nodiscard]] std::size_t running() const {
    return node.broker->shard(0).requests_running() + node.broker->shard(1).requests_running();
  }
  [[nodiscard]] static base::SharedBytes produce(std::int32_t id) {
    return wire::request_frame(TestNode::produce_request("t", {{0, batch_of({})}}),
                               kTestedProduceVersion, base::CorrelationId(id), "test")
        ->flatten();
  }
  // Each user has this quota.
  void limit_everybody(std::string_view quota, double value) {
    metadata::Delta delta{metadata::Image()};
    wire::ClientQuotaRecord record;
    record.entity.push_back(
        {.entity_type = "user", .entity_name = std::nullopt, .unknown_tags = {}});
    record.key = quota;
    record.value = value;
    ASSERT_TRUE(delta.apply({.record = record, .version = 0}).has_value());
    const auto limits = Quotas::limits_of(delta.take_image());
    for (const std::size_t loop : {0U, 1U}) node.broker->shard(loop).quotas().set_limits(limits);
  }
  // The node looks at its connections meanwhile.
  void run_without_frames(base::Duration time) {
    rt::Scope first(node.node->loop(0));
    rt::Scope second(node.node->loop(1));
    first.spawn(use_up_frames(node.broker->shard(0), time));
    second.spawn(use_up_frames(node.broker->shard(1), time));
    EXPECT_TRUE(node.world.run_until([&] { return first.size() + second.size() == 0; }, 1min));
  }
  [[nodiscard]] std::size_t connections() const {
    return node.broker->shard(0).connections() + node.broker->shard(1).connections();
  }

  TestNode node;
  rt::ConnectionPtr connection;

 private:
  rt::Loop& client_;
};

TEST_F(ClientConnectionTest, AnswersKeepTheOrderOfTheRequests) {
  send_all({produce(1), poll(2, 0), produce(3), produce(4), poll(5, 100), poll(6, 0)});
  EXPECT_EQ(answers(6), (std::vector<std::int32_t>{1, 2, 3, 4, 5, 6}));
}

TEST_F(ClientConnectionTest, ARequestBehindALongPollWaitsForIt) {
  send_all({poll(1, 5'000)});
  node.world.run_for(1s);
  send_all({produce(2)});
  node.world.run_for(1s);
  EXPECT_EQ(node.partition("t", 0)->log()->end_offset(), base::Offset(0));
  EXPECT_EQ(answers(2), (std::vector<std::int32_t>{1, 2}));
}

// Where the time of a request went is known when its answer has left, and a long poll is not slow.
TEST_F(ClientConnectionTest, TheTimesOfRequestsAreCounted) {
  send_all({produce(1)});
  EXPECT_EQ(answers(1), std::vector{1});
  send_all({poll_behind(2, 5'000)});
  EXPECT_EQ(answers(1), std::vector{2});
  node.world.run_for(1s);
  const ApiStats written = stats_of(wire::ApiKey::kProduce);
  EXPECT_EQ(written.total.count(), 1U);
  EXPECT_GT(spent(written, Phase::kWait), spent(written, Phase::kHandle)) << "until it was on disk";
  const ApiStats polled = stats_of(wire::ApiKey::kFetch);
  EXPECT_EQ(polled.total.count(), 1U);
  EXPECT_GE(spent(polled, Phase::kWait), 4900ms);
  EXPECT_LT(spent(polled, Phase::kHandle), 100ms);
  EXPECT_EQ(polled.slow, 0U);
}

TEST_F(ClientConnectionTest, APollIsParkedUntilItsAnswer) {
  const auto parked = [&] {
    return node.broker->shard(0).requests_parked() + node.broker->shard(1).requests_parked();
  };
  send_all({produce(1), poll_behind(2, 5'000)});
  node.world.run_for(3s);
  EXPECT_EQ(parked(), 1U);
  EXPECT_EQ(running(), 1U);
  EXPECT_EQ(answers(2), (std::vector{1, 2}));
  EXPECT_EQ(parked(), 0U);
}

TEST_F(ClientConnectionTest, ASlowRequestCountsThoughItsClientHasLeft) {
  for (const std::size_t loop : {0U, 1U}) {
    node.broker->shard(loop).slow_requests().set_threshold(0ms);
  }
  send_all({produce(1)});
  node.world.run_until([&] { return running() > 0; }, 1s);
  connection->close();
  node.world.run_for(5s);
  EXPECT_EQ(stats_of(wire::ApiKey::kProduce).slow, 1U);
  EXPECT_EQ(running(), 0U);
}

// Regression: nothing read the connection during a poll, and a client that had left held its place
// for as long as it had asked to wait: 24 days at most.
TEST_F(ClientConnectionTest, AClientThatLeavesItsPollIsForgotten) {
  const std::size_t before = connections();
  ASSERT_GE(before, 1U);
  send_all({poll(1, 0x7FFFFFFF)});
  node.world.run_for(1min);
  EXPECT_EQ(connections(), before);
  connection->close();
  node.world.run_for(5s);
  EXPECT_EQ(connections(), before - 1);
  EXPECT_EQ(node.broker->shard(0).frame_budget().used(), 0U);
  EXPECT_EQ(node.broker->shard(1).frame_budget().used(), 0U);
}

// Regression: the disk was slow, an answer had to wait for the one before it, and the client was
// cut off for not reading it.
TEST_F(ClientConnectionTest, WhoWaitsForTheDiskDoesNotStall) {
  node.node->disk_faults().odd_path = "moldau.journal";
  node.node->disk_faults().odd_write_lag = 8s;
  send_all(
      {produce(1), wire::request_frame(TestNode::produce_request("nowhere", {{0, batch_of({})}}),
                                       kTestedProduceVersion, base::CorrelationId(2), "test")
                       ->flatten()});
  run_without_frames(6s);
  node.node->disk_faults() = {};
  EXPECT_EQ(answers(2), (std::vector<std::int32_t>{1, 2}));
}

// Regression: it was cut off, which gave back no memory that anybody waited for.
TEST_F(ClientConnectionTest, ASlowConsumerMayStayWhenOnlyFramesAreShort) {
  node.produce("t", 0, batch_of({.value_bytes = 900'000}));
  send_all({poll(1, 0)});
  run_without_frames(6s);
  EXPECT_EQ(answers(1), std::vector{1});
}

// Progress counts by the piece, and a large one would take this follower several seconds.
TEST_F(ClientConnectionTest, ASlowFollowerMayStayWhileOthersWaitForMemory) {
  node.produce("t", 0, batch_of({.value_bytes = 900'000}));
  auto as_follower = TestNode::fetch_request("t", {{1, 0}});
  as_follower.replica_id = base::BrokerId(1);
  send_all({wire::request_frame(as_follower, kTestedFetchVersion, base::CorrelationId(1), "test")
                ->flatten()});
  ASSERT_EQ(answers(1), std::vector{1});
  send_all({poll(2, 0)});
  ASSERT_TRUE(takes_bytes(1));
  const std::size_t before = connections();
  std::deque<rt::Scope> others;
  for (const std::size_t loop : {0U, 1U}) {
    rt::Scope& other = others.emplace_back(node.node->loop(loop));
    other.spawn(use_up_responses(&node.broker->shard(loop).answer_budget(), other.token()));
  }
  for (int piece = 0; piece < 30 && takes_bytes(30'000); ++piece) node.world.run_for(250ms);
  EXPECT_EQ(connections(), before);
  for (rt::Scope& other : others) other.stop();
  node.world.run_for(1s);
}

// Regression: each connection got one request through, and each fetch one batch.
TEST_F(ClientConnectionTest, ALargeFetchWaitsWhileOthersHoldTheMemoryAndAProduceDoesNot) {
  std::deque<AnswerBudget::Hold> others;
  std::deque<Recipient> on_trial;
  for (const std::size_t loop : {0U, 1U}) {
    AnswerBudget& budget = node.broker->shard(loop).answer_budget();
    const std::size_t reserve = budget.bytes_max() / 4;
    ASSERT_TRUE(budget.try_reserves(reserve, &on_trial.emplace_back()));
    others.emplace_back(budget).set(budget.bytes_max() + reserve);
  }
  node.produce("t", 0, batch_of({.value_bytes = 900'000}));
  send_all({produce(1), poll(2, 0)});
  node.world.run_for(5s);
  EXPECT_EQ(node.partition("t", 0)->log()->end_offset(), base::Offset(2));
  EXPECT_EQ(running(), 1U);
  for (AnswerBudget::Hold& hold : others) hold.set(0);
  EXPECT_EQ(answers(2), (std::vector{1, 2}));
  node.world.run_for(1s);
  for (const AnswerBudget::Hold& hold : others) EXPECT_EQ(hold.budget().taken(), 0U);
}

// Regression: each record waited until all slow consumers had had their turn.
TEST_F(ClientConnectionTest, SmallResponsesDoNotWaitWhileOthersHoldTheMemory) {
  node.produce("t", 0, batch_of({.value_bytes = 900'000}));
  const std::size_t held = 2 * node.broker->shard(0).answer_budget().bytes_max();
  for (const std::size_t loop : {0U, 1U}) node.broker->shard(loop).answer_budget().add(held);
  send_all({poll_behind(1, 60'000),
            wire::request_frame(wire::MetadataRequest(), 12, base::CorrelationId(2), "test")
                ->flatten()});
  node.world.run_for(1s);
  node.produce("t", 0, batch_of({.value_bytes = 2'000}));
  node.world.run_for(1s);
  ASSERT_EQ(running(), 0U);
  EXPECT_EQ(answers(2), (std::vector{1, 2}));
  const auto response = node.ask<wire::FetchRequest, wire::FetchResponse>(
      TestNode::fetch_request("t", {{0, 1}}), kTestedFetchVersion);
  EXPECT_GT(response.responses.at(0).partitions.at(0).records->size(), 2'000U);
  for (const std::size_t loop : {0U, 1U}) node.broker->shard(loop).answer_budget().give_back(held);
}

// KIP-219: the answer comes at once and says how long the pause is; what comes meanwhile waits.
TEST_F(ClientConnectionTest, AThrottledConnectionIsNotReadUntilItsPauseIsOver) {
  limit_everybody(metadata::kProducerByteRate, 1);
  const base::Instant began = node.world.now();
  send_all({produce(1)});
  EXPECT_EQ(answers(1), std::vector{1});
  EXPECT_LT(node.world.now() - began, 1s);
  send_all({poll(2, 0)});
  EXPECT_EQ(answers(1), std::vector{2});
  EXPECT_GT(node.world.now() - began, 60s);  // some hundred bytes at one a second
}

class PollsBeyondTheLimit : public ClientConnectionTest {
 protected:
  PollsBeyondTheLimit() : ClientConnectionTest({{"moldau.parked.requests.max", "1"}}) {
    for (const std::size_t loop : {0U, 1U}) node.broker->shard(loop).request_began(true);
  }
  ~PollsBeyondTheLimit() override {
    for (const std::size_t loop : {0U, 1U}) node.broker->shard(loop).request_ended(true);
  }
};

// Or ten thousand of them would keep the loops busy with nothing.
TEST_F(PollsBeyondTheLimit, ComeNoMoreOftenThanIfTheyHadWaited) {
  const base::Instant began = node.world.now();
  send_all({poll(1, 500), poll(2, 500), poll(3, 500)});
  EXPECT_EQ(answers(1), std::vector{1});
  EXPECT_LT(node.world.now() - began, 100ms);
  EXPECT_EQ(answers(2), (std::vector{2, 3}));
  EXPECT_GE(node.world.now() - began, 1000ms);
  EXPECT_LT(node.world.now() - began, 1100ms);
  EXPECT_EQ(stats_of(wire::ApiKey::kFetch).throttled, 3U);
}

TEST_F(ClientConnectionTest, PausesAndErrorsAreCounted) {
  const auto ask = [](std::int32_t id, std::int32_t partition) {
    return wire::request_frame(TestNode::produce_request("t", {{partition, batch_of({})}}),
                               kTestedProduceVersion, base::CorrelationId(id), "test")
        ->flatten();
  };
  send_all({ask(1, 0), ask(2, 7)});
  EXPECT_EQ(answers(2), (std::vector{1, 2}));
  const ApiStats before = stats_of(wire::ApiKey::kProduce);
  ASSERT_EQ(before.errors.all().size(), 1U);
  EXPECT_EQ(
      before.errors.all().front(),
      (wire::ErrorCounts::Count{.code = wire::ErrorCode::kUnknownTopicOrPartition, .times = 1}));
  EXPECT_EQ(before.throttled, 0U);
  limit_everybody(metadata::kProducerByteRate, 1);
  send_all({ask(3, 0)});
  EXPECT_EQ(answers(1), std::vector{3});
  const ApiStats after = stats_of(wire::ApiKey::kProduce);
  EXPECT_EQ(after.throttled, 1U);
  EXPECT_GT(after.throttle_time, 1s);
  EXPECT_EQ(after.errors.all().size(), 1U);
}

// Regression: the next request was read as a whole and then held for the whole pause, in memory
// that the loop's other connections waited for.
TEST_F(ClientConnectionTest, AThrottledConnectionHoldsNoMemory) {
  limit_everybody(metadata::kProducerByteRate, 1);
  send_all({produce(1)});
  EXPECT_EQ(answers(1), std::vector{1});
  send_all({produce(2)});
  node.world.run_for(5s);
  EXPECT_EQ(node.partition("t", 0)->log()->end_offset(), base::Offset(1));
  EXPECT_EQ(node.broker->shard(0).frame_budget().used(), 0U);
  EXPECT_EQ(node.broker->shard(1).frame_budget().used(), 0U);
  EXPECT_EQ(answers(1), std::vector{2});
}

// Regression: the time was taken before the handler ran, and only producers had any.
TEST_F(ClientConnectionTest, TheTimeOfAnyRequestIsLimited) {
  limit_everybody(metadata::kRequestPercentage, 1e-6);
  const base::Instant began = node.world.now();
  send_all({poll(1, 0)});
  EXPECT_EQ(answers(1), std::vector{1});
  EXPECT_LT(node.world.now() - began, 1s);
  send_all({poll(2, 0)});
  EXPECT_EQ(answers(1), std::vector{2});
  EXPECT_GE(node.world.now() - began, 1s);
}

TEST_F(ClientConnectionTest, AClientThatLeavesItsPauseIsForgotten) {
  limit_everybody(metadata::kProducerByteRate, 1);
  send_all({produce(1)});
  EXPECT_EQ(answers(1), std::vector{1});
  const std::size_t before = connections();
  connection->close();
  node.world.run_for(5s);
  EXPECT_EQ(connections(), before - 1);
}

}  // namespace
}  // namespace moldau::broker::testing
