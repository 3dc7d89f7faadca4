#include "coord/internal/coordinator_fixture.h"

namespace moldau::coord {
namespace {

using Sync = CoordinatorTest;

wire::SyncGroupRequest sync_request(const std::string& member_id, int generation) {
  wire::SyncGroupRequest request;
  request.group_id = GroupId("g");
  request.member_id = member_id;
  request.generation_id = generation;
  request.protocol_type = "consumer";
  request.protocol_name = "range";
  return request;
}

TEST_F(Sync, TheLeadersAssignmentReachesAllWhenItIsCommitted) {
  const Token a = join_new();
  const Token b = join_new();
  advance(seconds(9));
  const std::string leader = joined(a).leader;
  const std::string follower = joined(joined(a).member_id == leader ? b : a).member_id;
  const Token early = sync(follower, 1);
  commits_ = false;
  const Token leads = sync(leader, 1, {{leader, "L"}, {follower, "F"}});
  EXPECT_FALSE(answered(early));
  EXPECT_FALSE(answered(leads));
  EXPECT_EQ(state(), "CompletingRebalance");
  commit();
  EXPECT_EQ(synced(early).assignment, bytes("F"));
  EXPECT_EQ(synced(leads).assignment, bytes("L"));
  EXPECT_EQ(synced(leads).protocol_type, "consumer");
  EXPECT_EQ(synced(leads).protocol_name, "range");
  EXPECT_EQ(state(), "Stable");
  // Who comes late gets it at once.
  EXPECT_EQ(synced(sync(follower, 1)).assignment, bytes("F"));
}

TEST_F(Sync, WhoIsNotInTheAssignmentGetsNone) {
  const Token a = join_new();
  advance(seconds(3));
  const Token token = sync(joined(a).member_id, 1, {{"somebody", "x"}});
  EXPECT_EQ(synced(token).error_code, ErrorCode::kNone);
  EXPECT_TRUE(synced(token).assignment.empty());
}

TEST_F(Sync, ChecksInKafkasOrder) {
  const auto error = [&](const wire::SyncGroupRequest& request, std::int16_t version = 5) {
    return synced(send(request, version)).error_code;
  };
  EXPECT_EQ(error(sync_request("m", 1)), ErrorCode::kUnknownMemberId);
  const auto ids = stable_group(1);
  auto request = sync_request(ids[0], 1);
  request.group_id = GroupId("");
  EXPECT_EQ(error(request), ErrorCode::kInvalidGroupId);
  request = sync_request(ids[0], 1);
  request.protocol_name.reset();
  EXPECT_EQ(error(request), ErrorCode::kInconsistentGroupProtocol);
  EXPECT_EQ(error(request, 4), ErrorCode::kNone);
  request.protocol_name = "sticky";
  EXPECT_EQ(error(request), ErrorCode::kInconsistentGroupProtocol);
  request.generation_id = 2;
  EXPECT_EQ(error(request), ErrorCode::kIllegalGeneration);
  request.member_id = "m";
  EXPECT_EQ(error(request), ErrorCode::kUnknownMemberId);
  request.group_instance_id = "i";
  EXPECT_EQ(error(request), ErrorCode::kUnknownMemberId);
  join_new();
  EXPECT_EQ(error(sync_request(ids[0], 1)), ErrorCode::kRebalanceInProgress);
  advance(seconds(60));
}

TEST_F(Sync, WhoWaitsForTheLeaderJoinsAgainWhenARebalanceBegins) {
  const Token a = join_new();
  const Token b = join_new();
  advance(seconds(9));
  const std::string follower = joined(joined(a).members.empty() ? a : b).member_id;
  const Token waits = sync(follower, 1);
  join_new();
  EXPECT_EQ(synced(waits).error_code, ErrorCode::kRebalanceInProgress);
  advance(seconds(60));
}

TEST_F(Sync, AnAssignmentOfAnOlderGenerationIsNotGiven) {
  const Token a = join_new();
  advance(seconds(3));
  const std::string first = joined(a).member_id;
  commits_ = false;
  const Token old = sync(first, 1, {{first, "old"}});
  const Token b = join_new();
  EXPECT_EQ(synced(old).error_code, ErrorCode::kRebalanceInProgress);
  join({.member_id = first});
  const Token waits = sync(joined(b).member_id, 2);
  commit();
  EXPECT_FALSE(answered(waits));
  EXPECT_EQ(state(), "CompletingRebalance");
  // Until the next one is stored nobody owns anything.
  for (const auto& member : describe().members) EXPECT_TRUE(member.member_assignment.empty());
  commits_ = true;
  sync(first, 2, {{joined(b).member_id, "new"}});
  EXPECT_EQ(synced(waits).assignment, bytes("new"));
}

TEST_F(Sync, ABrokenRoundLeavesNoAssignment) {
  const auto ids = stable_group(1);
  join({.member_id = ids[0]});
  EXPECT_EQ(state(), "CompletingRebalance");
  EXPECT_FALSE(describe().members.at(0).member_assignment.empty());
  join_new();
  EXPECT_TRUE(describe().members.at(0).member_assignment.empty());
  advance(seconds(60));
}

TEST_F(Sync, MembersThatSendNoSyncAreRemoved) {
  const Token a = join_new({.session_ms = 100'000, .rebalance_ms = 20'000});
  const Token b = join_new({.session_ms = 100'000, .rebalance_ms = 20'000});
  advance(seconds(9));  // joined after 6 s
  const std::string follower = joined(joined(a).members.empty() ? a : b).member_id;
  const Token waits = sync(follower, 1);
  advance(seconds(17));
  // The leader is out; who waited is asked to join again.
  EXPECT_EQ(synced(waits).error_code, ErrorCode::kRebalanceInProgress);
  EXPECT_EQ(describe().members.size(), 1u);
  const Token again = join({.member_id = follower});
  EXPECT_EQ(joined(again).leader, follower);
  EXPECT_EQ(joined(again).generation_id, 2);
}

TEST_F(Sync, AStableGroupAlsoLosesWhoNeverSyncs) {
  const Token a = join_new({.session_ms = 100'000, .rebalance_ms = 20'000});
  const Token b = join_new({.session_ms = 100'000, .rebalance_ms = 20'000});
  advance(seconds(9));
  const std::string leader = joined(a).leader;
  EXPECT_EQ(synced(sync(leader, 1, {{leader, "all"}})).assignment, bytes("all"));
  advance(seconds(17));
  EXPECT_EQ(state(), "PreparingRebalance");
  EXPECT_EQ(joined(join({.member_id = leader})).generation_id, 2);
  static_cast<void>(b);
}

TEST_F(Sync, ASecondRequestOfAMemberEndsTheFirst) {
  const Token a = join_new();
  const Token b = join_new();
  advance(seconds(9));
  const std::string follower = joined(joined(a).members.empty() ? a : b).member_id;
  const Token first = sync(follower, 1);
  const Token second = sync(follower, 1);
  EXPECT_EQ(synced(first).error_code, ErrorCode::kRebalanceInProgress);
  sync(joined(a).leader, 1, {{follower, "F"}});
  EXPECT_EQ(synced(second).assignment, bytes("F"));
}

using Heartbeat = CoordinatorTest;

TEST_F(Heartbeat, ChecksTheMember) {
  EXPECT_EQ(beat("m", 1, ""), ErrorCode::kInvalidGroupId);
  EXPECT_EQ(beat("m", 1), ErrorCode::kUnknownMemberId);
  const auto ids = stable_group(1);
  EXPECT_EQ(beat(ids[0], 1), ErrorCode::kNone);
  EXPECT_EQ(beat(ids[0], 0), ErrorCode::kIllegalGeneration);
  EXPECT_EQ(beat("m", 1), ErrorCode::kUnknownMemberId);
  EXPECT_EQ(beat(ids[0], 1, "g", "i"), ErrorCode::kUnknownMemberId);
}

TEST_F(Heartbeat, KeepsTheSession) {
  const auto ids = stable_group(2);
  beat(ids[1], 1);
  for (int i = 0; i < 5; ++i) {
    advance(seconds(4));
    EXPECT_EQ(beat(ids[0], 1), i < 2 ? ErrorCode::kNone : ErrorCode::kRebalanceInProgress) << i;
  }
  EXPECT_EQ(describe().members.size(), 1u);
  EXPECT_EQ(beat(ids[1], 1), ErrorCode::kUnknownMemberId);
}

TEST_F(Heartbeat, WhoWaitsForAnAnswerNeedsNone) {
  const auto ids = stable_group(2, {.session_ms = 6'000});
  const Token first = join({.member_id = ids[0], .session_ms = 6'000});
  beat(ids[1], 1);
  for (int i = 0; i < 10; ++i) {
    advance(seconds(4));
    EXPECT_EQ(beat(ids[1], 1), ErrorCode::kRebalanceInProgress);
  }
  join({.member_id = ids[1], .session_ms = 6'000});
  EXPECT_EQ(joined(first).generation_id, 2);
  // From its answer on it is to send them.
  advance(seconds(6));
  EXPECT_EQ(state(), "Empty");
}

TEST_F(Heartbeat, ALateTickLeavesASessionThatBeganAnew) {
  const auto ids = stable_group(2, {.rebalance_ms = 600'000});
  beat(ids[1], 1);
  advance(seconds(1));
  beat(ids[0], 1);
  const Token waits = join({.member_id = ids[0], .rebalance_ms = 600'000});
  // Both sessions have long ended. The first end completes the rebalance, which answers the other.
  now_ = now_ + seconds(30);
  take(coordinator_->step(Tick{}, moment()));
  EXPECT_EQ(joined(waits).generation_id, 2);
  EXPECT_EQ(beat(ids[0], 2), ErrorCode::kNone);
}

TEST_F(Heartbeat, WhenAllSessionsEndTheGroupIsEmptyInTheLogToo) {
  stable_group(3);
  advance(seconds(10));
  EXPECT_EQ(state(), "Empty");
  EXPECT_EQ(describe().protocol_type, "consumer");
  fail_over();
  EXPECT_EQ(state(), "Empty");
  const Token token = join_new();
  advance(seconds(3));
  EXPECT_GE(joined(token).generation_id, 3);
}

}  // namespace
}  // namespace moldau::coord
