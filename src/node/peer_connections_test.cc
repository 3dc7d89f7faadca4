// Whole nodes whose connections to each other go silent, arrive late, or reach the wrong node.
#include "apis/transactions/txn_markers.h"
#include "base/endian.h"
#include "node/cluster_test.h"

namespace moldau::broker {
namespace {

using namespace std::chrono_literals;

class PeerConnections : public ::testing::Test {
 protected:
  using Ids = testing::TestCluster::Ids;

  void SetUp() override {
    active_ = cluster_.broker(1).raft().leader_and_epoch().leader.value_or(base::kNoBroker).value();
    leader_ = active_ % 3 + 1;
    follower_ = leader_ % 3 + 1;
    cluster_.create("t", {leader_, follower_, active_});
    ASSERT_EQ(cluster_.produce(leader_, "t"), wire::ErrorCode::kNone);
  }

  // The connection that next carries such a request between the two nodes.
  void silence_next(wire::ApiKey key, int from, int to, sim::Silence silence = {}) {
    cluster_.world.silence_connections([=, this](const sim::Node& sender, const sim::Node& receiver,
                                                 base::Bytes bytes) -> std::optional<sim::Silence> {
      if (silenced_ || &sender != &cluster_.machine(from) || &receiver != &cluster_.machine(to) ||
          bytes.size() < 6 ||
          base::load_be<std::int16_t>(bytes.data() + 4) != std::to_underlying(key)) {
        return std::nullopt;
      }
      silenced_ = true;
      return silence;
    });
  }
  void misdirect(int asker, int meant, sim::Node* reached) {
    cluster_.world.misdirect(cluster_.machine(asker), "node" + std::to_string(meant), reached);
  }
  bool fenced(int id) {
    return cluster_.broker(active_).image()->broker(base::BrokerId(id))->fenced;
  }
  bool whole() { return cluster_.isr(leader_, "t") == Ids{1, 2, 3} && !fenced(follower_); }
  bool marker_gets_response() {
    wire::WriteTxnMarkersRequest request;
    auto& marker = request.markers.emplace_back();
    marker.producer_id = base::ProducerId(5);
    auto& topic = marker.topics.emplace_back();
    topic.name = base::TopicName("t");
    topic.partition_indexes.emplace_back(0);
    ApiContext& shard = cluster_.broker(follower_).shard(0);
    return sim::run_task(cluster_.world, shard.loop(),
                         send_markers(&shard, base::BrokerId(leader_), std::move(request)))
        .has_value();
  }

  testing::TestCluster cluster_;
  int active_ = 0;  // the controller
  int leader_ = 0;
  int follower_ = 0;
  bool silenced_ = false;
};

// Guards: stale-name, repeated-change
TEST_F(PeerConnections, ASilentHeartbeatFencesNobody) {
  silence_next(wire::ApiKey::kBrokerHeartbeat, leader_, active_);
  EXPECT_FALSE(cluster_.eventually([&] { return fenced(leader_); }, 10s));
  EXPECT_TRUE(silenced_);
}

TEST_F(PeerConnections, ASilentFetchDelaysAWriteBySeconds) {
  silence_next(wire::ApiKey::kFetch, follower_, leader_);
  ASSERT_TRUE(cluster_.eventually([&] { return silenced_; }));
  EXPECT_EQ(cluster_.produce(leader_, "t", {}, -1, 4s), wire::ErrorCode::kNone);
  EXPECT_TRUE(cluster_.eventually([&] { return whole(); }, 2s));
}

TEST_F(PeerConnections, AForwardedChangeIsNotOvertakenByItsRetry) {
  silence_next(wire::ApiKey::kEnvelope, leader_, active_, {.length = 9s});
  const base::Instant began = cluster_.world.now();
  cluster_.create("u", {leader_});
  EXPECT_TRUE(silenced_);
  EXPECT_GT(cluster_.world.now() - began, 8s);
}

// The next controller knows of the first attempt only from the metadata log. If it executed the
// retry, the client would get TOPIC_ALREADY_EXISTS.
TEST_F(PeerConnections, AForwardedChangeIsNotExecutedAgainByTheNextController) {
  silence_next(wire::ApiKey::kEnvelope, leader_, active_, {.requests_pass = true});
  bool committed_before_crash = false;
  cluster_.world.after(1s, [&] {
    committed_before_crash = cluster_.broker(follower_).image()->topic("u") != nullptr;
    cluster_.crash(active_);
  });
  wire::CreateTopicsRequest request;
  request.timeout_ms = 20s;
  auto& topic = request.topics.emplace_back();
  topic.name = base::TopicName("u");
  topic.num_partitions = 1;
  topic.replication_factor = 1;
  const auto response = cluster_.ask<wire::CreateTopicsResponse>(leader_, request);
  EXPECT_TRUE(committed_before_crash);
  EXPECT_EQ(response.topics.at(0).error_code, wire::ErrorCode::kNone);
}

TEST_F(PeerConnections, AMarkerThatArrivesAfterItsRetryIsNotWritten) {
  const std::int64_t end = cluster_.durable_end(leader_, "t");
  silence_next(wire::ApiKey::kWriteTxnMarkers, follower_, leader_, {.length = 8s});
  EXPECT_FALSE(marker_gets_response());
  EXPECT_TRUE(marker_gets_response());
  cluster_.world.run_for(5s);
  EXPECT_TRUE(cluster_.world.marks().contains("markers arrived after their retry"));
  EXPECT_EQ(cluster_.durable_end(leader_, "t"), end + 1);
}

TEST_F(PeerConnections, AMarkerDoesNotWaitForAMachineThatVanished) {
  ASSERT_TRUE(marker_gets_response());
  cluster_.crash(leader_, sim::CrashKind::kPower);
  ASSERT_TRUE(cluster_.eventually([&] { return fenced(leader_); }));
  cluster_.restart(leader_);
  ASSERT_TRUE(cluster_.eventually([&] { return cluster_.serves(leader_); }));
  cluster_.world.run_for(1s);
  EXPECT_TRUE(marker_gets_response());
}

TEST_F(PeerConnections, SwappedNamesAreLoggedAndHealWithTheNames) {
  misdirect(follower_, leader_, &cluster_.machine(active_));
  misdirect(follower_, active_, &cluster_.machine(leader_));
  for (const int other : {leader_, active_}) {
    cluster_.world.reset_connections(cluster_.machine(follower_), cluster_.machine(other));
  }
  ASSERT_TRUE(cluster_.eventually([&] { return fenced(follower_); }));
  EXPECT_TRUE(cluster_.log.contains(":9092 is not node " + std::to_string(leader_)));
  EXPECT_TRUE(cluster_.log.contains(":9093 is not node " + std::to_string(active_)));
  for (const int other : {leader_, active_}) misdirect(follower_, other, nullptr);
  EXPECT_TRUE(cluster_.eventually([&] { return whole(); }, 10s));
}

}  // namespace
}  // namespace moldau::broker
