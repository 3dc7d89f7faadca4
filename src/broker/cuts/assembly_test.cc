#include "cuts/assembly.h"

#include <gtest/gtest.h>

namespace moldau::cuts {
namespace {

using base::Offset;
using base::PartitionIndex;

constexpr base::TopicId kInput{base::Uuid{.msb = 1, .lsb = 1}};
constexpr base::TopicId kOutput{base::Uuid{.msb = 1, .lsb = 2}};

TEST(Assembly, ADeposedLeaderSpeaksForNoPartition) {
  metadata::Topic topic;
  topic.id = kInput;
  metadata::Partition partition;
  partition.leader_epoch = base::LeaderEpoch(2);
  topic.partitions.set(PartitionIndex(0), partition);
  const Report::Partition deposed{.topic_id = kInput, .leader_epoch = base::LeaderEpoch(1)};
  const Report::Partition present{.topic_id = kInput, .leader_epoch = base::LeaderEpoch(2)};
  EXPECT_TRUE(check_leaders({&topic}, {.partitions = {present}}));
  EXPECT_FALSE(check_leaders({&topic}, {}));
  EXPECT_FALSE(check_leaders({&topic}, {.partitions = {deposed}}));
  EXPECT_FALSE(check_leaders({&topic}, {.partitions = {deposed, present}}));
}

TEST(Assembly, ATopicWithoutALeaderHasNoEndsUntilItGetsOne) {
  metadata::Topic topic;
  topic.id = kInput;
  metadata::Partition partition;
  partition.leader = base::kNoBroker;
  topic.partitions.set(PartitionIndex(0), partition);
  Report read;
  add_leaderless(read, {&topic});
  EXPECT_TRUE(check_leaders({&topic}, read));
  const wire::Cut::Topic cut = assemble({kInput}, read, {}, {}).topics.at(0);
  EXPECT_TRUE(cut.stays && cut.ends.empty() && !cut.has_commits);
  EXPECT_EQ(cut.led_ends, std::vector{base::kNoOffset});
  const std::int64_t stamp = stamp_of({&topic}, {});
  partition.leader = base::BrokerId(1);
  partition.leader_epoch = partition.leader_epoch + 1;
  topic.partitions.set(PartitionIndex(0), partition);
  EXPECT_FALSE(check_leaders({&topic}, read));
  EXPECT_NE(stamp_of({&topic}, {}), stamp);
}

TEST(Assembly, AMirrorWithoutCommitsEndsAtItsHighWatermark) {
  const Report read{.partitions = {{.topic_id = kInput, .end = Offset(9)}}};
  const wire::Cut mirrored{.topics = {{.topic_id = kInput, .ends = {Offset(5)}}}};
  EXPECT_EQ(assemble({kInput}, read, {}, mirrored).topics.at(0).ends, std::vector{Offset(9)});
}

TEST(Assembly, AJobThatReadsAMirrorKeepsItsOffsets) {
  const auto group = [](const char* name, std::int64_t producer) {
    return Report::Group{
        .group_id = base::GroupId(name),
        .offsets = {
            {.topic_id = kInput, .offset = Offset(4), .producer_id = base::ProducerId(producer)}}};
  };
  const Report read{.partitions = {{.topic_id = kInput, .end = Offset(9), .commit_end = Offset(8)},
                                   {.topic_id = kOutput, .end = Offset(3)}},
                    .groups = {group("copied", -2), group("job", 7)}};
  const wire::Cut mirrored{.topics = {{.topic_id = kInput, .ends = {Offset(5)}}},
                           .groups = {{.group_id = base::GroupId("copied"),
                                       .offsets = {{.topic_id = kInput, .offset = Offset(2)}}}}};
  const wire::Cut cut =
      assemble({kInput, kOutput}, read, {{.producer_id = base::ProducerId(7), .topics = {kOutput}}},
               mirrored);
  EXPECT_EQ(cut.topics.at(0).ends, std::vector{Offset(5)});
  EXPECT_EQ(cut.topics.at(1).ends, std::vector{Offset(3)});
  EXPECT_GE(cut.topics.at(0).tie, 0);
  EXPECT_EQ(cut.topics.at(0).tie, cut.topics.at(1).tie);
  EXPECT_EQ(cut.groups.at(0).offsets.at(0).offset, Offset(2));
  EXPECT_EQ(cut.groups.at(1).offsets.at(0).offset, Offset(4));
}

}  // namespace
}  // namespace moldau::cuts
