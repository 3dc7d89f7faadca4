// Who may lead after crashes, lost disks and changes of the rules.
#include <algorithm>
#include <array>

#include "controller/internal/replicated_fixture.h"
#include "metadata/withdrawn_directory.h"

namespace moldau::controller {
namespace {

class EligibleLeadersTest : public ReplicatedTest {
 protected:
  void elect_uncleanly() {
    wire::ElectLeadersRequest request;
    request.election_type = 1;
    request.topic_partitions = std::nullopt;
    serve(request);
  }
  // Leaves 2 and 3 eligible, and 1 behind.
  void lose_all() {
    for (const int id : {1, 2, 3}) kill(id);
    ASSERT_EQ(leaders(), "leader -1 isr  elr 23");
  }
};

// Guards: crash, empty-disk
TEST_F(EligibleLeadersTest, AReplicaThatSyncsStaysEligibleAfterACrash) {
  lose_all();
  restart(1, {});
  EXPECT_EQ(leaders(), "leader -1 isr  elr 23");
  restart(2, {});
  EXPECT_EQ(leaders(), "leader 2 isr 2 elr 3");
  EXPECT_EQ(partition("t", 0).leader_recovery_state, metadata::LeaderRecoveryState::kRecovered);
  EXPECT_EQ(set_isr({2, 1}), ErrorCode::kNone);
  EXPECT_EQ(leaders(), "leader 2 isr 21 elr ");
}

TEST_F(EligibleLeadersTest, ANewControllerUndoesWhatHalfAFencingLeftWithoutALeader) {
  kill(2);
  kill(3);
  std::vector<Record> records = controller_.frozen()->fence(BrokerId(1));
  records.pop_back();
  append(records);
  ASSERT_EQ(leaders(), "leader -1 isr  elr 13");
  controller_.deactivate();
  activate();
  EXPECT_EQ(leaders(), "leader 1 isr 1 elr 3");
}

TEST_F(EligibleLeadersTest, ANewControllerElectsNoFencedBroker) {
  lose_all();
  const std::size_t records = log_.size();
  controller_.deactivate();
  activate();
  EXPECT_EQ(log_.size(), records);
}

TEST_F(EligibleLeadersTest, APartitionThatBeginsBelowTheMinimumSurvivesALostDisk) {
  for (const int id : {2, 3, 4, 5}) kill(id);
  create("strict", 1, 5, {{"min.insync.replicas", "2"}});
  create("lax", 1, 5, {{"min.insync.replicas", "1"}});
  EXPECT_EQ(digits(partition("strict", 0).eligible_leader_replicas), "2345");
  EXPECT_EQ(digits(partition("lax", 0).eligible_leader_replicas), "");
  kill(1);
  restart(1, {.new_disk = true});
  restart(2, {});
  EXPECT_EQ(partition("strict", 0).leader, BrokerId(2));
  EXPECT_FALSE(partition("lax", 0).has_leader());
}

TEST_F(EligibleLeadersTest, AReplicaThatMayHaveLostRecordsDoesNot) {
  restart(2, {.syncs = false});
  set_isr({1, 2, 3});
  lose_all();
  restart(2, {});
  EXPECT_EQ(leaders(), "leader -1 isr  elr 3");
  // When nobody is left, the last leader has the most.
  restart(3, {.previous_epoch = kEpochAfterLoss});
  EXPECT_EQ(leaders(), "leader 3 isr 3 elr ");
}

TEST_F(EligibleLeadersTest, ACleanStopNeedsNoSyncsAndABackupIsNoCleanStop) {
  lose_all();
  restart(3, {.previous_epoch = BrokerEpoch(epochs_[3].value() - 1)});
  EXPECT_EQ(leaders(), "leader -1 isr  elr 2");
  restart(2, {.syncs = false, .previous_epoch = epochs_[2]});
  EXPECT_EQ(leaders(), "leader 2 isr 2 elr ");
}

TEST_F(EligibleLeadersTest, AnEmptyDiskWaitsForOneWithRecords) {
  lose_all();
  restart(3, {.new_disk = true});
  restart(2, {.new_disk = true});
  EXPECT_EQ(leaders(), "leader -1 isr  elr ");
  elect_uncleanly();
  EXPECT_EQ(leaders(), "leader -1 isr  elr ");
  restart(1, {});
  EXPECT_EQ(leaders(), "leader -1 isr  elr ");
  elect_uncleanly();
  EXPECT_EQ(leaders(), "leader 1 isr 1 elr ");
  // Once it has copied the records it is a replica like any other.
  set_isr({1, 3});
  tell_directory(3);
  kill(1);
  EXPECT_EQ(leaders(), "leader 3 isr 3 elr 1");
}

TEST_F(EligibleLeadersTest, TheRightDiskMayBePutBack) {
  set_config("min.insync.replicas", "1");
  for (const int id : {1, 2, 3}) kill(id);
  restart(3, {.new_disk = true});
  EXPECT_EQ(leaders(), "leader -1 isr  elr ");
  restart(3, {});
  EXPECT_EQ(leaders(), "leader 3 isr 3 elr ");
}

TEST_F(EligibleLeadersTest, AReplicaThatWithdrewKeepsItsPlaceUntilItSaysThatItLostRecords) {
  const auto tell = [&](const base::DirectoryId& told) {
    disks_[3] = told;
    tell_directory(3);
  };
  for (const int id : {1, 2}) kill(id);
  const auto epoch = partition("t", 0).leader_epoch;
  tell(metadata::withdrawn_from(directory(3)));
  EXPECT_EQ(leaders(), "leader -1 isr  elr 23");
  tell(directory(3));
  EXPECT_EQ(leaders(), "leader 3 isr 3 elr 2");
  EXPECT_GT(partition("t", 0).leader_epoch, epoch);
  tell(metadata::withdrawn_from(directory(3)));
  tell(base::kDirectoryLost);
  EXPECT_EQ(partition("t", 0).directory_of(BrokerId(3)), base::kDirectoryLost);
  tell(directory(3));
  EXPECT_EQ(leaders(), "leader -1 isr  elr 2");
}

TEST_F(EligibleLeadersTest, AnUncleanElectionMakesAWithdrawnReplicaTheOnlyCandidate) {
  for (const int id : {1, 2}) kill(id);
  disks_[3] = metadata::withdrawn_from(directory(3));
  tell_directory(3);
  ASSERT_EQ(leaders(), "leader -1 isr  elr 23");
  elect_uncleanly();
  EXPECT_EQ(leaders(), "leader -1 isr 3 elr ");
  disks_[3] = directory(3);
  tell_directory(3);
  EXPECT_EQ(leaders(), "leader 3 isr 3 elr ");
  EXPECT_EQ(partition("t", 0).leader_recovery_state, metadata::LeaderRecoveryState::kRecovering);
}

TEST_F(EligibleLeadersTest, ANewDiskThatCaughtUpJustBeforeItsLeaderDiedLeads) {
  kill(2);
  restart(3, {.new_disk = true});
  ASSERT_EQ(set_isr({1, 3}), ErrorCode::kNone);
  kill(1);
  tell_directory(3);
  EXPECT_EQ(leaders(), "leader 3 isr 3 elr 1");
}

TEST_F(EligibleLeadersTest, RefusingAFencedMemberOutdatesDelayedCopiesOfTheRequest) {
  beat(3, true);
  const auto epoch = partition("t", 0).partition_epoch;
  EXPECT_EQ(set_isr({1, 2, 3}), ErrorCode::kIneligibleReplica);
  EXPECT_GT(partition("t", 0).partition_epoch, epoch);
  EXPECT_EQ(leaders(), "leader 1 isr 12 elr ");
}

TEST_F(EligibleLeadersTest, WhenAllDisksAreNewTheOperatorDecides) {
  lose_all();
  for (const int id : {3, 2, 1}) restart(id, {.new_disk = true});
  EXPECT_FALSE(partition("t", 0).has_leader());
  elect_uncleanly();
  EXPECT_TRUE(partition("t", 0).has_leader());
}

// All nodes lose power at once, and come back in each order; one of them with a new disk, or never.
TEST_F(EligibleLeadersTest, AfterALossOfPowerAReplicaWithAllRecordsLeads) {
  const std::vector<Record> log = log_;
  const auto epochs = epochs_;
  std::array order{1, 2, 3};
  do {
    for (const int lost : {0, 1, 2, 3, -1, -2, -3}) {
      controller_.deactivate();
      metadata::Delta delta{metadata::Image()};
      for (const Record& record : log) ASSERT_TRUE(delta.apply(record));
      ASSERT_TRUE(controller_.load(delta.image(), next_ - 1));
      epochs_ = epochs;
      activate();
      for (const int id : order) {
        if (id != -lost) restart(id, {.new_disk = id == lost});
      }
      if (lost < 0) kill(-lost);
      const BrokerId leader = partition("t", 0).leader;
      EXPECT_NE(leader, metadata::kNoLeader) << lost << " " << leaders();
      EXPECT_NE(leader.value(), std::abs(lost)) << leaders();
    }
  } while (std::ranges::next_permutation(order).found);
}

TEST_F(EligibleLeadersTest, ANewMinimumClearsOnlyWhereALeaderMovesOn) {
  lose_all();
  set_config("min.insync.replicas", "1");
  EXPECT_EQ(leaders(), "leader -1 isr  elr 23");
  restart(2, {});
  EXPECT_EQ(leaders(), "leader 2 isr 2 elr ");
  restart(1, {});
  set_config("min.insync.replicas", "2");
  set_isr({2, 1});
  kill(1);
  EXPECT_EQ(leaders(), "leader 2 isr 2 elr 1");
  set_config("min.insync.replicas", "1");
  EXPECT_EQ(leaders(), "leader 2 isr 2 elr ");
}

TEST_F(EligibleLeadersTest, ADowngradeLeavesNoPartitionWithoutAWayBack) {
  lose_all();
  ASSERT_EQ(set_feature(metadata::kElrFeature, 0), ErrorCode::kNone);
  restart(1, {});
  restart(2, {});
  EXPECT_EQ(partition("t", 0).leader, BrokerId(2));
}

TEST_F(EligibleLeadersTest, AllowingUncleanElectionsActsAtOnce) {
  lose_all();
  restart(1, {});
  set_config("unclean.leader.election.enable", "true");
  run_upkeep();
  EXPECT_EQ(leaders(), "leader 1 isr 1 elr ");
}

class WithoutElrTest : public ReplicatedTest {
 protected:
  void SetUp() override { set_up(0); }
};

TEST_F(WithoutElrTest, TheLastMemberOfTheIsrDoesNotLeadWithAnEmptyDisk) {
  for (const int id : {1, 2, 3}) kill(id);
  restart(1, {});
  restart(3, {.new_disk = true});
  EXPECT_EQ(leaders(), "leader -1 isr 3 elr ");
}

TEST_F(WithoutElrTest, AnUpgradeGivesTheClusterOneMinimum) {
  const auto kBroker = metadata::ResourceType::kBroker;
  ASSERT_EQ(set_config("min.insync.replicas", "3", kBroker, "1"), ErrorCode::kNone);
  ASSERT_EQ(set_feature(metadata::kElrFeature, 1), ErrorCode::kNone);
  EXPECT_TRUE(controller_.image().configs(kBroker, "1").empty());
  EXPECT_EQ(set_config("min.insync.replicas", "3", kBroker, "1"), ErrorCode::kInvalidConfig);
  // The older request removes what it does not name, but not this.
  wire::AlterConfigsRequest legacy;
  legacy.resources.emplace_back().resource_type = static_cast<std::int8_t>(kBroker);
  EXPECT_EQ(serve(legacy).responses.at(0).error_code, ErrorCode::kNone);
  EXPECT_EQ(controller_.image().configs(kBroker, "").at("min.insync.replicas"), "1");
}

class SoleBrokerTest : public ReplicatedTest {
  void SetUp() override {}
};

TEST_F(SoleBrokerTest, GetsNoMinimumOfItsOwnAndLosesAStoredOne) {
  const auto kBroker = metadata::ResourceType::kBroker;
  const auto store = [&] {
    append({{.record = wire::ConfigRecord{4, "1", "min.insync.replicas", "3", {}}}});
  };
  ASSERT_EQ(set_feature(metadata::kElrFeature, 1), ErrorCode::kNone);
  restart(1, {});
  EXPECT_EQ(set_config("min.insync.replicas", "3", kBroker, "1"), ErrorCode::kInvalidConfig);
  store();
  const wire::AlterConfigsRequest unset{.resources = {{.resource_type = 4, .resource_name = "1"}}};
  EXPECT_EQ(serve(unset).responses.at(0).error_code, ErrorCode::kNone);
  EXPECT_TRUE(controller_.image().configs(kBroker, "1").empty());
  store();
  restart(2, {});
  EXPECT_TRUE(controller_.image().configs(kBroker, "1").empty());
}

TEST_F(WithoutElrTest, AnUpgradeNeedsItsMetadataVersion) {
  append(bootstrap_records({.metadata_version = metadata::metadata_version_of(21)}));
  EXPECT_EQ(set_feature(metadata::kElrFeature, 1), ErrorCode::kInvalidUpdateVersion);
  EXPECT_EQ(set_feature(metadata::kMetadataVersionFeature, 23), ErrorCode::kNone);
  EXPECT_EQ(set_feature(metadata::kElrFeature, 1), ErrorCode::kNone);
}

}  // namespace
}  // namespace moldau::controller
