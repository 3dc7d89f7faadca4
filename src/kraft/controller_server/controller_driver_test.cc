// The controller driver against a raft driver that is told what to do.
#include "controller_server/controller_driver.h"

#include <vector>

#include <gtest/gtest.h>

#include "controller/bootstrap.h"
#include "rt/sleep.h"
#include "rt/timed_event.h"
#include "sim_runtime/node.h"
#include "sim_runtime/run_task.h"
#include "sim_runtime/simulation.h"

namespace moldau::broker {
namespace {

using namespace std::chrono_literals;
using wire::ErrorCode;

constexpr base::BrokerId kSelf{1};

// Takes what it is given and commits nothing. The RPCs are nobody's here.
class StubRaft final : public RaftDriver {
 public:
  explicit StubRaft(rt::Loop& loop) : released(loop), loop_(&loop) {}

  rt::Task<std::expected<storage::JournalEvidence, std::string>> journal_evidence(
      base::BrokerId) override {
    co_return storage::JournalEvidence{};
  }
  void add_listener(RaftListener&) override {}
  void set_snapshot_source(SnapshotSource&) override {}
  void set_channel(QuorumChannel&) override {}
  void start() override {}
  rt::Task<> shut_down(base::Duration) override { co_return; }

  std::expected<AppendedBatch, ErrorCode> append(
      base::LeaderEpoch, std::span<const base::SharedBytes> records) override {
    if (refusal) {
      ++refused;
      return std::unexpected(*refusal);
    }
    const base::Offset first = next_;
    next_ += static_cast<std::int64_t>(records.size());
    ++appended;
    return AppendedBatch{.base_offset = first, .last_offset = next_ - 1};
  }
  base::Offset next_offset() const override { return next_; }
  rt::Task<std::expected<void, ErrorCode>> wait_committed(base::LeaderEpoch, base::Offset,
                                                          base::Instant deadline) override {
    constexpr int kFar = 100'000;
    ++waits;
    if (commits) {
      if (holds_from && next_ >= *holds_from) co_await released.wait();
      co_return {};
    }
    // An endless loop around this call shall be a failed test, not one that hangs.
    if (waits > kFar) co_await rt::sleep_for(*loop_, 1h);
    rt::TimedEvent end(*loop_, deadline);
    waiting_.push_back(&end);
    if (!lost_) co_await end.wait();
    std::erase(waiting_, &end);
    co_return std::unexpected(lost_ ? ErrorCode::kNotController : ErrorCode::kRequestTimedOut);
  }
  void resign(base::LeaderEpoch) override { ++resigned; }

  raft::LeaderAndEpoch leader_and_epoch() const override { return {}; }
  std::optional<raft::HostPort> leader_address(std::string_view) const override { return {}; }
  std::optional<base::Offset> high_watermark() const override { return {}; }
  rt::Task<raft::VoterChangeResponse> change_voters(raft::VoterChangeRequest) override {
    co_return raft::VoterChangeResponse{};
  }
  bool in_touch() const override { return true; }
  base::Duration quorum_silence() const override { return {}; }
  std::vector<base::BrokerId> earlier_voters() const override { return {}; }
  base::Offset durably_committed_end() const override { return told_offset(); }
  base::Offset told_offset() const override { return base::Offset(0); }
  const raft::LogSummary& log_summary() const override { return summary_; }
  const raft::VoterSet& voters() const override { return voters_; }
  raft::KRaftVersion kraft_version() const override { return raft::kKRaftVersion1; }
  const std::optional<std::string>& failed() const override { return failed_; }

  rt::Task<wire::VoteResponse> vote(wire::VoteRequest, RaftRequestInfo) override {
    co_return wire::VoteResponse{};
  }
  rt::Task<wire::BeginQuorumEpochResponse> begin_quorum_epoch(wire::BeginQuorumEpochRequest,
                                                              RaftRequestInfo) override {
    co_return wire::BeginQuorumEpochResponse{};
  }
  rt::Task<wire::EndQuorumEpochResponse> end_quorum_epoch(wire::EndQuorumEpochRequest,
                                                          RaftRequestInfo) override {
    co_return wire::EndQuorumEpochResponse{};
  }
  rt::Task<wire::FetchResponse> fetch(wire::FetchRequest, RaftRequestInfo) override {
    co_return wire::FetchResponse{};
  }
  rt::Task<wire::FetchSnapshotResponse> fetch_snapshot(wire::FetchSnapshotRequest,
                                                       RaftRequestInfo) override {
    co_return wire::FetchSnapshotResponse{};
  }
  rt::Task<wire::DescribeQuorumResponse> describe_quorum(wire::DescribeQuorumRequest,
                                                         RaftRequestInfo) override {
    co_return wire::DescribeQuorumResponse{};
  }

