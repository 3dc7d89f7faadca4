// Members of the consumer protocol: how they join, hand partitions over, are fenced and leave.
#include "coord/internal/consumer_fixture.h"

namespace moldau::coord {
namespace {

using Consumers = ConsumersTest;

TEST_F(Consumers, TheFirstMemberGetsAllPartitionsAtOnce) {
  const BeatHeard first = pulse("a");
  EXPECT_EQ(first.member_epoch, 2);
  EXPECT_EQ(first.heartbeat_interval_ms, seconds(5));
  EXPECT_EQ(owned("a"), (Numbers{0, 1, 2, 3, 4, 5}));
  const std::size_t written = records_;
  EXPECT_FALSE(pulse("a").assignment.has_value());
  EXPECT_EQ(records_, written);
  EXPECT_EQ(consumers().group_state, "Stable");
  EXPECT_EQ(consumers().assignor_name, "uniform");
  EXPECT_EQ(last_reason(), "member a joined");
  EXPECT_EQ(coordinator_->metrics().consumer_groups_stable, 1U);
  EXPECT_EQ(describe().error_code, ErrorCode::kGroupIdNotFound);
}

TEST_F(Consumers, APartitionMovesOnlyAfterItsOwnerHasGivenItUp) {
  pulse("a");
  EXPECT_EQ(pulse("b").heartbeat_interval_ms, milliseconds(500));
  EXPECT_EQ(owned("b"), Numbers{});
  const BeatSent with_all = next_beat("a");
  EXPECT_EQ(say(with_all).member_epoch, 2);
  EXPECT_EQ(owned("a"), (Numbers{0, 1, 2}));
  EXPECT_EQ(say(with_all).member_epoch, 2);  // It is still at work on the others.
  pulse("b");
  EXPECT_EQ(owned("b"), Numbers{});
  EXPECT_EQ(consumers().group_state, "Reconciling");
  EXPECT_EQ(places_in(consumers().members.at(0).assignment.topic_partitions).size(), 6U);
  expect_same_after_load();
  EXPECT_EQ(pulse("a").member_epoch, 3);
  pulse("b");
  EXPECT_EQ(owned("b"), (Numbers{3, 4, 5}));
  EXPECT_EQ(consumers().group_state, "Stable");
}

TEST_F(Consumers, AMemberThatKeepsItsPartitionsTooLongIsRemoved) {
  pulse("a");
  pulse("b");
  const BeatSent with_all = next_beat("a");
  for (int i = 0; i < 4; ++i) {
    EXPECT_EQ(unheard(with_all).error_code, ErrorCode::kNone);
    advance(seconds(5));
  }
  EXPECT_EQ(unheard(with_all).error_code, ErrorCode::kUnknownMemberId);
  EXPECT_EQ(last_reason(), "member a did not give up partitions within its rebalance timeout");
  pulse("b");
  EXPECT_EQ(owned("b").size(), 6U);
}

TEST_F(Consumers, ASilentMemberIsRemovedAfterTheGroupsOwnSession) {
  set_for_group("consumer.session.timeout.ms", "50000");
  set_for_group("consumer.heartbeat.interval.ms", "99000");  // above this broker's bound
  EXPECT_EQ(pulse("a").heartbeat_interval_ms, seconds(15));
  fail_over();
  advance(seconds(49));
  EXPECT_EQ(consumers().members.size(), 1U);
  advance(seconds(1));
  EXPECT_EQ(consumers().group_state, "Empty");
  EXPECT_EQ(last_reason(), "member a sent no heartbeat within its session timeout");
}

TEST_F(Consumers, OnlyTheEpochBeforeALostResponseIsForgiven) {
  settle({"a", "b"});
  quit("b");
  const BeatSent old = next_beat("a");
  const std::int32_t epoch = unheard(old).member_epoch;
  EXPECT_EQ(say(old).member_epoch, epoch);
  EXPECT_EQ(owned("a").size(), 6U);
  for (const std::int32_t wrong : {epoch + 1, epoch - 2}) {
    BeatSent request = next_beat("a");
    request.member_epoch = wrong;
    EXPECT_EQ(unheard(request).error_code, ErrorCode::kFencedMemberEpoch);
  }
}

TEST_F(Consumers, AnAssignmentIsRepeatedUntilItsMemberAcknowledgesIt) {
  const auto silent_beat = [this](const std::string& id) {
    BeatSent request = next_beat(id);
    request.topic_partitions.reset();
    return request;
  };
  pulse("a");
  pulse("b");
  // Each member gave a heartbeat up, which arrives now. The change leaves the epochs as they are.
  EXPECT_TRUE(unheard(silent_beat("a")).assignment.has_value());
  say(silent_beat("a"));
  EXPECT_EQ(owned("a"), (Numbers{0, 1, 2}));
  pulse("a");
  EXPECT_TRUE(unheard(first_beat("b")).assignment.has_value());
  say(silent_beat("b"));
  EXPECT_EQ(owned("b"), (Numbers{3, 4, 5}));
  for (const std::string id : {"a", "b"}) {
    EXPECT_FALSE(pulse(id).assignment.has_value());
    EXPECT_FALSE(say(silent_beat(id)).assignment.has_value());
  }
}

TEST_F(Consumers, BadHeartbeatsChangeNothing) {
  const auto error = [this](auto spoil) {
    BeatSent request = first_beat("a");
    spoil(request);
    return unheard(request).error_code;
  };
  using enum ErrorCode;
  EXPECT_EQ(error([](BeatSent& r) { r.member_id = " "; }), kInvalidRequest);
  EXPECT_EQ(error([](BeatSent& r) { r.group_id = {}; }), kInvalidRequest);
  EXPECT_EQ(error([](BeatSent& r) { r.member_epoch = -2; }), kInvalidRequest);
  EXPECT_EQ(error([](BeatSent& r) { r.member_epoch = -3; }), kInvalidRequest);
  EXPECT_EQ(error([](BeatSent& r) { r.topic_partitions.reset(); }), kInvalidRequest);
  EXPECT_EQ(error([](BeatSent& r) { r.subscribed_topic_names.reset(); }), kInvalidRequest);
  EXPECT_EQ(error([](BeatSent& r) { r.server_assignor = "sticky"; }), kUnsupportedAssignor);
  EXPECT_EQ(error([](BeatSent& r) { r.subscribed_topic_regex = "(?=t)"; }),
            kInvalidRegularExpression);
  EXPECT_EQ(error([](BeatSent& r) { r.member_epoch = 1; }), kUnknownMemberId);
  const std::vector<TopicName> many(kSubscribedBytesMax / 200, TopicName(std::string(200, 'x')));
  EXPECT_EQ(error([&](BeatSent& r) { r.subscribed_topic_names = many; }), kInvalidRequest);
  EXPECT_EQ(records_, 0U);
  EXPECT_EQ(coordinator_->group_count(), 0U);
}

TEST_F(Consumers, LimitsRefuseNewMembersOnly) {
  settings_.consumers.size_max = 2;
  start();
  groups_full_ = true;
  EXPECT_EQ(pulse("a").error_code, ErrorCode::kCoordinatorNotAvailable);
  groups_full_ = false;
  pulse("a");
  const std::size_t room = std::exchange(bytes_left_, 0);
  EXPECT_EQ(pulse("b").error_code, ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(say(first_beat("a")).error_code, ErrorCode::kNone);
  EXPECT_EQ(groups_refused_, 2);
  bytes_left_ = room;
  settle({"a", "b"});
  EXPECT_EQ(pulse("c").error_code, ErrorCode::kGroupMaxSizeReached);
}

TEST_F(Consumers, ALargerTargetWaitsForMemoryButPartitionsAreStillHandedOver) {
  settle({"a", "b"});
  bytes_left_ = 0;
  const std::size_t before = coordinator_->memory_bytes();
  quit("b", -1);
  settle({"a"});
  EXPECT_EQ(owned("a").size(), 6U);
  EXPECT_LT(coordinator_->memory_bytes(), before);

  add_partition(1, 6);
  EXPECT_EQ(pulse("a").error_code, ErrorCode::kNone);
  EXPECT_EQ(owned("a").size(), 6U);
  EXPECT_EQ(groups_refused_, 1);
  reserve_bytes_ = 1'000;
  settle({"a"});
  EXPECT_EQ(owned("a").size(), 7U);
  expect_same_after_load();
}

TEST_F(Consumers, AStoredExpressionBeyondTheLimitsKeepsItsTopics) {
  BeatSent request = first_beat("a");
  request.subscribed_topic_names.emplace();
  request.subscribed_topic_regex = R"(t|\pL{1000})";
  ASSERT_EQ(unheard(request).error_code, ErrorCode::kInvalidRegularExpression);
  // As a release with other limits would have.
  RegexMatch match{.regex = *request.subscribed_topic_regex,
                   .image = image_,
                   .topics = std::vector{TopicName("t")}};
  hear("a", answer<BeatHeard>(step_beat(request, match)));
  expect_same_after_load();
  add_topic("two", 4, 2);
  advance(seconds(5));
  EXPECT_EQ(pulse("a").error_code, ErrorCode::kNone);
  EXPECT_EQ(owned("a").size(), 6U);
}

TEST_F(Consumers, ATopicThatComesDuringAMatchIsFoundByTheNext) {
  BeatSent request = first_beat("a");
  request.subscribed_topic_regex = "t.*";
  RegexMatch match;
  step_beat(request, match);
  EXPECT_EQ(records_, 0U);
  match.topics = matched_names(match);
  add_topic("two", 4, 2);
  hear("a", answer<BeatHeard>(step_beat(request, match)));
  EXPECT_EQ(owned("a", 4), Numbers{});
  advance(seconds(2));
  pulse("a");
  EXPECT_EQ(owned("a", 4), (Numbers{0, 1}));
}

TEST_F(Consumers, AStaticMemberFindsItsPartitionsWithoutARebalance) {
  clients_["a"].instance_id = "one";
  settle({"a", "b"});
  const Numbers before = owned("a");
  const std::int32_t epoch = consumers().group_epoch;
  clients_["a2"].instance_id = "one";
  EXPECT_EQ(pulse("a2").error_code, ErrorCode::kUnreleasedInstanceId);
  const BeatSent of_old = next_beat("a");
  EXPECT_EQ(quit("a", -2).member_epoch, -2);
  settle({"b"});
  EXPECT_EQ(owned("b").size(), 3U);
  expect_same_after_load();
  pulse("a2");
  EXPECT_EQ(owned("a2"), before);
  EXPECT_EQ(consumers().group_epoch, epoch);
  EXPECT_EQ(unheard(of_old).error_code, ErrorCode::kFencedInstanceId);
}

TEST_F(Consumers, ARegularExpressionFollowsTheTopicsThatTheMemberMaySee) {
  add_topic("top-secret", 2, 1);
  add_topic("not", 3, 1);
  hidden_ = {"top-secret"};
  BeatSent request = first_beat("a");
  request.subscribed_topic_names.emplace();
  request.subscribed_topic_regex = "t.*";
  say(request);
  EXPECT_EQ(clients_["a"].owned.size(), 6U);
  add_topic("two", 4, 2);
  advance(seconds(5));
  pulse("a");
  EXPECT_EQ(owned("a", 4), (Numbers{0, 1}));
  EXPECT_EQ(last_reason(), "other topics match t.*");
  expect_same_after_load();
}

// KAFKA-19891
TEST_F(Consumers, AMemberThatDropsItsRegularExpressionHandsItsPartitionsOver) {
  BeatSent request = first_beat("a");
  request.subscribed_topic_names.emplace();
  request.subscribed_topic_regex = "t.*";
  say(request);
  settle({"a", "b"});
  ASSERT_EQ(owned("a").size(), 3U);
  request = next_beat("a");
  request.subscribed_topic_regex = "";
  say(request);
  settle({"a", "b"});
  EXPECT_EQ(owned("a"), Numbers{});
  EXPECT_EQ(owned("b").size(), 6U);
}

// KAFKA-19233
TEST_F(Consumers, AFencedMemberJoinsAgainUnderItsIdWhileItRevokes) {
  pulse("a");
  pulse("b");
  BeatSent outdated = next_beat("a");
  say(outdated);
  outdated.member_epoch = 99;
  ASSERT_EQ(unheard(outdated).error_code, ErrorCode::kFencedMemberEpoch);
  clients_.erase("a");
  settle({"a", "b"});
  EXPECT_EQ(owned("a"), (Numbers{0, 1, 2}));
  EXPECT_EQ(owned("b"), (Numbers{3, 4, 5}));
}

// KAFKA-20601
TEST_F(Consumers, AStaticMemberReturnsToAFullGroup) {
  settings_.consumers.size_max = 2;
  start();
  clients_["a"].instance_id = "one";
  settle({"a", "b"});
  quit("a", -2);
  clients_["a2"].instance_id = "one";
  EXPECT_EQ(pulse("a2").error_code, ErrorCode::kNone);
  EXPECT_EQ(owned("a2").size(), 3U);
}

TEST_F(Consumers, PartitionsThatComeAndGoAreNoticed) {
  pulse("a");
  add_partition(1, 6);
  pulse("a");
  EXPECT_EQ(owned("a").size(), 7U);
  wire::RemoveTopicRecord removal;
  removal.topic_id = topic_id(1);
  change_image(removal);
  add_topic("t", 9, 2);
  settle({"a"});
  EXPECT_EQ(owned("a"), Numbers{});
  EXPECT_EQ(owned("a", 9), (Numbers{0, 1}));
}

TEST_F(Consumers, MembersThatJoinTogetherShareOneAssignment) {
  set_for_group("consumer.assignment.interval.ms", "1000");
  settle({"a", "b", "c"});
  EXPECT_EQ(consumers().group_state, "Assigning");
  EXPECT_EQ(owned("a").size(), 6U);
  advance(seconds(1));
  settle({"a", "b", "c"});
  for (const char* id : {"a", "b", "c"}) EXPECT_EQ(owned(id).size(), 2U);
}

TEST_F(Consumers, TheClustersAssignmentIntervalActsAtOnce) {
  wire::ConfigRecord record;
  record.resource_type = static_cast<std::int8_t>(metadata::ResourceType::kBroker);
  record.name = "group.consumer.assignment.interval.ms";
  record.value = "1000";
  change_image(record);
  settle({"a", "b", "c"});
  EXPECT_EQ(consumers().group_state, "Assigning");
}

TEST_F(Consumers, AnOlderEpochCommitsOnlyPartitionsThatItHasHadSince) {
  pulse("a");
  settle({"a", "b"});
  ASSERT_EQ(owned("a").at(0), 0);
  EXPECT_EQ(committed(commit_offset("a", 2, 10)), ErrorCode::kNone);
  quit("a");
  const std::int32_t before = clients_["b"].epoch;
  const std::int32_t now = pulse("b").member_epoch;
  EXPECT_EQ(committed(commit_offset("b", before, 11)), ErrorCode::kStaleMemberEpoch);
  EXPECT_EQ(committed(commit_offset("b", now + 1, 12)), ErrorCode::kStaleMemberEpoch);
  EXPECT_EQ(committed(commit_offset("a", now, 13)), ErrorCode::kUnknownMemberId);
  EXPECT_EQ(committed(commit_offset("", -1, 14)), ErrorCode::kUnknownMemberId);
  EXPECT_EQ(offset(), 10);
}

TEST_F(Consumers, AnAssignmentIsToldOnlyOnceItIsCommitted) {
  commits_ = false;
  const Token lost = send_beat(first_beat("a"));
  EXPECT_FALSE(answered(lost));
  refuse(ErrorCode::kNotEnoughReplicas);
  EXPECT_EQ(answer<BeatHeard>(lost).error_code, ErrorCode::kCoordinatorNotAvailable);
  EXPECT_FALSE(answer<BeatHeard>(lost).assignment.has_value());
  EXPECT_EQ(coordinator_->group_count(), 0U);
  EXPECT_EQ(coordinator_->memory_bytes(), 0U);
}

TEST_F(Consumers, AnEmptyGroupIsDeletedOrExpiresWithItsOffsets) {
  wire::DeleteGroupsRequest removal;
  removal.groups_names = {GroupId("g")};
  const auto remove = [&] {
    return answer<wire::DeleteGroupsResponse>(send(removal)).results.at(0).error_code;
  };
  commit_offset("a", pulse("a").member_epoch, 1);
  EXPECT_EQ(remove(), ErrorCode::kNonEmptyGroup);
  quit("a");
  EXPECT_EQ(remove(), ErrorCode::kNone);
  EXPECT_EQ(coordinator_->memory_bytes(), 0U);
  commit_offset("a", pulse("a").member_epoch, 1);
  advance(std::chrono::hours(24 * 8));
  EXPECT_EQ(offset(), -1);
  fail_over();
  EXPECT_EQ(coordinator_->group_count(), 0U);
}

// Members lose responses and appends are refused, in a drawn order.
TEST_F(Consumers, NoPartitionEverHasTwoOwners) {
  base::Rng rng(11);
  const std::vector<std::string> ids{"a", "b", "c", "d"};
  for (int i = 0; i < 1'500 && !HasFailure(); ++i) {
    const std::string& id = ids[rng.below(ids.size())];
    commits_ = !rng.chance(1, 6);
    BeatSent request = next_beat(id);
    if (rng.chance(1, 12)) {
      request.member_epoch = -1;
      clients_.erase(id);
    }
    const Token token = send_beat(request);
    if (!waiting_.empty()) refuse(ErrorCode::kNotEnoughReplicas);
    const BeatHeard& response = answer<BeatHeard>(token);
    if (response.error_code == ErrorCode::kFencedMemberEpoch) clients_.erase(id);
    if (request.member_epoch >= 0 && !rng.chance(1, 6)) hear(id, response);
    if (rng.chance(1, 200)) expect_same_after_load();
    std::set<base::TopicIdPartition> taken;
    for (const auto& [name, client] : clients_) {
      for (const auto& place : client.owned) EXPECT_TRUE(taken.insert(place).second) << i;
    }
  }
  EXPECT_GT(consumers().group_epoch, 50);
}

}  // namespace
}  // namespace moldau::coord
