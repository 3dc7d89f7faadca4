// One connection to a peer that is the wrong one, silent, slow or far away.
#include "peers/controller_channel.h"
#include "peers/testing/fake_peer.h"
#include "wire/add_partitions_to_txn_response.h"
#include "wire/write_txn_markers_response.h"

namespace moldau::broker {
namespace {

using namespace std::chrono_literals;

class PeerChannelTest : public PeersTest {
 protected:
  void SetUp() override { use(PeerPurpose::kHeartbeat); }
  void TearDown() override { sim::run_task(world_, loop_, channel_->close()); }

  void use(PeerPurpose purpose) {
    if (channel_ != nullptr) TearDown();
    channel_ = std::make_unique<ControllerChannel>(
        loop_, [this] { return located_ ? std::optional(peer_) : std::nullopt; },
        PeerOptions{purpose, settings_});
  }
  Enveloped call(wire::ApiKey inner = wire::ApiKey::kDescribeQuorum) {
    const std::array key{std::byte{0}, static_cast<std::byte>(inner)};
    wire::EnvelopeRequest request;
    request.request_data = base::SharedBytes::copy_of(key);
    return run(channel_->call<wire::EnvelopeResponse>(std::move(request)));
  }
  double cost_of_silence() {
    EXPECT_TRUE(call());
    fake_.silence_connections();
    EXPECT_FALSE(call());
    return seconds_;
  }
  int failures_before_success() {
    int failures = 0;
    while (failures < 10 && !call()) ++failures;
    return failures;
  }

