#include "replica/log_claim.h"

#include <gtest/gtest.h>

#include "replica/replica_fixture.h"
#include "wire/replication_tags.h"

namespace moldau::replica {
namespace claims {

using Starts = std::vector<std::pair<int, int>>;

logstate::LeaderEpochCache epochs_of(const Starts& starts) {
  logstate::LeaderEpochCache epochs;
  for (const auto& [epoch, start] : starts) epochs.assign(LeaderEpoch(epoch), Offset(start));
  return epochs;
}

TEST(LogClaim, FindsWhereTwoLogsPart) {
  struct Row {
    const char* name;
    Starts follower;
    int follower_end;
    Starts leader;
    int leader_end;
    int common;
  };
  const Row rows[] = {
      {"longer in one epoch", {{0, 0}}, 100, {{0, 0}, {4, 50}}, 55, 50},
      {"later epochs", {{0, 0}, {1, 70}, {2, 90}}, 100, {{0, 0}, {4, 50}}, 50, 50},
      {"the leader has an old tail", {{0, 0}, {1, 40}}, 100, {{0, 0}, {4, 50}}, 50, 40},
      {"each lacks an epoch", {{0, 0}, {3, 30}}, 99, {{0, 0}, {2, 20}, {4, 50}}, 50, 20},
      {"the leader is empty", {{0, 0}, {1, 9}}, 100, {{4, 0}}, 0, 0},
      {"the follower begins behind it", {{2, 80}}, 100, {{0, 0}, {4, 50}}, 50, 50},
      {"it begins behind it in one epoch", {{0, 80}}, 100, {{0, 0}, {4, 50}}, 50, 50},
      {"an epoch without records", {{0, 0}, {3, 60}}, 60, {{0, 0}, {4, 50}}, 50, 50},
      {"shorter", {{0, 0}}, 30, {{0, 0}, {4, 50}}, 50, 30},
  };
  for (const Row& row : rows) {
    const LogClaim claim =
        claim_of(epochs_of(row.follower), Offset(0), Offset(row.follower_end)).value();
    EXPECT_EQ(claim_in({claim_tag(claim)}), claim) << row.name;
    EXPECT_EQ(common_end(claim, epochs_of(row.leader), Offset(row.leader_end)), Offset(row.common))
        << row.name;
  }
}

TEST(LogClaim, AnEmptiedLogOutweighsNoLaterEpoch) {
  const auto leader = epochs_of({{0, 0}, {2, 20}, {4, 50}});
  LogClaim claim = claim_of_emptied(LeaderEpoch(2), Offset(100));
  EXPECT_EQ(common_end(claim, leader, Offset(150)), Offset(50));
  EXPECT_EQ(common_end(claim_of_emptied({}, Offset(100)), leader, Offset(150)), Offset(20));
  claim.deleted_below = Offset(100);
  EXPECT_EQ(claim_in({claim_tag(claim)}), claim);
  claim.deleted_below = Offset(101);
  EXPECT_FALSE(claim_in({claim_tag(claim)}));
}

TEST(LogClaim, IsBoundedAndChecked) {
  Starts many;
  for (int i = 0; i < 1000; ++i) many.emplace_back(i, i);
  const LogClaim claim = claim_of(epochs_of(many), Offset(5), Offset(1000)).value();
  EXPECT_EQ(claim.epochs.size(), kClaimedEpochsMax);
  EXPECT_EQ(claim.epochs.back().epoch, LeaderEpoch(999));
  EXPECT_FALSE(claim_of(epochs_of({{3, 0}}), Offset(0), Offset(0)));

  const wire::UnknownTag whole = claim_tag(claim);
  for (std::size_t size = 0; size < whole.bytes.size(); ++size) {
    const auto part = base::SharedBytes::copy_of(whole.bytes.span().first(size));
    EXPECT_FALSE(claim_in({{.tag = wire::kLogClaimTag, .bytes = part}}));
  }
  LogClaim unordered = claim;
  std::swap(unordered.epochs[0], unordered.epochs[1]);
  EXPECT_FALSE(claim_in({claim_tag(unordered)}));
  EXPECT_FALSE(claim_in({claim_tag({.high_watermark = Offset(0), .end = Offset(1)})}));
}

// Guards: older-copy
TEST(LogClaim, TheLongerLogLeadsWhenThatCostsNothingCommitted) {
  struct Row {
    const char* name;
    ClaimFacts facts;
    bool upheld;
  };
  const Row rows[] = {
      {"the leader has just started", {}, true},
      {"an ordinary failover", {.leader_trusted = true, .follower_eligible = true}, false},
      {"known to be committed", {.leader_trusted = true, .follower_committed = true}, true},
      {"both have committed", {.leader_committed = true, .follower_committed = true}, false},
      {"an election on request", {.leader_overrules = true, .follower_committed = true}, false},
      {"a deposed leader's tail", {.leader_inherited = true, .follower_newer = true}, false},
      {"from before an unclean election",
       {.leader_inherited = true, .follower_committed = true},
       false},
      {"the copy has a tail that was cut later",
       {.leader_inherited = true, .follower_committed = true, .follower_newer = true},
       true},
      {"the same before a checkpoint",
       {.leader_inherited = true, .follower_newer = true, .follower_eligible = true},
       true},
      {"the leader has started twice",
       {.leader_inherited = true, .follower_committed = true, .follower_eligible = true},
       true},
      {"an eligible replica's old tail",
       {.leader_inherited = true, .follower_eligible = true},
       false},
      {"lost", {.follower_lost = true}, false},
      {"lost with committed records", {.follower_committed = true, .follower_lost = true}, true},
      {"away during a rewind", {.follower_committed = true, .cut_on_purpose = true}, false},
      {"in sync after a rewind", {.follower_eligible = true, .cut_on_purpose = true}, true},
  };
  for (const Row& row : rows) EXPECT_EQ(upholds_claim(row.facts), row.upheld) << row.name;
}

// Broker 1 has started with ten records, and leads alone.
struct Restarted : Fixture {
  Restarted() : Fixture(three({1})) {
    const LogOffsets log{.log_end = Offset(10), .durable_end = Offset(10)};
    replica = Replica({.self = BrokerId(1), .wait_for_logs = kWaitForLogs}, log);
    static_cast<void>(replica.step(registration_of(three({1})), at(0)));
    set_second(true);
  }
  void set_second(bool alive) {
    const BrokerStatus second{.id = BrokerId(2), .epoch = BrokerEpoch(102), .alive = alive};
    static_cast<void>(replica.step(BrokersChanged{{second}}, at(0)));
  }
  Output yield(bool committed, std::int64_t ms) {
    const IsrMember second{.id = BrokerId(2), .epoch = BrokerEpoch(102)};
    return replica.step(YieldTo{.successor = second, .committed = committed}, at(ms));
  }
  Output respond(const Output& asked, ErrorCode error) {
    return replica.step(AlterPartitionAnswer{.change_id = asked.alter_partition.value().change_id,
                                             .error = error,
                                             .leader_epoch = replica.leader_epoch(),
                                             .partition_epoch = replica.partition_epoch(),
                                             .isr = ids({1})},
                        at(5000));
  }
  void write() {
    append(11);
    EXPECT_TRUE(park(1, 11, 1).released.empty());
    EXPECT_TRUE(sync(11).released.empty());
  }
};

TEST(RestartedLeader, AcknowledgesNothingUntilAllHaveFetched) {
  Restarted leader;
  leader.write();
  EXPECT_TRUE(leader.fetched(2, 11).released.empty());
  EXPECT_FALSE(leader.replica.trusted());
  EXPECT_EQ(leader.fetched(3, 0).released.size(), 1U);
  EXPECT_EQ(leader.high_watermark(), 11);
  EXPECT_TRUE(leader.replica.trusted());
}

TEST(RestartedLeader, WaitsLongerOnlyForRecordsThatAreKnownToBeCommitted) {
  for (const bool committed : {false, true}) {
    Restarted leader;
    leader.set_second(false);
    leader.write();
    EXPECT_FALSE(leader.yield(committed, 2000).alter_partition);
    const Instant end = at(committed ? 2000 : 0) + kWaitForLogs;
    ASSERT_EQ(leader.replica.wake_at(), end);
    EXPECT_EQ(leader.replica.step(Tick{}, end).released.size(), 1U);
  }
}

TEST(RestartedLeader, TellsTheControllerWhetherItLacksCommittedRecords) {
  for (const bool committed : {false, true}) {
    EXPECT_EQ(Restarted().yield(committed, 0).alter_partition.value().lacks_committed, committed);
  }
}

TEST(RestartedLeader, CommitsNothingUntilTheControllerHasDecided) {
  for (const ErrorCode error : {ErrorCode::kNewLeaderElected, ErrorCode::kNetworkException,
                                ErrorCode::kIneligibleReplica, ErrorCode::kNone}) {
    Restarted leader;
    const Output asked = leader.yield(false, 0);
    EXPECT_EQ(asked.alter_partition.value().successor.value().id, BrokerId(2));
    leader.write();
    EXPECT_TRUE(leader.replica.step(Tick{}, at(4000)).released.empty());
    leader.respond(asked, error);
    const bool stays = error == ErrorCode::kIneligibleReplica || error == ErrorCode::kNone;
    EXPECT_EQ(leader.high_watermark(), stays ? 11 : 0) << wire::to_string(error);
    EXPECT_EQ(leader.replica.overrules(), error == ErrorCode::kNone);
  }
}

TEST(RestartedLeader, IsTrustedOnceItHasFollowedInSync) {
  Start start = three({1, 2});
  start.leader = 2;
  start.log = {.log_end = Offset(10), .durable_end = Offset(10)};
  Fixture follower(start);
  static_cast<void>(follower.replica.step(LeaderHighWatermark{Offset(20)}, at(0)));
  EXPECT_FALSE(follower.replica.trusted());
  follower.append(20);
  follower.sync(20);
  EXPECT_TRUE(follower.replica.trusted());
}

TEST(RestartedLeader, TakesNobodyIntoTheIsrWhileItWaits) {
  Restarted leader;
  EXPECT_FALSE(leader.fetched(2, 10).alter_partition);
  static_cast<void>(leader.replica.step(Tick{}, at(0) + kWaitForLogs));
  EXPECT_TRUE(leader.fetched(2, 10, 3500).alter_partition);
}

TEST(RestartedLeader, NeitherSendsNorCommitsWhatItsLogCallsUnshared) {
  Restarted leader;
  static_cast<void>(leader.replica.step(Unshared{Offset(10)}, at(0)));
  leader.write();
  EXPECT_FALSE(leader.replica.must_share());
  static_cast<void>(leader.replica.step(Tick{}, at(4000)));
  const FetchPosition position{.fetch_offset = Offset(5), .replica = BrokerId(2)};
  EXPECT_EQ(leader.replica.check_fetch(position, {}, {}).upto, Offset(10));
  EXPECT_EQ(leader.high_watermark(), 10);
  EXPECT_TRUE(leader.replica.must_share());
  static_cast<void>(leader.replica.step(Unshared{}, at(4000)));
  EXPECT_EQ(leader.high_watermark(), 11);
}

TEST(RestartedLeader, AsksForAnEpochBeforeItCommitsBehindAnOpenEnd) {
  for (const ErrorCode error : {ErrorCode::kNewLeaderElected, ErrorCode::kIneligibleReplica}) {
    Restarted leader;
    static_cast<void>(leader.replica.step(EndLeftOpen{}, at(0)));
    const Output asked = leader.replica.step(Tick{}, at(4000));
    EXPECT_EQ(asked.alter_partition.value().successor.value().id, BrokerId(1));
    leader.respond(asked, error);
    EXPECT_EQ(leader.high_watermark(), error == ErrorCode::kIneligibleReplica ? 10 : 0);
  }
}

TEST(RestartedLeader, TakesARefusalOfTheEpochFromTheMetadata) {
  Restarted leader;
  static_cast<void>(leader.replica.step(EndLeftOpen{}, at(0)));
  ASSERT_TRUE(leader.replica.step(Tick{}, at(4000)).alter_partition);
  Start refused = three({1});
  ++refused.partition_epoch;
  EXPECT_FALSE(leader.replica.step(registration_of(refused), at(4000)).alter_partition);
  EXPECT_EQ(leader.high_watermark(), 10);
}

TEST(RestartedLeader, IsNoLongerTrustedOnceItMayHaveMissedACommit) {
  for (const bool eligible : {true, false}) {
    Start start = three({1, 2});
    start.leader = 2;
    Fixture follower(start);
    static_cast<void>(follower.replica.step(LeaderHighWatermark{Offset(0)}, at(0)));
    Registration outside = registration_of(start);
    outside.isr = ids({2});
    outside.eligible = eligible;
    static_cast<void>(follower.replica.step(outside, at(0)));
    EXPECT_EQ(follower.replica.trusted(), eligible);
  }
}

}  // namespace claims
}  // namespace moldau::replica