  // From now on every wait for a commit fails, those that are under way and those to come.
  void lose() {
    lost_ = true;
    for (rt::TimedEvent* end : waiting_) end->set();
  }

  std::optional<ErrorCode> refusal;
  bool commits = false;  // at once, but in a log as long as `holds_from` only once `released`
  std::optional<base::Offset> holds_from;
  rt::Event released;
  int waits = 0;
  int refused = 0;
  int resigned = 0;
  std::size_t appended = 0;

 private:
  rt::Loop* loop_;
  bool lost_ = false;
  std::vector<rt::TimedEvent*> waiting_;
  base::Offset next_{0};
  raft::LogSummary summary_;
  raft::VoterSet voters_;
  std::optional<std::string> failed_;
};

controller::Settings settings() {
  controller::Settings settings;
  settings.node_id = kSelf;
  settings.cluster_id = "cluster";
  settings.controller.broker_session_timeout = std::chrono::milliseconds(9000);
  settings.controller.leader_imbalance_check_interval = std::chrono::seconds(300);
  settings.controller.unclean_election_interval = std::chrono::seconds(300);
  settings.kraft_version = 1;
  return settings;
}

wire::BrokerRegistrationRequest registration(int id) {
  wire::BrokerRegistrationRequest request;
  request.broker_id = base::BrokerId(id);
  request.cluster_id = "cluster";
  request.incarnation_id = base::Uuid{.msb = 5, .lsb = static_cast<std::uint64_t>(id)};
  request.listeners.push_back({.name = "PLAINTEXT",
                               .host = "host",
                               .port = 9092,
                               .security_protocol = 0,
                               .unknown_tags = {}});
  for (const auto& [name, range] : metadata::supported_features()) {
    request.features.push_back({.name = std::string(name),
                                .min_supported_version = range.min,
                                .max_supported_version = range.max,
                                .unknown_tags = {}});
  }
  request.log_dirs = {
      base::DirectoryId(base::Uuid{.msb = 7, .lsb = static_cast<std::uint64_t>(id)})};
  return request;
}

class ControllerDriverTest : public ::testing::Test {
 protected:
  explicit ControllerDriverTest()
      : node_(world_.add_node({.name = "n", .loops = 1})),
        raft_(loop()),
        asked_(loop()),
        driver_(loop(), raft_, settings(), controller::bootstrap_records({})) {}
  ~ControllerDriverTest() override {
    run(driver_.stop());
    run(asked_.stop_and_join());
  }

  rt::Loop& loop() { return node_.loop(0); }
  void run(rt::Task<> task) { sim::run_task(world_, loop(), std::move(task)); }
  void lead(ControllerDriver& driver) { run(lead_on_loop(driver)); }
  void ask(int first, int count, std::uint64_t process = 5) {
    run(ask_on_loop(first, count, process));
  }

  static rt::Task<> lead_on_loop(ControllerDriver& driver) {
    driver.start();
    driver.handle_leader_change({.leader = kSelf, .epoch = base::LeaderEpoch(1)});
    co_return;
  }
  rt::Task<> ask_on_loop(int first, int count, std::uint64_t process) {
    for (int id = first; id < first + count; ++id) asked_.spawn(ask_one(id, process));
    co_return;
  }
  rt::Task<> ask_one(int id, std::uint64_t process) {
    auto request = registration(id);
    request.incarnation_id.msb = process;
    const auto response = co_await driver_.serve(std::move(request));
    answers_.push_back(response.error_code);
  }

