// The pool of connections to a broker that is fenced, restarts or goes silent.
#include "peers/broker_channels.h"

#include "peers/testing/fake_peer.h"

namespace moldau::broker {
namespace {

using namespace std::chrono_literals;

class BrokerChannelsTest : public PeersTest {
 protected:
  void TearDown() override { sim::run_task(world_, loop_, pool_.stop()); }

  rt::Task<> call(int* succeeded) {
    const Enveloped response =
        co_await pool_.call<wire::EnvelopeResponse>(peer_.id, wire::EnvelopeRequest());
    if (response) ++*succeeded;
  }
  rt::Task<int> successes_of(int calls) {
    int succeeded = 0;
    rt::Scope scope(loop_);
    for (int i = 0; i < calls; ++i) scope.spawn(call(&succeeded));
    co_await scope.join();
    co_return succeeded;
  }
  std::size_t open_after_change() {
    pool_.brokers_changed();
    world_.run_for(100ms);
    return fake_.open();
  }

  BrokerChannels pool_{
      loop_, [this](base::BrokerId) { return located_ ? std::optional(peer_) : std::nullopt; },
      [this] { return settings_; }};
};

TEST_F(BrokerChannelsTest, CallsBeyondTheLimitWaitForTheirTurn) {
  EXPECT_EQ(run(successes_of(20)), 20);
  EXPECT_EQ(fake_.accepted(), kChannelsToBrokerMax);
}

TEST_F(BrokerChannelsTest, DropsIdleConnectionsWhenTheBrokerRegistersAnewOrIsFenced) {
  ASSERT_EQ(run(successes_of(3)), 3);
  EXPECT_EQ(open_after_change(), 3U);
  ++peer_.epoch;
  EXPECT_EQ(open_after_change(), 0U);
  ASSERT_EQ(run(successes_of(3)), 3);
  located_ = false;
  EXPECT_EQ(open_after_change(), 0U);
}

TEST_F(BrokerChannelsTest, FencingEndsCallsAndAttemptsToConnect) {
  ASSERT_EQ(run(successes_of(1)), 1);
  world_.cut(here_, there_);
  world_.after(1s, [this] {
    located_ = false;
    pool_.brokers_changed();
  });
  EXPECT_EQ(run(successes_of(20)), 0);
  EXPECT_NEAR(seconds_, 1, 0.1);
}

TEST_F(BrokerChannelsTest, OneTimeoutPaysForAllIdleConnections) {
  ASSERT_EQ(run(successes_of(8)), 8);
  fake_.silence_connections();
  EXPECT_EQ(run(successes_of(1)), 0);
  EXPECT_EQ(run(successes_of(8)), 8);
}

}  // namespace
}  // namespace moldau::broker
