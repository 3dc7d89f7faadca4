#include "coord/internal/record.h"
#include "coord/internal/streams_fixture.h"
#include "coord/internal/topics_hash.h"

namespace moldau::coord {
namespace {

constexpr std::string_view kAllTasks = "0_0 0_1 0_2 0_3 0_4 0_5 1_0 1_1 1_2 1_3 1_4 1_5";

class Streams : public StreamsTest {
 protected:
  Streams() { add_internal_topics(); }

  template <class Request>
  Request commit_of(const std::string& id, std::int32_t epoch, int partition) {
    Request request;
    request.group_id = GroupId("g");
    request.member_id = id;
    request.generation_id_or_member_epoch = epoch;
    auto& topic = request.topics.emplace_back();
    topic.name = TopicName("t");
    topic.topic_id = topic_id(1);
    topic.partitions.emplace_back().partition_index = PartitionIndex(partition);
    return request;
  }
  ErrorCode commit_as(const std::string& id, std::int32_t epoch, int partition) {
    return committed(send(commit_of<wire::OffsetCommitRequest>(id, epoch, partition)));
  }
  ErrorCode commit_in_transaction_as(const std::string& id, std::int32_t epoch, int partition) {
    auto request = commit_of<wire::TxnOffsetCommitRequest>(id, epoch, partition);
    request.producer_id = base::ProducerId(7);
    request.producer_epoch = base::ProducerEpoch(0);
    const Caller from = caller(5);
    take(coordinator_->step(from, request, 0, moment()));
    return answer<wire::TxnOffsetCommitResponse>(from.token).topics[0].partitions[0].error_code;
  }
  ErrorCode delete_it() {
    wire::DeleteGroupsRequest request;
    request.groups_names = {GroupId("g")};
    return answer<wire::DeleteGroupsResponse>(send(request)).results.at(0).error_code;
  }
  ErrorCode delete_offset() {
    wire::OffsetDeleteRequest request;
    request.group_id = GroupId("g");
    request.topics.emplace_back().name = TopicName("t");
    request.topics[0].partitions.emplace_back();
    return answer<wire::OffsetDeleteResponse>(send(request)).topics.at(0).partitions[0].error_code;
  }
};

using StreamsWithoutTopics = StreamsTest;

TEST_F(StreamsWithoutTopics, AsksForTheInternalTopicsAndAssignsOnceTheyAreThere) {
  EXPECT_EQ(statuses(ask("a")), "3 Internal topics are missing: c, r");
  ASSERT_EQ(missing_.size(), 2u);
  EXPECT_EQ(missing_[0].name, TopicName("c"));
  EXPECT_EQ(missing_[0].num_partitions, 6);
  EXPECT_EQ(missing_[0].replication_factor, -1);
  EXPECT_EQ(missing_[0].configs.at(0).value, "compact");
  EXPECT_EQ(tasks("a"), "");
  EXPECT_EQ(application().group_state, "NotReady");
  add_internal_topics();
  EXPECT_EQ(statuses(ask("a")), "");
  EXPECT_TRUE(missing_.empty());
  EXPECT_EQ(tasks("a"), kAllTasks);
  EXPECT_EQ(application().group_state, "Stable");
}

TEST_F(StreamsWithoutTopics, SaysWhatIsWrongWithTheTopics) {
  topology_.subtopologies[0].source_topics.emplace_back("u");
  topology_.subtopologies[0].copartition_groups.emplace_back().source_topics = {0, 1};
  EXPECT_EQ(statuses(ask("a")), "1 Source topics u are missing.");
  add_topic("u", 4, 5);
  EXPECT_EQ(statuses(ask("a")),
            "2 Following topics do not have the same number of partitions: [{t=6, u=5}]");
  add_partition(4, 5);
  add_topic("r", 2, 3);
  EXPECT_EQ(statuses(ask("a")),
            "2 Existing topic r has different number of partitions: expected 6, found 3");
  EXPECT_TRUE(missing_.empty());
}

TEST_F(StreamsWithoutTopics, AJoinedRepartitionTopicTakesTheSizeOfItsSource) {
  add_topic("u", 4, 2);
  auto& joining = topology_.subtopologies[1];
  joining.source_topics = {TopicName("u")};
  joining.copartition_groups.push_back({.source_topics = {0}, .repartition_source_topics = {0}});
  static_cast<void>(ask("a"));
  ASSERT_EQ(missing_.size(), 2u);
  EXPECT_EQ(missing_[0].num_partitions, 2);
  EXPECT_EQ(missing_[1].num_partitions, 2);
}

// The numbers are what Utils.computeGroupHash() of Kafka 4.4.0 gives for the same metadata.
TEST_F(StreamsWithoutTopics, HashesTopicsAsKafkaDoes) {
  image_ = std::make_shared<const metadata::Image>();
  for (const int id : {1, 2, 3}) {
    wire::RegisterBrokerRecord broker;
    broker.broker_id = base::BrokerId(id);
    broker.rack = id == 1 ? "west" : "\xc3\xb6stlich";
    if (id == 3) broker.rack.reset();
    change_image(broker);
  }
  for (const auto& [name, id, count] : {std::tuple("t", 1u, 2), std::tuple("large", 2u, 100)}) {
    add_topic(name, id, 0);
    for (int index = 0; index < count; ++index) {
      wire::PartitionRecord record;
      record.topic_id = topic_id(id);
      record.partition_id = PartitionIndex(index);
      record.replicas = record.isr = {base::BrokerId(2), base::BrokerId(3), base::BrokerId(1)};
      change_image(record);
    }
  }
  using Names = std::vector<std::string_view>;
  EXPECT_EQ(kafka_topics_hash(Names{"absent"}, *image_), 0);
  EXPECT_EQ(kafka_topics_hash(Names{"absent", "t"}, *image_), 2462533834080808842);
  EXPECT_EQ(kafka_topics_hash(Names{"large", "t"}, *image_), 7286288958492214580);
}

TEST_F(Streams, AnInvalidTopologyIsRefusedAndLeavesNoGroup) {
  const auto refusal_of = [&](auto change) {
    TasksAsked request = asking("a");
    TasksAsked::Topology topology = counting_topology();
    change(topology.subtopologies);
    request.topology = topology;
    return lost(request).error_code;
  };
  constexpr ErrorCode kInvalid = ErrorCode::kStreamsInvalidTopology;
  EXPECT_EQ(refusal_of([](auto& parts) { parts[1].subtopology_id = "0"; }), kInvalid);
  EXPECT_EQ(refusal_of([](auto& parts) { parts[0].repartition_sink_topics.clear(); }), kInvalid);
  EXPECT_EQ(refusal_of([](auto& parts) { parts[0].source_topics.clear(); }), kInvalid);
  EXPECT_EQ(refusal_of([](auto& parts) { parts[1].state_changelog_topics[0].partitions = 6; }),
            kInvalid);
  EXPECT_EQ(refusal_of(
                [](auto& parts) { parts[0].copartition_groups.push_back({.source_topics = {1}}); }),
            kInvalid);
  EXPECT_EQ(
      refusal_of([](auto& parts) {
        for (std::size_t i = 2; i <= kSubtopologiesMax; ++i) {
          parts.push_back({.subtopology_id = std::to_string(i), .source_topics = {TopicName("t")}});
        }
      }),
      kInvalid);
  EXPECT_EQ(refusal_of([](auto& parts) { parts[0].source_topic_regex = {"t.*"}; }),
            ErrorCode::kInvalidRequest);
  EXPECT_EQ(records_, 0u);
  EXPECT_EQ(coordinator_->memory_bytes(), 0u);
}

TEST_F(Streams, OnlyTheGroupsTopologyOrAnOlderOneMayJoin) {
  topology_.epoch = 1;
  static_cast<void>(ask("a"));
  std::swap(topology_.subtopologies[0], topology_.subtopologies[1]);
  EXPECT_EQ(ask("b").error_code, ErrorCode::kNone);
  topology_.subtopologies.pop_back();
  EXPECT_EQ(ask("c").error_message, "Topology updates are not supported yet.");
  topology_.epoch = 0;
  EXPECT_EQ(statuses(ask("c")),
            "0 The member's topology epoch 0 is behind the group's topology epoch 1.");
}

TEST_F(Streams, MembersThatComeWithinTheInitialDelayShareTheFirstAssignment) {
  set_for_group("streams.initial.rebalance.delay.ms", "3000");
  const TasksHeard first = ask("a");
  EXPECT_EQ(statuses(first), "5 Assignment delayed due to the configured initial rebalance delay.");
  EXPECT_EQ(first.heartbeat_interval_ms, seconds(3));
  advance(seconds(2));
  EXPECT_EQ(ask("b").heartbeat_interval_ms, seconds(1));
  EXPECT_EQ(application().group_state, "Assigning");
  advance(seconds(1));
  EXPECT_EQ(statuses(ask("a")), "");
  static_cast<void>(ask("b"));
  EXPECT_EQ(tasks("a"), "0_0 0_2 0_4 1_0 1_2 1_4");
  EXPECT_EQ(tasks("b"), "0_1 0_3 0_5 1_1 1_3 1_5");
}

TEST_F(Streams, TheClustersAssignmentIntervalActsAtOnce) {
  static_cast<void>(ask("a"));
  wire::ConfigRecord record;
  record.resource_type = static_cast<std::int8_t>(metadata::ResourceType::kBroker);
  record.name = "group.streams.assignment.interval.ms";
  record.value = "2000";
  change_image(record);
  EXPECT_EQ(statuses(ask("b")), "5 Assignment delayed due to the configured assignment interval.");
  advance(seconds(2));
  EXPECT_EQ(statuses(ask("b")), "");
}

TEST_F(StreamsWithoutTopics, ATopologyThatReadsTooManyPartitionsGetsNoTasks) {
  add_topic("wide", 4, 101);
  topology_.subtopologies.clear();
  for (std::size_t i = 0; i < kSubtopologiesMax; ++i) {
    topology_.subtopologies.push_back(
        {.subtopology_id = std::to_string(i), .source_topics = {TopicName("wide")}});
  }
  EXPECT_EQ(statuses(ask("a")),
            "5 The group gets no new assignment: its tasks would read 101000 partitions, and the "
            "limit is 100000.");
  EXPECT_EQ(tasks("a"), "");
}

TEST_F(Streams, ATaskMovesOnlyWhenItsOwnerHasGivenItUp) {
  static_cast<void>(ask("a"));
  EXPECT_EQ(ask("b").heartbeat_interval_ms, milliseconds(500));
  const TasksAsked stubborn = asking("a");
  EXPECT_TRUE(lost(stubborn).active_tasks.has_value());
  EXPECT_TRUE(lost(stubborn).active_tasks.has_value()) << "it is told until it has heard";
  static_cast<void>(ask("b"));
  EXPECT_EQ(tasks("b"), "");
  converge({"a", "b"});
  EXPECT_EQ(tasks("a"), "0_0 0_1 0_2 1_0 1_1 1_2");
  EXPECT_EQ(tasks("b"), "0_3 0_4 0_5 1_3 1_4 1_5");
  const std::size_t written = records_;
  EXPECT_FALSE(ask("a").active_tasks.has_value());
  EXPECT_EQ(records_, written);
}

TEST_F(Streams, AMemberThatKeepsItsTasksTooLongIsRemoved) {
  static_cast<void>(ask("a"));
  static_cast<void>(ask("b"));
  static_cast<void>(lost(asking("a")));
  advance(seconds(20));
  EXPECT_EQ(ask("a").error_code, ErrorCode::kUnknownMemberId);
  static_cast<void>(ask("b"));
  EXPECT_EQ(tasks("b"), kAllTasks);
}

TEST_F(Streams, TheStandbyOfADeadMemberTakesOverWithoutBeingClosed) {
  set_for_group("streams.num.standby.replicas", "1");
  converge({"a", "b"});
  EXPECT_EQ(tasks("b"), "0_3 0_4 0_5 1_3 1_4 1_5 s1_0 s1_1 s1_2");
  advance(seconds(30));
  static_cast<void>(ask("b"));
  advance(seconds(15));
  static_cast<void>(ask("b"));
  EXPECT_EQ(tasks("b"), kAllTasks);
}

// As Kafka 4.4: one new epoch for each change, and no active task moves.
TEST_F(Streams, StandbysFollowAChangeOfTheGroupsSetting) {
  converge({"a", "b", "c"});
  const std::string active = tasks("a");
  for (const int standbys : {1, 2, 1, 0}) {
    const std::int32_t epoch = application().group_epoch;
    set_for_group("streams.num.standby.replicas", std::to_string(standbys));
    converge({"a", "b", "c"});
    EXPECT_EQ(application().group_epoch, epoch + 1);
    EXPECT_EQ(std::ranges::count(tasks("a") + tasks("b") + tasks("c"), 's'), 6 * standbys);
    EXPECT_TRUE(tasks("a").starts_with(active));
  }
}

TEST_F(Streams, TwoThreadsOfOneProcessKeepNoStandbysForEachOther) {
  set_for_group("streams.num.standby.replicas", "1");
  converge({"a1", "a2"});
  EXPECT_EQ(tasks("a1") + " " + tasks("a2"), "0_0 0_1 0_2 1_0 1_1 1_2 0_3 0_4 0_5 1_3 1_4 1_5");
}

TEST_F(Streams, ANewCoordinatorMovesNoTaskAndWritesNothing) {
  set_for_group("streams.num.standby.replicas", "1");
  converge({"a", "b", "c"});
  const std::size_t written = records_;
  expect_same_after_load();
  converge({"a", "b", "c"});
  EXPECT_EQ(records_, written);
}

// KAFKA-19233
TEST_F(Streams, AFencedMemberJoinsAgainWithEpochZeroAndHearsItsTasks) {
  static_cast<void>(ask("a"));
  ++threads_["a"].epoch;
  EXPECT_EQ(ask("a").error_code, ErrorCode::kFencedMemberEpoch);
  threads_.clear();
  EXPECT_EQ(ask("a").member_epoch, 2);
  EXPECT_EQ(tasks("a"), kAllTasks);
}

TEST_F(Streams, AMemberWhoseResponseWasLostGoesOnWithItsEpochBefore) {
  converge({"a", "b"});
  static_cast<void>(stop("b"));
  static_cast<void>(lost(asking("a")));
  EXPECT_EQ(ask("a").error_code, ErrorCode::kNone);
  EXPECT_EQ(tasks("a"), kAllTasks);
}

// KAFKA-19779
TEST_F(Streams, ACommitWithAnOlderEpochCountsOnlyForTasksThatWereNotMovedSince) {
  const std::int32_t first = ask("a").member_epoch;
  converge({"b", "a"});
  EXPECT_EQ(commit_as("a", first, 0), ErrorCode::kNone);
  EXPECT_EQ(commit_in_transaction_as("a", first, 0), ErrorCode::kNone);
  EXPECT_EQ(commit_as("a", first, 5), ErrorCode::kStaleMemberEpoch);
  static_cast<void>(stop("b"));
  const std::int32_t last = ask("a").member_epoch;
  expect_same_after_load();
  EXPECT_EQ(commit_as("a", first, 0), ErrorCode::kNone);
  EXPECT_EQ(commit_as("a", first, 5), ErrorCode::kStaleMemberEpoch);
  EXPECT_EQ(commit_in_transaction_as("a", first, 5), ErrorCode::kIllegalGeneration);
  EXPECT_EQ(commit_in_transaction_as("a", last, 5), ErrorCode::kNone);
  EXPECT_EQ(commit_as("a", last + 1, 0), ErrorCode::kStaleMemberEpoch);
  EXPECT_EQ(commit_as("b", last, 5), ErrorCode::kUnknownMemberId);
  EXPECT_EQ(commit_as("", -1, 5), ErrorCode::kUnknownMemberId);
}

// KAFKA-20442
TEST_F(Streams, TheLastMemberLeavesATargetThatIsCurrentAndNoShutdown) {
  set_for_group("streams.assignment.interval.ms", "10000");
  TasksAsked fatal = asking("a");
  fatal.shutdown_application = true;
  static_cast<void>(tell(fatal));
  EXPECT_NE(statuses(ask("b")).find("4 Streams group member a encountered"), std::string::npos);
  static_cast<void>(stop("a"));
  static_cast<void>(stop("b"));
  EXPECT_EQ(application().group_state, "Empty");
  EXPECT_EQ(application().assignment_epoch, application().group_epoch);
  EXPECT_EQ(statuses(ask("c")), "");
  EXPECT_EQ(tasks("c"), kAllTasks);
}

// KAFKA-20254
TEST_F(Streams, ItTakesOverTheOffsetsOfAClassicGroupAlsoAfterCompaction) {
  EXPECT_EQ(committed(commit_offset("", -1, 40)), ErrorCode::kNone);
  static_cast<void>(ask("a"));
  EXPECT_EQ(group_type(), "streams");
  EXPECT_EQ(offset(), 40);
  std::erase_if(log_, [](const LoadedRecord& one) { return !one.record.value; });
  expect_same_after_load();
  EXPECT_EQ(ask("a").error_code, ErrorCode::kNone);
}

TEST_F(Streams, GroupsOfOtherKindsMakeWayOnlyWhenKafkasDo) {
  const auto classic = stable_group(1);
  EXPECT_EQ(ask("a").error_message, "Group g is not a streams group.");
  static_cast<void>(leave({{classic[0], std::nullopt}}));
  EXPECT_EQ(ask("a").error_code, ErrorCode::kNone);
  EXPECT_EQ(committed(commit_offset("a", threads_["a"].epoch, 9)), ErrorCode::kNone);
  EXPECT_EQ(join_error({}), ErrorCode::kInconsistentGroupProtocol);
  EXPECT_EQ(pulse("m").error_code, ErrorCode::kGroupIdNotFound);
  static_cast<void>(stop("a"));
  static_cast<void>(stable_group(1));
  EXPECT_EQ(group_type(), "classic");
  EXPECT_EQ(offset(), 9);
  expect_same_after_load();
}

TEST_F(Streams, AStaticMemberThatComesBackFindsItsTasksAndMovesNoOthers) {
  threads_["a1"].instance_id = "i";
  converge({"a1", "b"});
  const std::string had = tasks("a1");
  const std::int32_t epoch = application().group_epoch;
  threads_["a2"].instance_id = "i";
  EXPECT_EQ(ask("a2").error_code, ErrorCode::kUnreleasedInstanceId);
  EXPECT_EQ(stop("a1", -2).member_epoch, -2);
  EXPECT_EQ(ask("a2").member_epoch, epoch);
  EXPECT_EQ(tasks("a2"), had);
  EXPECT_EQ(application().group_epoch, epoch);
  threads_["a1"] = {.epoch = epoch, .instance_id = "i"};
  EXPECT_EQ(ask("a1").error_code, ErrorCode::kFencedInstanceId);
  expect_same_after_load();
}

TEST_F(Streams, ALoneStaticMemberThatComesBackIsNotToldToShutDownAgain) {
  threads_["a1"].instance_id = threads_["a2"].instance_id = "i";
  TasksAsked fatal = asking("a1");
  fatal.shutdown_application = true;
  EXPECT_NE(statuses(tell(fatal)), "");
  static_cast<void>(stop("a1", -2));
  EXPECT_EQ(statuses(ask("a2")), "");
}

TEST_F(Streams, EachMemberHearsWhichEndpointHasWhichPartitions) {
  const auto endpoints = [&](const std::string& id) {
    const auto told = ask(id).partitions_by_user_endpoint;
    if (!told) return std::string("nothing");
    std::string text;
    for (const auto& entry : *told) {
      text += entry.user_endpoint.host;
      for (const auto& topic : entry.active_partitions) {
        text += " " + topic.topic.value() + std::to_string(topic.partitions.size());
      }
    }
    return text;
  };
  TasksAsked serving = asking("a");
  serving.user_endpoint = {.host = "ahost", .port = 80};
  static_cast<void>(tell(serving));
  EXPECT_EQ(endpoints("b"), "ahost t6 r6");
  static_cast<void>(ask("a"));
  EXPECT_EQ(endpoints("b"), "ahost t3 r3");
  EXPECT_EQ(endpoints("b"), "nothing");
  fail_over();
  threads_["b"].endpoints_epoch = 0;
  EXPECT_EQ(endpoints("b"), "ahost t3 r3") << "a new coordinator's epoch says nothing";
  static_cast<void>(stop("a"));
  EXPECT_EQ(endpoints("b"), "");
}

TEST_F(Streams, AMemberOfVersionOneHearsWhichTagsItLacks) {
  set_for_group("streams.rack.aware.assignment.tags", "zone, cluster");
  TasksAsked tagged = asking("a");
  tagged.client_tags = {{{.key = "zone", .value = "1"}}};
  EXPECT_NE(statuses(lost(tagged)).find("6 Missing required client tags"), std::string::npos);
  EXPECT_NE(statuses(lost(tagged)).find("[cluster]"), std::string::npos);
  EXPECT_EQ(statuses(answer<TasksHeard>(send_asking(tagged, 0))), "");
  tagged.client_tags = {{{.key = "zone", .value = "1"}, {.key = "zone", .value = "2"}}};
  EXPECT_EQ(lost(tagged).error_code, ErrorCode::kInvalidRequest);
}

TEST_F(Streams, OffsetsStayWhileMembersReadAndThenExpireWithTheGroup) {
  settings_.offsets_retention = seconds(10);
  settings_.retention_check_interval = seconds(1);
  start();
  EXPECT_EQ(commit_as("a", ask("a").member_epoch, 0), ErrorCode::kNone);
  advance(seconds(30));
  EXPECT_EQ(offset(), 0);
  EXPECT_EQ(delete_offset(), ErrorCode::kGroupSubscribedToTopic);
  EXPECT_EQ(delete_it(), ErrorCode::kNonEmptyGroup);
  advance(seconds(30));
  EXPECT_EQ(offset(), -1);
  EXPECT_EQ(coordinator_->group_count(), 0u);
  EXPECT_EQ(coordinator_->memory_bytes(), 0u);
}

TEST_F(Streams, ADeletedGroupForgetsItsTopology) {
  static_cast<void>(ask("a"));
  static_cast<void>(stop("a"));
  EXPECT_EQ(delete_it(), ErrorCode::kNone);
  expect_same_after_load();
  EXPECT_EQ(coordinator_->group_count(), 0u);
  topology_.subtopologies.pop_back();
  static_cast<void>(ask("a"));
  EXPECT_EQ(tasks("a"), "0_0 0_1 0_2 0_3 0_4 0_5");
}

TEST_F(Streams, LimitsRefuseNewcomersAndLetMembersGoOn) {
  bytes_left_ = 2'000;
  EXPECT_EQ(ask("a").error_code, ErrorCode::kCoordinatorNotAvailable) << "its topology counts";
  bytes_left_ = 1'000'000;
  static_cast<void>(ask("a"));
  static_cast<void>(ask("b"));
  bytes_left_ = 0;
  EXPECT_EQ(ask("c").error_code, ErrorCode::kCoordinatorNotAvailable);
  converge({"a", "b"});
  static_cast<void>(stop("b"));
  converge({"a"});
  EXPECT_EQ(tasks("a"), kAllTasks);
  settings_.streams.size_max = 1;
  fail_over();
  EXPECT_EQ(ask("c").error_code, ErrorCode::kGroupMaxSizeReached);
}

TEST_F(Streams, AJoinThatIsNotWrittenLeavesNothing) {
  commits_ = false;
  const Token token = send_asking(asking("a"));
  EXPECT_FALSE(answered(token));
  refuse(ErrorCode::kNotEnoughReplicas);
  EXPECT_EQ(answer<TasksHeard>(token).error_code, ErrorCode::kCoordinatorNotAvailable);
  EXPECT_FALSE(answer<TasksHeard>(token).active_tasks.has_value());
  EXPECT_EQ(coordinator_->group_count(), 0u);
  EXPECT_EQ(coordinator_->memory_bytes(), 0u);
}

}  // namespace
}  // namespace moldau::coord
