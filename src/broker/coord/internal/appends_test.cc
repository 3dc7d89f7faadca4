#include "coord/internal/coordinator_fixture.h"

namespace moldau::coord {
namespace {

using Appends = CoordinatorTest;

TEST_F(Appends, ErrorsOfTheLogBecomeThoseOfTheCoordinator) {
  const std::vector<std::pair<ErrorCode, ErrorCode>> table = {
      {ErrorCode::kNotEnoughReplicas, ErrorCode::kCoordinatorNotAvailable},
      {ErrorCode::kUnknownTopicOrPartition, ErrorCode::kCoordinatorNotAvailable},
      {ErrorCode::kRequestTimedOut, ErrorCode::kCoordinatorNotAvailable},
      {ErrorCode::kNotLeaderOrFollower, ErrorCode::kNotCoordinator},
      {ErrorCode::kKafkaStorageError, ErrorCode::kNotCoordinator},
      {ErrorCode::kMessageTooLarge, ErrorCode::kUnknownServerError},
      {ErrorCode::kRecordListTooLarge, ErrorCode::kUnknownServerError},
      {ErrorCode::kInvalidTimestamp, ErrorCode::kInvalidTimestamp}};
  commits_ = false;
  for (const auto& [log, client] : table) {
    const Token token = commit_offset("", -1, 1);
    refuse(log);
    EXPECT_EQ(committed(token), client) << wire::name(log);
  }
  EXPECT_EQ(coordinator_->metrics().groups, 0u);
}

TEST_F(Appends, WhatWasNotWrittenIsUndoneWithAllThatFollowed) {
  commit_offset("", -1, 1);
  commits_ = false;
  const Token first = commit_offset("", -1, 2);
  const Token second = commit_offset("", -1, 3);
  const Token third = commit_offset("", -1, 4);
  const Token other = commit_offset("", -1, 5, "t", "h");
  commit(1);
  EXPECT_EQ(offset(), 2);
  const std::uint64_t batch = waiting_.front().batch;
  EXPECT_EQ(waiting_.size(), 3u);
  waiting_.clear();
  take(coordinator_->append_refused(batch, ErrorCode::kNotEnoughReplicas, moment()));
  EXPECT_EQ(committed(first), ErrorCode::kNone);
  for (const Token token : {second, third, other}) {
    EXPECT_EQ(committed(token), ErrorCode::kCoordinatorNotAvailable);
  }
  EXPECT_EQ(offset(), 2);
  EXPECT_EQ(coordinator_->metrics().groups, 1u);
  EXPECT_EQ(coordinator_->metrics().offsets, 1u);
  const std::uint64_t digest = coordinator_->digest();
  fail_over();
  EXPECT_EQ(coordinator_->digest(), digest);
}

TEST_F(Appends, AGroupThatCouldNotBeWrittenIsGone) {
  commits_ = false;
  const Token token = join({.version = 3});
  refuse(ErrorCode::kNotEnoughReplicas);
  EXPECT_EQ(joined(token).error_code, ErrorCode::kCoordinatorNotAvailable);
  commits_ = true;
  EXPECT_EQ(state(), "Dead");
  advance(seconds(60));
  stable_group(1);
}

TEST_F(Appends, AGroupThatCameToBeByAnOffsetGoesWithIt) {
  commits_ = false;
  const Token commits = commit_offset("", -1, 1);
  const Token joins = join({.version = 3});
  refuse(ErrorCode::kNotEnoughReplicas);
  EXPECT_EQ(committed(commits), ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(joined(joins).error_code, ErrorCode::kCoordinatorNotAvailable);
  commits_ = true;
  advance(seconds(60));
  EXPECT_EQ(coordinator_->metrics().groups, 0u);
  stable_group(1);
}

TEST_F(Appends, AGroupKnowsThatItIsEmptyWhenTheLogDoesNot) {
  const auto ids = stable_group(1);
  commits_ = false;
  const Token token = leave({{ids[0], {}}});
  EXPECT_EQ(beat(ids[0], 1), ErrorCode::kUnknownMemberId);
  refuse(ErrorCode::kNotEnoughReplicas);
  EXPECT_EQ(answer<wire::LeaveGroupResponse>(token).error_code,
            ErrorCode::kCoordinatorNotAvailable);
  commits_ = true;
  EXPECT_EQ(beat(ids[0], 1), ErrorCode::kUnknownMemberId);
  EXPECT_EQ(state(), "Empty");
  const Token next = join_new();
  advance(seconds(3));
  EXPECT_EQ(joined(next).generation_id, 3);
}

TEST_F(Appends, AnAssignmentThatCouldNotBeWrittenMakesAllJoinAgain) {
  const auto ids = stable_group(2);
  join({.member_id = ids[0]});
  join({.member_id = ids[1]});
  commits_ = false;
  const Token follower = sync(ids[1], 2);
  const Token leader = sync(ids[0], 2, {{ids[0], "x"}});
  refuse(ErrorCode::kNotEnoughReplicas);
  EXPECT_EQ(synced(follower).error_code, ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(synced(leader).error_code, ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(state(), "PreparingRebalance");
  commits_ = true;
  join({.member_id = ids[1]});
  EXPECT_EQ(joined(join({.member_id = ids[0]})).generation_id, 3);
}

TEST_F(Appends, ACommitThatTakesTooLongIsReportedButStays) {
  commits_ = false;
  const Token token = commit_offset("", -1, 1);
  advance(seconds(5) - milliseconds(1));
  EXPECT_FALSE(answered(token));
  const Token later = commit_offset("", -1, 2);
  advance(milliseconds(1));
  EXPECT_EQ(committed(token), ErrorCode::kCoordinatorNotAvailable);
  EXPECT_FALSE(answered(later));
  commit();
  EXPECT_EQ(committed(later), ErrorCode::kNone);
  EXPECT_EQ(offset(), 2);
  // The next one that hangs is reported too.
  const Token third = commit_offset("", -1, 3);
  advance(seconds(5));
  EXPECT_EQ(committed(third), ErrorCode::kCoordinatorNotAvailable);
}

TEST_F(Appends, ACommitMayBeRefusedAfterItWasReported) {
  commits_ = false;
  const Token first = commit_offset("", -1, 1);
  advance(seconds(5));
  EXPECT_EQ(committed(first), ErrorCode::kCoordinatorNotAvailable);
  refuse(ErrorCode::kKafkaStorageError);
  const Token second = commit_offset("", -1, 2);
  advance(seconds(5));
  EXPECT_EQ(committed(second), ErrorCode::kCoordinatorNotAvailable);
}

TEST_F(Appends, AnAssignmentThatIsCommittedTooLateIsNotGiven) {
  const Token a = join_new();
  advance(seconds(3));
  const std::string id = joined(a).member_id;
  commits_ = false;
  const Token token = sync(id, 1, {{id, "x"}});
  advance(seconds(5));
  EXPECT_EQ(synced(token).error_code, ErrorCode::kCoordinatorNotAvailable);
  commit();
  EXPECT_EQ(state(), "PreparingRebalance");
  EXPECT_EQ(joined(join({.member_id = id})).generation_id, 2);
}

TEST_F(Appends, AFetchOfStableOffsetsSaysToLookForTheCoordinator) {
  commits_ = false;
  commit_offset("", -1, 1);
  OffsetFetchRequestGroup request;
  request.group_id = GroupId("g");
  const Caller from = caller(9);
  take(coordinator_->step(from, request, true, moment()));
  refuse(ErrorCode::kNotEnoughReplicas);
  EXPECT_EQ(answer<OffsetFetchResponseGroup>(from.token).error_code, ErrorCode::kNotCoordinator);
}

TEST_F(Appends, TooManyUnderWayAreRefused) {
  commits_ = false;
  for (std::size_t i = 0; i < kBatchesInFlightMax; ++i) commit_offset("", -1, 1);
  EXPECT_EQ(committed(commit_offset("", -1, 1)), ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(join_error({}), ErrorCode::kCoordinatorNotAvailable);
  commit(1);
  const Token token = commit_offset("", -1, 7);
  commit(kBatchesInFlightMax);
  EXPECT_EQ(committed(token), ErrorCode::kNone);
}

TEST_F(Appends, ResigningAnswersAllThatWait) {
  const auto ids = stable_group(2);
  const Token joins = join({.member_id = ids[0]});
  commits_ = false;
  const Token commits = commit_offset(ids[1], 1, 5);
  take(coordinator_->resign());
  EXPECT_EQ(joined(joins).error_code, ErrorCode::kNotCoordinator);
  EXPECT_EQ(committed(commits), ErrorCode::kNotCoordinator);
  EXPECT_EQ(coordinator_->wake_at(), base::kNever);
}

}  // namespace
}  // namespace moldau::coord
