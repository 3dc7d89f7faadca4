#include "coord/internal/classic_group.h"
#include "coord/internal/coordinator_fixture.h"
#include "coord/internal/durable_state.h"

namespace moldau::coord {
namespace {

class Groups : public CoordinatorTest {
 protected:
  std::vector<std::string> list(std::vector<std::string> states = {},
                                std::vector<std::string> types = {}) {
    std::vector<std::string> result;
    const auto response = coordinator_->list_groups(
        {.states_filter = std::move(states), .types_filter = std::move(types)});
    for (const auto& group : response.groups) {
      result.push_back(group.group_id.value() + " " + group.protocol_type + " " +
                       group.group_state + " " + group.group_type);
    }
    return result;
  }
  using Lines = std::vector<std::string>;

  ErrorCode remove(const std::string& group) {
    wire::DeleteGroupsRequest request;
    request.groups_names = {GroupId(group)};
    return answer<wire::DeleteGroupsResponse>(send(request)).results.at(0).error_code;
  }
};

TEST_F(Groups, AreListedByStateAndType) {
  stable_group(1);
  commit_offset("", -1, 1, "t", "simple");
  EXPECT_EQ(list(), (Lines{"g consumer Stable classic", "simple  Empty classic"}));
  EXPECT_EQ(list({" stable"}), Lines{"g consumer Stable classic"});
  EXPECT_EQ(list({"Empty", "Dead"}), Lines{"simple  Empty classic"});
  EXPECT_EQ(list({}, {"classic"}).size(), 2u);
  EXPECT_EQ(list({}, {"consumer"}), Lines{});
}

TEST_F(Groups, AreSeenWhenTheyAreCommitted) {
  commits_ = false;
  commit_offset("", -1, 1);
  EXPECT_EQ(list(), Lines{});
  EXPECT_EQ(state(), "Dead");
  commit();
  EXPECT_EQ(list().size(), 1u);
}

TEST_F(Groups, DescribeTheirMembers) {
  const auto ids = stable_group(1);
  const auto group = describe();
  EXPECT_EQ(group.group_state, "Stable");
  EXPECT_EQ(group.protocol_type, "consumer");
  EXPECT_EQ(group.protocol_data, "range");
  ASSERT_EQ(group.members.size(), 1u);
  EXPECT_EQ(group.members[0].member_id, ids[0]);
  EXPECT_EQ(group.members[0].client_id, "client");
  EXPECT_EQ(group.members[0].client_host, "/127.0.0.1");
  EXPECT_EQ(group.members[0].member_metadata, bytes("meta"));
  EXPECT_EQ(group.members[0].member_assignment, bytes("to " + ids[0]));
  // What they join with shows only while they agree on it.
  join_new();
  EXPECT_EQ(describe().protocol_data, "");
  EXPECT_TRUE(describe().members.at(0).member_metadata.empty());
  advance(seconds(60));
}

TEST_F(Groups, ThatDoNotExistAreDead) {
  wire::DescribeGroupsRequest request;
  request.groups = {GroupId("none")};
  const auto old = coordinator_->describe_groups(request, 5).groups.at(0);
  EXPECT_EQ(old.group_state, "Dead");
  EXPECT_EQ(old.error_code, ErrorCode::kNone);
  const auto now = coordinator_->describe_groups(request, 6).groups.at(0);
  EXPECT_EQ(now.group_state, "Dead");
  EXPECT_EQ(now.error_code, ErrorCode::kGroupIdNotFound);
  EXPECT_TRUE(now.error_message.has_value());
}

TEST_F(Groups, AreDeletedWithTheirOffsetsWhenEmpty) {
  EXPECT_EQ(remove("g"), ErrorCode::kGroupIdNotFound);
  const auto ids = stable_group(1);
  commit_offset(ids[0], 1, 5);
  EXPECT_EQ(remove("g"), ErrorCode::kNonEmptyGroup);
  leave({{ids[0], {}}});
  EXPECT_EQ(remove("g"), ErrorCode::kNone);
  EXPECT_EQ(state(), "Dead");
  EXPECT_EQ(offset(), -1);
  const std::uint64_t digest = coordinator_->digest();
  fail_over();
  EXPECT_EQ(list(), Lines{});
  EXPECT_EQ(coordinator_->digest(), digest);
}

TEST_F(Groups, ComeBackWhenTheirDeletionIsNotWritten) {
  const auto ids = stable_group(1);
  commit_offset(ids[0], 1, 5);
  leave({{ids[0], {}}});
  const std::string pending = new_id();
  commits_ = false;
  wire::DeleteGroupsRequest request;
  request.groups_names = {GroupId("g")};
  const Token token = send(request);
  // Somebody makes a new group of the name, which goes with the deletion.
  const Token fresh = join({.version = 3});
  refuse(ErrorCode::kNotLeaderOrFollower);
  EXPECT_EQ(answer<wire::DeleteGroupsResponse>(token).results.at(0).error_code,
            ErrorCode::kNotCoordinator);
  EXPECT_EQ(joined(fresh).error_code, ErrorCode::kNotCoordinator);
  commits_ = true;
  EXPECT_EQ(offset(), 5);
  const Token again = join({.member_id = pending});
  advance(seconds(3));
  EXPECT_EQ(joined(again).generation_id, 3);
}

TEST_F(Groups, MetricsCountThem) {
  const auto ids = stable_group(2);
  commit_offset(ids[0], 1, 5);
  commit_offset(ids[0], 1, 6);
  commit_offset("", -1, 1, "t", "simple");
  const GroupMetrics metrics = coordinator_->metrics();
  EXPECT_EQ(metrics.groups, 2u);
  EXPECT_EQ(metrics.groups_stable, 1u);
  EXPECT_EQ(metrics.groups_empty, 1u);
  EXPECT_EQ(metrics.members, 2u);
  EXPECT_EQ(metrics.offsets, 2u);
  EXPECT_EQ(metrics.offset_commits, 3u);
  EXPECT_EQ(metrics.rebalances_completed, 1u);
  EXPECT_EQ(metrics.batches_in_flight, 0u);
  EXPECT_GT(metrics.memory_bytes, 2 * (sizeof(GroupEntry) + sizeof(Member)));
  commit_offset("", -1, 1, "u", "simple");
  EXPECT_GT(coordinator_->metrics().memory_bytes, metrics.memory_bytes + sizeof(PartitionOffsets));
}

}  // namespace
}  // namespace moldau::coord
