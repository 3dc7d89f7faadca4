// Offsets that a transaction stages, and what its marker makes of them.
#include "coord/internal/consumer_fixture.h"

namespace moldau::coord {
namespace {

class StagedOffsets : public ConsumersTest {
 protected:
  Token stage(std::int64_t producer, std::int64_t offset, const std::string& member_id = "",
              std::int32_t epoch = -1, std::int16_t version = 5) {
    wire::TxnOffsetCommitRequest request;
    request.group_id = GroupId("g");
    request.producer_id = base::ProducerId(producer);
    request.producer_epoch = base::ProducerEpoch(3);
    request.member_id = member_id;
    request.generation_id_or_member_epoch = epoch;
    auto& topic = request.topics.emplace_back();
    topic.name = TopicName("t");
    topic.topic_id = staged_topic_;
    topic.partitions.emplace_back().committed_offset = Offset(offset);
    const Caller from = caller(version);
    take(coordinator_->step(from, request, kGuard, moment()));
    return from.token;
  }
  ErrorCode staged(Token token) {
    return answer<wire::TxnOffsetCommitResponse>(token).topics.at(0).partitions.at(0).error_code;
  }
  Token end(std::int64_t producer, bool commit) {
    return send(TxnMarker{.producer_id = base::ProducerId(producer), .commit = commit}, 0);
  }
  Token fetch_stable() {
    OffsetFetchRequestGroup request;
    request.group_id = GroupId("g");
    auto& topic = request.topics.emplace().emplace_back();
    topic.name = TopicName("t");
    topic.partition_indexes = {PartitionIndex(0)};
    const Caller from = caller(9);
    take(coordinator_->step(from, request, true, moment()));
    return from.token;
  }
  wire::OffsetFetchResponse::OffsetFetchResponsePartitions fetched(Token token) {
    return answer<OffsetFetchResponseGroup>(token).topics.at(0).partitions.at(0);
  }

  static constexpr std::uint64_t kGuard = 99;
  base::TopicId staged_topic_ = topic_id(1);
};

TEST_F(StagedOffsets, CountOnlyWhenTheirTransactionCommits) {
  commit_offset("", -1, 1);
  EXPECT_EQ(staged(stage(7, 2)), ErrorCode::kNone);
  EXPECT_EQ(offset(), 1);
  EXPECT_EQ(fetched(fetch_stable()).error_code, ErrorCode::kUnstableOffsetCommit);
  end(8, true);
  expect_same_after_load();
  EXPECT_EQ(fetched(fetch_stable()).error_code, ErrorCode::kUnstableOffsetCommit);
  end(7, false);
  EXPECT_EQ(fetched(fetch_stable()).committed_offset, Offset(1));
  stage(7, 3);
  end(7, true);
  EXPECT_EQ(offset(), 3);
  expect_same_after_load();
}

TEST_F(StagedOffsets, AreABatchOfTheirProducerAndWaitForTheMarkersCommit) {
  commits_ = false;
  stage(7, 2);
  const TxnProducer producer = waiting_.at(0).producer.value_or(TxnProducer{});
  EXPECT_EQ(producer.id, base::ProducerId(7));
  EXPECT_EQ(producer.guard, kGuard);
  commit();
  const Token marker = end(7, true);
  const Token fetch = fetch_stable();
  EXPECT_FALSE(answered(marker));
  EXPECT_FALSE(answered(fetch));
  EXPECT_EQ(offset(), -1);
  commit();
  EXPECT_EQ(fetched(fetch).committed_offset, Offset(2));
}

TEST_F(StagedOffsets, AMarkerThatTheLogRefusesEndsNothingAndFencesNobodyElse) {
  stage(7, 2);
  commits_ = false;
  const Token marker = end(7, true);
  const Token other = stage(8, 5);
  refuse(ErrorCode::kInvalidProducerEpoch);
  EXPECT_EQ(answer<MarkerResponse>(marker).error_code, ErrorCode::kInvalidProducerEpoch);
  EXPECT_EQ(staged(other), ErrorCode::kCoordinatorNotAvailable);
  commits_ = true;
  EXPECT_EQ(fetched(fetch_stable()).error_code, ErrorCode::kUnstableOffsetCommit);
  end(7, true);
  EXPECT_EQ(fetched(fetch_stable()).committed_offset, Offset(2));
}

TEST_F(StagedOffsets, OfAMemberThatLostItsPlaceAreRefused) {
  const std::int32_t epoch = pulse("a").member_epoch;
  EXPECT_EQ(staged(stage(7, 1, "b", epoch)), ErrorCode::kUnknownMemberId);
  EXPECT_EQ(staged(stage(7, 1, "a", epoch - 1)), ErrorCode::kIllegalGeneration);
  EXPECT_EQ(staged(stage(7, 1, "a", epoch - 1, 6)), ErrorCode::kStaleMemberEpoch);
  EXPECT_EQ(staged(stage(-1, 1, "a", epoch)), ErrorCode::kInvalidProducerIdMapping);
  EXPECT_EQ(fetched(fetch_stable()).committed_offset, Offset(-1));
  EXPECT_EQ(staged(stage(7, 1, "a", epoch)), ErrorCode::kNone);
  EXPECT_EQ(staged(stage(7, 2, "", -1, 2)), ErrorCode::kNone);
}

TEST_F(StagedOffsets, OfAnOldGenerationAreRefused) {
  const auto ids = stable_group(1);
  EXPECT_EQ(staged(stage(7, 1, ids[0], generation_ - 1)), ErrorCode::kIllegalGeneration);
  EXPECT_EQ(staged(stage(7, 1, ids[0], generation_)), ErrorCode::kNone);
}

// Guards: crash
TEST_F(StagedOffsets, OfADeletedTopicNeitherHoldUpNorReplaceThoseOfTheNextOne) {
  stage(7, 50);
  remove_topic(1);
  add_topic("t", 2, 1);
  EXPECT_EQ(fetched(fetch_stable()).error_code, ErrorCode::kNone);
  end(7, true);
  EXPECT_EQ(offset(), -1);
  EXPECT_EQ(staged(stage(7, 60)), ErrorCode::kUnknownTopicOrPartition);
  staged_topic_ = topic_id(2);
  stage(8, 3);
  coordinator_->sweep(Sweep::kDeletedTopics);
  coordinator_->sweep(Sweep::kFinishedGroups);
  advance(seconds(600));
  end(8, true);
  EXPECT_EQ(offset(), 3);
}

}  // namespace
}  // namespace moldau::coord
