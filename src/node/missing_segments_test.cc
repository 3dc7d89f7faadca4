// Three whole nodes: somebody removes the oldest segment of a replica while its node is down.
#include "node/cluster_test.h"
#include "wire/delete_records_request.h"
#include "wire/delete_records_response.h"

namespace moldau::broker::testing {
namespace missing_segments {

using Ids = TestCluster::Ids;

class MissingSegments : public ::testing::Test {
 protected:
  static constexpr const char* kOldest = "/data/t-0/00000000000000000000.log";

  void begin(const std::string& min_isr) {
    cluster_.create("t", {1, 2},
                    {{"internal.segment.bytes", "200"}, {"min.insync.replicas", min_isr}});
    for (int i = 0; i < 10; ++i) ASSERT_EQ(cluster_.produce(1, "t"), wire::ErrorCode::kNone);
    whole_ = cluster_.bytes(1, "t");
  }
  void await_isr(int leader, const Ids& isr) {
    ASSERT_TRUE(cluster_.eventually([&] { return cluster_.isr(leader, "t") == isr; }));
    cluster_.world.run_for(2s);
  }
  std::int64_t start_of(int id) {
    return cluster_.partition(id, "t")->log()->log_start_offset().value();
  }

  TestCluster cluster_;
  std::string whole_;
};

// Guards: damaged-replica
TEST_F(MissingSegments, AreCopiedAgainAfterACrash) {
  begin("2");
  // The journal would bring the segment back.
  cluster_.stop(1);
  cluster_.restart(1);
  await_isr(2, {1, 2});
  cluster_.crash(1);
  cluster_.restart(1, kOldest);
  await_isr(2, {2});
  await_isr(2, {1, 2});
  EXPECT_TRUE(cluster_.bytes(1, "t") == whole_);
}

TEST_F(MissingSegments, OfTheLastReplicaStayOnItsFollowerUntilTheyAreDeleted) {
  begin("1");
  cluster_.stop(2);
  cluster_.stop(1);
  cluster_.restart(1, kOldest);
  ASSERT_TRUE(cluster_.eventually([&] { return cluster_.leads(1, "t"); }));
  cluster_.world.run_for(1s);
  cluster_.stop(1);
  cluster_.restart(1);
  cluster_.restart(2);
  await_isr(1, {1, 2});
  ASSERT_GT(start_of(1), 0);
  EXPECT_TRUE(cluster_.bytes(2, "t") == whole_);

  wire::DeleteRecordsRequest request;
  request.timeout_ms = 5s;
  request.topics.emplace_back().name = base::TopicName("t");
  request.topics.back().partitions.emplace_back().offset = base::Offset(start_of(1));
  const auto response = cluster_.ask<wire::DeleteRecordsResponse>(1, request);
  EXPECT_EQ(response.topics.at(0).partitions.at(0).error_code, wire::ErrorCode::kNone);
  EXPECT_EQ(start_of(2), start_of(1));
}

// Guards: set-aside
TEST_F(MissingSegments, AFollowerThatEndsAmongThemSetsItsRecordsAside) {
  cluster_.create("t", {1, 2, 3},
                  {{"internal.segment.bytes", "200"}, {"min.insync.replicas", "1"}});
  for (int i = 0; i < 10; ++i) {
    ASSERT_EQ(cluster_.produce(1, "t"), wire::ErrorCode::kNone);
    if (i == 0) cluster_.stop(2);
  }
  whole_ = cluster_.bytes(1, "t");
  cluster_.stop(3);
  cluster_.stop(1);
  cluster_.restart(1, kOldest);
  cluster_.restart(2);
  await_isr(1, {1, 2});
  ASSERT_GT(start_of(2), 1);
  const Health health =
      sim::run_task(cluster_.world, cluster_.machine(2).loop(0), cluster_.broker(2).health());
  EXPECT_EQ(health.of(HealthKind::kRecordsDropped).count, 1U);

  // As the leader it does not make a third replica delete them.
  cluster_.stop(1);
  cluster_.restart(3);
  await_isr(2, {2, 3});
  EXPECT_TRUE(cluster_.bytes(3, "t") == whole_);
}

// Guards: damaged-replica
TEST_F(MissingSegments, OfAllReplicasLeaveWhatAnyOfThemHas) {
  begin("2");
  // A segment has two records. First the logs are equal, then each one is the shorter one.
  for (const Ids& starts : {Ids{2, 2}, Ids{6, 4}, Ids{6, 8}}) {
    const int first = static_cast<int>(start_of(1));
    for (const int id : {1, 2}) cluster_.stop(id);
    for (const int id : {1, 2}) {
      sim::Node& node = cluster_.machine(id);
      node.restart();
      for (int base = first; base < starts.at(id == 1 ? 0 : 1); base += 2) {
        const std::string path = "/data/t-0/0000000000000000000" + std::to_string(base) + ".log";
        ASSERT_TRUE(sim::run_task(cluster_.world, node.loop(0), node.disk().remove(path)));
      }
      node.crash(sim::CrashKind::kProcess);
      cluster_.restart(id);
    }
    cluster_.world.run_for(25s);
    ASSERT_EQ(cluster_.produce(cluster_.leads(1, "t") ? 1 : 2, "t"), wire::ErrorCode::kNone);
    for (const int id : {1, 2}) {
      ASSERT_EQ(start_of(id), std::ranges::min(starts));
      EXPECT_TRUE(cluster_.broker(id).storage().dropped_files().empty());
    }
    EXPECT_EQ(cluster_.log.contains("drops the offsets"), first > 0);
  }
}

TEST_F(MissingSegments, OfARunningLeaderAreServedByItsFollower) {
  begin("2");
  // Afterwards no cache has the records, and their file is closed.
  for (const int id : {1, 2}) {
    cluster_.stop(id);
    cluster_.restart(id);
    await_isr(3 - id, {1, 2});
  }
  sim::Node& node = cluster_.machine(1);
  ASSERT_TRUE(sim::run_task(cluster_.world, node.loop(0), node.disk().remove(kOldest)));
  const auto response = cluster_.fetch(1, "t", 0);
  EXPECT_NE(response.responses.at(0).partitions.at(0).error_code,
            wire::ErrorCode::kOffsetOutOfRange);
  await_isr(2, {1, 2});
  EXPECT_TRUE(cluster_.bytes(1, "t") == whole_);
}

}  // namespace missing_segments
}  // namespace moldau::broker::testing
