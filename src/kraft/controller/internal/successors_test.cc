// A leader names a follower that has more than itself.
#include "controller/internal/replicated_fixture.h"
#include "wire/successor_tag.h"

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
    const auto& now = partition("t", 0);
    wire::AlterPartitionRequest request;
    request.broker_id = now.leader;
    request.broker_epoch = epochs_[now.leader.value()];
    auto& topic = request.topics.emplace_back();
    topic.topic_id = controller_.image().topic("t")->id;
    auto& data = topic.partitions.emplace_back();
    data.leader_epoch = now.leader_epoch;
    data.partition_epoch = now.partition_epoch;
    data.new_isr = now.isr.to_vector();
    data.unknown_tags = {wire::successor_tag(
        {.broker = BrokerId(id), .epoch = epochs_[id], .committed = committed})};
    return request;
  }
  ErrorCode send(const wire::AlterPartitionRequest& request) {
    return serve(request).topics.at(0).partitions.at(0).error_code;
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
  for (const int id : {1, 2, 4}) EXPECT_EQ(send(naming(id)), ErrorCode::kIneligibleReplica) << id;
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

TEST_F(Successors, ARefusalIsFinal) {
  const auto request = naming(2);
  EXPECT_EQ(send(request), ErrorCode::kIneligibleReplica);
  EXPECT_EQ(send(request), ErrorCode::kInvalidUpdateVersion);
}

}  // namespace
}  // namespace moldau::controller