  std::unique_ptr<ControllerChannel> channel_;
};

TEST_F(PeerChannelTest, SendsNothingToAnotherNodeOrClusterAndLogsThatOnce) {
  fake_.conduct = {.id = base::BrokerId(3)};
  EXPECT_FALSE(call());
  fake_.conduct = {.cluster_id = "theirs"};
  EXPECT_FALSE(call());
  EXPECT_EQ(logged("there:9093 leads to the wrong node: " + there_.address() +
                   ":9093 is not node 2 of cluster ours"),
            1);
  fake_.conduct = {};
  EXPECT_TRUE(call());
}

TEST_F(PeerChannelTest, TakesAnyNodeForABootstrapServer) {
  peer_.id = base::BrokerId(-2);
  EXPECT_TRUE(call());
}

TEST_F(PeerChannelTest, LeavesAnUncheckedNodeThatKeepsDenyingItsRole) {
  fake_.conduct = {.checks_target = false, .error = wire::ErrorCode::kNotController};
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(call().value().error_code, wire::ErrorCode::kNotController);
    fake_.conduct = {};
    world_.run_for(600ms);
  }
  EXPECT_EQ(call().value().error_code, wire::ErrorCode::kNone);
  EXPECT_EQ(logged("keeps rejecting requests for node 2"), 1);
}

TEST_F(PeerChannelTest, KeepsTheConnectionThroughOtherErrors) {
  fake_.conduct.error = wire::ErrorCode::kClusterAuthorizationFailed;
  for (int i = 0; i < 5; ++i) {
    EXPECT_TRUE(call());
    world_.run_for(1min);
  }
  EXPECT_EQ(fake_.accepted(), 1U);
}

TEST_F(PeerChannelTest, ASilentConnectionCostsSecondsWhateverItsPurpose) {
  using enum PeerPurpose;
  const std::map<PeerPurpose, double> seconds{
      {kHeartbeat, 1}, {kAlterPartition, 3}, {kAssignment, 3}, {kForwarding, 6},
      {kFetch, 2.5},   {kTransaction, 5},    {kAudit, 3},      {kRelay, 6},
      {kQuorum, 1.5},  {kQuorumCheck, 0.4},  {kMetrics, 2}};
  for (const auto& [purpose, expected] : seconds) {
    use(purpose);
    EXPECT_NEAR(cost_of_silence(), expected, 0.1);
    EXPECT_TRUE(call());
  }
}

TEST_F(PeerChannelTest, HeartbeatsFollowTheSessionTimeout) {
  ASSERT_TRUE(call());
  channel_->set_session_timeout(9s);
  EXPECT_NEAR(cost_of_silence(), 3, 0.1);
}

TEST_F(PeerChannelTest, TheSettingBoundsTheTimeout) {
  settings_.limits.request = 2s;
  use(PeerPurpose::kForwarding);
  for (int i = 0; i < 3; ++i) EXPECT_NEAR(cost_of_silence(), 2, 0.1);
}

TEST_F(PeerChannelTest, AResponseThatTricklesInIsNotCut) {
  use(PeerPurpose::kAlterPartition);
  fake_.conduct.byte_delay = 2800ms;
  EXPECT_TRUE(call());
  EXPECT_GT(seconds_, 30);
}

TEST_F(PeerChannelTest, ASlowPeerGetsMoreTimeForAsLongAsItIsSlow) {
  fake_.conduct.delay = 3s;
  EXPECT_EQ(failures_before_success(), 2);
  for (int i = 0; i < 10; ++i) EXPECT_TRUE(call());
  fake_.conduct = {};
  sim::run_task(world_, loop_, channel_->close());
  world_.run_for(GrowingTimeout::kHold);
  EXPECT_NEAR(cost_of_silence(), 1, 0.1);
}

TEST_F(PeerChannelTest, ReachesAFarPeer) {
  world_.clog(here_, there_, 1200ms);
  EXPECT_LT(failures_before_success(), 6);
}

TEST_F(PeerChannelTest, WaitsForAClientsChangeAndForItsOwnController) {
  fake_.conduct.delay = 20s;
  use(PeerPurpose::kForwarding);
  EXPECT_TRUE(call(wire::ApiKey::kAddRaftVoter));
  EXPECT_TRUE(call(wire::ApiKey::kCreateTopics));
  EXPECT_TRUE(call(wire::ApiKey::kDeleteTopics));
  EXPECT_FALSE(call());
  settings_.self = peer_.id;
  use(PeerPurpose::kForwarding);
  EXPECT_TRUE(call());
}

TEST_F(PeerChannelTest, ConnectsAnewInAnotherEpochUnderTheSameName) {
  ASSERT_TRUE(call());
  fake_.silence_connections();
  ++peer_.epoch;
  EXPECT_TRUE(call());
}

TEST_F(PeerChannelTest, ACallOutlastsAnElectionButNotItsResult) {
  use(PeerPurpose::kForwarding);
  fake_.conduct.delay = 5s;
  world_.after(1s, [this] {
    located_ = false;
    channel_->follow_leader();
  });
  world_.after(2s, [this] {
    located_ = true;
    ++peer_.epoch;
    channel_->follow_leader();
  });
  EXPECT_FALSE(call());
  EXPECT_NEAR(seconds_, 2, 0.1);
}

TEST(RoleDenial, AFollowerThatConfirmsItsLeaderDeniesNothing) {
  wire::OffsetForLeaderEpochResponse response;
  auto& end = response.topics.emplace_back().partitions.emplace_back();
  end.error_code = wire::ErrorCode::kUnknownLeaderEpoch;
  EXPECT_FALSE(denies_role(response));
  end.error_code = wire::ErrorCode::kUnknownTopicOrPartition;
  EXPECT_TRUE(denies_role(response));
}

TEST(RoleDenial, IsFoundInsideTheResponsesAboutTransactions) {
  wire::WriteTxnMarkersResponse markers;
  auto& marked = markers.markers.emplace_back().topics.emplace_back().partitions.emplace_back();
  EXPECT_FALSE(denies_role(markers));
  marked.error_code = wire::ErrorCode::kNotLeaderOrFollower;
  EXPECT_TRUE(denies_role(markers));

  wire::AddPartitionsToTxnResponse verified;
  auto& topic = verified.results_by_transaction.emplace_back().topic_results.emplace_back();
  topic.results_by_partition.emplace_back().partition_error_code = wire::ErrorCode::kNotCoordinator;
  EXPECT_TRUE(denies_role(verified));
}

}  // namespace
}  // namespace moldau::broker
