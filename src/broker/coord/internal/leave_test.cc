#include "coord/internal/coordinator_fixture.h"

namespace moldau::coord {
namespace {

class Leave : public CoordinatorTest {
 protected:
  std::vector<ErrorCode> errors(Token token) {
    std::vector<ErrorCode> result;
    for (const auto& member : answer<wire::LeaveGroupResponse>(token).members) {
      result.push_back(member.error_code);
    }
    return result;
  }
  using Errors = std::vector<ErrorCode>;
};

TEST_F(Leave, WhoLeavesMakesTheOthersRebalance) {
  const auto ids = stable_group(2);
  EXPECT_EQ(errors(leave({{ids[1], {}}})), Errors{ErrorCode::kNone});
  EXPECT_EQ(beat(ids[0], 1), ErrorCode::kRebalanceInProgress);
  EXPECT_EQ(joined(join({.member_id = ids[0]})).members.size(), 1u);
}

TEST_F(Leave, TheLastToLeaveIsAnsweredWhenTheLogKnows) {
  const auto ids = stable_group(2);
  commits_ = false;
  const Token token = leave({{ids[0], {}}, {ids[1], {}}});
  EXPECT_FALSE(answered(token));
  commit();
  EXPECT_EQ(errors(token), (Errors{ErrorCode::kNone, ErrorCode::kNone}));
  EXPECT_EQ(state(), "Empty");
}

TEST_F(Leave, SaysForEachMemberWhatBecameOfIt) {
  const auto ids = stable_group(1);
  const std::string pending = new_id();
  const Token token = leave({{"m", {}}, {pending, {}}, {"", "instance"}, {"", {}}, {ids[0], "i"}});
  EXPECT_EQ(errors(token),
            (Errors{ErrorCode::kUnknownMemberId, ErrorCode::kNone, ErrorCode::kUnknownMemberId,
                    ErrorCode::kUnknownMemberId, ErrorCode::kUnknownMemberId}));
}

TEST_F(Leave, APendingMemberOfAnEmptyGroupLeavesItEmpty) {
  const std::string pending = new_id();
  EXPECT_EQ(errors(leave({{pending, {}}})), Errors{ErrorCode::kNone});
  EXPECT_EQ(state(), "Empty");
  EXPECT_EQ(join_error({.member_id = pending}), ErrorCode::kUnknownMemberId);
}

TEST_F(Leave, BeforeVersion3ThereIsOneMemberAndOneError) {
  const auto ids = stable_group(1);
  wire::LeaveGroupRequest request;
  request.group_id = GroupId("g");
  request.member_id = "m";
  const auto& unknown = answer<wire::LeaveGroupResponse>(send(request, 2));
  EXPECT_EQ(unknown.error_code, ErrorCode::kUnknownMemberId);
  EXPECT_TRUE(unknown.members.empty());
  request.member_id = ids[0];
  EXPECT_EQ(answer<wire::LeaveGroupResponse>(send(request, 2)).error_code, ErrorCode::kNone);
  EXPECT_EQ(state(), "Empty");
}

TEST_F(Leave, AnUnknownGroupHasNoMembers) {
  EXPECT_EQ(errors(leave({{"m", {}}})), Errors{ErrorCode::kUnknownMemberId});
  wire::LeaveGroupRequest request;
  EXPECT_EQ(answer<wire::LeaveGroupResponse>(send(request)).error_code, ErrorCode::kInvalidGroupId);
}

TEST_F(Leave, RequestsOfTheMemberThatStillWaitAreAnswered) {
  const auto ids = stable_group(2);
  const Token waits = join({.member_id = ids[0]});
  leave({{ids[0], {}}});
  EXPECT_EQ(joined(waits).error_code, ErrorCode::kUnknownMemberId);
  // Only the other is missing.
  EXPECT_EQ(joined(join({.member_id = ids[1]})).generation_id, 2);
}

TEST_F(Leave, WhoLeavesMayCompleteTheRebalance) {
  const auto ids = stable_group(2);
  const Token waits = join({.member_id = ids[0]});
  leave({{ids[1], {}}});
  EXPECT_EQ(joined(waits).generation_id, 2);
}

TEST_F(Leave, InTheFirstRebalanceTheDelayGoesOn) {
  const std::string id = new_id();
  const Token waits = join({.member_id = id});
  leave({{id, {}}});
  EXPECT_EQ(joined(waits).error_code, ErrorCode::kUnknownMemberId);
  EXPECT_EQ(state(), "PreparingRebalance");
  advance(seconds(3));
  EXPECT_EQ(state(), "Empty");
}

}  // namespace
}  // namespace moldau::coord
