// Which brokers the controller fences when disks hang or heartbeats are late.
#include "controller/internal/replicated_fixture.h"
#include "wire/duration_tag.h"

namespace moldau::controller {
namespace {

// Sessions last 9 s, and so does the longest stall.
class SlowBrokers : public ReplicatedTest {
 protected:
  bool fenced_after_stall(int id, seconds stall) {
    wire::BrokerHeartbeatRequest request;
    request.broker_id = BrokerId(id);
    request.broker_epoch = epochs_[id];
    request.current_metadata_offset = next_ - 1;
    request.unknown_tags.push_back(wire::duration_tag(wire::kDiskStallTag, stall));
    controller_.heard(request, now_);
    return serve(request).is_fenced;
  }
  void pass(seconds time, const std::vector<int>& heard) {
    now_ = now_ + time;
    for (const int id : heard) beat(id);
    run_upkeep();
  }
};

// Guards: hung-disk, slow-nodes
TEST_F(SlowBrokers, OneWhoseDiskHangsIsFencedUntilTheDiskResponds) {
  EXPECT_FALSE(fenced_after_stall(1, seconds(8)));
  EXPECT_TRUE(fenced_after_stall(1, seconds(9)));
  EXPECT_EQ(leaders(), "leader 2 isr 23 elr ");
  EXPECT_TRUE(fenced_after_stall(1, seconds(10)));
  EXPECT_FALSE(fenced_after_stall(1, seconds(0)));
}

TEST_F(SlowBrokers, TheLastReplicaStaysUntilAnEligibleOneIsBack) {
  kill(2);
  kill(3);
  beat(2);
  EXPECT_FALSE(fenced_after_stall(1, seconds(60)));
  beat(3);
  EXPECT_TRUE(fenced_after_stall(1, seconds(60)));
  EXPECT_EQ(partition("t", 0).leader, BrokerId(3));
}

TEST_F(SlowBrokers, DisksThatHangTogetherFenceNobody) {
  for (const seconds stall : {seconds(5), seconds(20)}) {
    for (const int id : {1, 2, 3, 4, 5}) EXPECT_FALSE(fenced_after_stall(id, stall));
  }
  pass(seconds(1), {2, 3, 4, 5});
  EXPECT_FALSE(fenced_after_stall(1, seconds(21)));
  pass(seconds(8), {2, 3, 4, 5});
  EXPECT_TRUE(fenced_after_stall(1, seconds(29)));
}

TEST_F(SlowBrokers, ALateMajorityGetsThreeTimeouts) {
  pass(seconds(9), {4, 5});
  pass(seconds(17), {2, 3, 4, 5});
  EXPECT_EQ(leaders(), "leader 1 isr 123 elr ");
  pass(seconds(1), {});
  EXPECT_EQ(leaders(), "leader 2 isr 23 elr ");
}

TEST_F(SlowBrokers, ALateMinorityGetsOne) {
  pass(seconds(9), {2, 3, 4});
  EXPECT_EQ(leaders(), "leader 2 isr 23 elr ");
}

}  // namespace
}  // namespace moldau::controller
