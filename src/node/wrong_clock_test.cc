// One node of three has a wrong clock, or other settings, and nothing is lost by it.
#include "apis/health.h"
#include "node/cluster_test.h"
#include "storage/table_test.h"
#include "wire/describe_transactions_request.h"
#include "wire/describe_transactions_response.h"
#include "wire/init_producer_id_request.h"
#include "wire/init_producer_id_response.h"
#include "wire/offset_fetch_request.h"
#include "wire/offset_fetch_response.h"

namespace moldau::broker::testing {
namespace {

constexpr base::Duration kTenDays = std::chrono::days(10);
// After this long, a node knows that a leap of its clock was wrong.
constexpr base::Duration kLeapDecided = 14s;

class WrongClock : public ::testing::Test {
 protected:
  explicit WrongClock(TestCluster::Settings more = {}) : cluster_(settings(std::move(more))) {
    cluster_.world.run_for(2s);
    while (!cluster_.broker(active_).controller().active()) ++active_;
    second_ = active_ % 3 + 1;
    third_ = second_ % 3 + 1;
  }
  void shift(int id, base::Duration by) { cluster_.machine(id).shift_wall_clock(by); }
  void pass(base::Duration time) { cluster_.world.run_for(time); }
  // No test moves the clock of the client's machine.
  base::Timestamp true_time() { return cluster_.world.nodes().front()->wall_now(); }
  storage::Log& log(int id) { return *cluster_.partition(id, "t")->log(); }
  std::int64_t start(int id) { return log(id).log_start_offset().value(); }
  void produce(int id, BatchSpec batch = {}) {
    batch.timestamp = true_time();
    ASSERT_EQ(cluster_.produce(id, "t", batch), wire::ErrorCode::kNone);
  }
  std::string trouble(int id) {
    return sim::run_task(cluster_.world, cluster_.machine(id).loop(0), cluster_.broker(id).health())
        .sentence(HealthKind::kClockWrong);
  }
  void set_on_broker(int id, const std::string& key, const std::string& value) {
    wire::IncrementalAlterConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = 4;
    resource.resource_name = std::to_string(id);
    resource.configs.emplace_back().name = key;
    resource.configs.back().value = value;
    const auto response = cluster_.ask<wire::IncrementalAlterConfigsResponse>(id, request);
    ASSERT_EQ(response.responses.at(0).error_code, wire::ErrorCode::kNone);
  }

  // Node 3 stays down, so no majority agrees on the time.
  void start_two_with_clock_of_1(base::Duration ahead) {
    for (const int id : {1, 2, 3}) cluster_.crash(id);
    shift(1, ahead);
    cluster_.restart(1);
    cluster_.restart(2);
    ASSERT_TRUE(cluster_.eventually([&] { return cluster_.serves(1) && cluster_.serves(2); }));
  }
  void commit_and_init(base::Milliseconds64 retention, std::int16_t version) {
    wire::OffsetCommitRequest commit;
    commit.group_id = base::GroupId("g");
    commit.retention_time_ms = retention;
    commit.topics.emplace_back().name = base::TopicName("t");
    commit.topics[0].partitions.emplace_back().committed_offset = base::Offset(5);
    wire::InitProducerIdRequest init;
    init.transactional_id = base::TransactionalId("id");
    init.transaction_timeout_ms = 10s;
    ASSERT_TRUE(cluster_.eventually([&] {
      return cluster_.ask<wire::InitProducerIdResponse>(1, init).error_code ==
             wire::ErrorCode::kNone;
    }));
    cluster_.ask<wire::OffsetCommitResponse>(1, commit, version);
  }
  // The offset and the transactional id, a while later.
  std::pair<bool, bool> kept() {
    pass(4s);
    wire::OffsetFetchRequest fetch;
    fetch.groups.emplace_back().group_id = base::GroupId("g");
    fetch.groups[0].topics.reset();
    wire::DescribeTransactionsRequest describe;
    describe.transactional_ids.emplace_back("id");
    const auto states = cluster_.ask<wire::DescribeTransactionsResponse>(1, describe);
    return {!cluster_.ask<wire::OffsetFetchResponse>(1, fetch, 9).groups.at(0).topics.empty(),
            states.transaction_states.at(0).error_code == wire::ErrorCode::kNone};
  }

