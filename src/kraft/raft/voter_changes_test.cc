// Voters come and go: the rules for one change, and seeded storms of changes among other faults.
#include <algorithm>

#include <gtest/gtest.h>

#include "raft/internal/test_quorum.h"

namespace moldau::raft::testing {
namespace {

using namespace std::chrono_literals;
using ChangeKind = VoterChangeRequest::Kind;
using wire::ErrorCode;

std::int32_t elected(TestQuorum& quorum) {
  EXPECT_TRUE(quorum.run_until([&] { return quorum.leader().has_value(); }, 60s))
      << quorum.describe();
  return quorum.leader().value_or(1);
}

VoterChangeRequest change_of(TestQuorum& quorum, ChangeKind kind, std::int32_t id) {
  VoterChangeRequest request{.kind = kind, .voter = quorum.voter_node(quorum.at(id))};
  request.voter.key = quorum.at(id).key;
  request.voter.supported = kSupportedKRaftVersions;
  return request;
}

VoterChangeResponse changed(TestQuorum& quorum, const VoterChangeRequest& request) {
  const std::int32_t leader = elected(quorum);
  const std::uint64_t id = quorum.last_request() + 1;
  quorum.ask(leader, request);
  EXPECT_TRUE(quorum.run_until([&] { return quorum.answer_of(id).has_value(); }, 30s));
  return std::get<VoterChangeResponse>(quorum.answer_of(id).value_or(VoterChangeResponse{}));
}

ErrorCode changed(TestQuorum& quorum, ChangeKind kind, std::int32_t id) {
  return changed(quorum, change_of(quorum, kind, id)).error;
}

void settle(TestQuorum& quorum) {
  quorum.start_all();
  elected(quorum);
  quorum.run_for(10s);
}

TEST(VoterChanges, OneVoterGrowsToThreeAndOutlivesItself) {
  TestQuorum quorum({.voters = 1, .observers = 2, .observers_are_controllers = true});
  settle(quorum);
  ASSERT_TRUE(quorum.append(1, "before"));
  EXPECT_EQ(changed(quorum, ChangeKind::kAdd, 2), ErrorCode::kNone);
  EXPECT_EQ(changed(quorum, ChangeKind::kAdd, 3), ErrorCode::kNone);
  EXPECT_EQ(quorum.leaders().size(), 1U);
  quorum.run_for(1s);
  quorum.crash(1);
  const std::int32_t next = elected(quorum);
  EXPECT_TRUE(quorum.at(next).data.contains("before"));
  EXPECT_EQ(quorum.at(next).raft->voters().size(), 3U);
}

TEST(VoterChanges, WhatWouldHurtIsRefused) {
  TestQuorum quorum({.voters = 3, .observers = 1, .observers_are_controllers = true});
  settle(quorum);
  const std::int32_t leader = elected(quorum);
  const std::int32_t dead = leader % 3 + 1;
  const std::int32_t alive = dead % 3 + 1;
  EXPECT_EQ(changed(quorum, ChangeKind::kAdd, alive), ErrorCode::kDuplicateVoter);
  EXPECT_EQ(changed(quorum, ChangeKind::kRemove, 4), ErrorCode::kVoterNotFound);
  VoterChangeRequest nowhere = change_of(quorum, ChangeKind::kAdd, 4);
  nowhere.voter.endpoints.begin()->second.host.assign(kEndpointTextMax + 1, 'h');
  EXPECT_EQ(changed(quorum, nowhere).error, ErrorCode::kInvalidRequest);
  VoterChangeRequest old = change_of(quorum, ChangeKind::kAdd, 4);
  old.voter.supported = {};
  EXPECT_EQ(changed(quorum, old).error, ErrorCode::kInvalidRequest);
  quorum.crash(4);
  quorum.crash(dead);
  quorum.run_for(5s);
  EXPECT_EQ(changed(quorum, ChangeKind::kAdd, 4), ErrorCode::kRequestTimedOut);
  EXPECT_EQ(changed(quorum, ChangeKind::kRemove, alive), ErrorCode::kRequestTimedOut);
  EXPECT_EQ(quorum.at(leader).raft->voters().size(), 3U);
  EXPECT_EQ(changed(quorum, ChangeKind::kRemove, dead), ErrorCode::kNone);
  EXPECT_EQ(changed(quorum, ChangeKind::kRemove, alive), ErrorCode::kNone);
  EXPECT_EQ(changed(quorum, ChangeKind::kRemove, leader), ErrorCode::kVoterNotFound);
}

TEST(VoterChanges, OneChangeAtATime) {
  TestQuorum quorum({.voters = 3, .observers = 2, .observers_are_controllers = true});
  settle(quorum);
  const std::int32_t leader = elected(quorum);
  EXPECT_FALSE(quorum.ask(leader, change_of(quorum, ChangeKind::kAdd, 4)).has_value());
  EXPECT_EQ(changed(quorum, ChangeKind::kAdd, 5), ErrorCode::kRequestTimedOut);
  quorum.run_for(1s);
  EXPECT_EQ(changed(quorum, ChangeKind::kAdd, 5), ErrorCode::kNone);
}

TEST(VoterChanges, ALeaderThatRemovesItselfHandsOverAndFollows) {
  TestQuorum quorum({.voters = 3});
  settle(quorum);
  const std::int32_t old = elected(quorum);
  EXPECT_EQ(changed(quorum, ChangeKind::kRemove, old), ErrorCode::kNone);
  const std::int32_t next = elected(quorum);
  EXPECT_NE(next, old);
  ASSERT_TRUE(quorum.append(next, "after"));
  EXPECT_TRUE(quorum.run_until([&] { return quorum.at(old).data.contains("after"); }, 1s));
}

// The other voter needs its vote, and does not get it with a shorter log.
TEST(VoterChanges, ALeaderWhoseRemovalNobodyHasSeenStandsAgain) {
  TestQuorum quorum({.voters = 2});
  settle(quorum);
  const std::int32_t old = elected(quorum);
  quorum.isolate(old);
  quorum.ask(old, change_of(quorum, ChangeKind::kRemove, old));
  quorum.run_for(10s);
  ASSERT_FALSE(quorum.leader().has_value());
  quorum.heal();
  EXPECT_TRUE(quorum.run_until([&] { return quorum.leader() == 3 - old; }, 60s))
      << quorum.describe();
}

TEST(VoterChanges, FixedVotersAreUpgradedOnceAllHaveDescribedThemselves) {
  TestQuorum quorum({.voters = 3, .kraft_version = kKRaftVersion0});
  settle(quorum);
  const std::int32_t leader = elected(quorum);
  EXPECT_EQ(changed(quorum, ChangeKind::kRemove, leader), ErrorCode::kUnsupportedVersion);
  for (TestNode& node : quorum.nodes()) {
    const auto own = node.raft->own_change(false);
    if (!own) continue;
    EXPECT_EQ(changed(quorum, ChangeKind::kUpgrade, 1), ErrorCode::kRequestTimedOut);
    EXPECT_EQ(changed(quorum, *own).error, ErrorCode::kNone);
  }
  EXPECT_EQ(changed(quorum, ChangeKind::kUpgrade, 1), ErrorCode::kNone);
  quorum.run_for(1s);
  for (TestNode& node : quorum.nodes()) {
    EXPECT_EQ(node.raft->log().kraft_version(), kKRaftVersion1);
    EXPECT_EQ(node.raft->voters().by_id().at(node.key.id).key, node.key);
    EXPECT_FALSE(node.raft->own_change(false).has_value());
  }
  EXPECT_EQ(changed(quorum, ChangeKind::kRemove, leader), ErrorCode::kNone);
}

void strike_or_change(TestQuorum& quorum, int turn) {
  base::Rng& rng = quorum.rng();
  const auto id = static_cast<std::int32_t>(rng.between(1, 5));
  const std::uint64_t what = rng.below(12);
  if (what == 0 && quorum.at(id).raft != nullptr) quorum.crash(id);
  if (what == 1) quorum.isolate(id);
  if (what == 2 || what == 3) quorum.heal();
  if (what == 4) quorum.snapshot(id);
  for (TestNode& node : quorum.nodes()) {
    const std::int32_t each = node.key.id.value();
    if (node.raft == nullptr && (what == 5 || what == 6)) quorum.start(each);
    if (node.raft == nullptr || !node.raft->leading() || what < 7) continue;
    quorum.append(each, "value " + std::to_string(turn));
    const bool votes = node.raft->voters().is_voter(quorum.at(id).key);
    quorum.ask(each, change_of(quorum, votes ? ChangeKind::kRemove : ChangeKind::kAdd, id));
    if (what == 7) quorum.isolate(each);
  }
}

// TestQuorum checks safety after each step.
TEST(VoterChanges, StormsOfChangesEndInAgreement) {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    TestQuorum quorum({.seed = seed,
                       .observers = 2,
                       .lost_percent = 2,
                       .ports_refuse = seed % 2 == 0,
                       .observers_are_controllers = true});
    quorum.start_all();
    for (int turn = 0; turn < 150; ++turn) {
      strike_or_change(quorum, turn);
      quorum.run_for(milliseconds(quorum.rng().below(900)));
      ASSERT_FALSE(::testing::Test::HasFatalFailure());
    }
    quorum.heal();
    quorum.set_lost_percent(0);
    for (TestNode& node : quorum.nodes()) {
      if (node.raft == nullptr) quorum.start(node.key.id.value());
    }
    quorum.run_for(20s);
    ASSERT_TRUE(quorum.append(elected(quorum), "the last"));
    quorum.run_for(20s);
    for (const TestNode& node : quorum.nodes()) {
      ASSERT_TRUE(node.data.contains("the last")) << quorum.describe();
      ASSERT_EQ(node.data, quorum.at(1).data);
    }
  }
}

}  // namespace
}  // namespace moldau::raft::testing