  rt::Task<> beat_on_loop(int id) {
    asked_.spawn(beat_one(id));
    co_return;
  }
  rt::Task<> beat_one(int id) {
    wire::BrokerHeartbeatRequest request;
    request.broker_id = base::BrokerId(id);
    request.broker_epoch = driver_.image().broker(request.broker_id)->epoch;
    request.current_metadata_offset = raft_.next_offset();
    const auto response = co_await driver_.serve(std::move(request));
    answers_.push_back(response.error_code);
  }
  // Its id is 100.
  void lead_with_unfenced_broker() {
    lead(driver_);
    ask(100, 1);
    world_.run_for(1ms);
    run(beat_on_loop(100));
    world_.run_for(1ms);
  }
  [[nodiscard]] bool fenced(int id) const {
    return driver_.image().broker(base::BrokerId(id))->fenced;
  }

  void create_topic(base::Milliseconds32 timeout) { run(create_on_loop(timeout)); }
  rt::Task<> create_on_loop(base::Milliseconds32 timeout) {
    asked_.spawn(create_one(timeout));
    co_return;
  }
  rt::Task<> create_one(base::Milliseconds32 timeout) {
    wire::CreateTopicsRequest request;
    request.timeout_ms = timeout;
    auto& topic = request.topics.emplace_back();
    topic.name = base::TopicName("topic");
    topic.num_partitions = 1;
    topic.replication_factor = 1;
    const auto response = co_await driver_.serve(std::move(request));
    answers_.push_back(response.topics.at(0).error_code);
  }

  sim::Simulation world_{{.seed = 1, .log_level = base::LogLevel::kError}};
  sim::Node& node_;
  StubRaft raft_;
  rt::Scope asked_;
  ControllerDriver driver_;
  std::vector<ErrorCode> answers_;
};

// The metadata has an unfenced broker 100 of release 0.20.0.
class BesideAnOldBroker : public ControllerDriverTest {
 protected:
  BesideAnOldBroker() {
    std::vector<metadata::Record> records = controller::bootstrap_records({});
    records.push_back({.record =
                           wire::RegisterBrokerRecord{
                               .broker_id = base::BrokerId(100),
                               .broker_epoch = base::BrokerEpoch(0),
                               .features = {{.name = "moldau.version", .max_supported_version = 8}},
                               .fenced = false},
                       .version = 4});
    raft::CommittedBatch batch;
    for (const metadata::Record& record : records) {
      batch.records.push_back(metadata::encode_record(record).value());
    }
    const auto stored = raft_.append(base::LeaderEpoch(0), batch.records).value();
    batch.base_offset = stored.base_offset;
    batch.last_offset = stored.last_offset;
    raft_.commits = true;
    run(commit_on_loop(std::move(batch)));
    lead(driver_);
  }

