// Moving the replicas of t-0: begin, replace, cancel, complete.
#include "controller/internal/replicated_fixture.h"

namespace moldau::controller {
namespace {

class MovesTest : public ReplicatedTest {
 protected:
  static wire::AlterPartitionReassignmentsRequest request_for(const std::vector<int>& target) {
    wire::AlterPartitionReassignmentsRequest request;
    auto& topic = request.topics.emplace_back();
    topic.name = base::TopicName("t");
    topic.partitions.emplace_back().replicas = ids(target);
    return request;
  }
  ErrorCode send(const wire::AlterPartitionReassignmentsRequest& request) {
    return serve(request).responses.at(0).partitions.at(0).error_code;
  }
  ErrorCode move_to(const std::vector<int>& target) { return send(request_for(target)); }
  ErrorCode cancel() {
    auto request = request_for({});
    request.topics[0].partitions[0].replicas = std::nullopt;
    return send(request);
  }
  // "1243 +4 -3"
  std::string replicas() {
    const auto& now = partition("t", 0);
    return digits(now.replicas) + " +" + digits(now.adding_replicas) + " -" +
           digits(now.removing_replicas);
  }
  std::size_t listed() { return serve(wire::ListPartitionReassignmentsRequest()).topics.size(); }
};

// Guards: moves
TEST_F(MovesTest, AMoveEndsWhenTheNewReplicasAreInSync) {
  EXPECT_EQ(move_to({4, 5, 3}), ErrorCode::kNone);
  EXPECT_EQ(replicas(), "45312 +45 -12");
  EXPECT_EQ(partition("t", 0).directory_of(BrokerId(4)), directory(4));
  EXPECT_EQ(set_isr({1, 2, 3, 4}), ErrorCode::kNone);
  EXPECT_EQ(listed(), 1U);
  EXPECT_EQ(set_isr({1, 2, 3, 4, 5}), ErrorCode::kNewLeaderElected);
  EXPECT_EQ(replicas(), "453 + -");
  EXPECT_EQ(leaders(), "leader 4 isr 345 elr ");
  EXPECT_EQ(listed(), 0U);
}

// KAFKA-19975
TEST_F(MovesTest, ADeadReplicaThatStaysDoesNotHoldUpAMove) {
  kill(3);
  EXPECT_EQ(move_to({1, 4, 3}), ErrorCode::kNone);
  EXPECT_EQ(set_isr({1, 2, 4}), ErrorCode::kNone);
  EXPECT_EQ(replicas(), "143 + -");
  EXPECT_EQ(leaders(), "leader 1 isr 14 elr ");
}

// KAFKA-15665
TEST_F(MovesTest, AMoveToFewerReplicasWaitsForAllThatStay) {
  kill(3);
  EXPECT_EQ(move_to({4, 3}), ErrorCode::kNone);
  EXPECT_EQ(set_isr({1, 2, 4}), ErrorCode::kNone);
  EXPECT_EQ(replicas(), "4312 +4 -12");
}

TEST_F(MovesTest, ANewOrderAndFewerReplicasNeedNoWait) {
  EXPECT_EQ(move_to({3, 2, 1}), ErrorCode::kNone);
  EXPECT_EQ(replicas(), "321 + -");
  EXPECT_EQ(move_to({2}), ErrorCode::kNone);
  EXPECT_EQ(replicas(), "2 + -");
  EXPECT_EQ(leaders(), "leader 2 isr 2 elr ");
}

TEST_F(MovesTest, TheOnlyReplicasInSyncAreNotDropped) {
  kill(3);
  EXPECT_EQ(move_to({3}), ErrorCode::kNone);
  EXPECT_EQ(replicas(), "312 + -12");
  restart(3, {});
  set_isr({1, 2, 3});
  EXPECT_EQ(replicas(), "3 + -");
}

TEST_F(MovesTest, TheFactorChangesOnlyWhenAllowed) {
  auto request = request_for({1, 2, 3, 4});
  request.allow_replication_factor_change = false;
  EXPECT_EQ(send(request), ErrorCode::kInvalidReplicationFactor);
  EXPECT_EQ(move_to({1, 2, 4}), ErrorCode::kNone);
  EXPECT_EQ(send(request), ErrorCode::kInvalidReplicationFactor);
  request.topics[0].partitions[0].replicas = ids({1, 2, 5});
  EXPECT_EQ(send(request), ErrorCode::kNone);
  EXPECT_EQ(move_to({1, 2, 3, 4}), ErrorCode::kNone);
  set_isr({1, 2, 3, 4});
  EXPECT_EQ(replicas(), "1234 + -");
}

TEST_F(MovesTest, ACancelFindsTheReplicasFromBeforeAllTargets) {
  EXPECT_EQ(cancel(), ErrorCode::kNoReassignmentInProgress);
  move_to({1, 2, 4});
  move_to({1, 2, 5});
  EXPECT_EQ(replicas(), "1253 +5 -3");
  const auto epoch = partition("t", 0).leader_epoch;
  EXPECT_EQ(cancel(), ErrorCode::kNone);
  EXPECT_EQ(replicas(), "123 + -");
  EXPECT_GT(partition("t", 0).leader_epoch, epoch);
  move_to({1, 2, 4});
  move_to({1, 2, 3});
  EXPECT_EQ(replicas(), "123 + -");
}

TEST_F(MovesTest, ACancelLosesNoRecordUnlessTheTopicAllowsIt) {
  move_to({4, 5});
  set_config("min.insync.replicas", "1");
  set_isr({1, 4});
  kill(1);
  ASSERT_EQ(leaders(), "leader 4 isr 4 elr ");
  EXPECT_EQ(cancel(), ErrorCode::kInvalidReplicaAssignment);
  set_config("unclean.leader.election.enable", "true");
  EXPECT_EQ(cancel(), ErrorCode::kNone);
  EXPECT_EQ(leaders(), "leader 2 isr 2 elr ");
}

TEST_F(MovesTest, AnEligibleReplicaIsEnoughForACancel) {
  move_to({4, 5});
  set_isr({1, 4});
  kill(1);
  ASSERT_EQ(leaders(), "leader 4 isr 4 elr 1");
  EXPECT_EQ(cancel(), ErrorCode::kNone);
  EXPECT_EQ(leaders(), "leader -1 isr  elr 1");
  restart(1, {});
  EXPECT_EQ(leaders(), "leader 1 isr 1 elr ");
}

TEST_F(MovesTest, EachMistakeHasItsErrorAndChangesNothing) {
  const metadata::Image before = controller_.image();
  EXPECT_EQ(move_to({}), ErrorCode::kInvalidReplicaAssignment);
  EXPECT_EQ(move_to({1, 1}), ErrorCode::kInvalidReplicaAssignment);
  EXPECT_EQ(move_to({1, 9}), ErrorCode::kInvalidReplicaAssignment);
  auto request = request_for({4});
  request.topics.push_back(request_for({4, 5}).topics[0]);
  EXPECT_EQ(send(request), ErrorCode::kInvalidRequest);
  request.topics.pop_back();
  request.topics[0].partitions[0].partition_index = PartitionIndex(1);
  EXPECT_EQ(send(request), ErrorCode::kUnknownTopicOrPartition);
  request.topics[0].name = base::TopicName("u");
  EXPECT_EQ(send(request), ErrorCode::kUnknownTopicOrPartition);
  EXPECT_EQ(controller_.image(), before);
}

TEST_F(MovesTest, ACordonedBrokerKeepsItsReplicasAndGetsNoMore) {
  for (const int id : {1, 4}) {
    cordoned_[id] = {directory(id)};
    beat(id);
  }
  EXPECT_EQ(move_to({1, 2, 4}), ErrorCode::kInvalidReplicaAssignment);
  EXPECT_EQ(move_to({1, 2, 5}), ErrorCode::kNone);
}

}  // namespace
}  // namespace moldau::controller
