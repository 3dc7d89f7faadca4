// Both ends of a tunnel over a simulated connection.
#include "tunnel/tunnel.h"

#include <gtest/gtest.h>

#include "base/endian.h"
#include "rt/scope.h"
#include "sim_runtime/node.h"
#include "sim_runtime/run_task.h"
#include "sim_runtime/simulation.h"

namespace moldau::tunnel {
namespace {

using namespace std::chrono_literals;
using Frames = std::vector<std::string>;

std::string noise(std::size_t size, std::uint64_t seed) {
  base::Rng rng(seed);
  std::string text(size, ' ');
  for (char& c : text) c = static_cast<char>('a' + rng.below(26));
  return text;
}

// With the header of a record batch.
std::string batch_like(std::size_t size, std::uint64_t seed) {
  std::string text = noise(size, seed);
  const base::MutableBytes bytes = std::as_writable_bytes(std::span(text));
  std::ranges::fill(bytes.first(61), std::byte{0});
  base::store_be(&bytes[8], static_cast<std::int32_t>(size - 12));
  bytes[16] = std::byte{2};
  base::store_be(&bytes[57], std::int32_t{1});
  return text;
}

rt::Task<> collect_frames(Stream* stream, Frames* into) {
  while (const auto frame = co_await stream->next_frame()) into->emplace_back(frame->text());
}

rt::Task<> act(std::function<void()> action) {
  action();
  co_return;
}

class TunnelTest : public testing::Test {
 protected:
  void connect(std::uint32_t ring_bytes = 0) {
    Hello hello;
    hello.window_bytes = kWindowBytesMin;
    hello.ring_bytes = ring_bytes;
    const rt::Endpoint at{.host = far_.address(), .port = 9092};
    auto listener = sim::run_task(world_, far_.loop(0), far_.loop(0).net().listen(at));
    auto dialled = sim::run_task(world_, near_.loop(0), near_.loop(0).net().connect(at, 10s, {}));
    auto accepted = sim::run_task(world_, far_.loop(0), (*listener)->accept({}));
    near_wire_ = std::move(*dialled);
    far_wire_ = std::move(*accepted);
    near_tunnel_ = std::make_unique<Tunnel>(near_.loop(0), hello, near_stats_);
    far_tunnel_ = std::make_unique<Tunnel>(
        far_.loop(0), hello, far_stats_, [this](StreamPtr s) { served_.push_back(std::move(s)); });
    near_scope_.spawn(near_tunnel_->run(near_wire_.get()));
    far_scope_.spawn(far_tunnel_->run(far_wire_.get()));
  }
  // Yields its place in opened_ and served_.
  std::size_t open(const Opening& opening = {}) {
    opened_.push_back(near_tunnel_->open(opening));
    EXPECT_TRUE(world_.run_until([&] { return served_.size() == opened_.size(); }, 1s));
    return opened_.size() - 1;
  }
  static void send(const StreamPtr& stream, const std::string& text) {
    stream->send_frame(base::ByteChain(base::SharedBytes::copy_of(text)));
  }
  Frames& read_at_far_end(std::size_t stream) {
    far_scope_.spawn(collect_frames(served_[stream].get(), &frames_.emplace_back()));
    return frames_.back();
  }
  Frames& read_at_near_end(std::size_t stream) {
    near_scope_.spawn(collect_frames(opened_[stream].get(), &frames_.emplace_back()));
    return frames_.back();
  }
  bool arrive(const Frames& frames, std::size_t count) {
    return world_.run_until([&] { return frames.size() == count; }, 60s);
  }
  void TearDown() override {
    world_.heal(near_, far_);
    sim::run_task(world_, near_.loop(0), act([this] { near_tunnel_->end("the test is over"); }));
    sim::run_task(world_, near_.loop(0), near_scope_.join());
    sim::run_task(world_, far_.loop(0), far_scope_.join());
    EXPECT_EQ(near_stats_.streams + far_stats_.streams + near_stats_.tunnels + far_stats_.tunnels,
              0U);
  }