  rt::Task<> commit_on_loop(raft::CommittedBatch batch) {
    driver_.handle_commit(batch);
    co_return;
  }
  void hear_old_broker() {
    world_.run_for(1ms);
    run(beat_on_loop(100));
    world_.run_for(1ms);
  }
};

TEST_F(BesideAnOldBroker, TheFirstUpgradedNodeStopsOnceItHearsThatBroker) {
  ask(kSelf.value(), 1);
  world_.run_for(1s);
  EXPECT_EQ(driver_.failed(), std::nullopt) << "a registration alone may be stale";
  hear_old_broker();
  EXPECT_TRUE(driver_.failed().value_or("").contains("node 100 runs a release before 0.21.0"));
  EXPECT_FALSE(fenced(100));
}

TEST_F(BesideAnOldBroker, AnUpgradedClusterRefusesThatBrokerAndGoesOn) {
  ask(101, 1);
  hear_old_broker();
  EXPECT_EQ(driver_.failed(), std::nullopt);
  EXPECT_EQ(answers_, (std::vector{ErrorCode::kNone, ErrorCode::kUnsupportedVersion}));
}

// Regression: with 1,024 batches in flight a lost lead was an endless loop on loop 0.
TEST_F(ControllerDriverTest, ALeadThatIsLostWithAFullWindowRefusesWhoWaits) {
  lead(driver_);
  constexpr int kAsked = static_cast<int>(controller::kBatchesInFlightMax) + 10;
  ask(100, kAsked);
  world_.run_for(10ms);
  EXPECT_EQ(raft_.appended, controller::kBatchesInFlightMax);
  EXPECT_TRUE(answers_.empty());
  raft_.lose();
  world_.run_for(2s);  // NoOp records would be due meanwhile
  EXPECT_EQ(answers_,
            std::vector<ErrorCode>(static_cast<std::size_t>(kAsked), ErrorCode::kNotController));
  EXPECT_LT(raft_.waits, 2 * kAsked);
}

// Regression: DeleteTopics was told that there is no such topic while its deletion was not yet
// committed; the disk was full, and after a restart the topic was there again.
TEST_F(ControllerDriverTest, ARefusalWaitsForWhatItReliesOn) {
  lead(driver_);
  ask(100, 1);
  ask(100, 1, 6);
  world_.run_for(10ms);
  EXPECT_TRUE(answers_.empty()) << "not even that broker 100 runs already";
  raft_.lose();
  world_.run_for(10ms);
  EXPECT_EQ(answers_, std::vector<ErrorCode>(2, ErrorCode::kNotController));
}

TEST_F(ControllerDriverTest, HeartbeatsKeepASessionWhileNothingIsCommitted) {
  lead(driver_);
  ask(100, 1);
  world_.run_for(1ms);
  for (int i = 0; i < 40; ++i) {
    run(beat_on_loop(100));
    world_.run_for(500ms);
  }
  EXPECT_EQ(answers_, std::vector<ErrorCode>(39, ErrorCode::kNone)) << "all but the unfencing one";
  raft_.lose();
}

// A quorum whose disk has failed refuses every batch, and tells of no other leader.
TEST_F(ControllerDriverTest, UpkeepThatIsRefusedIsTriedAgainAfterAPause) {
  lead_with_unfenced_broker();
  raft_.refusal = ErrorCode::kNotController;
  world_.run_for(9100ms);
  EXPECT_FALSE(fenced(100));
  EXPECT_LT(raft_.refused, 100);
  raft_.refusal.reset();
  world_.run_for(1s);
  EXPECT_TRUE(fenced(100));
  raft_.lose();
}

TEST_F(ControllerDriverTest, APauseOfTheControllerFencesNobody) {
  lead_with_unfenced_broker();
  node_.pause(60s);
  world_.run_for(61s);
  EXPECT_FALSE(fenced(100));
  world_.run_for(9s);
  EXPECT_TRUE(fenced(100));
  raft_.lose();
}

// Broker 100 is unfenced, and its machine is called "host".
class BrokerWatchTest : public ControllerDriverTest {
 protected:
  BrokerWatchTest() : host_(world_.add_node({.name = "host", .loops = 1})) {}
  ~BrokerWatchTest() override { raft_.lose(); }

  void listen() {
    auto listener = sim::run_task(world_, host_.loop(0),
                                  host_.loop(0).net().listen({.host = "", .port = 9092}));
    ASSERT_TRUE(listener.has_value());
    listener_ = std::move(*listener);
  }
  void join() {
    lead(driver_);
    ask(100, 1);
    world_.run_for(1ms);
    run(beat_on_loop(100));
    world_.run_for(1ms);
    run(commit_all());
    world_.run_for(1s);
    ASSERT_FALSE(fenced(100));
  }
  rt::Task<> commit_all() {
    raft::CommittedBatch batch;
    batch.last_offset = raft_.next_offset() - 1;
    driver_.handle_commit(batch);
    co_return;
  }
  rt::Task<> hear_of_leader(base::BrokerId leader, int epoch) {
    driver_.handle_leader_change({.leader = leader, .epoch = base::LeaderEpoch(epoch)});
    co_return;
  }

