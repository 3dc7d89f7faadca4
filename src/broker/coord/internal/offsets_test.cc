#include "coord/internal/coordinator_fixture.h"
#include "coord/internal/record.h"
#include "coord/offset_fetch_forms.h"
#include "wire/copied_offsets.h"

namespace moldau::coord {
namespace {

class Offsets : public CoordinatorTest {
 protected:
  static wire::OffsetCommitRequest request(std::int64_t offset) {
    wire::OffsetCommitRequest request;
    request.group_id = GroupId("g");
    auto& topic = request.topics.emplace_back();
    topic.name = TopicName("t");
    topic.topic_id = topic_id(1);
    topic.partitions.emplace_back().committed_offset = Offset(offset);
    return request;
  }
  ErrorCode error(const wire::OffsetCommitRequest& request, std::int16_t version = 10) {
    return committed(send(request, version));
  }
  static OffsetFetchRequestGroup fetch_of(std::string topic, base::TopicId id = {}) {
    OffsetFetchRequestGroup request;
    request.group_id = GroupId("g");
    auto& of = request.topics->emplace_back();
    of.name = TopicName(std::move(topic));
    of.topic_id = id;
    of.partition_indexes = {PartitionIndex(0)};
    return request;
  }
  Token fetch(const OffsetFetchRequestGroup& request, bool require_stable) {
    const Caller from = caller(10);
    take(coordinator_->step(from, request, require_stable, moment()));
    return from.token;
  }
  const OffsetFetchResponseGroup& fetched(Token token) {
    return answer<OffsetFetchResponseGroup>(token);
  }
  // What record `index` of the log says.
  std::pair<int, wire::OffsetCommitValue> logged(std::size_t index) {
    const auto& record = log_.at(index).record;
    const auto decoded = decode(record);
    return {std::to_integer<int>(record.value->data()[1]),
            *std::get<OffsetRecord>(**decoded).value};
  }
};

TEST_F(Offsets, WithoutMembershipTheGroupComesToBeByThem) {
  EXPECT_EQ(offset(), -1);
  EXPECT_EQ(error(request(42)), ErrorCode::kNone);
  EXPECT_EQ(offset(), 42);
  EXPECT_EQ(state(), "Empty");
  fail_over();
  EXPECT_EQ(offset(), 42);
  EXPECT_EQ(state(), "Empty");
}

TEST_F(Offsets, AFullNodeTakesThoseOfItsGroupsOnly) {
  EXPECT_EQ(error(request(1)), ErrorCode::kNone);
  groups_full_ = true;
  auto another = request(2);
  another.group_id = GroupId("another");
  EXPECT_EQ(error(another), ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(groups_refused_, 1);
  EXPECT_EQ(error(request(3)), ErrorCode::kNone);
}

TEST_F(Offsets, AreListedUpToALimitAndWhenTheyAreCommitted) {
  for (const std::string group : {"a", "b"}) {
    auto commit = request(7);
    commit.group_id = GroupId(group);
    commit.topics[0].partitions.emplace_back().partition_index = PartitionIndex(1);
    EXPECT_EQ(error(commit), ErrorCode::kNone);
  }
  commits_ = false;
  send(request(1), 10);
  const auto all = coordinator_->list_offsets(100);
  ASSERT_EQ(all.size(), 4U);
  EXPECT_EQ(all[3].group, GroupId("b"));
  EXPECT_EQ(all[3].partition.to_string(), "t-1");
  EXPECT_EQ(all[3].topic_id, topic_id(1));
  EXPECT_EQ(all[2].offset, Offset(7));
  EXPECT_EQ(coordinator_->list_offsets(3).size(), 3U);
  commit();
  EXPECT_EQ(coordinator_->list_offsets(100).size(), 5U);
}

TEST_F(Offsets, AnUnknownGroupHasNoGenerations) {
  auto of_member = request(1);
  of_member.member_id = "m";
  of_member.generation_id_or_member_epoch = 3;
  EXPECT_EQ(error(of_member, 8), ErrorCode::kIllegalGeneration);
  EXPECT_EQ(error(of_member, 9), ErrorCode::kUnknownMemberId);
}

TEST_F(Offsets, OnlyMembersOfTheGenerationCommit) {
  const auto ids = stable_group(1);
  EXPECT_EQ(error(request(1)), ErrorCode::kUnknownMemberId);
  EXPECT_EQ(committed(commit_offset(ids[0], -1, 1)), ErrorCode::kIllegalGeneration);
  EXPECT_EQ(committed(commit_offset(ids[0], 2, 1)), ErrorCode::kIllegalGeneration);
  EXPECT_EQ(committed(commit_offset("m", 1, 1)), ErrorCode::kUnknownMemberId);
  EXPECT_EQ(committed(commit_offset(ids[0], 1, 1)), ErrorCode::kNone);
  auto fenced = request(1);
  fenced.member_id = ids[0];
  fenced.generation_id_or_member_epoch = 1;
  fenced.group_instance_id = "i";
  EXPECT_EQ(error(fenced), ErrorCode::kUnknownMemberId);
  // While the others join again it may still commit; not before it knows its new assignment.
  join_new();
  EXPECT_EQ(committed(commit_offset(ids[0], 1, 2)), ErrorCode::kNone);
  join({.member_id = ids[0]});
  EXPECT_EQ(committed(commit_offset(ids[0], 2, 3)), ErrorCode::kRebalanceInProgress);
  EXPECT_EQ(offset(), 2);
}

TEST_F(Offsets, ACommitIsAsGoodAsAHeartbeat) {
  const auto ids = stable_group(1);
  for (int i = 0; i < 5; ++i) {
    EXPECT_EQ(committed(commit_offset(ids[0], 1, i)), ErrorCode::kNone);
    advance(seconds(9));
  }
}

TEST_F(Offsets, MetadataHasALimit) {
  settings_.offset_metadata_max = 3;
  start();
  auto both = request(1);
  both.topics[0].partitions[0].committed_metadata = "four";
  both.topics[0].partitions.emplace_back().partition_index = PartitionIndex(1);
  both.topics[0].partitions[1].committed_metadata = "\xE2\x82\xAC\xE2\x82\xAC";  // two characters
  const auto& response = answer<wire::OffsetCommitResponse>(send(both));
  EXPECT_EQ(response.topics[0].partitions[0].error_code, ErrorCode::kOffsetMetadataTooLarge);
  EXPECT_EQ(response.topics[0].partitions[1].error_code, ErrorCode::kNone);
  EXPECT_EQ(log_.size(), 1u);
}

TEST_F(Offsets, RecordsHaveTheVersionsOfKafka) {
  auto commit = request(7);
  commit.topics[0].partitions[0].committed_leader_epoch = base::LeaderEpoch(5);
  commit.topics[0].partitions[0].committed_metadata.reset();
  send(commit);
  auto [version, value] = logged(0);
  EXPECT_EQ(version, 4);
  EXPECT_EQ(value.offset, Offset(7));
  EXPECT_EQ(value.leader_epoch, base::LeaderEpoch(5));
  EXPECT_EQ(value.topic_id, topic_id(1));
  EXPECT_EQ(value.metadata, "");
  EXPECT_EQ(value.commit_timestamp, moment().wall);
  EXPECT_EQ(value.expire_timestamp, base::Timestamp(-1));
  commit.retention_time_ms = base::Milliseconds64(500);
  send(commit, 4);
  std::tie(version, value) = logged(1);
  EXPECT_EQ(version, 1);
  EXPECT_EQ(value.expire_timestamp, moment().wall + 500);
  // That version has no room for the tag of an unconfirmed clock.
  clock_is_behind_ = true;
  send(commit, 4);
  EXPECT_EQ(logged(2).first, 1);
}

TEST_F(Offsets, AFetchSeesWhatIsCommitted) {
  send(request(1));
  commits_ = false;
  const Token second = send(request(2));
  EXPECT_FALSE(answered(second));
  EXPECT_EQ(fetched(fetch(fetch_of("t"), false)).topics[0].partitions[0].committed_offset,
            Offset(1));
  // One that wants stable offsets waits for what is under way.
  const Token stable = fetch(fetch_of("t"), true);
  EXPECT_FALSE(answered(stable));
  commit();
  EXPECT_EQ(fetched(stable).topics[0].partitions[0].committed_offset, Offset(2));
  EXPECT_EQ(committed(second), ErrorCode::kNone);
}

TEST_F(Offsets, AFetchOfAllListsThemByTopic) {
  for (const char* topic : {"b", "a"}) {
    auto commit = request(5);
    commit.topics[0].name = TopicName(topic);
    commit.topics[0].topic_id = id_of_topic(topic);
    commit.topics[0].partitions.emplace_back().partition_index = PartitionIndex(3);
    send(commit);
  }
  OffsetFetchRequestGroup all;
  all.group_id = GroupId("g");
  all.topics.reset();
  const auto& response = fetched(fetch(all, false));
  ASSERT_EQ(response.topics.size(), 2u);
  EXPECT_EQ(response.topics[0].name, TopicName("a"));
  EXPECT_EQ(response.topics[0].partitions[1].partition_index, PartitionIndex(3));
  all.group_id = GroupId("other");
  EXPECT_TRUE(fetched(fetch(all, false)).topics.empty());
}

TEST_F(Offsets, ATopicThatWasCreatedAnewHasNone) {
  send(request(5));
  const auto offset_for = [&](base::TopicId id) {
    return fetched(fetch(fetch_of("t", id), false)).topics[0].partitions[0].committed_offset;
  };
  EXPECT_EQ(offset_for(topic_id(1)), Offset(5));
  EXPECT_EQ(offset_for({}), Offset(5));
  EXPECT_EQ(offset_for(topic_id(2)), Offset(-1));
}

TEST_F(Offsets, FormsOfOldVersionsAreThatOfOneGroup) {
  wire::OffsetFetchRequest request;
  request.group_id = GroupId("g");
  request.topics->push_back(
      {.name = TopicName("t"), .partition_indexes = {PartitionIndex(0)}, .unknown_tags = {}});
  send(Offsets::request(5));
  const auto groups = groups_of(request, 5);
  ASSERT_EQ(groups.size(), 1u);
  const auto response = response_of({fetched(fetch(groups[0], false))}, 5);
  EXPECT_TRUE(response.groups.empty());
  EXPECT_EQ(response.topics.at(0).partitions.at(0).committed_offset, Offset(5));
  request.topics.reset();
  EXPECT_EQ(groups_of(request, 2).at(0).topics, std::nullopt);
  EXPECT_TRUE(groups_of(request, 8).empty());
  EXPECT_EQ(response_of({{}, {}}, 8).groups.size(), 2u);
}

class OffsetDelete : public Offsets {
 protected:
  const wire::OffsetDeleteResponse& remove(const std::string& topic,
                                           const std::string& group = "g") {
    wire::OffsetDeleteRequest request;
    request.group_id = GroupId(group);
    request.topics.emplace_back().name = TopicName(topic);
    request.topics[0].partitions = {{.partition_index = PartitionIndex(0)},
                                    {.partition_index = PartitionIndex(9)}};
    return answer<wire::OffsetDeleteResponse>(send(request));
  }
};

TEST_F(OffsetDelete, WritesTombstonesForWhatIsThere) {
  EXPECT_EQ(remove("t").error_code, ErrorCode::kGroupIdNotFound);
  EXPECT_EQ(remove("t", "").error_code, ErrorCode::kInvalidGroupId);
  send(request(5));
  EXPECT_EQ(remove("t").topics.at(0).partitions.at(1).error_code, ErrorCode::kNone);
  EXPECT_EQ(log_.size(), 2u);
  EXPECT_EQ(offset(), -1);
  EXPECT_EQ(state(), "Empty");
}

class CopiedOffsets : public Offsets {
 protected:
  ErrorCode copy(const char* topic, std::int64_t offset) {
    wire::OffsetCommitRequest request;
    request.group_id = GroupId("g");
    request.topics.emplace_back().name = base::TopicName(topic);
    request.topics.back().topic_id = id_of_topic(topic);
    request.topics.back().partitions.emplace_back().committed_offset = Offset(offset);
    request.unknown_tags = wire::copied_offset_tags(true);
    return committed(send(request, 9));
  }
  std::optional<wire::OffsetOrigin> origin(bool asks = true) {
    OffsetFetchRequestGroup request;
    request.group_id = GroupId("g");
    request.topics.reset();
    if (asks) request.unknown_tags.push_back({.tag = wire::kOffsetOriginTag, .bytes = {}});
    const auto response = coordinator_->committed_offsets(request);
    return wire::offset_origin_in(response.topics.at(0).partitions.at(0).unknown_tags);
  }
};

TEST_F(CopiedOffsets, AreTakenForTheTopicsThatNoMemberReads) {
  JoinOptions options{.protocols = {{"range", std::string(subscription({"t"}).text())}}};
  const auto ids = stable_group(1, options);
  commit_offset(ids[0], 1, 5, "t");
  EXPECT_EQ(copy("t", 9), ErrorCode::kGroupSubscribedToTopic);
  EXPECT_EQ(copy("other", 9), ErrorCode::kNone);
  EXPECT_EQ(offset("t"), 5);
  EXPECT_EQ(offset("other"), 9);
}

TEST_F(CopiedOffsets, AreRefusedWhileMembersOfAnotherProtocolRun) {
  join_new({.protocol_type = "connect"});
  EXPECT_EQ(copy("t", 9), ErrorCode::kGroupSubscribedToTopic);
  advance(seconds(3));
}

TEST_F(CopiedOffsets, KeepTheirMarkUntilAConsumerCommits) {
  EXPECT_EQ(copy("t", 9), ErrorCode::kNone);
  fail_over();
  EXPECT_TRUE(origin().value_or(wire::OffsetOrigin()).copied);
  EXPECT_FALSE(origin(false).has_value());
  commit_offset("", -1, 9, "t");
  EXPECT_FALSE(origin().value_or(wire::OffsetOrigin{.copied = true}).copied);
}

TEST_F(OffsetDelete, KeepsThoseOfSubscribedTopics) {
  JoinOptions options{.protocols = {{"range", std::string(subscription({"t"}).text())}}};
  const auto ids = stable_group(1, options);
  commit_offset(ids[0], 1, 5, "t");
  commit_offset(ids[0], 1, 5, "old");
  EXPECT_EQ(remove("t").topics.at(0).partitions.at(0).error_code,
            ErrorCode::kGroupSubscribedToTopic);
  EXPECT_EQ(remove("old").topics.at(0).partitions.at(0).error_code, ErrorCode::kNone);
  EXPECT_EQ(offset("t"), 5);
  EXPECT_EQ(offset("old"), -1);
}

TEST_F(OffsetDelete, OtherProtocolsMustBeEmpty) {
  join_new({.protocol_type = "connect"});
  EXPECT_EQ(remove("t").error_code, ErrorCode::kNonEmptyGroup);
  advance(seconds(3));
}

}  // namespace
}  // namespace moldau::coord
