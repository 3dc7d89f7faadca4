#include <algorithm>

#include "coord/internal/coordinator_fixture.h"

namespace moldau::coord {
namespace {

using Join = CoordinatorTest;

TEST_F(Join, ChecksTheRequestFirst) {
  EXPECT_EQ(join_error({.group = ""}), ErrorCode::kInvalidGroupId);
  EXPECT_EQ(join_error({.session_ms = 5'999}), ErrorCode::kInvalidSessionTimeout);
  EXPECT_EQ(join_error({.session_ms = 1'800'001}), ErrorCode::kInvalidSessionTimeout);
  EXPECT_EQ(join_error({.member_id = "m"}), ErrorCode::kUnknownMemberId);
  EXPECT_EQ(log_.size(), 0u);
  EXPECT_EQ(join_error({.protocol_type = ""}), ErrorCode::kInconsistentGroupProtocol);
  EXPECT_EQ(join_error({.protocols = {}}), ErrorCode::kInconsistentGroupProtocol);
}

TEST_F(Join, ANewDynamicMemberGetsItsIdFirst) {
  const Token first = join({});
  EXPECT_EQ(joined(first).error_code, ErrorCode::kMemberIdRequired);
  const std::string id = joined(first).member_id;
  EXPECT_EQ(id.substr(0, 7), "client-");
  EXPECT_EQ(id.size(), 7u + 36u);
  // The group is in the log before it has a member.
  EXPECT_EQ(log_.size(), 1u);
  EXPECT_EQ(state(), "Empty");

  const Token second = join({.member_id = id});
  EXPECT_FALSE(answered(second));
  advance(seconds(3));
  EXPECT_EQ(joined(second).member_id, id);
  EXPECT_EQ(joined(second).leader, id);
  EXPECT_EQ(joined(second).generation_id, 1);
  EXPECT_EQ(joined(second).protocol_type, "consumer");
  EXPECT_EQ(joined(second).protocol_name, "range");
  EXPECT_EQ(joined(second).members.size(), 1u);
  EXPECT_FALSE(joined(second).skip_assignment);
}

TEST_F(Join, WhoeverIsToldOfANewGroupFindsIt) {
  commits_ = false;
  const Token first = join({});
  EXPECT_FALSE(answered(first));
  commit();
  EXPECT_EQ(joined(first).error_code, ErrorCode::kMemberIdRequired);
  EXPECT_EQ(state(), "Empty");
}

TEST_F(Join, BeforeVersion4AMemberJoinsAtOnce) {
  const Token token = join({.version = 3});
  EXPECT_FALSE(answered(token));
  advance(seconds(3));
  EXPECT_EQ(joined(token).error_code, ErrorCode::kNone);
}

TEST_F(Join, VersionsSpellNoProtocolInTheirOwnWay) {
  EXPECT_EQ(joined(join({.member_id = "m", .version = 6})).protocol_name, "");
  EXPECT_EQ(joined(join({.member_id = "m", .version = 7})).protocol_name, std::nullopt);
}

TEST_F(Join, TheFirstRebalanceWaitsForMoreMembers) {
  const Token a = join_new();
  advance(seconds(2));
  const Token b = join_new();
  advance(seconds(2));  // 4 s after the first: extended by b
  EXPECT_FALSE(answered(a));
  advance(seconds(2));
  EXPECT_EQ(joined(a).generation_id, 1);
  EXPECT_EQ(joined(b).generation_id, 1);
  EXPECT_EQ(joined(a).leader, joined(b).leader);
  EXPECT_EQ(joined(a).members.size() + joined(b).members.size(), 2u);
}

TEST_F(Join, TheFirstRebalanceWaitsNoLongerThanTheRebalanceTimeout) {
  const Token a = join_new({.rebalance_ms = 7'000});
  for (int i = 0; i < 6; ++i) {
    advance(seconds(1));
    static_cast<void>(join_new({.rebalance_ms = 7'000}));
  }
  EXPECT_FALSE(answered(a));
  advance(seconds(1));
  EXPECT_EQ(joined(a).error_code, ErrorCode::kNone);
}

TEST_F(Join, MembersMustShareAProtocol) {
  stable_group(1);
  EXPECT_EQ(join_error({.protocols = {{"sticky", ""}}}), ErrorCode::kInconsistentGroupProtocol);
  EXPECT_EQ(join_error({.protocol_type = "connect"}), ErrorCode::kInconsistentGroupProtocol);
  EXPECT_EQ(join_error({.protocols = {{"sticky", ""}, {"range", ""}}}),
            ErrorCode::kMemberIdRequired);
}

TEST_F(Join, MostVotesDecideTheProtocol) {
  const std::vector<std::pair<std::string, std::string>> range_first = {{"range", "r"},
                                                                        {"sticky", "s"}};
  const std::vector<std::pair<std::string, std::string>> sticky_first = {{"sticky", "s"},
                                                                         {"range", "r"}};
  const Token a = join_new({.protocols = range_first});
  join_new({.protocols = sticky_first});
  join_new({.protocols = sticky_first});
  advance(seconds(9));
  EXPECT_EQ(joined(a).protocol_name, "sticky");
}

TEST_F(Join, ANewMemberMakesTheOthersJoinAgain) {
  const auto ids = stable_group(2);
  const Token third = join_new();
  EXPECT_EQ(state(), "PreparingRebalance");
  EXPECT_EQ(beat(ids[0], 1), ErrorCode::kRebalanceInProgress);
  const Token first = join({.member_id = ids[0]});
  EXPECT_FALSE(answered(first));
  const Token second = join({.member_id = ids[1]});
  for (const Token token : {first, second, third}) EXPECT_EQ(joined(token).generation_id, 2);
  EXPECT_EQ(joined(first).leader, ids[0]);
  EXPECT_EQ(joined(first).members.size(), 3u);
  EXPECT_EQ(joined(second).members.size(), 0u);
  EXPECT_EQ(state(), "CompletingRebalance");
}

TEST_F(Join, WhoDoesNotJoinAgainInTimeIsOut) {
  const auto ids = stable_group(2, {.session_ms = 100'000, .rebalance_ms = 20'000});
  const Token third = join_new({.rebalance_ms = 20'000});
  const Token second = join({.member_id = ids[1], .rebalance_ms = 20'000});
  advance(seconds(19));
  EXPECT_FALSE(answered(third));
  advance(seconds(1));
  // The leader was the one who stayed away.
  EXPECT_EQ(joined(second).generation_id, 2);
  EXPECT_NE(joined(second).leader, ids[0]);
  EXPECT_EQ(describe().members.size(), 2u);
  EXPECT_EQ(beat(ids[0], 2), ErrorCode::kUnknownMemberId);
}

TEST_F(Join, AFollowerWithNothingNewKeepsItsGeneration) {
  const auto ids = stable_group(2);
  const Token again = join({.member_id = ids[1]});
  EXPECT_EQ(joined(again).generation_id, 1);
  EXPECT_EQ(joined(again).leader, ids[0]);
  EXPECT_EQ(state(), "Stable");
  // With other metadata it wants another assignment.
  join({.member_id = ids[1], .protocols = {{"range", "more topics"}}});
  EXPECT_EQ(state(), "PreparingRebalance");
  join({.member_id = ids[0]});
  EXPECT_EQ(state(), "CompletingRebalance");
}

TEST_F(Join, ALeaderThatJoinsAgainForcesARebalance) {
  const auto ids = stable_group(2);
  const Token leader = join({.member_id = ids[0]});
  EXPECT_FALSE(answered(leader));
  EXPECT_EQ(state(), "PreparingRebalance");
  join({.member_id = ids[1]});
  EXPECT_EQ(joined(leader).generation_id, 2);
}

TEST_F(Join, WhoLostTheAnswerGetsItAgain) {
  const Token a = join_new();
  join_new();
  advance(seconds(9));
  const Token again = join({.member_id = joined(a).member_id});
  EXPECT_EQ(joined(again), joined(a));
  EXPECT_EQ(state(), "CompletingRebalance");
}

TEST_F(Join, ASecondRequestOfAMemberEndsTheFirst) {
  const auto ids = stable_group(2);
  const Token first = join({.member_id = ids[0]});
  const Token second = join({.member_id = ids[0]});
  EXPECT_EQ(joined(first).error_code, ErrorCode::kRebalanceInProgress);
  join({.member_id = ids[1]});
  EXPECT_EQ(joined(second).generation_id, 2);
}

TEST_F(Join, APendingMemberHoldsUpTheRebalanceUntilItsSessionEnds) {
  const auto ids = stable_group(1, {.session_ms = 100'000});
  new_id({.session_ms = 6'000});
  const Token leader = join({.member_id = ids[0], .session_ms = 100'000});
  EXPECT_FALSE(answered(leader));
  advance(seconds(6));
  EXPECT_EQ(joined(leader).generation_id, 2);
}

TEST_F(Join, ANewMemberWhoseClientIsGoneIsRemoved) {
  const auto ids = stable_group(1, {.session_ms = 1'000'000, .rebalance_ms = 1'000'000});
  const Token lost = join_new({.rebalance_ms = 1'000'000});
  advance(seconds(299));
  EXPECT_FALSE(answered(lost));
  advance(seconds(1));
  EXPECT_EQ(joined(lost).error_code, ErrorCode::kUnknownMemberId);
  EXPECT_EQ(describe().members.size(), 1u);
  expected_open_ = 0;
}

TEST_F(Join, TheInitialDelayMayBeZero) {
  settings_.initial_rebalance_delay = base::Milliseconds32(0);
  start();
  const Token token = join_new();
  advance(seconds(0));
  EXPECT_EQ(joined(token).generation_id, 1);
}

TEST_F(Join, OnlySoManyMayHaveAnIdAndNotJoin) {
  for (std::size_t i = 0; i < kPendingMembersMax; ++i) new_id();
  EXPECT_EQ(join_error({}), ErrorCode::kCoordinatorNotAvailable);
  advance(seconds(10));
  new_id();
}

TEST_F(Join, AFullGroupRefusesNewMembers) {
  settings_.group_size_max = 2;
  start();
  const auto ids = stable_group(2);
  const Token third = join({});
  EXPECT_EQ(joined(third).error_code, ErrorCode::kGroupMaxSizeReached);
  EXPECT_EQ(joined(third).member_id, "");
  EXPECT_EQ(join_error({.member_id = ids[1]}), ErrorCode::kNone);
}

TEST_F(Join, AFullNodeRefusesNewGroupsOnly) {
  const auto ids = stable_group(1);
  EXPECT_EQ(coordinator_->group_count(), 1U);
  groups_full_ = true;
  EXPECT_EQ(join_error({.group = "another"}), ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(groups_refused_, 1);
  EXPECT_EQ(join_error({.member_id = ids[0]}), ErrorCode::kNone);
  EXPECT_EQ(groups_refused_, 1);
  EXPECT_EQ(coordinator_->group_count(), 1U);
}

TEST_F(Join, AGroupOverItsSizeLosesTheLastToJoinAgain) {
  const auto ids = stable_group(3);
  settings_.group_size_max = 2;
  fail_over();
  EXPECT_EQ(state(), "PreparingRebalance");
  const Token first = join({.member_id = ids[2]});
  const Token second = join({.member_id = ids[0]});
  EXPECT_EQ(join_error({.member_id = ids[1]}), ErrorCode::kGroupMaxSizeReached);
  // Who has its place may ask again; nobody else is waited for.
  const Token again = join({.member_id = ids[2]});
  EXPECT_EQ(joined(first).error_code, ErrorCode::kRebalanceInProgress);
  EXPECT_EQ(joined(again).generation_id, 2);
  EXPECT_EQ(joined(second).generation_id, 2);
  EXPECT_EQ(describe().members.size(), 2u);
}

}  // namespace
}  // namespace moldau::coord
