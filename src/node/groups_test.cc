// Groups as a client meets them: requests over connections to a whole simulated node, through
// stops and losses of power. What the coordinator decides is tested in coord.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "apis/handlers.h"
#include "coord/group_partition.h"
#include "node/node_test.h"
#include "replication/route.h"
#include "rt/scope.h"
#include "rt/sleep.h"

namespace moldau::broker {
namespace {

using wire::ErrorCode;

const base::TopicName kConsumedTopic{"t"};
const base::GroupId kGroup{"g"};
constexpr std::int16_t kJoinVersion = 9;

template <class Response, class Request>
rt::Task<> ask_into(client::Channel& channel, Request request, std::int16_t version,
                    Response& into) {
  auto answer = co_await channel.call_at<Response>(std::move(request), version);
  EXPECT_TRUE(answer.has_value()) << answer.error().message;
  if (answer) into = std::move(*answer);
}

rt::Task<> both(rt::Loop& loop, rt::Task<> one, rt::Task<> other) {
  rt::Scope scope(loop);
  scope.spawn(std::move(one));
  scope.spawn(std::move(other));
  co_await scope.join();
}

wire::JoinGroupRequest join_request(std::string member) {
  wire::JoinGroupRequest request;
  request.group_id = kGroup;
  request.session_timeout_ms = base::Milliseconds32(10'000);
  request.rebalance_timeout_ms = base::Milliseconds32(60'000);
  request.protocol_type = "consumer";
  request.member_id = std::move(member);
  request.protocols.emplace_back().name = "range";
  return request;
}

class Groups : public ServingNodeTest {
 protected:
  void SetUp() override {
    ServingNodeTest::SetUp();
    client_ = connect(9092);
    ASSERT_NE(client_, nullptr);
    create_topic();
  }
  void TearDown() override {
    close(client_);
    ServingNodeTest::TearDown();
  }

  void create_topic() {
    wire::CreateTopicsRequest request;
    auto& topic = request.topics.emplace_back();
    topic.name = kConsumedTopic;
    topic.num_partitions = 2;
    topic.replication_factor = 1;
    const auto created = call<wire::CreateTopicsResponse>(std::move(request));
    ASSERT_EQ(created.topics.at(0).error_code, ErrorCode::kNone);
  }
  void close(std::unique_ptr<client::Channel>& channel) {
    if (channel != nullptr) sim::run_task(world_, loop(), channel->close_and_join());
    channel.reset();
  }
  void start_again() {
    serve();
    client_ = connect(9092);
  }
  void restart() {
    close(client_);
    close(channel_);
    sim::run_task(world_, loop(), broker_->stop());
    broker_.reset();
    start_again();
  }
  void lose_power() {
    node_.crash(sim::CrashKind::kPower);
    client_.reset();
    channel_.reset();
    broker_.reset();
    node_.restart();
    start_again();
  }

  template <class Response, class Request>
  Response ask(Request request, std::int16_t version = Request::kStableVersion) {
    Response response;
    run(ask_into(*client_, std::move(request), version, response));
    return response;
  }
  wire::FindCoordinatorResponse::Coordinator find(std::int8_t type = 0) {
    wire::FindCoordinatorRequest request;
    request.key_type = type;
    request.coordinator_keys = {kGroup.value()};
    return ask<wire::FindCoordinatorResponse>(std::move(request)).coordinators.at(0);
  }
  // A member of a group that has none other.
  wire::JoinGroupResponse join_alone() {
    auto named = ask<wire::JoinGroupResponse>(join_request(""), kJoinVersion);
    // A client asks again while the partition is being read.
    for (int i = 0; i < 100 && named.error_code == ErrorCode::kCoordinatorLoadInProgress; ++i) {
      world_.run_for(std::chrono::milliseconds(10));
      named = ask<wire::JoinGroupResponse>(join_request(""), kJoinVersion);
    }
    EXPECT_EQ(named.error_code, ErrorCode::kMemberIdRequired);
    return ask<wire::JoinGroupResponse>(join_request(named.member_id), kJoinVersion);
  }
  wire::SyncGroupRequest sync_request(const wire::JoinGroupResponse& joined) {
    wire::SyncGroupRequest request;
    request.group_id = kGroup;
    request.generation_id = joined.generation_id;
    request.member_id = joined.member_id;
    request.protocol_type = "consumer";
    request.protocol_name = "range";
    for (const auto& member : joined.members) {
      request.assignments.push_back(
          {.member_id = member.member_id,
           .assignment = base::SharedBytes::copy_of(base::as_bytes("for " + member.member_id)),
           .unknown_tags = {}});
    }
    return request;
  }
  ErrorCode beat(const wire::JoinGroupResponse& joined) {
    wire::HeartbeatRequest request;
    request.group_id = kGroup;
    request.generation_id = joined.generation_id;
    request.member_id = joined.member_id;
    return ask<wire::HeartbeatResponse>(std::move(request)).error_code;
  }
  ErrorCode leave(const std::string& member) {
    wire::LeaveGroupRequest request;
    request.group_id = kGroup;
    request.members.emplace_back().member_id = member;
    return ask<wire::LeaveGroupResponse>(std::move(request)).error_code;
  }
  ErrorCode commit(std::int32_t partition, std::int64_t offset, const std::string& member = "",
                   std::int32_t generation = -1) {
    wire::OffsetCommitRequest request;
    request.group_id = kGroup;
    request.member_id = member;
    request.generation_id_or_member_epoch = generation;
    auto& topic = request.topics.emplace_back();
    topic.name = kConsumedTopic;
    auto& one = topic.partitions.emplace_back();
    one.partition_index = base::PartitionIndex(partition);
    one.committed_offset = base::Offset(offset);
    const auto response = ask<wire::OffsetCommitResponse>(std::move(request), 9);
    return response.topics.at(0).partitions.at(0).error_code;
  }
  // Waits until the coordinator is there. Version 7: topics by name, one group.
  std::int64_t committed(std::int32_t partition) {
    for (int i = 0; i < 100; ++i) {
      wire::OffsetFetchRequest request;
      request.group_id = kGroup;
      request.require_stable = true;
      auto& topic = request.topics->emplace_back();
      topic.name = kConsumedTopic;
      topic.partition_indexes.emplace_back(partition);
      const auto response = ask<wire::OffsetFetchResponse>(std::move(request), 7);
      if (response.error_code == ErrorCode::kNone) {
        return response.topics.at(0).partitions.at(0).committed_offset.value();
      }
      EXPECT_EQ(response.error_code, ErrorCode::kCoordinatorLoadInProgress);
      world_.run_for(10ms);
    }
    ADD_FAILURE() << "no coordinator";
    return -2;
  }

  std::unique_ptr<client::Channel> client_;
};

TEST_F(Groups, TheFirstToAskForACoordinatorMakesTheTopic) {
  EXPECT_EQ(broker_->image()->topic("__consumer_offsets"), nullptr);
  EXPECT_EQ(commit(0, 5), ErrorCode::kNotCoordinator);
  const auto coordinator = find();
  EXPECT_EQ(coordinator.error_code, ErrorCode::kNone);
  EXPECT_EQ(coordinator.node_id, base::BrokerId(1));
  EXPECT_EQ(coordinator.host, "server");
  EXPECT_EQ(coordinator.port, 9092);
  const ImagePtr image = broker_->image();
  const metadata::Topic* topic = image->topic("__consumer_offsets");
  ASSERT_NE(topic, nullptr);
  EXPECT_EQ(topic->partitions.size(), 50U);
  const auto& configs = image->configs(metadata::ResourceType::kTopic, "__consumer_offsets");
  const config::Values expected{{"cleanup.policy", "compact"},
                                {"compression.type", "producer"},
                                {"segment.bytes", "104857600"}};
  EXPECT_EQ(config::Values(configs.begin(), configs.end()), expected);
}

// A share key that is none, too: the client shall not ask again and again.
TEST_F(Groups, CoordinatorsOfOtherTypesAreRefusedAtOnce) {
  EXPECT_EQ(find(3).error_code, ErrorCode::kInvalidRequest);
  EXPECT_EQ(find(2).error_code, ErrorCode::kInvalidRequest);
  EXPECT_EQ(broker_->image()->topic("__consumer_offsets"), nullptr);
}

TEST_F(Groups, AMemberJoinsCommitsAndLeaves) {
  find();
  const auto joined = join_alone();
  ASSERT_EQ(joined.error_code, ErrorCode::kNone);
  EXPECT_EQ(joined.leader, joined.member_id);
  const auto synced = ask<wire::SyncGroupResponse>(sync_request(joined));
  ASSERT_EQ(synced.error_code, ErrorCode::kNone);
  EXPECT_EQ(base::as_text(synced.assignment.span()), "for " + joined.member_id);
  EXPECT_EQ(beat(joined), ErrorCode::kNone);
  EXPECT_EQ(commit(0, 5, joined.member_id, joined.generation_id), ErrorCode::kNone);
  EXPECT_EQ(commit(0, 6, joined.member_id, joined.generation_id + 1),
            ErrorCode::kIllegalGeneration);
  EXPECT_EQ(commit(2, 5, joined.member_id, joined.generation_id),
            ErrorCode::kUnknownTopicOrPartition);
  EXPECT_EQ(committed(0), 5);
  EXPECT_EQ(committed(1), -1);
  EXPECT_EQ(leave(joined.member_id), ErrorCode::kNone);
  EXPECT_EQ(beat(joined), ErrorCode::kUnknownMemberId);
}

TEST_F(Groups, ASecondMemberMakesARebalance) {
  find();
  const auto first = join_alone();
  ASSERT_EQ(ask<wire::SyncGroupResponse>(sync_request(first)).error_code, ErrorCode::kNone);
  auto other = connect(9092);
  const auto named = ask<wire::JoinGroupResponse>(join_request(""), kJoinVersion);
  wire::JoinGroupResponse a;
  wire::JoinGroupResponse b;
  run(both(loop(), ask_into(*other, join_request(named.member_id), kJoinVersion, b),
           ask_into(*client_, join_request(first.member_id), kJoinVersion, a)));
  EXPECT_EQ(a.error_code, ErrorCode::kNone);
  EXPECT_EQ(b.error_code, ErrorCode::kNone);
  EXPECT_EQ(a.generation_id, first.generation_id + 1);
  EXPECT_EQ(b.generation_id, a.generation_id);
  EXPECT_EQ(a.members.size() + b.members.size(), 2U);  // the leader's list
  wire::SyncGroupResponse assigned_a;
  wire::SyncGroupResponse assigned_b;
  run(both(loop(), ask_into(*other, sync_request(b), 5, assigned_b),
           ask_into(*client_, sync_request(a), 5, assigned_a)));
  EXPECT_EQ(base::as_text(assigned_a.assignment.span()), "for " + a.member_id);
  EXPECT_EQ(base::as_text(assigned_b.assignment.span()), "for " + b.member_id);
  close(other);
}

TEST_F(Groups, AMemberThatIsSilentIsRemoved) {
  find();
  const auto joined = join_alone();
  ASSERT_EQ(ask<wire::SyncGroupResponse>(sync_request(joined)).error_code, ErrorCode::kNone);
  world_.run_for(11s);
  EXPECT_EQ(beat(joined), ErrorCode::kUnknownMemberId);
}

TEST_F(Groups, CommitsOutliveAStopAndALossOfPower) {
  find();
  ASSERT_EQ(committed(0), -1);
  EXPECT_EQ(commit(0, 5), ErrorCode::kNone);
  restart();
  EXPECT_EQ(committed(0), 5);
  EXPECT_EQ(commit(0, 6), ErrorCode::kNone);
  EXPECT_EQ(commit(1, 7), ErrorCode::kNone);
  lose_power();
  EXPECT_EQ(committed(0), 6);
  EXPECT_EQ(committed(1), 7);
}

TEST_F(Groups, AGroupIsListedDescribedAndDeleted) {
  find();
  const auto joined = join_alone();
  ASSERT_EQ(ask<wire::SyncGroupResponse>(sync_request(joined)).error_code, ErrorCode::kNone);
  const auto listed = ask<wire::ListGroupsResponse>(wire::ListGroupsRequest{});
  ASSERT_EQ(listed.groups.size(), 1U);
  EXPECT_EQ(listed.groups[0].group_id, kGroup);
  EXPECT_EQ(listed.groups[0].group_state, "Stable");
  wire::DescribeGroupsRequest describe;
  describe.groups = {kGroup, base::GroupId("other")};
  describe.include_authorized_operations = true;
  const auto described = ask<wire::DescribeGroupsResponse>(std::move(describe));
  ASSERT_EQ(described.groups.size(), 2U);
  const auto of_group = std::ranges::find(described.groups, kGroup,
                                          &wire::DescribeGroupsResponse::DescribedGroup::group_id);
  ASSERT_NE(of_group, described.groups.end());
  EXPECT_EQ(of_group->members.at(0).member_id, joined.member_id);
  EXPECT_EQ(of_group->members.at(0).client_id, "test");
  EXPECT_GT(of_group->authorized_operations, 0);

  wire::DeleteGroupsRequest remove;
  remove.groups_names = {kGroup};
  EXPECT_EQ(ask<wire::DeleteGroupsResponse>(remove).results.at(0).error_code,
            ErrorCode::kNonEmptyGroup);
  EXPECT_EQ(leave(joined.member_id), ErrorCode::kNone);
  EXPECT_EQ(commit(0, 5), ErrorCode::kNone);
  EXPECT_EQ(ask<wire::DeleteGroupsResponse>(remove).results.at(0).error_code, ErrorCode::kNone);
  EXPECT_EQ(committed(0), -1);
}

TEST_F(Groups, TheLogTellsWhoHasDeletedThemAndTheirOffsets) {
  find();
  ASSERT_EQ(committed(0), -1);
  EXPECT_EQ(commit(0, 5), ErrorCode::kNone);
  for (std::size_t i = 0; i < 2; ++i) node_.loop(i).log().set_level(base::LogLevel::kInfo);
  wire::OffsetDeleteRequest offsets;
  offsets.group_id = kGroup;
  auto& topic = offsets.topics.emplace_back();
  topic.name = kConsumedTopic;
  topic.partitions.emplace_back();
  topic.partitions.emplace_back().partition_index = base::PartitionIndex(1);  // without an offset
  const std::string deleted = " deleted what group g had committed for 1 partition of t";
  for (int i = 0; i < 2; ++i) {  // The second time nothing changes.
    static_cast<void>(ask<wire::OffsetDeleteResponse>(offsets));
    EXPECT_NE(log_.find("client \"test\" at "), std::string::npos) << log_;
    EXPECT_NE(log_.find(deleted), std::string::npos) << log_;
    EXPECT_EQ(log_.find(" deleted "), log_.rfind(" deleted ")) << log_;
  }
  EXPECT_EQ(commit(0, 5), ErrorCode::kNone);
  wire::DeleteGroupsRequest groups;
  groups.groups_names = {kGroup, base::GroupId("other")};
  EXPECT_EQ(ask<wire::DeleteGroupsResponse>(groups).results.size(), 2U);
  EXPECT_NE(log_.find(" deleted group g"), std::string::npos) << log_;
  EXPECT_EQ(log_.find(" deleted group "), log_.rfind(" deleted group ")) << log_;
}

TEST_F(Groups, OffsetsGoWithTheirTopicAndWhenTheyAreDeleted) {
  find();
  ASSERT_EQ(committed(0), -1);
  EXPECT_EQ(commit(0, 5), ErrorCode::kNone);
  EXPECT_EQ(commit(1, 6), ErrorCode::kNone);
  wire::OffsetDeleteRequest remove;
  remove.group_id = kGroup;
  auto& topic = remove.topics.emplace_back();
  topic.name = kConsumedTopic;
  topic.partitions.emplace_back();
  topic.partitions.emplace_back().partition_index = base::PartitionIndex(9);
  const auto removed = ask<wire::OffsetDeleteResponse>(std::move(remove));
  ASSERT_EQ(removed.topics.size(), 1U);
  EXPECT_EQ(removed.topics[0].partitions.at(0).error_code, ErrorCode::kNone);
  EXPECT_EQ(removed.topics[0].partitions.at(1).error_code, ErrorCode::kUnknownTopicOrPartition);
  EXPECT_EQ(committed(0), -1);
  EXPECT_EQ(committed(1), 6);

  wire::DeleteTopicsRequest gone;
  gone.timeout_ms = 10s;
  gone.topics.emplace_back().name = kConsumedTopic;
  EXPECT_EQ(ask<wire::DeleteTopicsResponse>(std::move(gone)).responses.at(0).error_code,
            ErrorCode::kNone);
  create_topic();
  world_.run_for(1s);
  EXPECT_EQ(committed(1), -1);
}

class GroupsCompressed : public Groups {
 protected:
  GroupsCompressed() { properties_.set("offsets.topic.compression.codec", "4"); }
};

TEST_F(GroupsCompressed, AreReadAgain) {
  find();
  ASSERT_EQ(committed(0), -1);
  EXPECT_EQ(commit(0, 5), ErrorCode::kNone);
  restart();
  EXPECT_EQ(committed(0), 5);
}

class GroupsInSmallSegments : public Groups {
 protected:
  // As a node makes it, but for the size, which that may not have in its settings.
  void create_offsets_topic() {
    wire::CreateTopicsRequest request;
    auto& topic = request.topics.emplace_back();
    topic.name = base::TopicName("__consumer_offsets");
    topic.num_partitions = 1;
    topic.replication_factor = 1;
    auto& compacted = topic.configs.emplace_back();
    compacted.name = "cleanup.policy";
    compacted.value = "compact";
    auto& small = topic.configs.emplace_back();
    small.name = "internal.segment.bytes";
    small.value = "4000";
    const auto created = call<wire::CreateTopicsResponse>(std::move(request));
    ASSERT_EQ(created.topics.at(0).error_code, ErrorCode::kNone);
  }
  std::uint64_t offsets_log_bytes() {
    const base::TopicIdPartition id{.topic_id = broker_->image()->topic("__consumer_offsets")->id,
                                    .partition = base::PartitionIndex(0)};
    return broker_->shard(loop_of(id, 2)).partitions().find(id)->log()->size_bytes();
  }
};

TEST_F(GroupsInSmallSegments, AreLoadedFromWhatCompactionLeaves) {
  create_offsets_topic();
  find();
  ASSERT_EQ(committed(0), -1);
  EXPECT_EQ(commit(1, 7), ErrorCode::kNone);
  for (int offset = 1; offset <= 200; ++offset) ASSERT_EQ(commit(0, offset), ErrorCode::kNone);
  // A clean stop leaves all of it on the disk, where compaction may take it.
  restart();
  EXPECT_EQ(committed(0), 200);
  world_.run_for(1min);
  // Each commit was a batch, whose header alone has 61 bytes.
  EXPECT_LT(offsets_log_bytes(), 200U * 50U);
  restart();
  EXPECT_EQ(committed(0), 200);
  EXPECT_EQ(committed(1), 7);
  EXPECT_EQ(commit(0, 201), ErrorCode::kNone);
  EXPECT_EQ(committed(0), 201);
}

TEST_F(GroupsInSmallSegments, WhoCommitsForEverDoesNotFillTheDisk) {
  create_offsets_topic();
  find();
  ASSERT_EQ(committed(0), -1);
  for (int hundred = 1; hundred <= 10; ++hundred) {
    for (int i = 1; i <= 100; ++i) ASSERT_EQ(commit(0, 100 * hundred + i), ErrorCode::kNone);
    world_.run_for(1min);
    EXPECT_LT(offsets_log_bytes(), 13'000U) << "after " << hundred << " hundred commits";
  }
  EXPECT_EQ(committed(0), 1'100);
}

class GroupsAtTheirLimit : public Groups {
 protected:
  GroupsAtTheirLimit() { properties_.set("moldau.groups.max", "3"); }

  // Makes the group, if there is none, by an offset.
  ErrorCode commit_in(const std::string& group) {
    wire::OffsetCommitRequest request;
    request.group_id = base::GroupId(group);
    auto& topic = request.topics.emplace_back();
    topic.name = kConsumedTopic;
    topic.partitions.emplace_back().committed_offset = base::Offset(5);
    const auto once = [&] {
      const auto response = ask<wire::OffsetCommitResponse>(request, 9);
      return response.topics.at(0).partitions.at(0).error_code;
    };
    ErrorCode error = once();
    for (int i = 0; i < 100 && error == ErrorCode::kCoordinatorLoadInProgress; ++i) {
      world_.run_for(10ms);
      error = once();
    }
    return error;
  }
};

// Regression: each partition of __consumer_offsets had a fiftieth of the limit, and the log said
// nothing.
TEST_F(GroupsAtTheirLimit, ItIsOneForTheNodeAndTheLogSaysSo) {
  find();
  // Their names have one hash, and so one partition.
  for (const std::string group : {"AaAa", "BBBB", "AaBB"}) {
    EXPECT_EQ(commit_in(group), ErrorCode::kNone) << group;
  }
  EXPECT_EQ(log_.find("moldau.groups.max"), std::string::npos) << log_;
  for (const std::string group : {"a", "b", "c", "d"}) {
    EXPECT_EQ(commit_in(group), ErrorCode::kCoordinatorNotAvailable) << group;
  }
  EXPECT_NE(log_.find("moldau.groups.max is 3"), std::string::npos) << log_;
  EXPECT_EQ(commit_in("BBBB"), ErrorCode::kNone);

  wire::DeleteGroupsRequest remove;
  remove.groups_names = {base::GroupId("BBBB")};
  EXPECT_EQ(ask<wire::DeleteGroupsResponse>(remove).results.at(0).error_code, ErrorCode::kNone);
  EXPECT_EQ(commit_in("a"), ErrorCode::kNone);
  EXPECT_EQ(commit_in("b"), ErrorCode::kCoordinatorNotAvailable);
}

TEST_F(GroupsAtTheirLimit, FinishedOnesMakeWayFromAnyPartition) {
  find();
  ASSERT_EQ(commit_in("kept"), ErrorCode::kNone);
  world_.run_for(1s);
  for (int i = 0; i < 12; ++i) {
    wire::JoinGroupRequest join = join_request("");
    join.group_id = base::GroupId("console-" + std::to_string(i));
    const auto named = ask<wire::JoinGroupResponse>(join, kJoinVersion);
    ASSERT_EQ(named.error_code, ErrorCode::kMemberIdRequired) << i;
    join.member_id = named.member_id;
    ASSERT_EQ(ask<wire::JoinGroupResponse>(join, kJoinVersion).error_code, ErrorCode::kNone) << i;
    wire::LeaveGroupRequest request;
    request.group_id = join.group_id;
    request.members.emplace_back().member_id = join.member_id;
    ASSERT_EQ(ask<wire::LeaveGroupResponse>(request).error_code, ErrorCode::kNone);
  }
  const auto groups = ask<wire::ListGroupsResponse>(wire::ListGroupsRequest()).groups;
  EXPECT_TRUE(
      std::ranges::any_of(groups, [](const auto& one) { return one.group_id.view() == "kept"; }));
}

class GroupsOfThreeReplicas : public Groups {
 protected:
  GroupsOfThreeReplicas() { properties_.set("offsets.topic.replication.factor", "3"); }
};

TEST_F(GroupsOfThreeReplicas, WaitForThreeBrokersAndTheLogSaysSo) {
  EXPECT_EQ(find().error_code, ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(find().error_code, ErrorCode::kCoordinatorNotAvailable);
  EXPECT_NE(log_.find("offsets.topic.replication.factor"), std::string::npos) << log_;
  // Once: clients ask again at once.
  const std::string_view said = "consumer groups have to wait";
  EXPECT_EQ(log_.find(said), log_.rfind(said)) << log_;
}

// As if the topic had had another number of partitions when the offsets were committed.
rt::Task<bool> plant_offsets(Shard* shard, base::TopicIdPartition id, base::Timestamp newer) {
  coord::MovedOffsets moved{.group = kGroup, .offsets = {}};
  for (const std::int32_t partition : {0, 1}) {
    wire::OffsetCommitValue value;
    value.offset = base::Offset(40 + partition);
    value.commit_timestamp = base::Timestamp(newer.value() - 1'000);
    moved.offsets.emplace_back(
        base::TopicPartition{.topic = kConsumedTopic, .partition = base::PartitionIndex(partition)},
        value);
  }
  co_return co_await shard->groups().find(id)->move(std::move(moved), coord::MoveStep::kAdopt);
}

TEST_F(Groups, OffsetsInTheWrongPartitionMoveAtTheNextStart) {
  ASSERT_EQ(find().error_code, ErrorCode::kNone);
  world_.run_for(1s);
  const base::Timestamp before = loop().wall_now();
  ASSERT_EQ(commit(1, 99), ErrorCode::kNone);
  const base::TopicIdPartition wrong{.topic_id = broker_->image()->topic("__consumer_offsets")->id,
                                     .partition = coord::partition_of_group(kGroup, 3)};
  ASSERT_NE(wrong.partition, coord::partition_of_group(kGroup, 50));
  Shard& shard = broker_->shard(loop_of(wrong, broker_->shard_count()));
  ASSERT_TRUE(sim::run_task(world_, shard.loop(), plant_offsets(&shard, wrong, before)));
  EXPECT_EQ(committed(0), -1);

  properties_.set("offsets.topic.num.partitions", "3");
  restart();
  EXPECT_EQ(committed(0), 40);
  EXPECT_EQ(committed(1), 99) << "the newer commit stays";
  EXPECT_EQ(ask<wire::ListGroupsResponse>(wire::ListGroupsRequest()).groups.size(), 1U);
  EXPECT_EQ(run(broker_->health()), Health());
  EXPECT_NE(log_.find("the offsets of 1 of them were moved"), std::string::npos) << log_;
  log_.clear();
  lose_power();
  EXPECT_EQ(committed(0), 40);
  EXPECT_EQ(log_.find("were moved"), std::string::npos) << log_;
}

TEST_F(Groups, TheResponsesToRepeatedEntriesHaveALimit) {
  ASSERT_EQ(find().error_code, ErrorCode::kNone);
  ASSERT_EQ(committed(0), -1);
  ASSERT_EQ(commit(0, 5), ErrorCode::kNone);
  wire::OffsetFetchRequest request;
  request.groups.resize(2);
  for (auto& group : request.groups) {
    group.group_id = kGroup;
    group.topics.emplace().emplace_back().name = kConsumedTopic;
    group.topics->front().partition_indexes.assign(2, base::PartitionIndex(0));
  }
  const auto few = ask<wire::OffsetFetchResponse>(request, 8);
  EXPECT_EQ(few.groups.at(1).topics.at(0).partitions.at(1).committed_offset, base::Offset(5));
  request.groups[0].topics->front().partition_indexes.assign(5'000, base::PartitionIndex(0));
  EXPECT_EQ(ask<wire::OffsetFetchResponse>(request, 8).groups.at(0).error_code,
            ErrorCode::kInvalidRequest);
  wire::DescribeGroupsRequest describe;
  describe.groups.assign(1'000, kGroup);
  EXPECT_EQ(ask<wire::DescribeGroupsResponse>(describe).groups.size(), 1U);
}

}  // namespace
}  // namespace moldau::broker
