#include "replication/follower_tally.h"

#include <utility>

#include <gtest/gtest.h>

#include "metadata/delta.h"

namespace moldau::broker {
namespace {

using base::BrokerId;

// Broker 2 looks at partitions on brokers 1, 2 and 3, which broker 1 leads at first.
class FollowerTallyTest : public testing::Test {
 protected:
  static constexpr int kPartitions = 1000;

  static base::TopicId id_of(std::uint64_t topic) {
    return base::TopicId(base::Uuid{.msb = 9, .lsb = topic});
  }
  void apply(wire::MetadataRecord record) {
    ASSERT_TRUE(delta_.apply({.record = std::move(record), .version = 0}));
  }
  void create(std::uint64_t topic) {
    wire::TopicRecord named;
    named.name = base::TopicName("t" + std::to_string(topic));
    named.topic_id = id_of(topic);
    apply(named);
    wire::PartitionRecord partition;
    partition.topic_id = id_of(topic);
    partition.replicas = partition.isr = {BrokerId(1), BrokerId(2), BrokerId(3)};
    partition.directories.assign(3, disk_);
    partition.leader = BrokerId(1);
    for (int i = 0; i < kPartitions; ++i) {
      partition.partition_id = base::PartitionIndex(i);
      apply(partition);
    }
  }
  void change(std::uint64_t topic, int index, int leader, int other) {
    wire::PartitionChangeRecord record;
    record.topic_id = id_of(topic);
    record.partition_id = base::PartitionIndex(index);
    record.leader = BrokerId(leader);
    record.isr = {BrokerId(leader), BrokerId(other)};
    apply(record);
  }
  std::size_t follow() {
    const std::size_t counted = tally_.follow(delta_.image(), self_);
    tally_.fill(round_);
    return counted;
  }

  const base::DirectoryId disk_{base::Uuid{.msb = 7, .lsb = 7}};
  metadata::BrokerRegistration self_{.id = BrokerId(2), .log_dirs = {disk_}};
  metadata::Delta delta_{metadata::Image()};
  FollowerTally tally_;
  replica::ReachabilityRound round_{.brokers = {BrokerId(1), BrokerId(3)}};
};

TEST_F(FollowerTallyTest, CountsOnlyWhatHasChanged) {
  for (const std::uint64_t topic : {1U, 2U, 3U}) create(topic);
  EXPECT_EQ(follow(), 3U * kPartitions);
  EXPECT_EQ(follow(), 0U);
  EXPECT_TRUE(round_.followers.empty());

  change(2, 17, 2, 3);
  change(3, 900, 1, 3);
  EXPECT_LE(follow(), 30U);  // with those above them in their trees
  EXPECT_EQ(round_.followers, round_.brokers);
  EXPECT_EQ(round_.isrs_without_self, 1U);
  EXPECT_EQ(round_.dropped_by.at(BrokerId(1)), 1U);

  wire::RemoveTopicRecord removal;
  removal.topic_id = id_of(2);
  apply(removal);
  change(3, 900, 1, 2);
  follow();
  EXPECT_TRUE(round_.followers.empty());
  EXPECT_EQ(round_.isrs_without_self, 0U);
  EXPECT_TRUE(round_.dropped_by.empty());
}

TEST_F(FollowerTallyTest, CountsAnewWhenADirectoryGoes) {
  create(1);
  change(1, 0, 1, 3);
  follow();
  self_.log_dirs = {base::DirectoryId(base::Uuid{.msb = 8, .lsb = 8})};
  round_.brokers.erase(BrokerId(1));
  follow();
  EXPECT_EQ(round_.followers, replica::BrokerSet{BrokerId(3)});
  EXPECT_EQ(round_.isrs_without_self, 0U);
}

}  // namespace
}  // namespace moldau::broker
