// What groups count against the node's memory, and what goes on when that is used up.
#include "coord/internal/coordinator_fixture.h"

namespace moldau::coord {
namespace {

using GroupMemoryTest = CoordinatorTest;

TEST_F(GroupMemoryTest, WhatIsCountedIsGivenBack) {
  const auto members = stable_group(2, {.protocols = {{"range", std::string(10'000, 'm')}}});
  EXPECT_GT(coordinator_->memory_bytes(), 20'000U);
  ASSERT_EQ(committed(commit_offset(members[0], generation_, 5)), ErrorCode::kNone);
  leave({{members[0], {}}, {members[1], {}}});
  const std::size_t without_members = coordinator_->memory_bytes();
  EXPECT_LT(without_members, 1'000U);
  wire::DeleteGroupsRequest request;
  request.groups_names = {GroupId("g")};
  commits_ = false;
  send(request);
  refuse(ErrorCode::kKafkaStorageError);
  EXPECT_EQ(coordinator_->memory_bytes(), without_members);
  commits_ = true;
  send(request);
  EXPECT_EQ(coordinator_->memory_bytes(), 0U);
}

TEST_F(GroupMemoryTest, WithoutMemoryOnlyWhatIsThereGoesOn) {
  const auto members = stable_group(1);
  ASSERT_EQ(committed(commit_offset(members[0], generation_, 5)), ErrorCode::kNone);
  bytes_left_ = 0;
  EXPECT_EQ(committed(commit_offset(members[0], generation_, 6)), ErrorCode::kNone);
  EXPECT_EQ(join_error({}), ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(
      join_error({.member_id = members[0], .protocols = {{"range", std::string(100'000, 'm')}}}),
      ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(join_error({.member_id = members[0]}), ErrorCode::kNone);
  EXPECT_EQ(groups_refused_, 2);
}

TEST_F(GroupMemoryTest, AMemberThatIsInGrowsOnlyIntoTheReserve) {
  const std::string subscription(10'000, 'm');
  const auto members = stable_group(1, {.protocols = {{"range", subscription}}});
  const auto rejoin = [&](const std::string& metadata) {
    return join_error({.member_id = members[0], .protocols = {{"range", metadata}}});
  };
  bytes_left_ = 0;
  EXPECT_EQ(rejoin(subscription), ErrorCode::kNone);
  EXPECT_EQ(rejoin(subscription + subscription), ErrorCode::kCoordinatorNotAvailable);
  reserve_bytes_ = 10'000;
  EXPECT_EQ(join_error({}), ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(rejoin(subscription + subscription), ErrorCode::kNone);
}

TEST_F(GroupMemoryTest, ACommitIsMeasuredBeforeItsRecordsAreMade) {
  wire::OffsetCommitRequest request;
  request.group_id = GroupId(std::string(32'000, 'G'));
  request.generation_id_or_member_epoch = -1;
  auto& topic = request.topics.emplace_back();
  topic.name = TopicName("t");
  topic.partitions.resize(1'000);
  EXPECT_EQ(committed(send(request)), ErrorCode::kInvalidCommitOffsetSize);
  topic.partitions.resize(1);
  bytes_left_ = 32'000;
  EXPECT_EQ(committed(send(request)), ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(records_, 0U);
}

}  // namespace
}  // namespace moldau::coord