  sim::Simulation world_{{.seed = 5}};
  sim::Node& near_ = world_.add_node({});
  sim::Node& far_ = world_.add_node({});
  rt::ConnectionPtr near_wire_;
  rt::ConnectionPtr far_wire_;
  std::atomic<std::size_t> unread_ = 0;
  TunnelStats near_stats_;
  TunnelStats far_stats_;
  std::unique_ptr<Tunnel> near_tunnel_;
  std::unique_ptr<Tunnel> far_tunnel_;
  std::vector<StreamPtr> opened_;
  std::vector<StreamPtr> served_;
  std::deque<Frames> frames_;
  rt::Scope near_scope_{near_.loop(0)};
  rt::Scope far_scope_{far_.loop(0)};
};

TEST(Welcome, IsReadWithAndWithoutSessionLimits) {
  Welcome welcome{.refusal = "", .cluster_id = "c", .node = base::BrokerId(1)};
  const base::SharedBytes bare = encoded(welcome);
  EXPECT_EQ(welcome_of(bare.slice(0, bare.size() - 1)).value().node, welcome.node)
      << "as release 0.21.0 sends it to a node";
  welcome.session_limits["PLAIN"] = 2s;
  const base::SharedBytes limited = encoded(welcome);
  EXPECT_EQ(welcome_of(limited).value().session_limits, welcome.session_limits);
  EXPECT_FALSE(welcome_of(limited.slice(0, limited.size() - 1)));
}

TEST_F(TunnelTest, CarriesTheOpeningAndFramesOfAnySizeInOrder) {
  connect();
  Opening opening;
  opening.principal_name = "alice";
  opening.by_token = true;
  opening.peer = {.host = "192.0.2.7", .port = 4711};
  opening.advertised = {.host = "kafka.example", .port = 443};
  opening.hops = 1;
  opening.account_kind = 3;
  opening.account_name = "a token";
  open(opening);
  EXPECT_EQ(served_[0]->opening(), opening);
  const Frames frames{"a", "", noise(3 * kWindowBytesMin, 1), "b", noise(kPieceBytesMax - 4, 2)};
  for (const std::string& frame : frames) {
    send(opened_[0], frame);
    send(served_[0], frame);
  }
  const Frames& there = read_at_far_end(0);
  const Frames& back = read_at_near_end(0);
  ASSERT_TRUE(arrive(there, frames.size()) && arrive(back, frames.size()));
  EXPECT_TRUE(there == frames && back == frames);
}

TEST_F(TunnelTest, AStreamThatNobodyReadsHoldsOneWindowAndDelaysNoOther) {
  connect();
  const std::size_t unread = open();
  const std::size_t lively = open();
  send(opened_[unread], noise(4 * kWindowBytesMin, 1));
  world_.run_for(3s);
  EXPECT_EQ(opened_[unread]->bytes_sent(), kWindowBytesMin);
  send(opened_[lively], noise(2 * kWindowBytesMin, 2));
  EXPECT_TRUE(arrive(read_at_far_end(lively), 1));
  EXPECT_TRUE(arrive(read_at_far_end(unread), 1));
}

TEST_F(TunnelTest, BeyondASharedLimitTheFullestStreamIsClosedAndSmallFramesGoOn) {
  connect();
  far_tunnel_->share_unread_limit(unread_, kWindowBytesMin / 2);
  open();
  open();
  send(opened_[0], noise(kWindowBytesMin, 1));
  ASSERT_TRUE(world_.run_until([&] { return opened_[0]->ended(); }, 10s));
  EXPECT_TRUE(opened_[0]->failure().contains("unread"));
  EXPECT_EQ(unread_, 0U);
  unread_ += kWindowBytesMin;
  send(opened_[1], "small");
  EXPECT_TRUE(arrive(read_at_far_end(1), 1));
}

TEST_F(TunnelTest, ABrakeSlowsItAndNeverStopsIt) {
  connect();
  far_tunnel_->set_brake([] { return true; });
  open();
  const Frames& frames = read_at_far_end(0);
  send(opened_[0], noise(12 * kBrakeStepBytes, 1));
  world_.run_for(5 * kBrakeTimeMax);
  EXPECT_TRUE(frames.empty());
  EXPECT_TRUE(arrive(frames, 1));
}

TEST_F(TunnelTest, StreamsTakeTurns) {
  connect();
  open();
  open();
  send(opened_[0], noise(kWindowBytesMin - 4, 1));
  send(opened_[1], "small");
  const Frames& large = read_at_far_end(0);
  ASSERT_TRUE(arrive(read_at_far_end(1), 1));
  EXPECT_TRUE(large.empty());
}

TEST_F(TunnelTest, WakeEndsThePatienceOfEarlierRequestsOnly) {
  connect();
  open();
  send(opened_[0], "first");
  const rt::StopToken waiting = served_[0]->patience(1);
  world_.run_for(1s);
  EXPECT_FALSE(waiting.stop_requested());
  send(opened_[0], "second");
  opened_[0]->wake();
  world_.run_for(1s);
  EXPECT_TRUE(waiting.stop_requested());
  EXPECT_TRUE(served_[0]->patience(2).stop_requested());
  const rt::StopToken later = served_[0]->patience(3);
  EXPECT_FALSE(later.stop_requested());
  opened_[0]->close();
  world_.run_for(1s);
  EXPECT_TRUE(later.stop_requested());
}

TEST_F(TunnelTest, CloseDropsWhatIsUnsentAndFinishSendsIt) {
  connect();
  open();
  open();
  const Frames& closed = read_at_far_end(0);
  const Frames& finished = read_at_far_end(1);
  for (const StreamPtr& stream : opened_) send(stream, noise(2 * kWindowBytesMin, 1));
  opened_[0]->close_because("no more");
  opened_[1]->finish();
  opened_[1].reset();
  ASSERT_TRUE(world_.run_until([&] { return served_[0]->ended() && served_[1]->ended(); }, 60s));
  EXPECT_TRUE(arrive(finished, 1));
  EXPECT_TRUE(closed.empty());
  EXPECT_EQ(opened_[0]->frames_sent(), 0U);
  EXPECT_EQ(served_[0]->failure(), "no more");
}

TEST_F(TunnelTest, AnIdleTunnelStaysAndASilentOneEndsAndDropsWhatWasNotRead) {
  connect();
  open();
  send(opened_[0], "late");
  world_.run_for(60s);
  ASSERT_FALSE(near_tunnel_->ended());
  world_.cut(near_, far_);
  world_.run_for(8s);
  EXPECT_TRUE(opened_[0]->ended() && served_[0]->ended());
  EXPECT_EQ(opened_[0]->failure(), "the other end was silent for 6 seconds");
  EXPECT_EQ(opened_[0]->frames_sent(), 1U);
  const Frames& late = read_at_far_end(0);
  world_.run_for(1s);
  EXPECT_TRUE(late.empty());
  EXPECT_TRUE(near_tunnel_->open({})->ended());
}

TEST_F(TunnelTest, BatchesCrossOnceHoweverResponsesGroupThem) {
  connect(std::uint32_t{1} << 20);
  const std::string first = batch_like(150'000, 1);
  const std::string second = batch_like(300, 2);
  const std::string third = batch_like(50'000, 3);
  const Frames frames{"one" + first + second + third, "other" + first, second + third + "end",
                      first + "between" + third};
  for (const std::string& frame : frames) {
    const std::size_t stream = open();
    send(served_[stream], frame);
    const Frames& got = read_at_near_end(stream);
    ASSERT_TRUE(arrive(got, 1));
    EXPECT_TRUE(got[0] == frame);
  }
  EXPECT_LT(near_stats_.received_bytes, 201'000U);
  EXPECT_EQ(near_stats_.repeated_bytes, 400'300U);
}

TEST_F(TunnelTest, BothRingsForgetTheSameBatches) {
  connect(20'000);
  open();
  const Frames& got = read_at_near_end(0);
  base::Rng rng(3);
  Frames frames;
  for (int i = 0; i < 200; ++i) {
    std::string& frame = frames.emplace_back("header");
    for (std::uint64_t seed = rng.below(12), end = seed + rng.below(4); seed < end; ++seed) {
      frame += batch_like(seed == 7 ? 30'000 : 100 + seed * 500, seed);
    }
    send(served_[0], frame);
  }
  ASSERT_TRUE(arrive(got, frames.size()));
  EXPECT_TRUE(got == frames);
  EXPECT_GT(near_stats_.repeated_bytes, 0U);
  EXPECT_LE(near_tunnel_->ring_bytes(), 20'000U);
}

}  // namespace
}  // namespace moldau::tunnel