  sim::Node& host_;
  std::unique_ptr<rt::Listener> listener_;
};

TEST_F(BrokerWatchTest, AKilledBrokerIsFencedAtOnce) {
  listen();
  join();
  host_.crash(sim::CrashKind::kProcess);
  world_.run_for(100ms);
  EXPECT_TRUE(fenced(100));
}

TEST_F(BrokerWatchTest, ANewControllerKnowsWhoDiedBeforeItsElection) {
  listen();
  join();
  run(hear_of_leader(base::BrokerId(100), 2));
  host_.crash(sim::CrashKind::kProcess);
  world_.run_for(20s);
  run(hear_of_leader(kSelf, 3));
  world_.run_for(1ms);
  EXPECT_TRUE(fenced(100));
}

TEST_F(BrokerWatchTest, AnAddressThatNeverWorkedProvesNothing) {
  join();
  for (int i = 0; i < 40; ++i) {
    run(beat_on_loop(100));
    world_.run_for(500ms);
    ASSERT_FALSE(fenced(100));
  }
}

TEST_F(BrokerWatchTest, ASilentMachineHasItsWholeSession) {
  listen();
  join();
  host_.crash(sim::CrashKind::kPower);
  world_.run_for(7s);
  EXPECT_FALSE(fenced(100));
  world_.run_for(2s);
  EXPECT_TRUE(fenced(100));
}

// Regression: nobody looked at timeout_ms, and who asked waited for as long as nothing was
// committed.
TEST_F(ControllerDriverTest, WhoWaitsForACommitHearsWhenItsTimeIsOver) {
  lead(driver_);
  create_topic(100ms);
  world_.run_for(90ms);
  EXPECT_TRUE(answers_.empty());
  world_.run_for(20ms);
  EXPECT_EQ(answers_, std::vector<ErrorCode>{ErrorCode::kRequestTimedOut});
}

TEST_F(ControllerDriverTest, WhoWaitsForRoomHearsWhenItsTimeIsOver) {
  lead(driver_);
  ask(100, static_cast<int>(controller::kBatchesInFlightMax) + 10);
  create_topic(100ms);
  world_.run_for(110ms);
  EXPECT_EQ(answers_, std::vector<ErrorCode>{ErrorCode::kRequestTimedOut});
  raft_.lose();
}

TEST_F(ControllerDriverTest, WhatComesTooLateIsNotDone) {
  lead(driver_);
  ask(100, 1);
  world_.run_for(1ms);
  const std::size_t appended = raft_.appended;
  create_topic(0ms);
  create_topic(-1ms);
  world_.run_for(1ms);
  EXPECT_EQ(answers_, std::vector<ErrorCode>(2, ErrorCode::kRequestTimedOut));
  EXPECT_EQ(raft_.appended, appended);
  raft_.lose();
}

// Regression: this was answered with NOT_CONTROLLER, so that clients tried until they timed out.
TEST_F(ControllerDriverTest, ADecisionThatIsTooLargeIsRefusedAsThat) {
  lead(driver_);
  raft_.refusal = ErrorCode::kRecordListTooLarge;
  ask(100, 1);
  world_.run_for(10ms);
  EXPECT_EQ(answers_, std::vector<ErrorCode>{ErrorCode::kRecordListTooLarge});
  EXPECT_EQ(driver_.failed(), std::nullopt);
}

// Regression: that start never ended.
TEST_F(ControllerDriverTest, BootstrapRecordsThatAreNotServedStopItBeforeItWrites) {
  auto bootstrap = controller::bootstrap_records({});
  wire::FeatureLevelRecord record;
  record.name = "share.version";
  record.feature_level = 3;
  bootstrap.push_back({.record = record, .version = 0});
  ControllerDriver driver(loop(), raft_, settings(), std::move(bootstrap));
  lead(driver);
  ASSERT_TRUE(driver.failed().has_value());
  EXPECT_NE(driver.failed()->find("feature share.version is finalized at level 3"),
            std::string::npos)
      << *driver.failed();
  EXPECT_EQ(raft_.appended, 0U);
  run(driver.stop());
}

// Brokers 100 and 101 hold all partitions, so that fencing one takes three batches.
class LargeClusterTest : public ControllerDriverTest {
 protected:
  static constexpr int kTopics = 3;
  static constexpr int kPartitions = 8'000;  // of each

  LargeClusterTest() {
    raft_.commits = true;
    lead_with_unfenced_broker();
    ask(101, 1);
    world_.run_for(1ms);
    run(beat_on_loop(101));
    world_.run_for(1ms);
    run(create_topics());
    answers_.clear();
  }

