// The controllers or the brokers have gone back to backups.
#include <memory>
#include <utility>

#include "controller/internal/replicated_fixture.h"
#include "wire/log_end.h"

namespace moldau::controller {
namespace {

class RestoreTest : public ReplicatedTest {
 protected:
  ErrorCode designate(std::optional<int> broker) {
    wire::ElectLeadersRequest request{.election_type = wire::kDesignatedElection};
    request.topic_partitions = {{.topic = base::TopicName("t"), .partitions = {PartitionIndex(0)}}};
    if (broker) request.unknown_tags.push_back(wire::designated_leader_tag(BrokerId(*broker)));
    const auto response = serve(request);
    return response.replica_election_results.at(0).partition_result.at(0).error_code;
  }
  // Broker 1 was out of sync and has its disk. The others return on backups.
  void restore_the_isr() {
    for (const int id : {1, 2, 3}) kill(id);
    for (const int id : {2, 3}) {
      restart(id, {.report = wire::DiskReport{.rolled_back = {directory(id)}}});
    }
  }
  std::int64_t allocate(std::int64_t wall_ms) {
    wire::AllocateProducerIdsRequest request;
    request.broker_id = BrokerId(1);
    request.broker_epoch = epochs_[1];
    Context now = context();
    now.wall_now = base::Timestamp(wall_ms);
    const auto decision = controller_.decide(now, request);
    append(decision.records);
    return decision.response.producer_id_start.value();
  }
};

// Guards: restored-controllers
TEST_F(RestoreTest, AnOperatorElectsARestoredReplica) {
  restore_the_isr();
  restart(1, {});
  ASSERT_EQ(leaders(), "leader -1 isr  elr ");
  EXPECT_EQ(designate(2), ErrorCode::kNone);
  tell_directory(2);
  EXPECT_EQ(leaders(), "leader 2 isr 2 elr ");
  EXPECT_EQ(partition("t", 0).directory_of(BrokerId(2)), directory(2));
  EXPECT_EQ(designate(3), ErrorCode::kElectionNotNeeded);
}

TEST_F(RestoreTest, OnlyARunningReplicaCanBeDesignated) {
  restore_the_isr();
  for (const int id : {1, 4, 99}) {
    EXPECT_EQ(designate(id), ErrorCode::kEligibleLeadersNotAvailable) << id;
  }
  EXPECT_EQ(designate(std::nullopt), ErrorCode::kInvalidRequest);
  EXPECT_EQ(leaders(), "leader -1 isr  elr ");
}

TEST_F(RestoreTest, LeaderEpochsSkipThoseThatABrokerWithoutItsMetadataMayHaveSeen) {
  const auto epoch = [this] { return partition("t", 0).leader_epoch.value(); };
  restart(2, {.report = wire::DiskReport{.metadata_end = base::Offset(5)}});
  restart(4, {.report = wire::DiskReport()});
  EXPECT_LT(epoch(), 10);
  restart(3, {.report = wire::DiskReport()});
  EXPECT_GE(epoch(), 100'000);
  EXPECT_EQ(leaders(), "leader 1 isr 1 elr 3");
}

TEST_F(RestoreTest, ProducerIdsFollowTheClockUnlessThisControllerBeganTheCluster) {
  constexpr std::int64_t kNow = 1'800'000'000'000;
  EXPECT_EQ(allocate(kNow), 0);
  const std::vector<Record> backup = std::exchange(log_, {});
  const auto restore = [&] {
    std::destroy_at(&controller_);
    std::construct_at(&controller_, settings());
    next_ = base::Offset(0);
    append(backup);
    activate();
  };
  restore();
  const std::int64_t first = allocate(kNow);
  EXPECT_EQ(allocate(kNow - 60'000), first + 1000);
  restore();
  EXPECT_GE(allocate(kNow + 10), first + 2000);
  EXPECT_LT(first, std::int64_t{1} << 53);
}

}  // namespace
}  // namespace moldau::controller
