// Frames over a simulated connection that delivers bytes in pieces drawn from the seed, and the
// memory budget behind them.
#include "server/frame_reader.h"

#include <gtest/gtest.h>

#include "base/endian.h"
#include "rt/scope.h"
#include "rt/sleep.h"
#include "sim_runtime/node.h"
#include "sim_runtime/run_task.h"
#include "sim_runtime/simulation.h"

namespace moldau::broker {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kFrameMax = 4 << 20;

base::SharedBytes framed(const std::string& body) {
  base::ByteBuffer buffer;
  base::store_be(buffer.extend(4).data(), static_cast<std::int32_t>(body.size()));
  buffer.append(base::as_bytes(body));
  return buffer.freeze();
}

rt::Task<> send_all(rt::Loop& loop, rt::Endpoint to, std::vector<base::SharedBytes> frames) {
  auto connection = co_await loop.net().connect(to, 10s, {});
  EXPECT_TRUE(connection.has_value());
  for (const base::SharedBytes& frame : frames) {
    EXPECT_TRUE((co_await (*connection)->send(frame.span())).has_value());
  }
  co_await rt::sleep_for(loop, 1s);
}

struct Received {
  std::vector<base::SharedBytes> frames;
  FrameError end = FrameError::kStopped;
  std::size_t used_at_end = 0;
};

rt::Task<Received> receive_all(rt::Loop& loop, rt::Listener& listener) {
  auto connection = co_await listener.accept({});
  FrameBudget budget(loop, 2 << 20);
  FrameReader reader(**connection, budget, kFrameMax);
  Received received;
  for (;;) {
    auto frame = co_await reader.next({});
    if (!frame) {
      received.end = frame.error();
      break;
    }
    received.frames.push_back(frame->bytes);
  }
  received.used_at_end = budget.used();
  co_return received;
}

rt::Task<std::unique_ptr<rt::Listener>> listen_on(rt::Loop& loop, rt::Endpoint endpoint) {
  auto listener = co_await loop.net().listen(endpoint);
  EXPECT_TRUE(listener.has_value());
  co_return std::move(*listener);
}

TEST(FrameReader, AnApplicationThatIsNamedLikeABrokerGetsNoMemoryOfTheNodes) {
  const std::vector<std::pair<std::string, bool>> cases{
      {"broker-1-fetcher-0", true}, {"broker-12-transactions", true},
      {"broker-3-link", true},      {"broker-gateway", false},
      {"broker-1", false},          {"broker-7-quotes", false}};
  for (const auto& [client_id, of_node] : cases) {
    sim::Simulation world({.seed = 1});
    sim::Node& server = world.add_node({});
    rt::Loop& client = world.add_node({}).loop(0);
    const rt::Endpoint address{.host = server.address(), .port = 9092};
    const auto listener =
        sim::run_task(world, server.loop(0), listen_on(server.loop(0), {.host = "", .port = 9092}));
    rt::Scope sending(client);
    sending.spawn(send_all(client, address, {framed(std::string(10, 'h') + client_id)}));
    const auto claims = [&]() -> rt::Task<bool> {
      auto connection = co_await listener->accept({});
      FrameBudget budget(server.loop(0), 2 << 20);
      FrameBudget of_nodes(server.loop(0), 2 << 20);
      FrameReader reader(**connection, budget, kFrameMax);
      reader.expect_nodes(of_nodes);
      EXPECT_TRUE((co_await reader.next({})).has_value());
      co_return reader.claims_node();
    };
    EXPECT_EQ(sim::run_task(world, server.loop(0), claims()), of_node) << client_id;
    world.run_for(2s);
  }
}

Received exchange(std::uint64_t seed, std::vector<base::SharedBytes> frames) {
  sim::Simulation world({.seed = seed});
  sim::Node& server = world.add_node({});
  sim::Node& client = world.add_node({});
  auto listener =
      sim::run_task(world, server.loop(0), listen_on(server.loop(0), {.host = "", .port = 9092}));
  rt::Scope scope(client.loop(0));
  scope.spawn(
      send_all(client.loop(0), {.host = server.address(), .port = 9092}, std::move(frames)));
  Received received = sim::run_task(world, server.loop(0), receive_all(server.loop(0), *listener));
  EXPECT_TRUE(world.run_until([&] { return scope.size() == 0; }, 1min));
  return received;
}

class FrameReaderTest : public ::testing::TestWithParam<std::uint64_t> {};

TEST_P(FrameReaderTest, CutsFramesOfAllSizesOutOfAnyPieces) {
  SCOPED_TRACE(::testing::Message() << "seed=" << GetParam());
  base::Rng rng(GetParam());
  std::vector<base::SharedBytes> frames;
  std::vector<std::string> bodies;
  for (const std::size_t size : {std::size_t{0}, std::size_t{1}, std::size_t{100},
                                 kFrameStagingBytes - 4, kFrameStagingBytes, std::size_t{70'000},
                                 kFrameFirstBytes, kFrameFirstBytes + 1, std::size_t{3} << 20}) {
    std::string body(size, '\0');
    for (char& c : body) c = static_cast<char>(rng.below(256));
    frames.push_back(framed(body));
    bodies.push_back(std::move(body));
  }
  const Received received = exchange(GetParam(), std::move(frames));
  EXPECT_EQ(received.end, FrameError::kClosed);
  EXPECT_EQ(received.used_at_end, 0U);
  ASSERT_EQ(received.frames.size(), bodies.size());
  for (std::size_t i = 0; i < bodies.size(); ++i) {
    EXPECT_TRUE(received.frames[i].text() == bodies[i]) << "frame " << i;
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, FrameReaderTest, ::testing::Range<std::uint64_t>(1, 9));

TEST(FrameReader, RefusesSizesOutsideTheLimits) {
  base::ByteBuffer oversized;
  base::store_be(oversized.extend(4).data(), static_cast<std::int32_t>(kFrameMax + 1));
  EXPECT_EQ(exchange(1, {oversized.freeze()}).end, FrameError::kOversized);
  base::ByteBuffer negative;
  base::store_be(negative.extend(4).data(), std::int32_t{-1});
  EXPECT_EQ(exchange(1, {negative.freeze()}).end, FrameError::kNegative);
}

TEST(FrameReader, TellsACutFrameFromAClosedConnection) {
  const base::SharedBytes whole = framed("abcdef");
  EXPECT_EQ(exchange(1, {whole.slice(0, 7)}).end, FrameError::kCut);
  EXPECT_EQ(exchange(1, {whole, whole.slice(0, 2)}).end, FrameError::kCut);
}

// Another's connection; notes how much memory it is lent while it has nothing to give.
class LentMemory : public rt::Connection {
 public:
  explicit LentMemory(rt::Connection& connection) : connection_(&connection) {}

  void close() override { connection_->close(); }
  [[nodiscard]] const rt::Endpoint& peer() const override { return connection_->peer(); }
  [[nodiscard]] const rt::Endpoint& local() const override { return connection_->local(); }
  [[nodiscard]] bool submit(rt::NetOperation& operation) override {
    const bool done = connection_->submit(operation);
    if (!done) while_waiting.push_back(operation.into.size());
    return done;
  }
  void abandon(rt::NetOperation& operation) override { connection_->abandon(operation); }

  std::vector<std::size_t> while_waiting;

 private:
  rt::Connection* connection_;
};

rt::Task<std::vector<std::size_t>> lent_while_waiting(rt::Loop& loop, rt::Listener& listener) {
  auto connection = co_await listener.accept({});
  LentMemory lent(**connection);
  FrameBudget budget(loop, 2 << 20);
  FrameReader reader(lent, budget, kFrameMax);
  EXPECT_EQ((co_await reader.next({}))->bytes.text(), "one");
  EXPECT_TRUE((co_await reader.begin()).has_value());
  EXPECT_EQ((co_await reader.next({}))->bytes.text(), "two");
  EXPECT_FALSE((co_await reader.next({})).has_value());
  co_return lent.while_waiting;
}

// Ten thousand idle connections had 80 MB in blocks for what they might send.
TEST(FrameReader, HoldsNoMemoryWhileNothingComes) {
  sim::Simulation world({.seed = 6});
  sim::Node& server = world.add_node({});
  sim::Node& client = world.add_node({});
  auto listener =
      sim::run_task(world, server.loop(0), listen_on(server.loop(0), {.host = "", .port = 9092}));
  rt::Scope scope(client.loop(0));
  scope.spawn(send_all(client.loop(0), {.host = server.address(), .port = 9092},
                       {framed("one"), framed("two")}));
  const std::vector<std::size_t> lent =
      sim::run_task(world, server.loop(0), lent_while_waiting(server.loop(0), *listener));
  EXPECT_FALSE(lent.empty());
  EXPECT_EQ(lent, std::vector<std::size_t>(lent.size(), 0));
  EXPECT_TRUE(world.run_until([&] { return scope.size() == 0; }, 1min));
}

struct Claimed {
  std::size_t used = 0;  // of the budget
  std::optional<FrameError> end;
};

rt::Task<> receive_claimed(rt::Loop& loop, rt::Listener& listener, Claimed& claimed) {
  auto connection = co_await listener.accept({});
  FrameBudget budget(loop, std::size_t{64} << 20);
  FrameReader reader(**connection, budget, std::size_t{100} << 20);
  rt::Scope scope(loop);
  const auto read = [](FrameReader& from, Claimed& into) -> rt::Task<> {
    while (!into.end) {
      const auto frame = co_await from.next({});
      if (!frame) into.end = frame.error();
    }
  };
  scope.spawn(read(reader, claimed));
  co_await rt::sleep_for(loop, 500ms);
  claimed.used = budget.used();
  co_await scope.join();
}

// Behind whole frames one that claims 100 MiB, with so much of it.
Claimed claim(std::vector<base::SharedBytes> frames, std::size_t sent) {
  sim::Simulation world({.seed = 5});
  sim::Node& server = world.add_node({});
  sim::Node& client = world.add_node({});
  auto listener =
      sim::run_task(world, server.loop(0), listen_on(server.loop(0), {.host = "", .port = 9092}));
  base::ByteBuffer bytes;
  base::store_be(bytes.extend(4).data(), std::int32_t{100 << 20});
  static_cast<void>(bytes.extend(sent));
  frames.push_back(bytes.freeze());
  rt::Scope scope(client.loop(0));
  scope.spawn(
      send_all(client.loop(0), {.host = server.address(), .port = 9092}, std::move(frames)));
  Claimed claimed;
  sim::run_task(world, server.loop(0), receive_claimed(server.loop(0), *listener, claimed));
  EXPECT_EQ(claimed.end, FrameError::kCut);
  EXPECT_TRUE(world.run_until([&] { return scope.size() == 0; }, 1min));
  return claimed;
}

// A claim of 100 MiB costs what has come of it, and what is about to come.
TEST(FrameReader, AClaimedSizeTakesNothingFromTheBudget) {
  for (const std::size_t sent : {std::size_t{100}, kFrameFirstBytes + 10, std::size_t{5} << 20}) {
    const std::size_t used = claim({}, sent).used;
    EXPECT_LE(used, std::max(kFrameFirstBytes, 2 * sent)) << sent;
    // What fits the staging block is not charged before it is whole.
    EXPECT_GE(used, sent > kFrameStagingBytes ? sent : 0);
  }
}

// Of each request of a producer 64 KiB were copied from one block to the next.
TEST(FrameReader, OnlyWhoHasSentALargeFrameGetsTheLargeBlockAtOnce) {
  const base::SharedBytes small = framed(std::string(kFrameClaimBytes, 'x'));
  const base::SharedBytes large = framed(std::string(kFrameClaimBytes + 1, 'x'));
  EXPECT_EQ(claim({small}, 2 * kFrameStagingBytes).used, kFrameClaimBytes);
  EXPECT_EQ(claim({large, small}, 2 * kFrameStagingBytes).used, kFrameFirstBytes);
  EXPECT_EQ(claim({large}, 100).used, 0U);
}

rt::Task<> take_and_hold(rt::Loop& loop, FrameBudget& budget, std::size_t bytes, bool complete,
                         int name, std::vector<int>& order) {
  FrameBudget::Share share(budget, true);
  EXPECT_TRUE(co_await share.take(bytes, {}));
  order.push_back(name);
  if (complete) share.complete();
  co_await rt::sleep_for(loop, 1s);
}

// Frames of the tests: small ones would wait for nobody.
constexpr std::size_t kUnit = kSmallFrameBytes;

class FrameBudgetTest : public ::testing::Test {
 protected:
  // All that was taken must have come back by its end.
  template <class Test>
  void run(Test test) {
    const auto whole = [&]() -> rt::Task<> {
      co_await test();
      co_await scope_.join();
    };
    sim::run_task(world_, loop_, whole());
    EXPECT_EQ(budget_.used(), 0U);
  }
  void start(std::size_t bytes, bool complete, int name) {
    scope_.spawn(take_and_hold(loop_, budget_, bytes, complete, name, order_));
  }

  sim::Simulation world_{{.seed = 3}};
  rt::Loop& loop_ = world_.add_node({}).loop(0);
  FrameBudget budget_{loop_, 100 * kUnit};
  rt::Scope scope_{loop_};
  std::vector<int> order_;
};

TEST_F(FrameBudgetTest, WaitsForCompleteRequestsAndLetsOneHalfReadFrameOver) {
  run([&]() -> rt::Task<> {
    start(80 * kUnit, true, 1);
    co_await rt::sleep_for(loop_, 100ms);
    start(50 * kUnit, false, 2);
    start(90 * kUnit, false, 3);
    co_await rt::sleep_for(loop_, 500ms);
    EXPECT_EQ(order_, (std::vector<int>{1}));
  });
  // The third waits for nobody that is complete: it goes over the budget instead of forever.
  EXPECT_EQ(order_, (std::vector<int>{1, 2, 3}));
}

// With requests of 16 MB the node either received or wrote.
TEST_F(FrameBudgetTest, OneLargeFrameArrivesWhileAnotherIsServed) {
  run([&]() -> rt::Task<> {
    std::array<FrameBudget::Share, 3> shares{{{budget_, true}, {budget_, true}, {budget_, true}}};
    const auto receive = [&](FrameBudget::Share* share) -> rt::Task<> {
      share->expect(80 * kUnit);
      EXPECT_TRUE(co_await share->take(80 * kUnit, {}));
      share->complete();
    };
    for (FrameBudget::Share& share : shares) scope_.spawn(receive(&share));
    co_await rt::sleep_for(loop_, 100ms);
    EXPECT_EQ(budget_.used(), 160 * kUnit);
    EXPECT_EQ(shares[2].bytes(), 0U);
    shares[0].release();
    co_await rt::sleep_for(loop_, 100ms);
    EXPECT_EQ(shares[2].bytes(), 80 * kUnit);
    shares[1].release();
    co_await scope_.join();
  });
}

// Regression: whoever went over the budget held up everybody until its frame was whole, though
// there was room again; and who had left kept its place in the line, and its memory.
TEST_F(FrameBudgetTest, WhoWentOverItHoldsUpNobodyWhoFits) {
  run([&]() -> rt::Task<> {
    FrameBudget::Share slow(budget_, true);
    {
      FrameBudget::Share other(budget_, true);
      EXPECT_TRUE(co_await other.take(60 * kUnit, {}));
      EXPECT_TRUE(co_await slow.take(50 * kUnit, {}));
      EXPECT_TRUE(slow.over());
    }
    start(30 * kUnit, false, 1);
    co_await rt::sleep_for(loop_, 100ms);
    EXPECT_EQ(order_, (std::vector<int>{1}));
    start(60 * kUnit, false, 2);
    co_await rt::sleep_for(loop_, 100ms);
    EXPECT_EQ(order_, (std::vector<int>{1})) << "one at a time goes over it";
    rt::StopSource left;
    left.request_stop();
    FrameBudget::Share behind(budget_, true);
    EXPECT_FALSE(co_await behind.take(10 * kUnit, rt::StopToken(left)));
    slow.release();
    co_await rt::sleep_for(loop_, 100ms);
    EXPECT_EQ(order_, (std::vector<int>{1, 2}));
  });
}

// Each loop let its own frames go over the budget, so a node held several of the largest.
TEST_F(FrameBudgetTest, LoopsShareOneOverdraftUntilItsRequestEnds) {
  run([&]() -> rt::Task<> {
    Overdraft overdraft;
    FrameBudget one(loop_, 10 * kUnit, &overdraft, 100 * kUnit);
    FrameBudget other(loop_, 10 * kUnit, &overdraft, 100 * kUnit);
    FrameBudget::Share first(one, true);
    FrameBudget::Share second(other, true);
    for (FrameBudget::Share* share : {&first, &second}) share->expect(80 * kUnit);
    EXPECT_TRUE(co_await first.take(80 * kUnit, {}));
    first.complete();
    first.park();
    EXPECT_TRUE(one.parked_too_much());
    const auto take = [&]() -> rt::Task<> { co_await second.take(80 * kUnit, {}); };
    scope_.spawn(take());
    co_await rt::sleep_for(loop_, 100ms);
    EXPECT_EQ(second.bytes(), 0U);
    EXPECT_TRUE(one.contended());
    first.release();
    co_await scope_.join();
    EXPECT_EQ(second.bytes(), 80 * kUnit);
    EXPECT_FALSE(one.parked_too_much());
  });
}

// Decoded requests counted nowhere: each connection could hold 64 MiB beside a small frame.
TEST_F(FrameBudgetTest, CountsWhatARequestDecodedToUntilItEnds) {
  run([&]() -> rt::Task<> {
    {
      FrameBudget::Share request(budget_, true);
      EXPECT_TRUE(co_await request.take(40 * kUnit, {}));
      request.complete();
      EXPECT_EQ(request.free_bytes(), 60 * kUnit);
      request.add(200 * kUnit, 0);
      EXPECT_EQ(request.bytes(), 240 * kUnit);
      EXPECT_EQ(budget_.free_bytes(), 0U);
      start(50 * kUnit, true, 1);
      co_await rt::sleep_for(loop_, 100ms);
      EXPECT_TRUE(order_.empty());
    }
    co_await rt::sleep_for(loop_, 100ms);
    EXPECT_EQ(order_, (std::vector<int>{1}));
  });
}

}  // namespace
}  // namespace moldau::broker
