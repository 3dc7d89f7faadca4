// Share groups in a coordinator, with a driver that does the work when a test says so.
#include <algorithm>
#include <map>

#include "coord/internal/consumer_fixture.h"
#include "coord/internal/share_assignor.h"

namespace moldau::coord {
namespace {

class ShareGroups : public ConsumersTest {
 protected:
  ShareGroups() {
    settings_.shares.assignment_interval.value = base::Milliseconds32(0);
    start();
  }

  template <class What>
  ShareOutcome ask(What what) {
    return answer<ShareOutcome>(send(ShareRequest{.group_id = GroupId("g"), .what = what}, 1));
  }
  wire::ShareGroupHeartbeatRequest beat_of(const std::string& id) {
    wire::ShareGroupHeartbeatRequest request;
    request.group_id = GroupId("g");
    request.member_id = id;
    request.member_epoch = clients_[id].epoch;
    if (request.member_epoch == 0) request.subscribed_topic_names = {{TopicName("t")}};
    return request;
  }
  ShareOutcome tell(const wire::ShareGroupHeartbeatRequest& request) {
    ShareOutcome outcome = ask(request);
    if (outcome.error_code != ErrorCode::kNone) return outcome;
    Client& client = clients_[request.member_id];
    client.epoch = std::max(outcome.heartbeat.member_epoch, 0);
    if (const auto& given = outcome.heartbeat.assignment) {
      client.owned = places_in(given->topic_partitions);
    }
    return outcome;
  }
  ShareOutcome share_beat(const std::string& id) { return tell(beat_of(id)); }
  ErrorCode finish(const ShareWork& work, std::vector<base::TopicId> failed = {}) {
    return ask(ShareWorkDone{.work = work, .failed = std::move(failed)}).error_code;
  }
  void settle_shares(const std::vector<std::string>& ids) {
    for (int round = 0; round < 3; ++round) {
      for (const std::string& id : ids) {
        const ShareOutcome outcome = share_beat(id);
        EXPECT_EQ(outcome.error_code, ErrorCode::kNone);
        if (!outcome.work.empty()) finish(outcome.work);
      }
    }
  }
  void leave_shares(const std::string& id) {
    auto request = beat_of(id);
    request.member_epoch = -1;
    EXPECT_EQ(tell(request).heartbeat.member_epoch, -1);
  }
  wire::ShareGroupDescribeResponse::DescribedGroup shares() {
    wire::ShareGroupDescribeRequest request;
    request.group_ids = {GroupId("g")};
    return coordinator_->describe_share_groups(request).groups.at(0);
  }
  std::size_t partitions_with_state() {
    return coordinator_->share_partitions(GroupId("g")).value_or(Places()).size();
  }
  ErrorCode delete_shares() {
    wire::DeleteGroupsRequest request;
    request.groups_names = {GroupId("g")};
    return answer<wire::DeleteGroupsResponse>(send(request)).results.at(0).error_code;
  }
  static ShareStart start_of(int partition, std::int64_t offset, std::uint64_t topic = 1) {
    return {.place = {.topic_id = topic_id(topic), .partition = PartitionIndex(partition)},
            .offset = Offset(offset)};
  }
};

TEST_F(ShareGroups, APartitionIsAssignedOnlyOnceItsStateIsInitialized) {
  const ShareOutcome first = share_beat("a");
  ASSERT_EQ(first.work.to_initialize.size(), 6U);
  EXPECT_EQ(first.work.to_initialize[5], start_of(5, -1));
  EXPECT_EQ(first.heartbeat.heartbeat_interval_ms, milliseconds(500));
  EXPECT_TRUE(share_beat("a").work.empty());
  EXPECT_EQ(owned("a"), Numbers{});
  EXPECT_EQ(finish(first.work), ErrorCode::kNone);
  EXPECT_EQ(share_beat("a").heartbeat.heartbeat_interval_ms, seconds(5));
  EXPECT_EQ(owned("a").size(), 6U);
  const std::size_t records = records_;
  EXPECT_FALSE(share_beat("a").heartbeat.assignment.has_value());
  EXPECT_EQ(records_, records);
  EXPECT_EQ(coordinator_->list_groups({}).groups.at(0).group_state, "Stable");
  EXPECT_EQ(coordinator_->metrics().share_groups_stable, 1U);
}

TEST_F(ShareGroups, MembersKeepEpochAndPartitionsUnderTheNextCoordinator) {
  settle_shares({"a", "b"});
  const auto before = shares();
  expect_same_after_load();
  const std::size_t records = records_;
  settle_shares({"a", "b"});
  EXPECT_EQ(records_, records);
  EXPECT_EQ(shares(), before);
  EXPECT_EQ(owned("b").size(), 3U);
}

TEST_F(ShareGroups, TheClustersAssignmentIntervalActsAtOnce) {
  settle_shares({"a"});
  wire::ConfigRecord record;
  record.resource_type = static_cast<std::int8_t>(metadata::ResourceType::kBroker);
  record.name = "group.share.assignment.interval.ms";
  record.value = "1000";
  change_image(record);
  settle_shares({"a", "b"});
  EXPECT_EQ(owned("b"), Numbers{});
  advance(seconds(1));
  settle_shares({"a", "b"});
  EXPECT_EQ(owned("b").size(), 3U);
}

TEST_F(ShareGroups, EachAttemptToInitializeFencesTheOnesBefore) {
  const ShareWork first = share_beat("a").work;
  fail_over();
  const ShareWork second = share_beat("a").work;
  EXPECT_EQ(second.to_initialize, first.to_initialize);
  EXPECT_GT(second.state_epoch, first.state_epoch);
  EXPECT_EQ(finish(first), ErrorCode::kCoordinatorNotAvailable);
  finish(second, {topic_id(1)});
  EXPECT_TRUE(share_beat("a").work.empty()) << "no pause after a failure";
  advance(seconds(5));
  const ShareWork third = share_beat("a").work;
  EXPECT_EQ(third.to_initialize, first.to_initialize);
  EXPECT_GT(third.state_epoch, second.state_epoch);
  advance(seconds(30));
  EXPECT_GT(share_beat("a").work.state_epoch, third.state_epoch);
  EXPECT_EQ(owned("a"), Numbers{});
}

TEST_F(ShareGroups, AddedPartitionsBeginAtZeroAlsoWhenTheyComeDuringTheFirstAttempt) {
  share_beat("a");
  add_partition(1, 6);
  fail_over();
  const ShareWork again = share_beat("a").work;
  EXPECT_EQ(again.to_initialize.size(), 6U);
  finish(again);
  const ShareWork added = share_beat("a").work;
  EXPECT_EQ(added.to_initialize, std::vector{start_of(6, 0)});
  EXPECT_EQ(owned("a").size(), 6U);
  finish(added);
  share_beat("a");
  EXPECT_EQ(owned("a").size(), 7U);
}

TEST_F(ShareGroups, ARecreatedTopicIsANewOne) {
  settle_shares({"a"});
  wire::RemoveTopicRecord removal;
  removal.topic_id = topic_id(1);
  change_image(removal);
  add_topic("t", 2, 1);
  const ShareWork work = share_beat("a").work;
  EXPECT_EQ(work.to_initialize, std::vector{start_of(0, 0, 2)});
  EXPECT_EQ(owned("a"), Numbers{});
  finish(work);
  share_beat("a");
  EXPECT_EQ(owned("a", 2), Numbers{0});
  advance(std::chrono::minutes(11));
  EXPECT_EQ(partitions_with_state(), 1U);
}

TEST_F(ShareGroups, ATopicThatIsNewerThanItsSubscriptionBeginsAtZeroUnderAnyCoordinator) {
  auto request = beat_of("a");
  request.subscribed_topic_names = {{TopicName("new")}};
  EXPECT_TRUE(tell(request).work.empty());
  fail_over();
  add_topic("new", 2, 1);
  EXPECT_EQ(share_beat("a").work.to_initialize, std::vector{start_of(0, 0, 2)});
  fail_over();
  EXPECT_EQ(share_beat("a").work.to_initialize, std::vector{start_of(0, 0, 2)});
}

TEST_F(ShareGroups, AnOlderTopicIsNotNewForWaitingBehindOtherWork) {
  add_topic("old", 2, 1);
  const ShareWork first = share_beat("a").work;
  auto request = beat_of("b");
  request.subscribed_topic_names = {{TopicName("old")}};
  EXPECT_TRUE(tell(request).work.empty());
  finish(first);
  EXPECT_EQ(share_beat("b").work.to_initialize, std::vector{start_of(0, -1, 2)});
}

TEST_F(ShareGroups, AnEmptyOneMakesWayOnlyWithoutState) {
  const auto groups_after_sweep = [&] {
    coordinator_->sweep(Sweep::kDeletedTopics);
    coordinator_->sweep(Sweep::kFinishedGroups);
    advance(seconds(0));
    return coordinator_->group_count();
  };
  settle_shares({"a"});
  leave_shares("a");
  EXPECT_EQ(groups_after_sweep(), 1U);
  EXPECT_EQ(partitions_with_state(), 6U);
  remove_topic(1);
  EXPECT_EQ(groups_after_sweep(), 0U);
  EXPECT_EQ(coordinator_->memory_bytes(), 0U);
}

TEST_F(ShareGroups, ASilentMemberIsRemovedAndTheEmptyGroupNeverExpires) {
  settle_shares({"a", "b"});
  advance(seconds(30));
  share_beat("a");
  advance(seconds(30));
  share_beat("a");
  EXPECT_EQ(owned("a").size(), 6U);
  EXPECT_EQ(share_beat("b").error_code, ErrorCode::kUnknownMemberId);
  advance(std::chrono::hours(24 * 30));
  EXPECT_EQ(shares().group_state, "Empty");
  EXPECT_EQ(partitions_with_state(), 6U);
}

TEST_F(ShareGroups, RefusesWhatKafkaRefuses) {
  auto request = beat_of("a");
  request.subscribed_topic_names.emplace();
  EXPECT_EQ(ask(request).error_code, ErrorCode::kInvalidRequest);
  request.member_epoch = 3;
  EXPECT_EQ(ask(request).error_code, ErrorCode::kUnknownMemberId);
  settings_.shares.size_max = 1;
  start();
  settle_shares({"a"});
  EXPECT_EQ(share_beat("b").error_code, ErrorCode::kGroupMaxSizeReached);
  request = beat_of("a");
  ++request.member_epoch;
  EXPECT_EQ(ask(request).error_code, ErrorCode::kFencedMemberEpoch);
  request.member_epoch -= 2;
  EXPECT_EQ(ask(request).error_code, ErrorCode::kNone) << "its last response was lost";
}

TEST_F(ShareGroups, NoOtherKindOfGroupTakesItsName) {
  settle_shares({"a"});
  leave_shares("a");
  EXPECT_EQ(unheard(first_beat("c")).error_code, ErrorCode::kGroupIdNotFound);
  EXPECT_EQ(join_error({}), ErrorCode::kInconsistentGroupProtocol);
  EXPECT_EQ(committed(commit_offset("", -1, 4)), ErrorCode::kGroupIdNotFound);
  EXPECT_EQ(consumers().error_code, ErrorCode::kGroupIdNotFound);
  finish(ask(ShareRemoval{}).work);
  EXPECT_EQ(delete_shares(), ErrorCode::kNone);
  EXPECT_EQ(committed(commit_offset("", -1, 4)), ErrorCode::kNone);
  EXPECT_EQ(share_beat("a").error_code, ErrorCode::kGroupIdNotFound);
  EXPECT_EQ(ask(ShareReset{{start_of(0, 1)}}).error_code, ErrorCode::kGroupIdNotFound);
}

TEST_F(ShareGroups, IsDeletedOnlyAfterItsState) {
  settle_shares({"a"});
  EXPECT_EQ(ask(ShareRemoval{}).error_code, ErrorCode::kNonEmptyGroup);
  leave_shares("a");
  EXPECT_EQ(delete_shares(), ErrorCode::kNonEmptyGroup);
  finish(ask(ShareRemoval{}).work, {topic_id(1)});
  EXPECT_EQ(delete_shares(), ErrorCode::kNonEmptyGroup);
  expect_same_after_load();
  const ShareWork work = ask(ShareRemoval{}).work;
  EXPECT_EQ(work.to_delete.size(), 6U);
  finish(work);
  EXPECT_EQ(delete_shares(), ErrorCode::kNone);
  EXPECT_EQ(coordinator_->memory_bytes(), 0U);
  fail_over();
  EXPECT_EQ(coordinator_->group_count(), 0U);
}

TEST_F(ShareGroups, AMemberWaitsUntilAResetIsStored) {
  const ShareWork reset = ask(ShareReset{{start_of(0, 40)}}).work;
  EXPECT_EQ(shares().group_state, "Empty");
  EXPECT_EQ(ask(ShareRemoval{}).error_code, ErrorCode::kCoordinatorLoadInProgress);
  EXPECT_TRUE(share_beat("a").work.empty());
  finish(reset);
  const ShareWork rest = share_beat("a").work;
  ASSERT_EQ(rest.to_initialize.size(), 5U);
  EXPECT_EQ(rest.to_initialize[0], start_of(1, -1));
  finish(rest);
  EXPECT_EQ(ask(ShareReset{{start_of(0, 1)}}).error_code, ErrorCode::kNonEmptyGroup);
}

TEST_F(ShareGroups, AfterAResetOfOnePartitionOnlyLaterOnesCountAsAdded) {
  finish(ask(ShareReset{{start_of(2, 40)}}).work);
  add_partition(1, 6);
  fail_over();
  const std::vector expected{start_of(0, -1), start_of(1, -1), start_of(3, -1),
                             start_of(4, -1), start_of(5, -1), start_of(6, 0)};
  EXPECT_EQ(share_beat("a").work.to_initialize, expected);
  fail_over();
  EXPECT_EQ(share_beat("a").work.to_initialize, expected);
}

TEST_F(ShareGroups, AJoinThatIsNotWrittenLeavesNothing) {
  commits_ = false;
  const Token token = send(ShareRequest{.group_id = GroupId("g"), .what = beat_of("a")}, 1);
  EXPECT_FALSE(answered(token));
  refuse(ErrorCode::kNotEnoughReplicas);
  EXPECT_EQ(answer<ShareOutcome>(token).error_code, ErrorCode::kCoordinatorNotAvailable);
  EXPECT_TRUE(answer<ShareOutcome>(token).work.empty());
  EXPECT_EQ(coordinator_->memory_bytes(), 0U);
  commits_ = true;
  settle_shares({"a"});
  EXPECT_EQ(owned("a").size(), 6U);
}

TEST_F(ShareGroups, WithoutMemoryThoseWhoAreInTakeOverWhatIsLeft) {
  settle_shares({"a", "b"});
  bytes_left_ = 0;
  EXPECT_EQ(share_beat("c").error_code, ErrorCode::kCoordinatorNotAvailable);
  leave_shares("b");
  settle_shares({"a"});
  EXPECT_EQ(owned("a").size(), 6U);
}

TEST(ShareAssignor, LeavesNobodyOutAndMovesNothingWithoutNeed) {
  base::Rng rng(1);
  std::vector<Places> before;
  for (int round = 0; round < 500 && !HasFailure(); ++round) {
    Places partitions;
    for (int i = 0, count = 1 + static_cast<int>(rng.below(12)); i < count; ++i) {
      partitions.push_back({.topic_id = topic_id(1), .partition = PartitionIndex(i)});
    }
    before.resize(1 + rng.below(20));
    std::vector<const Places*> previous;
    for (const Places& places : before) previous.push_back(&places);
    const std::vector<Places> targets = share_out(partitions, previous);
    const std::size_t sharing = (before.size() + partitions.size() - 1) / partitions.size();
    std::map<base::TopicIdPartition, std::size_t> holders;
    for (const Places& target : targets) {
      EXPECT_GE(target.size(), 1U);
      EXPECT_LE(target.size(), sharing * partitions.size() / before.size() + 1);
      for (const auto& place : target) ++holders[place];
    }
    EXPECT_EQ(holders.size(), partitions.size());
    for (const auto& [place, count] : holders) EXPECT_EQ(count, sharing);
    std::ranges::copy(targets, before.begin());
    EXPECT_EQ(share_out(partitions, previous), targets);
  }
}

}  // namespace
}  // namespace moldau::coord
