// Which replicas a fork begins with.
#include "controller/internal/fork_isr.h"

#include "controller/internal/replicated_fixture.h"

namespace moldau::controller {
namespace {

class ForkIsrTest : public ReplicatedTest {
 protected:
  void SetUp() override {
    ReplicatedTest::SetUp();
    for (const int id : {1, 2, 3}) {
      receipts_.push_back(
          {.broker = BrokerId(id), .epoch = epochs_[id], .expires = base::Timestamp(1)});
    }
  }

  // "leader 1 isr 12 elr ", or the error's message.
  std::string make_fork(const std::string& min_isr = "2") {
    wire::CreateTopicsRequest request;
    auto& topic = request.topics.emplace_back();
    topic.name = base::TopicName("f");
    topic.num_partitions = -1;
    topic.replication_factor = -1;
    topic.assignments.emplace_back().broker_ids = ids({1, 2, 3});
    topic.configs.push_back({.name = "min.insync.replicas", .value = min_isr});
    topic.configs.push_back({.name = "moldau.fork.ticket", .value = security::to_text(ticket_)});
    if (!receipts_.empty()) topic.unknown_tags.push_back(wire::fork_receipts_tag(receipts_));
    const auto result = serve(request).topics.at(0);
    if (result.error_code != ErrorCode::kNone) {
      EXPECT_EQ(result.error_code, ErrorCode::kNotEnoughReplicas);
      EXPECT_EQ(records_, 0U);
      return result.error_message.value_or("");
    }
    const auto& made = partition("f", 0);
    return "leader " + std::to_string(made.leader.value()) + " isr " + digits(made.isr) + " elr " +
           digits(made.eligible_leader_replicas);
  }

  security::ForkTicket ticket_{.secret = {.msb = 1, .lsb = 2}};
  std::vector<wire::ForkReceipt> receipts_;
};

TEST_F(ForkIsrTest, ABrokerThatRestartedAfterStagingIsLeftOut) {
  kill(1);
  restart(1, {.new_disk = true});
  EXPECT_EQ(make_fork(), "leader 2 isr 23 elr ");
}

TEST_F(ForkIsrTest, AnExpiredReceiptDoesNotCount) {
  receipts_[1].expires = context().wall_now;
  EXPECT_TRUE(make_fork("3").contains("Broker 2 staged the records too long ago"));
  EXPECT_EQ(make_fork(), "leader 1 isr 13 elr ");
}

TEST_F(ForkIsrTest, AForkDoesNotBeginBelowItsMinimum) {
  ticket_.lacking.emplace_back(PartitionIndex(0), BrokerId(2));
  kill(3);
  EXPECT_TRUE(make_fork().contains("would have 1 in-sync replica, and needs 2"));
  EXPECT_EQ(make_fork("1"), "leader 1 isr 1 elr ");
}

TEST_F(ForkIsrTest, AllReplicasAreAlwaysEnough) {
  EXPECT_EQ(make_fork("4"), "leader 1 isr 123 elr ");
}

TEST_F(ForkIsrTest, AnOlderClientNeedsNoReceipts) {
  receipts_.clear();
  EXPECT_EQ(make_fork(), "leader 1 isr 123 elr ");
}

TEST_F(ForkIsrTest, TheReplicasWithTheRecordsMustBeInEnoughRacks) {
  racks_ = {{1, "a"}, {2, "a"}, {3, "b"}};
  for (const int id : {1, 2, 3}) restart(id, {});
  receipts_.clear();
  set_config("moldau.min.insync.racks", "2", metadata::ResourceType::kBroker, "");
  ticket_.lacking = {{PartitionIndex(0), BrokerId(3)}};
  EXPECT_TRUE(make_fork().contains("in 1 rack (a), but moldau.min.insync.racks is 2. Broker 3"));
  ticket_.lacking = {{PartitionIndex(0), BrokerId(2)}};
  EXPECT_EQ(make_fork(), "leader 1 isr 13 elr ");
}

}  // namespace
}  // namespace moldau::controller
