#include "server/admissions.h"

#include <limits>
#include <map>
#include <string>

#include <gtest/gtest.h>

#include "metadata/delta.h"
#include "rt/scope.h"
#include "rt/sleep.h"
#include "sim_runtime/node.h"
#include "sim_runtime/run_task.h"
#include "sim_runtime/simulation.h"

namespace moldau::broker {
namespace {

using namespace std::chrono_literals;

constexpr const char* kClient = "10.0.0.1";
const Arrival kNewcomer{.listener = "CLIENTS", .address = kClient};
constexpr std::int32_t kNoLimit = std::numeric_limits<std::int32_t>::max();

config::ConnectionLimits limits(std::int32_t count, std::int32_t a_second) {
  return {.count_max = count,
          .per_address_max = kNoLimit,
          .per_address_overrides = {},
          .a_second_max = a_second};
}

class AdmissionsTest : public ::testing::Test {
 protected:
  rt::Task<> come(Admissions& admissions, rt::StopToken token, Arrival arrival = kNewcomer) {
    const Admission admission = co_await admissions.admit(arrival, token);
    if (admission.refused) co_return;
    ++served_;
    ++served_at_[arrival.listener];
  }

  sim::Simulation world_{{.seed = 1}};
  rt::Loop& loop_ = world_.add_node({}).loop(0);
  int served_ = 0;
  std::map<std::string, int> served_at_;
};

// Regression: whoever left woke all who waited, and each of them took a turn for the one place.
TEST_F(AdmissionsTest, WhoWaitsForAPlaceTakesOneTurn) {
  Admissions admissions(loop_, limits(20, 10), {});
  rt::Scope scope(loop_);
  const auto run = [&]() -> rt::Task<> {
    for (int i = 0; i < 40; ++i) scope.spawn(come(admissions, scope.token()));
    co_await rt::sleep_for(loop_, 5s);
    EXPECT_EQ(served_, 20);
    for (int i = 0; i < 15; ++i) admissions.leave(kNewcomer);
    co_await rt::sleep_for(loop_, 1s);
    EXPECT_EQ(served_, 35);
    for (int i = 0; i < 5; ++i) admissions.leave(kNewcomer);
    co_await rt::sleep_for(loop_, 50ms);
    EXPECT_EQ(served_, 40);
    co_await scope.stop_and_join();
  };
  sim::run_task(world_, loop_, run());
}

TEST_F(AdmissionsTest, AConnectionIsRefusedForAsLongAsItWaits) {
  Admissions admissions(loop_, limits(1, kNoLimit), {});
  rt::Scope scope(loop_);
  const auto since_refusal = [&] {
    std::vector<base::LimitUse> uses;
    admissions.add_limits(uses);
    EXPECT_EQ(uses.at(0).refusals, 1U);
    return loop_.now() - uses.at(0).last_refusal;
  };
  const auto run = [&]() -> rt::Task<> {
    for (int i = 0; i < 2; ++i) scope.spawn(come(admissions, scope.token()));
    co_await rt::sleep_for(loop_, 10s);
    EXPECT_LT(since_refusal(), 1s);
    admissions.leave(kNewcomer);
    co_await rt::sleep_for(loop_, 10s);
    EXPECT_GE(since_refusal(), 10s);
    co_await scope.stop_and_join();
  };
  sim::run_task(world_, loop_, run());
}

TEST_F(AdmissionsTest, AFullListenerHoldsUpNobodyElse) {
  config::ConnectionLimits own = limits(kNoLimit, kNoLimit);
  own.listeners["GUESTS"].count_max = 2;
  Admissions admissions(loop_, own, {});
  rt::Scope scope(loop_);
  const Arrival guest{.listener = "GUESTS", .address = kClient};
  const auto run = [&]() -> rt::Task<> {
    for (int i = 0; i < 5; ++i) scope.spawn(come(admissions, scope.token(), guest));
    for (int i = 0; i < 5; ++i) scope.spawn(come(admissions, scope.token()));
    co_await rt::sleep_for(loop_, 1s);
    EXPECT_EQ(served_at_["GUESTS"], 2);
    EXPECT_EQ(served_at_["CLIENTS"], 5);
    admissions.leave(kNewcomer);
    admissions.leave(guest);
    co_await rt::sleep_for(loop_, 1s);
    EXPECT_EQ(served_at_["GUESTS"], 3);
    own.listeners["GUESTS"].count_max = 3;
    admissions.set_limits(own);
    co_await rt::sleep_for(loop_, 1s);
    EXPECT_EQ(served_at_["GUESTS"], 4);
    EXPECT_EQ(admissions.excess(), 0) << "a listener's limit closes nobody, as in Kafka";
    co_await scope.stop_and_join();
  };
  sim::run_task(world_, loop_, run());
}

TEST_F(AdmissionsTest, AListenersRateHoldsUpNobodyElse) {
  config::ConnectionLimits own = limits(kNoLimit, kNoLimit);
  own.listeners["GUESTS"].a_second_max = 2;
  Admissions admissions(loop_, own, {});
  rt::Scope scope(loop_);
  const auto run = [&]() -> rt::Task<> {
    co_await rt::sleep_for(loop_, 5s);
    for (int i = 0; i < 10; ++i) {
      scope.spawn(come(admissions, scope.token(), {.listener = "GUESTS", .address = kClient}));
      scope.spawn(come(admissions, scope.token()));
    }
    co_await rt::sleep_for(loop_, 100ms);
    EXPECT_EQ(served_at_["GUESTS"], 2);
    EXPECT_EQ(served_at_["CLIENTS"], 10);
    co_await rt::sleep_for(loop_, 2s);
    EXPECT_EQ(served_at_["GUESTS"], 6);
    co_await scope.stop_and_join();
  };
  sim::run_task(world_, loop_, run());
}

// Regression: an address that opened twice as many as its quota allows got them all, for good.
TEST_F(AdmissionsTest, AnAddressKeepsToItsQuota) {
  Admissions admissions(loop_, limits(kNoLimit, kNoLimit), {});
  metadata::Delta delta{metadata::Image()};
  wire::ClientQuotaRecord record;
  record.entity.push_back({.entity_type = "ip", .entity_name = kClient, .unknown_tags = {}});
  record.key = metadata::kConnectionCreationRate;
  record.value = 10;
  ASSERT_TRUE(delta.apply({.record = record, .version = 0}).has_value());
  admissions.set_quotas(delta.image());
  const auto run = [&]() -> rt::Task<> {
    for (int i = 0; i < 1'200; ++i) {
      co_await come(admissions, {});
      admissions.leave(kNewcomer);
      co_await rt::sleep_for(loop_, 50ms);
    }
  };
  sim::run_task(world_, loop_, run());
  EXPECT_GE(served_, 600);
  EXPECT_LE(served_, 800) << "ten a second for a minute, and as many as may come at once";
}

// Regression: an IPv6 address in another spelling than the connection's had no limit.
TEST_F(AdmissionsTest, AnOverrideHoldsInAnySpelling) {
  config::ConnectionLimits all = limits(kNoLimit, kNoLimit);
  all.per_address_overrides = {{"2001:DB8:0::1", 1}};
  Admissions admissions(loop_, std::move(all), {});
  const auto admit = [&] {
    return sim::run_task(world_, loop_,
                         admissions.admit({.listener = "CLIENTS", .address = "2001:db8::1"}, {}));
  };
  EXPECT_FALSE(admit().refused);
  EXPECT_TRUE(admit().refused);
}

TEST_F(AdmissionsTest, AnOverrideMayNameAHost) {
  config::ConnectionLimits own = limits(kNoLimit, kNoLimit);
  own.per_address_max = 0;
  own.per_address_overrides = {{"guest", 1}, {"nowhere", 1}};
  const Arrival guest{.listener = "CLIENTS",
                      .address = world_.add_node({.name = "guest"}).address()};
  Admissions admissions(loop_, own, {});
  for (const Arrival& arrival : {guest, guest, kNewcomer}) {
    sim::run_task(world_, loop_, come(admissions, {}, arrival));
  }
  EXPECT_EQ(served_, 1);
}

TEST_F(AdmissionsTest, AFullNodeStillAdmitsOtherBrokers) {
  Admissions admissions(loop_, limits(1, 1), {});
  admissions.set_exempt_listener([] { return std::string_view("BROKERS"); });
  const base::Instant from = world_.now();
  const Arrival follower{.listener = "BROKERS", .address = kClient};
  for (const Arrival& arrival : {kNewcomer, follower, follower, follower}) {
    sim::run_task(world_, loop_, come(admissions, {}, arrival));
  }
  EXPECT_EQ(served_, 4);
  EXPECT_LT(world_.now() - from, 1s);
  admissions.leave(follower);
  EXPECT_EQ(admissions.excess(), 0);
}

}  // namespace
}  // namespace moldau::broker