  // Node 1 leads it.
  void create_table() {
    cluster_.create("t", {1, 2, 3},
                    {{"cleanup.policy", "compact"},
                     {"segment.ms", "500"},
                     {"min.cleanable.dirty.ratio", "0.001"}});
  }
  void put(const std::string& key, const std::optional<std::string>& value) {
    const auto batch = storage::testing::table_write(key, value, true_time()).flatten();
    const auto response = cluster_.ask<wire::ProduceResponse>(
        1, TestNode::produce_request("t", {{0, batch}}), kTestedProduceVersion);
    ASSERT_EQ(response.responses.at(0).partition_responses.at(0).error_code,
              wire::ErrorCode::kNone);
  }
  void let_cleaners_run() {
    for (int round = 0; round < 6; ++round) {
      put("filler", "x");
      pass(700ms);
    }
  }
  std::size_t tombstones(int id) {
    return storage::testing::table_in(base::SharedBytes::copy_of(cluster_.bytes(id, "t")))
        .tombstones;
  }
  bool has_overwritten_value(int id) { return cluster_.bytes(id, "t").contains("overwritten"); }

  static TestCluster::Settings settings(TestCluster::Settings more) {
    more.insert({{"log.cleaner.backoff.ms", "200"},
                 {"log.retention.check.interval.ms", "100"},
                 {"offsets.retention.check.interval.ms", "100"},
                 {"transaction.remove.expired.transaction.cleanup.interval.ms", "100"},
                 {"moldau.disk.reserve.bytes", "4194304"}});
    return more;
  }