  rt::Task<> create_topics() {
    for (int i = 0; i < kTopics; ++i) {
      wire::CreateTopicsRequest request;
      request.timeout_ms = 1000ms;
      auto& topic = request.topics.emplace_back();
      topic.name = base::TopicName("large-" + std::to_string(i));
      topic.num_partitions = kPartitions;
      topic.replication_factor = 2;
      static_cast<void>(co_await driver_.serve(std::move(request)));
    }
  }
  // Returns after the first of the batches that fence broker 100.
  rt::Task<> let_session_end() {
    for (int i = 0; i < 8; ++i) {
      co_await beat_one(101);
      co_await rt::sleep_for(loop(), 1s);
    }
    co_await beat_one(101);
    answers_.clear();
    raft_.holds_from = raft_.next_offset() + kPartitions;
    co_await rt::sleep_for(loop(), 2s);
  }
  rt::Task<> release() {
    raft_.released.set();
    co_return;
  }
  [[nodiscard]] int isrs_with(int id) const {
    int count = 0;
    for (const auto& [topic_id, topic] : driver_.image().topics()) {
      if (!topic->name.view().starts_with("large")) continue;
      for (const auto& [index, partition] : topic->partitions) {
        count += partition.isr.contains(base::BrokerId(id)) ? 1 : 0;
      }
    }
    return count;
  }
};

// Regression: the loop was held until the voters had elected another leader, again and again.
TEST_F(LargeClusterTest, BetweenTheBatchesOfAFencingOnlyOtherBrokersSessionsAreServed) {
  run(let_session_end());
  ASSERT_EQ(isrs_with(100),
            (kTopics * kPartitions) - static_cast<int>(controller::kRecordsInDecisionMax + 1));
  const std::size_t appended = raft_.appended;
  run(beat_on_loop(100));
  create_topic(60'000ms);
  world_.run_for(1s);
  EXPECT_TRUE(answers_.empty());
  run(beat_on_loop(101));
  world_.run_for(1ms);
  EXPECT_EQ(answers_.size(), 1U);
  create_topic(10ms);
  world_.run_for(20ms);
  EXPECT_EQ(answers_, (std::vector{ErrorCode::kNone, ErrorCode::kRequestTimedOut}));
  EXPECT_EQ(raft_.appended, appended);

  answers_.clear();
  run(release());
  world_.run_for(100ms);
  EXPECT_EQ(answers_, std::vector(2, ErrorCode::kNone));
  EXPECT_EQ(isrs_with(100), 0);
  EXPECT_EQ(isrs_with(101), kTopics * kPartitions);
  EXPECT_FALSE(fenced(100)) << "its heartbeat was decided after the fencing";
}

TEST_F(LargeClusterTest, TheRestOfADecisionIsNotAppendedInALaterEpoch) {
  run(let_session_end());
  run([](ControllerDriver& driver, base::Offset end) -> rt::Task<> {
    driver.handle_commit({.base_offset = end - 1, .last_offset = end - 1});
    driver.handle_leader_change({.leader = kSelf, .epoch = base::LeaderEpoch(2)});
    co_return;
  }(driver_, *raft_.holds_from - kPartitions));
  const base::Offset end = raft_.next_offset();
  run(release());
  world_.run_for(10ms);
  EXPECT_EQ(raft_.next_offset(), end);
  EXPECT_EQ(isrs_with(100), kTopics * kPartitions);
  EXPECT_FALSE(fenced(100));
}

// With broker 100 fenced, the partitions lose their last leader when the session of 101 ends.
TEST_F(LargeClusterTest, ARefusedBatchOfATransactionEndsTheLead) {
  run(let_session_end());
  raft_.holds_from.reset();
  run(release());
  world_.run_for(100ms);
  ASSERT_TRUE(fenced(100));
  raft_.released.reset();
  raft_.holds_from = raft_.next_offset() + 1'000;
  world_.run_for(10s);
  ASSERT_EQ(raft_.resigned, 0);
  raft_.refusal = ErrorCode::kRecordListTooLarge;
  run(release());
  world_.run_for(1ms);
  EXPECT_EQ(raft_.resigned, 1);
  EXPECT_FALSE(fenced(101));
}

}  // namespace
}  // namespace moldau::broker
