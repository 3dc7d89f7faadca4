// The controllers or the brokers have gone back to backups.
#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "controller/internal/replicated_fixture.h"
#include "metadata/withdrawn_directory.h"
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
  static Restart on_a_backup(int id) {
    return {.report =
                wire::DiskReport{.metadata_end = base::Offset(1), .rolled_back = {directory(id)}}};
  }
  void restore_all() {
    for (const int id : {1, 2, 3}) kill(id);
    for (const int id : {1, 2, 3}) restart(id, on_a_backup(id));
  }
  wire::ElectLeadersResponse::PartitionResult elect_as_kafkas_tool() {
    wire::ElectLeadersRequest request{.election_type = 1};
    request.topic_partitions = {{.topic = base::TopicName("t"), .partitions = {PartitionIndex(0)}}};
    return serve(request).replica_election_results.at(0).partition_result.at(0);
  }
  // Nothing cancels the move.
  ErrorCode move_to(const std::optional<std::vector<int>>& brokers) {
    wire::AlterPartitionReassignmentsRequest request;
    auto& topic = request.topics.emplace_back();
    topic.name = base::TopicName("t");
    auto& wanted = topic.partitions.emplace_back();
    wanted.replicas = std::nullopt;
    if (brokers) wanted.replicas = ids(*brokers);
    return serve(request).responses.at(0).partitions.at(0).error_code;
  }
  void start_over() {
    std::destroy_at(&controller_);
    std::construct_at(&controller_, settings());
    next_ = base::Offset(0);
    epochs_.clear();
    activate();
  }
  void restore(const std::vector<Record>& backup) {
    std::destroy_at(&controller_);
    std::construct_at(&controller_, settings());
    next_ = base::Offset(0);
    append(backup);
    activate();
  }
  std::int64_t allocate(std::int64_t wall_ms, std::int64_t other_ahead_ms = 0) {
    wire::AllocateProducerIdsRequest request;
    request.broker_id = BrokerId(1);
    request.broker_epoch = epochs_[1];
    Context now = context();
    now.wall_now = base::Timestamp(wall_ms);
    now.latest_clock_ahead = base::Milliseconds64(other_ahead_ms);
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

// Guards: restored-disk
TEST_F(RestoreTest, NoOrderOfStartsElectsAnEmptyOrRestoredReplica) {
  enum Flag : std::uint8_t { kElr = 1, kUnclean = 2, kSyncs = 4, kFencedFirst = 8 };
  std::array order{1, 2, 3};
  do {
    // The first `empty` brokers have new disks, and the others backups.
    for (const int empty : {0, 1, 3}) {
      for (int flags = 0; flags < 2 * kFencedFirst; ++flags) {
        start_over();
        set_up((flags & kElr) != 0 ? 1 : 0);
        if ((flags & kUnclean) != 0) set_config("unclean.leader.election.enable", "true");
        for (const int id : {1, 2, 3}) {
          if ((flags & kFencedFirst) != 0) kill(id);
        }
        for (const int id : order) {
          Restart how = id <= empty ? Restart{.new_disk = true} : on_a_backup(id);
          how.syncs = (flags & kSyncs) != 0;
          restart(id, how);
        }
        for (const int id : order) tell_directory(id);
        run_upkeep();
        SCOPED_TRACE(testing::Message() << order[0] << order[1] << " " << empty << " " << flags);
        ASSERT_FALSE(partition("t", 0).has_leader()) << leaders();
        ASSERT_EQ(designate(2), ErrorCode::kNone);
        for (const int id : order) tell_directory(id);
        ASSERT_EQ(leaders(), "leader 2 isr 2 elr ");
        ASSERT_EQ(partition("t", 0).directory_of(BrokerId(2)), disks_[2]);
      }
    }
  } while (std::ranges::next_permutation(order).found);
}

TEST_F(RestoreTest, AnOnlyReplicaLeadsFromABackupOrAnEmptyDisk) {
  ASSERT_EQ(move_to({{1}}), ErrorCode::kNone);
  for (const Restart& how : {on_a_backup(1), Restart{.new_disk = true}}) {
    restart(1, how);
    EXPECT_EQ(leaders(), "leader 1 isr 1 elr ");
  }
}

TEST_F(RestoreTest, AnElectionThatComparesNoLogsTakesNoBackup) {
  restore_all();
  restart(1, {.new_disk = true});
  const auto result = elect_as_kafkas_tool();
  EXPECT_EQ(result.error_code, ErrorCode::kEligibleLeadersNotAvailable);
  EXPECT_TRUE(result.error_message.value_or("").contains("moldau cluster elect"));
}

TEST_F(RestoreTest, ABackupThatWithdrawsForDamageStaysLost) {
  restore_all();
  for (const base::DirectoryId& told : {metadata::withdrawn_from(directory(3)), directory(3)}) {
    disks_[3] = told;
    tell_directory(3);
  }
  EXPECT_EQ(leaders(), "leader -1 isr  elr ");
}

TEST_F(RestoreTest, AReplicaThatAMoveAddsDoesNotWinOverBackups) {
  restore_all();
  ASSERT_EQ(move_to({{4, 2, 3}}), ErrorCode::kNone);
  set_config("unclean.leader.election.enable", "true");
  run_upkeep();
  EXPECT_EQ(leaders(), "leader -1 isr  elr ");
}

TEST_F(RestoreTest, ACancelDoesNotDropTheOnlyCompleteReplica) {
  ASSERT_EQ(move_to({{3, 4, 5}}), ErrorCode::kNone);
  ASSERT_EQ(set_isr({1, 4}), ErrorCode::kNone);
  for (const int id : {4, 1}) kill(id);
  restart(1, on_a_backup(1));
  ASSERT_EQ(leaders(), "leader -1 isr  elr 4");
  EXPECT_EQ(move_to(std::nullopt), ErrorCode::kInvalidReplicaAssignment);
}

TEST_F(RestoreTest, WithoutElrAMoveDoesNotEndOnABackupAlone) {
  start_over();
  set_up(0);
  restore_all();
  ASSERT_EQ(move_to({{3}}), ErrorCode::kNone);
  EXPECT_EQ(partition("t", 0).replicas.size(), 3u);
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

TEST_F(RestoreTest, ProducerIdsFollowTheClock) {
  constexpr std::int64_t kNow = 1'800'000'000'000;
  EXPECT_GT(allocate(kNow), kNow * 1000);
  const std::vector<Record> backup = std::exchange(log_, {});
  restore(backup);
  const std::int64_t first = allocate(kNow);
  EXPECT_EQ(allocate(kNow - 60'000), first + 1000);
  restore(backup);
  EXPECT_GE(allocate(kNow + 10), first + 2000);
  EXPECT_LT(first, std::int64_t{1} << 53);
}

TEST_F(RestoreTest, ProducerIdsFollowTheClockAgainAfterOneWasFarAhead) {
  constexpr std::int64_t kNow = 1'800'000'000'000;
  constexpr std::int64_t kYear2200 = 7'258'118'400'000;
  restore(std::exchange(log_, {}));
  allocate(kNow);
  EXPECT_GE(allocate(kNow, kYear2200 - kNow), kYear2200 * 1000);
  const std::vector<Record> backup = std::exchange(log_, {});
  const std::int64_t first = allocate(kNow);
  EXPECT_GT(first, kYear2200 * 1000);
  EXPECT_LT(first, std::int64_t{1} << 53);
  EXPECT_EQ(allocate(kNow), first + 1000);
  restore(backup);
  EXPECT_EQ(allocate(kNow + 10), first + 10'000);
  EXPECT_LE(allocate(kNow, std::int64_t{1} << 62), std::int64_t{1} << 62);
  EXPECT_GT(allocate(kNow), first);
}

}  // namespace
}  // namespace moldau::controller
