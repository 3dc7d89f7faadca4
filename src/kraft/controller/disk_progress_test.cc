// Brokers that return on a wiped or restored disk, under its old directory id.
#include "controller/disk_progress.h"

#include "controller/internal/replicated_fixture.h"

namespace moldau::controller {
namespace {

class RolledBackDiskTest : public ReplicatedTest {
 protected:
  wire::DiskReport report(int disk, std::int64_t end) {
    return {.metadata_directory = directory(disk), .metadata_end = base::Offset(end)};
  }
  // Broker 3 is the last leader, and has had the metadata log up to offset `synced`.
  void stop_all(const std::string& min_isr, std::int64_t synced = 10) {
    set_config("min.insync.replicas", min_isr);
    wire::BrokerHeartbeatRequest request;
    request.broker_id = BrokerId(3);
    request.broker_epoch = epochs_[3];
    request.unknown_tags.push_back(wire::disk_report_tag(report(3, synced)));
    controller_.heard(request, now_);
    for (const int id : {1, 2, 3}) kill(id);
  }
};

// Guards: restored-disk
TEST_F(RolledBackDiskTest, AWipedLastLeaderLosesEvenAnUncleanElection) {
  stop_all("1");
  restart(3, {.report = wire::DiskReport{.rolled_back = {directory(3)}}});
  set_config("unclean.leader.election.enable", "true");
  run_upkeep();
  EXPECT_EQ(leaders(), "leader -1 isr  elr ");
  restart(2, {});
  EXPECT_EQ(leaders(), "leader 2 isr 2 elr ");
}

TEST_F(RolledBackDiskTest, AWipedReplicaThatWasOutOfSyncLosesAnUncleanElection) {
  stop_all("1");
  restart(1, {.report = wire::DiskReport{.rolled_back = {directory(1)}}});
  set_config("unclean.leader.election.enable", "true");
  run_upkeep();
  EXPECT_EQ(leaders(), "leader -1 isr  elr 3");
  restart(2, {});
  EXPECT_EQ(leaders(), "leader 2 isr 2 elr ");
}

TEST_F(RolledBackDiskTest, ALastLeaderLeadsIfAnotherOfItsDisksWasWiped) {
  stop_all("1");
  restart(3, {.report = wire::DiskReport{.rolled_back = {directory(33)}}});
  EXPECT_EQ(leaders(), "leader 3 isr 3 elr ");
}

TEST_F(RolledBackDiskTest, ASnapshotLeadsOnlyAfterItHasCaughtUp) {
  stop_all("2");
  restart(3, {.report = report(3, 9)});
  EXPECT_EQ(leaders(), "leader -1 isr  elr 2");
  restart(2, {});
  ASSERT_EQ(set_isr({2, 3}), ErrorCode::kNone);
  tell_directory(3);
  kill(2);
  EXPECT_EQ(leaders(), "leader 3 isr 3 elr 2");
}

TEST_F(RolledBackDiskTest, ASnapshotWaitsThoughTheOtherBrokersAreUnregistered) {
  stop_all("1");
  restart(3, {.report = report(3, 9)});
  EXPECT_EQ(leaders(), "leader -1 isr  elr ");
  for (const int id : {1, 2}) {
    wire::UnregisterBrokerRequest request;
    request.broker_id = BrokerId(id);
    ASSERT_EQ(serve(request).error_code, ErrorCode::kNone);
  }
  restart(3, {.report = report(3, 10)});
  EXPECT_EQ(leaders(), "leader -1 isr  elr ");
}

TEST_F(RolledBackDiskTest, ACrashOrANewMetadataLogIsNoSnapshot) {
  stop_all("2");
  for (const wire::DiskReport& each : {report(3, 10), report(3, -1), report(33, 5)}) {
    restart(3, {.report = each});
    EXPECT_EQ(leaders(), "leader 3 isr 3 elr 2");
    kill(3);
  }
}

TEST_F(RolledBackDiskTest, ARestoredControllerIgnoresAnOffsetBeyondItsLog) {
  stop_all("2", 1'000'000);
  restart(3, {.report = report(3, 10)});
  EXPECT_EQ(leaders(), "leader 3 isr 3 elr 2");
}

TEST_F(RolledBackDiskTest, AControllerLearnsFromTheLogWhatAnotherHasHeard) {
  stop_all("2");
  DiskProgress other;
  other.note(BrokerId(2), report(2, 10));
  wire::NoOpRecord no_op;
  other.write_to(no_op);
  append(std::vector<Record>{{.record = no_op, .version = 0}});
  restart(2, {.report = report(2, 9)});
  EXPECT_EQ(leaders(), "leader -1 isr  elr 3");
}

}  // namespace
}  // namespace moldau::controller
