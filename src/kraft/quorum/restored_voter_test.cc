// Drivers whose metadata log was emptied or restored: what their files keep, and the operator's
// part.
#include <gtest/gtest.h>

#include "quorum/operator_files.h"
#include "quorum/replica_test.h"

namespace moldau::broker::testing {
namespace {

class RestoredVoter : public ::testing::Test {
 protected:
  void SetUp() override {
    quorum.start_all();
    ASSERT_TRUE(elects());
    ASSERT_TRUE(quorum.commit(*quorum.leader(), {"kept"}));
    quorum.world.run_for(3s);
    quorum.crash(sim::CrashKind::kPower);
  }
  bool elects() {
    return quorum.await([&] { return quorum.leader().has_value(); });
  }
  void start_two() { ASSERT_TRUE(quorum.start(2) && quorum.start(3)) << quorum.error; }
  void remove_of_3(const std::string& name) {
    ASSERT_TRUE(quorum.run(quorum.node->disk().remove_tree(TestQuorum::log_path(3) + name)));
  }

  TestQuorum quorum{{.seed = 1, .voters = 3, .kraft_version = raft::kKRaftVersion0}};
  const std::string accept_loss{kAcceptLossFile};
};

TEST_F(RestoredVoter, ACrashIsNoRestore) {
  start_two();
  EXPECT_TRUE(elects());
}

// Guards: restored-voter
TEST_F(RestoredVoter, TheWitnessRemembersAfterALossOfPowerUntilTheOperatorDecides) {
  remove_of_3("");
  quorum.write_file(2, accept_loss, "");  // too early to count
  start_two();
  ASSERT_FALSE(elects());
  quorum.write_file(3, accept_loss, "");
  ASSERT_TRUE(elects());
  EXPECT_FALSE(quorum.files(3).contains(accept_loss));
  EXPECT_TRUE(quorum.await([&] { return !quorum.recorder(3).values.empty(); }));
}

TEST_F(RestoredVoter, TheOperatorsMarkHoldsUntilItHasCaughtUp) {
  const std::string mark(kRestoredVoterFile);
  quorum.write_file(3, mark, "");
  start_two();
  ASSERT_FALSE(elects());
  ASSERT_TRUE(quorum.start(1));
  ASSERT_TRUE(elects());
  quorum.world.run_for(3s);
  EXPECT_FALSE(quorum.files(3).contains(mark));
}

TEST_F(RestoredVoter, OneThatHasLostItsVoteKnowsByItself) {
  remove_of_3("/quorum-state");
  start_two();
  EXPECT_FALSE(elects());
}

// The mark would stall an election after the node has grown into a cluster.
TEST(RestoredSoleVoter, RemovesTheOperatorsMark) {
  TestQuorum quorum({.seed = 1, .voters = 1, .kraft_version = raft::kKRaftVersion0});
  quorum.start_all();
  quorum.world.run_for(3s);
  quorum.crash(sim::CrashKind::kPower);
  const std::string mark(kRestoredVoterFile);
  quorum.write_file(1, mark, "");
  ASSERT_TRUE(quorum.start(1));
  quorum.world.run_for(3s);
  EXPECT_FALSE(quorum.files(1).contains(mark));
}

}  // namespace
}  // namespace moldau::broker::testing
