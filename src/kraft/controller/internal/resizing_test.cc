// What the controller does for a cluster that grows or shrinks.
#include "config/replication_floor.h"
#include "controller/internal/replicated_fixture.h"
#include "wire/admin_tags.h"

namespace moldau::controller {
namespace {

class Resizing : public ReplicatedTest {
 protected:
  // The brokers' files have default.replication.factor=1.
  void SetUp() override {
    ReplicatedTest::SetUp();
    auto request = registration(5, incarnations_);
    request.features.push_back(
        {.name = "moldau.default.replication.factor", .max_supported_version = 1});
    ASSERT_EQ(serve(request).error_code, ErrorCode::kNone);
  }
  ErrorCode set_floor(const std::string& value) {
    return set_config(std::string(config::kReplicationFloorKey), value,
                      metadata::ResourceType::kBroker, "");
  }
  int replicas_of_new(const std::string& name, int asked,
                      const std::map<std::string, std::string>& configs = {}) {
    return create(name, 1, asked, configs).topics.at(0).replication_factor;
  }
};

TEST_F(Resizing, TheFloorRaisesOnlyNumbersThatNoClientChose) {
  EXPECT_EQ(replicas_of_new("before", -1), 1);
  EXPECT_NE(set_floor("0"), ErrorCode::kNone);
  ASSERT_EQ(set_floor("3"), ErrorCode::kNone);
  EXPECT_EQ(replicas_of_new("default", -1), 3);
  EXPECT_EQ(replicas_of_new("chosen", 1), 1);
  EXPECT_EQ(replicas_of_new("__moldau_audit", 1), 3);
  EXPECT_EQ(replicas_of_new("__consumer_offsets", 4), 4);
  EXPECT_EQ(replicas_of_new("__transaction_state", 1, {{"min.insync.replicas", "1"}}), 3);
  EXPECT_EQ(controller_.image()
                .configs(metadata::ResourceType::kTopic, "__transaction_state")
                .at("min.insync.replicas"),
            "2");
}

TEST_F(Resizing, TheFloorEndsAtTheBrokersThatMayHoldTheTopic) {
  ASSERT_EQ(set_floor("7"), ErrorCode::kNone);
  kill(5);
  EXPECT_EQ(replicas_of_new("everywhere", -1), 5);
  auto request = registration(6);
  request.rack = "eu/a";
  epochs_[6] = serve(request).broker_epoch;
  beat(6);
  EXPECT_EQ(replicas_of_new("resident", -1, {{"moldau.residency", "eu"}}), 1);
}

TEST_F(Resizing, ABrokerWithAReplicaStaysIfTheRequestAsksForThat) {
  wire::UnregisterBrokerRequest request;
  request.unknown_tags.push_back({.tag = wire::kUnregisterIfEmptyTag, .bytes = {}});
  request.broker_id = BrokerId(4);
  EXPECT_EQ(serve(request).error_code, ErrorCode::kNone);
  kill(3);
  request.broker_id = BrokerId(3);
  EXPECT_EQ(serve(request).error_code, ErrorCode::kInvalidReplicaAssignment);
  EXPECT_NE(controller_.image().broker(BrokerId(3)), nullptr);
  request.unknown_tags = {};
  EXPECT_EQ(serve(request).error_code, ErrorCode::kNone);
}

}  // namespace
}  // namespace moldau::controller
