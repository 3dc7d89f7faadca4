// Three whole nodes: the data disk of node 1 returns as an older copy, which nothing shows, and
// that node is elected.
#include "node/cluster_test.h"
#include "sim/runtime/backup.h"
#include "sim/runtime/file_system.h"
#include "wire/alter_partition_reassignments_request.h"
#include "wire/alter_partition_reassignments_response.h"
#include "wire/elect_leaders_request.h"
#include "wire/elect_leaders_response.h"
#include "wire/offset_for_leader_epoch_request.h"
#include "wire/offset_for_leader_epoch_response.h"

namespace moldau::broker::testing {
namespace older_copy {

using wire::ErrorCode;
using Ids = TestCluster::Ids;

class OlderCopy : public ::testing::Test {
 protected:
  void write(int leader, int count) {
    for (; count > 0; --count) ASSERT_EQ(cluster_.produce(leader, "t"), ErrorCode::kNone);
  }
  void await_isr(int leader, const Ids& isr) {
    ASSERT_TRUE(cluster_.eventually([&] { return cluster_.isr(leader, "t") == isr; }));
  }
  // Node 3 has no replica, and keeps the quorum alive for whoever starts.
  void return_on(const sim::Backup& backup) {
    cluster_.crash(2);
    cluster_.crash(1);
    backup.restore(cluster_.machine(1));
    cluster_.restart(1);
    ASSERT_TRUE(cluster_.eventually([&] { return cluster_.leads(1, "t"); }));
  }
  void expect_all_to_have(const std::string& whole) {
    cluster_.restart(2);
    await_isr(2, {1, 2});
    for (const int id : {1, 2}) EXPECT_TRUE(cluster_.bytes(id, "t") == whole) << id;
  }

  // In the batch that ends at this byte. A read then finds it.
  void spoil(int id, std::size_t batch_end) {
    const auto file = cluster_.machine(id).file_system().find("/data/t-0/00000000000000000000.log");
    file.value()->content.flip(batch_end - 3, std::byte{1});
  }
  // The replicas in sync know of all commits, and have stored that.
  void settle() { cluster_.world.run_for(15s); }
  void expect_on(const Ids& replicas, const std::string& whole) {
    EXPECT_TRUE(cluster_.eventually([&] {
      cluster_.world.run_for(500ms);
      return std::ranges::all_of(replicas, [&](int id) {
        return cluster_.durable_end(id, "t") > 0 && cluster_.bytes(id, "t") == whole;
      });
    }));
  }
  void move_to(const Ids& replicas) {
    wire::AlterPartitionReassignmentsRequest request;
    request.timeout_ms = 20s;
    auto& topic = request.topics.emplace_back();
    topic.name = base::TopicName("t");
    auto& wanted = topic.partitions.emplace_back().replicas.emplace();
    for (const int id : replicas) wanted.emplace_back(id);
    cluster_.ask<wire::AlterPartitionReassignmentsResponse>(1, request);
  }