  TestCluster cluster_;
  int active_ = 1;
  int second_ = 0;
  int third_ = 0;
};

// Guards: wrong-clock
TEST_F(WrongClock, OfAnyOneNodeDeletesNothingAndIsReported) {
  cluster_.create("t", {second_, third_, active_});
  produce(second_, {.producer_id = 7, .sequence = 0});
  for (const int wrong : {second_, third_, active_}) {
    shift(wrong, kTenDays);
    pass(kLeapDecided);
    for (const int id : {1, 2, 3}) {
      EXPECT_EQ(start(id), 0);
      EXPECT_EQ(log(id).producers().producers().size(), 1U);
      EXPECT_EQ(trouble(id).contains("ahead"), id == wrong) << trouble(id);
    }
    shift(wrong, -kTenDays);
    EXPECT_EQ(trouble(wrong), "");
    pass(2s);
  }
}

TEST_F(WrongClock, OfTheActiveControllerDeletesNothingThatItLeads) {
  cluster_.create("t", {active_, second_, third_});
  produce(active_);
  shift(active_, kTenDays);
  pass(20s);
  EXPECT_EQ(start(active_), 0);
}

TEST_F(WrongClock, OfALeaderThatIsCutOffDeletesNothing) {
  cluster_.create("t", {second_});
  pass(1s);
  produce(second_);
  cluster_.isolate(second_);
  shift(second_, kTenDays);
  pass(30s);
  EXPECT_EQ(start(second_), 0);
}

TEST_F(WrongClock, AcrossARestartDeletesNothingEvenWhileOnlyTwoDisagree) {
  cluster_.create("t", {1});
  pass(1s);
  produce(1);
  start_two_with_clock_of_1(kTenDays);
  pass(20s);
  EXPECT_EQ(start(1), 0);
  EXPECT_TRUE(trouble(2).contains("no majority")) << trouble(2);
  cluster_.restart(3);
  pass(20s);
  EXPECT_EQ(start(1), 0);
  EXPECT_TRUE(trouble(1).contains("ahead")) << trouble(1);
  EXPECT_EQ(trouble(2), "");
}

TEST_F(WrongClock, ThatNobodyHasCheckedFailsNoSendForGood) {
  cluster_.create("t", {1});
  start_two_with_clock_of_1(-kTenDays);
  produce(1);
  EXPECT_EQ(cluster_.produce(1, "t", {.timestamp = true_time() + 86'400'000}),
            wire::ErrorCode::kNotEnoughReplicas);
  cluster_.restart(3);
  pass(10s);
  produce(1);
  EXPECT_EQ(cluster_.produce(1, "t", {.timestamp = true_time() + 86'400'000}),
            wire::ErrorCode::kInvalidTimestamp);
}

TEST_F(WrongClock, ThatIsAheadMakesNoOtherNodeRefuseARecord) {
  cluster_.create("t", {2}, {{"message.timestamp.before.max.ms", "60000"}});
  start_two_with_clock_of_1(kTenDays);
  produce(2);
}

// Guards: wrong-clock
TEST_F(WrongClock, ThatIsBehindBeforeAMajorityAgreesMakesNothingExpireEarly) {
  cluster_.create("t", {1}, {{"message.timestamp.type", "LogAppendTime"}});
  for (const char* name : {"__consumer_offsets", "__transaction_state"}) {
    cluster_.create(name, {1}, {{"cleanup.policy", "compact"}});
  }
  start_two_with_clock_of_1(-kTenDays);
  produce(1);
  commit_and_init(1h, 4);
  shift(1, kTenDays);
  EXPECT_EQ(kept(), std::pair(true, true));
  EXPECT_EQ(start(1), 0);
  for (const int id : {1, 2}) shift(id, kTenDays);
  EXPECT_EQ(kept(), std::pair(false, false));
  EXPECT_EQ(start(1), 1);
}

// Guards: wrong-clock
TEST_F(WrongClock, ThatStampedAFileMakesNoRecordWithoutATimestampLookOld) {
  cluster_.create("t", {1}, {{"retention.ms", "60000"}});
  pass(1s);
  shift(1, -kTenDays);
  ASSERT_EQ(cluster_.produce(1, "t", {.timestamp = base::kNoTimestamp}), wire::ErrorCode::kNone);
  cluster_.stop(1);
  shift(1, kTenDays);
  for (const int expired : {0, 0, 1}) {
    cluster_.restart(1);
    pass(25s);
    EXPECT_EQ(start(1), expired);
    cluster_.stop(1);
  }
}

TEST_F(WrongClock, ThatIsBehindMakesNoRecordLookOld) {
  cluster_.create("t", {1, 2, 3}, {{"message.timestamp.type", "LogAppendTime"}});
  shift(1, -kTenDays);
  produce(1);
  cluster_.stop(1);
  ASSERT_TRUE(cluster_.eventually([&] { return cluster_.leads(2, "t"); }));
  pass(3s);
  EXPECT_EQ(start(2), 0);
}

TEST_F(WrongClock, OfAllNodesIsTheTime) {
  cluster_.create("t", {1, 2, 3});
  produce(1);
  for (const int id : {1, 2, 3}) shift(id, kTenDays);
  pass(4s);
  for (const int id : {1, 2, 3}) {
    EXPECT_EQ(start(id), 1);
    EXPECT_EQ(trouble(id), "");
  }
}

TEST_F(WrongClock, OfACoordinatorExpiresNoOffsetAndNoTransactionalId) {
  cluster_.create("t", {1, 2, 3});
  for (const char* name : {"__consumer_offsets", "__transaction_state"}) {
    cluster_.create(name, {1, 2, 3}, {{"cleanup.policy", "compact"}});
  }
  pass(2s);
  shift(1, -kTenDays);
  commit_and_init(-1ms, 9);
  for (int step = 0; step < 2; ++step) {
    shift(1, kTenDays);
    EXPECT_EQ(kept(), std::pair(true, true));
  }
  shift(1, -kTenDays);
  for (const int id : {2, 3}) shift(id, 2 * kTenDays);
  EXPECT_EQ(kept(), std::pair(true, true)) << "they are old, but not by this node's clock";
  shift(1, kTenDays);
  EXPECT_EQ(kept(), std::pair(false, false)) << "they are old by both clocks, which still differ";
}

TEST_F(WrongClock, DelaysRetentionOnlyByItsError) {
  cluster_.create("t", {1}, {{"retention.ms", "5000"}});
  pass(1s);
  shift(1, -40s);
  for (const std::int64_t offset : {0, 1}) {
    const base::Timestamp time = offset == 0 ? true_time() : base::kNoTimestamp;
    ASSERT_EQ(cluster_.produce(1, "t", {.timestamp = time}), wire::ErrorCode::kNone);
    pass(40s);
    EXPECT_EQ(start(1), offset);
    pass(offset == 0 ? 10s : 50s);  // The error counts twice for the time of a file.
    EXPECT_EQ(start(1), offset + 1);
  }
}

TEST_F(WrongClock, ThatIsYearsAheadWithoutAMajorityHoldsUpNoExpiry) {
  cluster_.create("t", {1},
                  {{"message.timestamp.type", "LogAppendTime"}, {"retention.ms", "10000"}});
  pass(1s);
  start_two_with_clock_of_1(100 * kTenDays);
  produce(1, {.producer_id = 7, .sequence = 0});
  pass(5s);
  EXPECT_EQ(start(1), 0);
  pass(10s);
  EXPECT_EQ(start(1), 1);
  EXPECT_EQ(log(1).producers().producers().size(), 1U);
}

TEST_F(WrongClock, RefusesOnlyARecordBeyondBothBounds) {
  constexpr std::int64_t kHourMs = 3'600'000;
  cluster_.create("t", {1}, {{"message.timestamp.before.max.ms", "60000"}});
  pass(1s);
  for (const int sign : {1, -1}) {
    shift(1, sign * 8h);
    for (const int hours : {-2, 0, 8, 10}) {
      EXPECT_EQ(cluster_.produce(1, "t", {.timestamp = true_time() + kHourMs * sign * hours}),
                hours % 8 == 0 ? wire::ErrorCode::kNone : wire::ErrorCode::kInvalidTimestamp);
    }
    shift(1, -sign * 8h);
  }
}

TEST_F(WrongClock, PurgesNoTombstone) {
  create_table();
  put("gone", std::nullopt);
  let_cleaners_run();
  for (const int wrong : {1, 2}) {
    shift(wrong, kTenDays);
    let_cleaners_run();
    pass(kLeapDecided);
    let_cleaners_run();
    EXPECT_EQ(tombstones(wrong), 1U);
    shift(wrong, -kTenDays);
  }
}

TEST_F(WrongClock, KeepsNoTombstoneThatIsOldByBothBounds) {
  set_on_broker(1, "log.cleaner.delete.retention.ms", "1000");
  create_table();
  shift(1, 100 * kTenDays);
  pass(kLeapDecided);
  put("gone", std::nullopt);
  let_cleaners_run();
  let_cleaners_run();
  EXPECT_EQ(tombstones(1), 0U);
}

// Guards: wrong-clock
TEST_F(WrongClock, ThatLeapsAheadStampsNoRecord) {
  cluster_.create("t", {1, 2, 3},
                  {{"message.timestamp.type", "LogAppendTime"}, {"retention.ms", "5000"}});
  shift(1, kTenDays);
  produce(1);
  EXPECT_EQ(start(1), 0);
  pass(10s);
  EXPECT_EQ(start(1), 1);
}

// The monotonic clocks stand still in a sleep or a pause, so the nodes see only their wall clocks
// leap.
class PausedMachines : public WrongClock {
 protected:
  void pause_all(base::Duration duration) {
    for (const int id : {1, 2, 3}) shift(id, duration);
  }
};

// Guards: wrong-clock
TEST_F(PausedMachines, KeepTheRecordsAndProducersThatComeRightAfterwards) {
  cluster_.create("t", {1, 2, 3}, {{"message.timestamp.type", "LogAppendTime"}});
  std::int32_t nights = 0;
  for (const base::Duration duration : {kTenDays, kTenDays, 40 * kTenDays}) {
    pass(2300ms);
    pause_all(duration);
    produce(1, {.producer_id = 7 + nights, .sequence = 0});
    pass(kLeapDecided);
    EXPECT_EQ(start(1), nights) << "only those from before the pause are old";
    EXPECT_NE(log(1).producers().find(base::ProducerId(7 + nights)), nullptr);
    ++nights;
  }
}

TEST_F(PausedMachines, KeepARecordWithoutATimestamp) {
  cluster_.create("t", {1, 2, 3});
  pause_all(kTenDays);
  ASSERT_EQ(cluster_.produce(1, "t", {.timestamp = base::kNoTimestamp}), wire::ErrorCode::kNone);
  pass(kLeapDecided);
  EXPECT_EQ(start(1), 0);
}

TEST_F(PausedMachines, KeepAnOffsetAndATransactionalId) {
  cluster_.create("t", {1, 2, 3});
  for (const char* name : {"__consumer_offsets", "__transaction_state"}) {
    cluster_.create(name, {1, 2, 3}, {{"cleanup.policy", "compact"}});
  }
  pass(2s);
  pause_all(kTenDays);
  commit_and_init(-1ms, 9);
  pass(kLeapDecided);
  EXPECT_EQ(kept(), std::pair(true, true));
  pause_all(kTenDays);
  EXPECT_EQ(kept(), std::pair(false, false));
}

TEST_F(PausedMachines, KeepARecordWithoutAMajorityOfClocks) {
  cluster_.create("t", {2}, {{"message.timestamp.type", "LogAppendTime"}});
  start_two_with_clock_of_1(-kTenDays);
  pass(3s);
  pause_all(3 * kTenDays);
  produce(2);
  pass(kLeapDecided);
  EXPECT_EQ(start(2), 0);
}

// Without its session, the broker would let the producer go while the record waits.
class PausedMachinesInALongSession : public WrongClock {
 protected:
  PausedMachinesInALongSession()
      : WrongClock(TestCluster::Settings{{"broker.session.timeout.ms", "60000"}}) {}
};

TEST_F(PausedMachinesInALongSession, KeepARecordThatComesWhileNoControllerResponds) {
  cluster_.create("t", {second_}, {{"message.timestamp.type", "LogAppendTime"}});
  pass(1s);
  cluster_.isolate(second_);
  shift(second_, kTenDays);
  EXPECT_EQ(cluster_.produce(second_, "t", {}, 1, 1s), wire::ErrorCode::kNone);
  EXPECT_EQ(start(second_), 0);
}

using FollowerSettings = WrongClock;

// Guards: wrong-clock
TEST_F(FollowerSettings, DeleteNothingThatTheLeaderKeeps) {
  set_on_broker(2, "log.retention.ms", "1");
  set_on_broker(3, "log.retention.bytes", "1");
  cluster_.create("t", {1, 2, 3}, {{"segment.ms", "500"}});
  for (int i = 0; i < 3; ++i) {
    produce(1);
    pass(2s);
  }
  cluster_.crash(2);
  cluster_.restart(2);
  pass(20s);
  EXPECT_EQ(start(2), 0);
  EXPECT_EQ(start(3), 0);
}

TEST_F(FollowerSettings, CompactNothingBeforeTheLeader) {
  set_on_broker(1, "log.cleaner.min.compaction.lag.ms", "20000");
  set_on_broker(1, "log.cleaner.delete.retention.ms", "20000");
  set_on_broker(2, "log.cleaner.delete.retention.ms", "1");
  create_table();
  put("gone", "overwritten");
  put("gone", std::nullopt);
  let_cleaners_run();
  EXPECT_TRUE(has_overwritten_value(2));
  pass(20s);
  EXPECT_FALSE(has_overwritten_value(2)) << "it hears of a compaction without new records";
  set_on_broker(1, "log.cleaner.min.compaction.lag.ms", "0");
  let_cleaners_run();
  EXPECT_EQ(tombstones(2), 1U);
  pass(20s);
  let_cleaners_run();
  EXPECT_EQ(tombstones(2), 0U);
}

TEST_F(FollowerSettings, WithLargerSegmentsStillFreeTheSpace) {
  set_on_broker(1, "log.segment.bytes", "1048576");
  cluster_.create("t", {1, 2, 3}, {{"retention.bytes", "1"}});
  for (int i = 0; i < 8; ++i) {
    produce(1, {.value_bytes = 600'000});
    pass(1s);
  }
  EXPECT_LT(log(2).size_bytes(), 2'000'000U);
}

TEST_F(FollowerSettings, OnAFullDiskStillFreeTheSpace) {
  set_on_broker(1, "log.retention.ms", "60000");
  cluster_.create("t", {1, 2, 3}, {{"segment.ms", "500"}});
  produce(1, {.value_bytes = 600'000});
  pass(50s);
  produce(1);
  sim::Node& full = cluster_.machine(2);
  const auto space = sim::run_task(cluster_.world, full.loop(0), full.disk().space("/data"));
  full.disk_options().capacity_bytes = space->total_bytes - space->free_bytes + (3U << 20);
  pass(6s);
  produce(1);
  pass(15s);
  ASSERT_EQ(cluster_.durable_end(2, "t"), 2);
  EXPECT_EQ(start(2), 1);
}

}  // namespace
}  // namespace moldau::broker::testing
