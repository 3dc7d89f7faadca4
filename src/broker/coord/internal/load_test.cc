#include "coord/internal/coordinator_fixture.h"
#include "coord/internal/record.h"
#include "wire/legacy_offset_commit_key.h"
#include "wire/legacy_offset_commit_value.h"
#include "wire/streams_group_metadata_key.h"

namespace moldau::coord {
namespace {

class Load : public CoordinatorTest {
 protected:
  LoadedRecord offset_record(std::int64_t offset, std::int64_t producer_id = -1) {
    wire::OffsetCommitValue value;
    value.offset = Offset(offset);
    const Record record = OffsetRecord{
        .key = {.group = GroupId("g"), .topic = TopicName("t"), .partition = PartitionIndex(0)},
        .value = value};
    return {.record = encode({&record, 1}).at(0), .producer_id = base::ProducerId(producer_id)};
  }
  std::unique_ptr<GroupCoordinator> fresh() {
    auto made = std::make_unique<GroupCoordinator>(settings_, base::Rng(1));
    made->set_image(image_);
    return made;
  }
  void replay(const LoadedRecord& record) {
    const auto replayed = coordinator_->replay(record);
    EXPECT_TRUE(replayed.has_value()) << replayed.error();
  }
};

TEST_F(Load, AStableGroupGoesOnUnderTheNextCoordinator) {
  const auto ids = stable_group(2);
  commit_offset(ids[0], 1, 5);
  fail_over();
  EXPECT_EQ(state(), "Stable");
  EXPECT_EQ(offset(), 5);
  EXPECT_EQ(beat(ids[1], 1), ErrorCode::kNone);
  EXPECT_EQ(synced(sync(ids[1], 1)).assignment, bytes("to " + ids[1]));
  EXPECT_EQ(committed(commit_offset(ids[0], 1, 6)), ErrorCode::kNone);
  // Sessions begin anew.
  advance(seconds(9));
  EXPECT_EQ(beat(ids[1], 1), ErrorCode::kNone);
  advance(seconds(9));
  EXPECT_EQ(beat(ids[1], 1), ErrorCode::kRebalanceInProgress);
}

TEST_F(Load, ARebalanceUnderWayBeginsAnewFromTheLastAssignment) {
  const auto ids = stable_group(2);
  const Token waits = join({.member_id = ids[0]});
  fail_over();
  EXPECT_EQ(joined(waits).error_code, ErrorCode::kNotCoordinator);
  EXPECT_EQ(state(), "Stable");
  const Token leader = join({.member_id = ids[0]});
  EXPECT_EQ(beat(ids[1], 1), ErrorCode::kRebalanceInProgress);
  join({.member_id = ids[1]});
  EXPECT_EQ(joined(leader).generation_id, 2);
}

TEST_F(Load, OffsetsOfTransactionsCountFromTheirMarker) {
  coordinator_ = fresh();
  replay(offset_record(1));
  replay(offset_record(2, 77));
  coordinator_->activate(moment());
  EXPECT_EQ(offset(), 1);
  OffsetFetchRequestGroup request;
  request.group_id = GroupId("g");
  request.topics.reset();
  const Caller from = caller(9);
  take(coordinator_->step(from, request, true, moment()));
  EXPECT_EQ(answer<OffsetFetchResponseGroup>(from.token).topics.at(0).partitions.at(0).error_code,
            ErrorCode::kUnstableOffsetCommit);

  coordinator_ = fresh();
  replay(offset_record(1));
  replay(offset_record(2, 77));
  replay(offset_record(9, 78));
  coordinator_->replay_marker(base::ProducerId(77), true);
  coordinator_->replay_marker(base::ProducerId(78), false);
  coordinator_->activate(moment());
  EXPECT_EQ(offset(), 2);
}

TEST_F(Load, ALaterCommitWinsOverATransactionsEarlierOne) {
  coordinator_ = fresh();
  replay(offset_record(2, 77));
  replay(offset_record(3));
  coordinator_->replay_marker(base::ProducerId(77), true);
  coordinator_->activate(moment());
  EXPECT_EQ(offset(), 3);
}

TEST_F(Load, ATombstoneAlsoRemovesWhatATransactionWrote) {
  coordinator_ = fresh();
  replay(offset_record(2, 77));
  auto tombstone = offset_record(0);
  tombstone.record.value.reset();
  replay(tombstone);
  coordinator_->replay_marker(base::ProducerId(77), true);
  coordinator_->activate(moment());
  EXPECT_EQ(offset(), -1);
}

TEST_F(Load, AnOpenTransactionKeepsOffsetsFromExpiring) {
  coordinator_ = fresh();
  replay(offset_record(1));
  replay(offset_record(2, 77));
  coordinator_->activate(moment());
  advance(std::chrono::hours(24 * 30));
  EXPECT_EQ(offset(), 1);
}

TEST_F(Load, RecordsFromTheFutureArePassedOver) {
  coordinator_ = fresh();
  wire::StreamsGroupMetadataKey key;
  key.group_id = GroupId("new");
  replay({.record = {.key = framed(99, key, 0), .value = bytes("from the future")}});
  coordinator_->activate(moment());
  EXPECT_EQ(coordinator_->group_count(), 0u);
}

TEST_F(Load, ReadsOffsetsAsOldBrokersWroteThem) {
  wire::LegacyOffsetCommitKey key;
  key.group = GroupId("g");
  key.topic = TopicName("t");
  wire::LegacyOffsetCommitValue value;
  value.offset = Offset(12);
  coordinator_ = fresh();
  replay({.record = {.key = framed(0, key, 0), .value = framed(0, value, 0)}});
  EXPECT_EQ(offset(), 12);
}

TEST_F(Load, ARecordThatCannotBeReadIsAnErrorThatNamesIt) {
  coordinator_ = fresh();
  auto record = offset_record(1);
  record.record.value = bytes(std::string("\0\x09", 2));
  const auto version = coordinator_->replay(record);
  ASSERT_FALSE(version.has_value());
  EXPECT_EQ(version.error(), "OffsetCommitValue: version 9 is not known");
  record.record.value = bytes(std::string("\0\x04\0", 3));
  ASSERT_FALSE(coordinator_->replay(record).has_value());
  record.record.key = bytes("\1");
  ASSERT_FALSE(coordinator_->replay(record).has_value());
}

}  // namespace
}  // namespace moldau::coord
