// How far groups are behind: groups that read, stand still, were passed by retention, or whose
// topic is gone.
#include "node/group_lag.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "apis/coordinator_topic.h"
#include "coord/group_partition.h"
#include "node/api_tests/node_test.h"
#include "wire/delete_topics_request.h"
#include "wire/delete_topics_response.h"

namespace moldau::broker {
namespace {

using namespace std::chrono_literals;
using testing::TestNode;

class GroupLagTest : public ::testing::Test {
 protected:
  void SetUp() override {
    node_.create("t", 2);
    node_.run(node_.broker->offsets_topic().create());
  }

  // One record of this moment.
  void produce(std::int32_t partition) {
    const auto done = node_.produce(
        "t", partition, testing::batch_of({.timestamp = node_.node->loop(0).wall_now()}));
    ASSERT_EQ(done.error_code, wire::ErrorCode::kNone);
  }
  void commit(const std::string& group, std::int32_t partition, std::int64_t offset) {
    commit(group, "t", {partition}, offset);
  }
  void commit(const std::string& group, const std::string& name,
              const std::vector<std::int32_t>& partitions, std::int64_t offset) {
    wire::OffsetCommitRequest request;
    request.group_id = base::GroupId(group);
    auto& topic = request.topics.emplace_back();
    topic.name = base::TopicName(name);
    for (const std::int32_t partition : partitions) {
      auto& one = topic.partitions.emplace_back();
      one.partition_index = base::PartitionIndex(partition);
      one.committed_offset = base::Offset(offset);
    }
    const auto taken = [&] {
      const auto response = node_.run(handle_offset_commit(
          node_.broker->shard(0), node_.context(wire::ApiKey::kOffsetCommit, 9), request));
      return response.topics.at(0).partitions.at(0).error_code == wire::ErrorCode::kNone;
    };
    // The coordinator may still be loading.
    for (int i = 0; i < 100 && !taken(); ++i) node_.world.run_for(10ms);
  }
  struct Seen {
    std::int64_t records = 0;
    std::int64_t seconds = 0;  // -1: unknown
    friend bool operator==(const Seen&, const Seen&) = default;
  };
  // Nothing when the group is not told for the partition.
  std::optional<Seen> lag(const std::string& group, std::int32_t partition) {
    const GroupLags all = node_.run(reader_.read());
    EXPECT_EQ(all.left_out, 0U);
    for (const GroupLag& one : all.lags) {
      if (one.group.value() != group || one.partition.partition.value() != partition) continue;
      const auto age = one.age ? std::chrono::duration_cast<std::chrono::seconds>(*one.age) : -1s;
      return Seen{.records = one.records, .seconds = age.count()};
    }
    return std::nullopt;
  }
  void delete_records(std::int32_t partition, std::int64_t offset) {
    storage::Log& log = *node_.partition("t", partition)->log();
    rt::Loop& loop = node_.node->loop(node_.loop_of_partition("t", partition));
    const auto start =
        sim::run_task(node_.world, loop, log.delete_records_to(base::Offset(offset)));
    ASSERT_TRUE(start.has_value());
  }