  TestCluster cluster_{
      TestCluster::Settings{{"metadata.log.dir", "/meta"}, {"moldau.tail.cache.bytes", "0"}}};
};

// Guards: older-copy
TEST_F(OlderCopy, TheFollowerLeadsAlthoughItNeverHeardOfTheCommit) {
  cluster_.create("t", {1, 2});
  write(1, 5);
  const sim::Backup backup(cluster_.machine(1), "/data");
  write(1, 1);
  const std::string whole = cluster_.bytes(1, "t");
  return_on(backup);
  cluster_.world.run_for(1min);
  expect_all_to_have(whole);
}

TEST_F(OlderCopy, ACopyOfAnEarlierEpochWithATailThatWasCut) {
  cluster_.create("t", {1, 2});
  write(1, 5);
  cluster_.world.cut(cluster_.machine(1), cluster_.machine(2));
  for (int i = 0; i < 3; ++i) ASSERT_EQ(cluster_.produce(1, "t", {}, 1), ErrorCode::kNone);
  const sim::Backup backup(cluster_.machine(1), "/data");
  cluster_.isolate(1);
  await_isr(2, {2});
  cluster_.isolate(1, false);
  await_isr(2, {1, 2});
  write(2, 1);
  const std::string whole = cluster_.bytes(2, "t");
  return_on(backup);
  expect_all_to_have(whole);
}

// After its second start the copy could not tell these from committed records of a later epoch.
TEST_F(OlderCopy, WritesWithAcksOneDoNotOutweighCommittedRecords) {
  cluster_.create("t", {1, 2});
  const sim::Backup backup(cluster_.machine(1), "/data");
  write(1, 5);
  const std::string whole = cluster_.bytes(1, "t");
  return_on(backup);
  EXPECT_EQ(cluster_.produce(1, "t", {}, 1), ErrorCode::kNotEnoughReplicas);
  cluster_.stop(1);
  cluster_.restart(1);
  ASSERT_TRUE(cluster_.eventually([&] { return cluster_.leads(1, "t"); }));
  expect_all_to_have(whole);
}

TEST_F(OlderCopy, ALeaderThatNeverStoppedKeepsItsWrites) {
  cluster_.create("t", {1, 2});
  write(1, 5);
  cluster_.world.cut(cluster_.machine(1), cluster_.machine(2));
  ASSERT_EQ(cluster_.produce(1, "t", {}, 1), ErrorCode::kNone);
  cluster_.crash(1);
  cluster_.world.heal(cluster_.machine(1), cluster_.machine(2));
  await_isr(2, {2});
  for (int i = 0; i < 3; ++i) ASSERT_EQ(cluster_.produce(2, "t", {}, 1), ErrorCode::kNone);
  const std::string whole = cluster_.bytes(2, "t");
  cluster_.restart(1);
  await_isr(2, {1, 2});
  EXPECT_TRUE(cluster_.bytes(1, "t") == whole);
}

TEST_F(OlderCopy, AnOperatorsElectionStands) {
  cluster_.create("t", {1, 2}, {{"min.insync.replicas", "1"}});
  write(1, 5);
  const std::string shorter = cluster_.bytes(1, "t");
  cluster_.stop(2);
  write(1, 5);
  cluster_.stop(1);
  cluster_.restart(2);
  ASSERT_TRUE(cluster_.eventually([&] { return cluster_.serves(2); }));
  wire::ElectLeadersRequest request;
  request.election_type = 1;
  request.topic_partitions = std::nullopt;
  cluster_.ask<wire::ElectLeadersResponse>(2, request);
  cluster_.restart(1);
  await_isr(2, {1, 2});
  EXPECT_TRUE(cluster_.bytes(1, "t") == shorter);
}

// Guards: set-aside
TEST_F(OlderCopy, WhatAnUncleanElectionDropsDoesNotExpire) {
  cluster_.create("t", {1, 2},
                  {{"min.insync.replicas", "1"}, {"unclean.leader.election.enable", "true"}});
  write(1, 5);
  settle();
  cluster_.world.cut(cluster_.machine(1), cluster_.machine(2));
  cluster_.stop(2);
  await_isr(1, {1});
  write(1, 1);
  cluster_.crash(1);  // before it has stored its high watermark
  cluster_.world.heal(cluster_.machine(1), cluster_.machine(2));
  cluster_.restart(2);
  await_isr(2, {2});
  cluster_.restart(1);
  await_isr(2, {1, 2});
  cluster_.world.run_for(5s);
  const Health health =
      sim::run_task(cluster_.world, cluster_.machine(1).loop(0), cluster_.broker(1).health());
  EXPECT_EQ(health.of(HealthKind::kRecordsDropped).count, 1U);
}

// Guards: older-copy
TEST_F(OlderCopy, AFollowerWithDamageKeepsWhatLiesBehindIt) {
  cluster_.create("t", {1, 2});
  write(1, 5);
  const sim::Backup backup(cluster_.machine(1), "/data");
  write(1, 2);
  const std::size_t damaged_upto = cluster_.bytes(1, "t").size();
  write(1, 3);
  const std::string intact = cluster_.bytes(1, "t").substr(damaged_upto);
  settle();
  return_on(backup);
  cluster_.world.cut(cluster_.machine(1), cluster_.machine(2));
  cluster_.restart(2);
  ASSERT_TRUE(cluster_.eventually([&] { return cluster_.serves(2); }));
  spoil(2, damaged_upto);  // The start would have mended it from the journal.
  static_cast<void>(cluster_.bytes(2, "t"));
  ASSERT_TRUE(cluster_.eventually([&] { return cluster_.partition(2, "t")->withdrawn(); }));
  cluster_.world.heal(cluster_.machine(1), cluster_.machine(2));
  await_isr(2, {1, 2});
  for (const int id : {1, 2}) EXPECT_TRUE(cluster_.bytes(id, "t").ends_with(intact)) << id;
}

// Guards: older-copy
TEST_F(OlderCopy, AReplicaThatIsBehindDoesNotLeadWhileAnEligibleOneMayReturn) {
  cluster_.create("t", {1, 2, 3});
  write(1, 5);
  const sim::Backup backup(cluster_.machine(1), "/data");
  write(1, 2);
  settle();
  cluster_.stop(2);
  write(1, 3);
  const std::string whole = cluster_.bytes(1, "t");
  cluster_.crash(3);
  cluster_.crash(1);
  backup.restore(cluster_.machine(1));
  for (const int id : {1, 2}) cluster_.restart(id);
  ASSERT_TRUE(cluster_.eventually([&] { return cluster_.log.contains("this leader lacks"); }));
  cluster_.world.run_for(1min);
  EXPECT_FALSE(cluster_.leads(1, "t") || cluster_.leads(2, "t"));
  cluster_.restart(3);
  expect_on({1, 2, 3}, whole);
}

// Guards: older-copy
TEST_F(OlderCopy, AMoveDoesNotRemoveTheFollowerBeforeItHasObjected) {
  cluster_.create("t", {1, 2});
  write(1, 5);
  const sim::Backup backup(cluster_.machine(1), "/data");
  write(1, 5);
  const std::string whole = cluster_.bytes(1, "t");
  return_on(backup);
  move_to({1, 3});
  cluster_.world.run_for(500ms);
  cluster_.restart(2);
  expect_on({1, 3}, whole);
}

TEST_F(OlderCopy, AConsumerThatIsAheadKeepsItsPosition) {
  cluster_.create("t", {1, 2});
  write(1, 5);
  settle();
  const sim::Backup backup(cluster_.machine(1), "/data");
  write(1, 5);
  const std::string whole = cluster_.bytes(1, "t");
  const std::int64_t position = cluster_.durable_end(1, "t");
  return_on(backup);
  wire::OffsetForLeaderEpochRequest request;
  auto& topic = request.topics.emplace_back();
  topic.topic = base::TopicName("t");
  topic.partitions.emplace_back().leader_epoch = base::LeaderEpoch(0);
  const auto ends = cluster_.ask<wire::OffsetForLeaderEpochResponse>(1, request);
  EXPECT_EQ(ends.topics.at(0).partitions.at(0).error_code, ErrorCode::kOffsetNotAvailable);
  cluster_.world.run_for(1min);
  EXPECT_EQ(part_of(cluster_.fetch(1, "t", position), 0).error_code,
            ErrorCode::kOffsetNotAvailable);
  EXPECT_EQ(part_of(cluster_.fetch(1, "t", 0), 0).error_code, ErrorCode::kNone);
  expect_all_to_have(whole);
}

// Guards: older-copy
TEST_F(OlderCopy, TheLastLeaderWithDamageWasNotElectedOnRequest) {
  cluster_.create("t", {1, 2}, {{"min.insync.replicas", "1"}});
  write(1, 2);
  const std::size_t damaged_upto = cluster_.bytes(1, "t").size();
  write(1, 3);
  settle();
  const sim::Backup backup(cluster_.machine(1), "/data");
  write(1, 5);
  const std::string whole = cluster_.bytes(1, "t");
  cluster_.stop(2);
  cluster_.crash(1);
  backup.restore(cluster_.machine(1));
  spoil(1, damaged_upto);
  // Without its journal it is not eligible.
  cluster_.restart(1, "/data/moldau.journal");
  ASSERT_TRUE(cluster_.eventually([&] { return cluster_.leads(1, "t"); }));
  static_cast<void>(cluster_.bytes(1, "t"));
  cluster_.world.run_for(1min);
  cluster_.restart(2);
  expect_on({1, 2}, whole);
}

}  // namespace older_copy
}  // namespace moldau::broker::testing
