// Three whole nodes: the data disk of node 1 returns as an older copy, which nothing shows, and
// that node is elected.
#include "node/cluster_test.h"
#include "sim/runtime/backup.h"
#include "wire/elect_leaders_request.h"
#include "wire/elect_leaders_response.h"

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

  TestCluster cluster_{TestCluster::Settings{{"metadata.log.dir", "/meta"}}};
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

}  // namespace older_copy
}  // namespace moldau::broker::testing
