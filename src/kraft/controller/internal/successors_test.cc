// A leader names a follower that has more than itself.
#include "controller/internal/replicated_fixture.h"
#include "wire/replication_tags.h"

namespace moldau::controller {
namespace {

class Successors : public ReplicatedTest {
 protected:
  // Broker 1 leads alone, broker 2 is eligible and down, and broker 3 is neither.
  void SetUp() override {
    ReplicatedTest::SetUp();
    for (const int id : {3, 2, 1}) kill(id);
    for (const int id : {1, 3}) restart(id, {});
    ASSERT_EQ(leaders(), "leader 1 isr 1 elr 2");
  }
  wire::AlterPartitionRequest naming(int id, bool committed = true) {
    const wire::Successor named{
        .broker = BrokerId(id), .epoch = epochs_[id], .committed = committed};
    return asking_for(partition("t", 0).isr.to_vector(), {wire::successor_tag(named)});
  }
};

TEST_F(Successors, TheSuccessorLeadsAndTheShorterLogIsNotEligible) {
  EXPECT_EQ(send(naming(3)), ErrorCode::kNewLeaderElected);
  EXPECT_EQ(leaders(), "leader 3 isr 3 elr 2");
  EXPECT_EQ(partition("t", 0).leader_recovery_state, metadata::LeaderRecoveryState::kRecovered);
}

TEST_F(Successors, TheShorterLogStaysEligibleIfTheRecordsMayBeUncommitted) {
  EXPECT_EQ(send(naming(3, false)), ErrorCode::kNewLeaderElected);
  EXPECT_EQ(leaders(), "leader 3 isr 3 elr 12");
}

TEST_F(Successors, OnlyTheProcessThatHasShownItsLogIsElected) {
  const auto request = naming(3);
  restart(3, {});
  EXPECT_NE(send(request), ErrorCode::kNewLeaderElected);
  for (const int id : {2, 4}) EXPECT_EQ(send(naming(id)), ErrorCode::kIneligibleReplica) << id;
  EXPECT_EQ(leaders(), "leader 1 isr 1 elr 2");
}

TEST_F(Successors, TheElectionCompletesNoMove) {
  wire::AlterPartitionReassignmentsRequest move;
  auto& topic = move.topics.emplace_back();
  topic.name = base::TopicName("t");
  topic.partitions.emplace_back().replicas = {BrokerId(1), BrokerId(3), BrokerId(4)};
  static_cast<void>(serve(move));
  ASSERT_TRUE(partition("t", 0).adding_replicas.contains(BrokerId(4)));
  EXPECT_EQ(send(naming(4)), ErrorCode::kNewLeaderElected);
  EXPECT_EQ(leaders(), "leader 4 isr 4 elr 2");
}

TEST_F(Successors, ALeaderThatNamesItselfGetsOneNewEpoch) {
  const auto before = partition("t", 0).leader_epoch;
  const auto request = naming(1);
  EXPECT_EQ(send(request), ErrorCode::kNewLeaderElected);
  EXPECT_EQ(send(request), ErrorCode::kFencedLeaderEpoch);
  EXPECT_EQ(partition("t", 0).leader_epoch.value(), before.value() + 1);
  EXPECT_EQ(leaders(), "leader 1 isr 1 elr 2");
}

TEST_F(Successors, ARefusalIsFinal) {
  const auto request = naming(2);
  EXPECT_EQ(send(request), ErrorCode::kIneligibleReplica);
  EXPECT_EQ(send(request), ErrorCode::kInvalidUpdateVersion);
}

}  // namespace
}  // namespace moldau::controller
