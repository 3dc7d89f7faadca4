#include "replica/reachability.h"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

namespace moldau::replica {
namespace reachability_test {

using namespace std::chrono_literals;

BrokerSet set_of(std::string_view digits) {
  BrokerSet brokers;
  for (const char digit : digits) brokers.emplace(digit - '0');
  return brokers;
}

// What another broker does, as broker 1 sees it.
enum class Behaviour : std::uint8_t { kFetches, kCallsBack, kOnlyResponds, kOlder, kCut };
using enum Behaviour;

struct Phase {
  base::Duration length;
  Behaviour two;
  Behaviour three;
  std::size_t isrs_without_self = 0;
  base::Duration period = kReachabilityPeriod;
};

struct Row {
  std::string_view name;
  std::vector<Phase> phases;
  // In any round.
  std::string_view leave_isr;
  std::string_view successors;
  std::string_view followers = "23";
  base::Duration session_timeout = 3s;
};

void act(base::BrokerId id, Behaviour behaviour, bool probed, ReachabilityRound& round) {
  if (behaviour == kFetches || (behaviour == kCallsBack && probed)) round.heard.insert(id);
  if (!probed) return;
  round.probed[id] = ProbeResult::kWillCallBack;
  if (behaviour == kOlder) round.probed[id] = ProbeResult::kCannotCallBack;
  if (behaviour == kCut) round.probed[id] = ProbeResult::kFailed;
}

// `connected` and `yields_to` are of the last round.
ReachabilityVerdict run(Row row) {
  row.phases.insert(row.phases.begin(), {20s, kFetches, kFetches});
  Reachability core;
  Reachability::Output out;
  ReachabilityVerdict all;
  base::Instant now{1h};
  for (const Phase& phase : row.phases) {
    for (const base::Instant end = now + phase.length; now < end;) {
      now = now + phase.period;
      ReachabilityRound round{.session_timeout = row.session_timeout,
                              .brokers = set_of("23"),
                              .followers = set_of(row.followers),
                              .isrs_without_self = phase.isrs_without_self};
      round.dropped_by[base::BrokerId(2)] = phase.isrs_without_self;
      act(base::BrokerId(2), phase.two, out.probe.contains(base::BrokerId(2)), round);
      act(base::BrokerId(3), phase.three, out.probe.contains(base::BrokerId(3)), round);
      out = core.step(round, now);
      all.leave_isr.merge(out.verdict.leave_isr);
      all.successors.merge(out.verdict.successors);
    }
  }
  all.connected = out.verdict.connected;
  all.yields_to = out.verdict.yields_to;
  return all;
}

TEST(Reachability, WhoLeavesTheIsrAndWhoTakesOver) {
  const std::vector<Row> rows = {
      {"a cut link", {{4s, kCut, kFetches}}, "2", ""},
      {"a short cut", {{3500ms, kCut, kFetches}, {9s, kFetches, kFetches}}, "", ""},
      {"within a longer session", {{9s, kCut, kFetches}}, "", "", "23", 9s},
      {"after a longer session", {{10s, kCut, kFetches}}, "2", "", "23", 9s},
      {"the only follower is cut off", {{4s, kCut, kCallsBack}}, "2", "", "2"},
      {"one is slow", {{60s, kCallsBack, kFetches}}, "", ""},
      {"all are slow", {{60s, kCallsBack, kCallsBack}}, "", ""},
      {"Kafka is slow", {{60s, kOlder, kFetches}, {60s, kOlder, kOlder}}, "", ""},
      {"the network fails and returns link by link",
       {{1s, kCut, kFetches},
        {60s, kCut, kCut},
        {3s, kOnlyResponds, kOnlyResponds},
        {3s, kCut, kFetches}},
       "",
       ""},
      {"the leader stood still", {{9s, kCut, kFetches, 0, 9s}, {3s, kCut, kFetches}}, "", ""},
      {"the leader is unreachable", {{5500ms, kOnlyResponds, kOnlyResponds}}, "", "23"},
      {"and reaches only one", {{9s, kCut, kOnlyResponds}}, "", "3"},
      {"a follower responds now and then",
       {{4s, kCut, kOnlyResponds}, {1s, kCut, kCut}, {3s, kCut, kOnlyResponds}},
       "",
       ""},
      {"the others go on without it", {{4s, kCut, kCut}, {1s, kCut, kCut, 1}}, "", "23"},
      {"it was behind before", {{1s, kFetches, kFetches, 1}, {9s, kCut, kCut, 1}}, "", ""},
      {"both ends of a cut link shrink", {{4s, kCut, kFetches}, {9s, kCut, kFetches, 1}}, "2", ""},
  };
  for (const Row& row : rows) {
    const ReachabilityVerdict verdict = run(row);
    EXPECT_EQ(verdict.leave_isr, set_of(row.leave_isr)) << row.name;
    EXPECT_EQ(verdict.successors, set_of(row.successors)) << row.name;
  }
}

TEST(Reachability, OnlyARequestShowsThatABrokerGetsThroughAgain) {
  const Phase unreachable{9s, kOnlyResponds, kOnlyResponds};
  const Phase stood_still{9s, kOnlyResponds, kOnlyResponds, 0, 9s};
  EXPECT_EQ(run({.phases = {unreachable, stood_still}}).connected, set_of(""));
  EXPECT_EQ(run({.phases = {unreachable, {1s, kCallsBack, kCut}}}).connected, set_of("2"));
}

TEST(Reachability, ABrokerYieldsToOneThatWentOnWithoutItUntilTheLinkIsBack) {
  const auto yields = [](std::vector<Phase> phases) {
    return run({.phases = std::move(phases)}).yields_to == set_of("2");
  };
  const Phase dropped{5s, kCut, kFetches, 1};
  EXPECT_TRUE(yields({dropped}));
  EXPECT_TRUE(yields({dropped, {9s, kCut, kFetches, 0, 9s}})) << "it stood still";
  EXPECT_FALSE(yields({dropped, {1s, kCallsBack, kFetches, 1}})) << "the link is back";
  EXPECT_FALSE(yields({{9s, kCut, kFetches}})) << "the other one may reach nobody";
  EXPECT_FALSE(yields({{1s, kFetches, kFetches, 1}, dropped})) << "it was behind before";
  EXPECT_FALSE(yields({{9s, kCut, kCut, 1}})) << "nobody reaches it";
}

TEST(Reachability, APartitionIsYieldedOnlyToConnectedMembersOfItsIsr) {
  const ReachabilityVerdict verdict{.connected = set_of("3"), .yields_to = set_of("2")};
  EXPECT_TRUE(should_yield(verdict, set_of("3"), set_of("3")));
  EXPECT_FALSE(should_yield(verdict, set_of("23"), set_of("23")));
  EXPECT_FALSE(should_yield(verdict, set_of("3"), {}));
  EXPECT_FALSE(should_yield(verdict, {}, set_of("3")));
  EXPECT_FALSE(should_yield({.connected = set_of("3")}, set_of("3"), set_of("3")));
}

TEST(Reachability, ALeaderHandsOverOnlyWithoutFollowersAndWithASuccessor) {
  const ReachabilityVerdict verdict{.silent = set_of("23"), .successors = set_of("3")};
  EXPECT_TRUE(should_hand_over(verdict, set_of("23"), set_of("23")));
  EXPECT_FALSE(should_hand_over(verdict, set_of("234"), set_of("23")));
  EXPECT_FALSE(should_hand_over(verdict, set_of("23"), set_of("2")));
  EXPECT_FALSE(should_hand_over(verdict, {}, {}));
}

}  // namespace reachability_test
}  // namespace moldau::replica