  TestNode node_;
  GroupLagReader reader_{*node_.broker};
};

TEST_F(GroupLagTest, GrowsWhileAGroupStandsStill) {
  commit("g", 0, 0);
  EXPECT_EQ(lag("g", 0), (Seen{.records = 0, .seconds = 0}));
  produce(0);
  node_.world.run_for(10s);
  produce(0);
  EXPECT_EQ(lag("g", 0), (Seen{.records = 2, .seconds = 10}));
  node_.world.run_for(60s);
  EXPECT_EQ(lag("g", 0), (Seen{.records = 2, .seconds = 70}));
  commit("g", 0, 1);
  EXPECT_EQ(lag("g", 0), (Seen{.records = 1, .seconds = 60}));
  commit("g", 0, 2);
  EXPECT_EQ(lag("g", 0), (Seen{.records = 0, .seconds = 0}));
  EXPECT_EQ(lag("g", 1), std::nullopt);
}

TEST_F(GroupLagTest, EachGroupAndPartitionHasItsOwn) {
  for (const std::int32_t partition : {0, 1}) produce(partition);
  node_.world.run_for(5s);
  for (const std::int32_t partition : {0, 1}) produce(partition);
  commit("a", 0, 0);
  commit("a", 1, 1);
  commit("b", 0, 2);
  EXPECT_EQ(lag("a", 0), (Seen{.records = 2, .seconds = 5}));
  EXPECT_EQ(lag("a", 1), (Seen{.records = 1, .seconds = 0}));
  EXPECT_EQ(lag("b", 0), (Seen{.records = 0, .seconds = 0}));
}

// Records and age are of what can still be read.
TEST_F(GroupLagTest, RetentionMayPassAGroupBy) {
  for (int i = 0; i < 3; ++i) {
    produce(0);
    node_.world.run_for(10s);
  }
  commit("g", 0, 0);
  EXPECT_EQ(lag("g", 0), (Seen{.records = 3, .seconds = 30}));
  delete_records(0, 2);
  EXPECT_EQ(lag("g", 0), (Seen{.records = 1, .seconds = 10}));
  delete_records(0, 3);
  EXPECT_EQ(lag("g", 0), (Seen{.records = 0, .seconds = 0}));
}

// Regression: a loop told only its part of kGroupLagsMax, though all offsets of a group are on one.
TEST_F(GroupLagTest, OneLoopMayHaveMoreThanItsPart) {
  std::vector<std::int32_t> partitions(100);
  std::ranges::generate(partitions, [next = 0]() mutable { return next++; });
  node_.create("wide", static_cast<std::int32_t>(partitions.size()));
  const std::string offsets_topic = "__consumer_offsets";
  const auto homes =
      static_cast<std::int32_t>(node_.broker->image()->topic(offsets_topic)->partitions.size());
  std::size_t committed = 0;
  for (int i = 0; committed <= kGroupLagsMax / 2; ++i) {
    const std::string group = "g" + std::to_string(i);
    const auto home = coord::partition_of_group(base::GroupId(group), homes);
    if (node_.loop_of_partition(offsets_topic, home.value()) != 0) continue;
    commit(group, "wide", partitions, 0);
    committed += partitions.size();
  }
  const GroupLags all = node_.run(reader_.read());
  EXPECT_EQ(all.lags.size(), committed);
  EXPECT_EQ(all.left_out, 0U);
}

TEST_F(GroupLagTest, TheCapKeepsTheWorstLagOfEachGroupAndTopic) {
  node_.create("wide", 4);
  produce(1);
  node_.world.run_for(60s);
  produce(0);
  node_.world.run_for(10s);
  for (const char* group : {"a", "b", "c", "z"}) commit(group, "wide", {0, 1, 2, 3}, 0);
  commit("z", "t", {0, 1}, 0);
  GroupLagReader capped(*node_.broker, 5);
  for (int scrape = 0; scrape < 2; ++scrape) {
    const GroupLags all = node_.run(capped.read());
    std::multiset<std::string> seen;
    for (const GroupLag& one : all.lags) {
      seen.insert(one.group.value() + " " +
                  (one.records > 0 ? one.partition.to_string() : one.partition.topic.value()));
    }
    EXPECT_EQ(seen, (std::multiset<std::string>{"a wide", "b wide", "c wide", "z t-1", "z wide"}));
    EXPECT_EQ(all.left_out, 13U);
  }
}

// After a log was cut, or by an administrator's mistake.
TEST_F(GroupLagTest, AnOffsetBehindTheEndIsNoLag) {
  produce(0);
  commit("g", 0, 5);
  EXPECT_EQ(lag("g", 0), (Seen{.records = 0, .seconds = 0}));
}

TEST_F(GroupLagTest, ADeletedTopicHasNoneNorHasItsSuccessor) {
  produce(0);
  commit("g", 0, 0);
  ASSERT_TRUE(lag("g", 0).has_value());
  wire::DeleteTopicsRequest request;
  request.timeout_ms = 10s;
  request.topics.emplace_back().name = base::TopicName("t");
  ASSERT_TRUE(node_
                  .run(node_.broker->controller_channel().call<wire::DeleteTopicsResponse>(
                      std::move(request)))
                  .has_value());
  ASSERT_TRUE(node_.world.run_until([&] { return !node_.id("t", 0); }, 1min));
  EXPECT_EQ(lag("g", 0), std::nullopt);
  node_.create("t", 1);
  EXPECT_EQ(lag("g", 0), std::nullopt);
}

}  // namespace
}  // namespace moldau::broker
