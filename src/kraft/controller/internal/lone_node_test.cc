// The controller of a node that is its whole cluster.
#include "controller/internal/controller_fixture.h"

namespace moldau::controller {
namespace {

Settings combined() {
  Settings with = settings();
  with.combined = true;
  with.voters = {with.node_id};
  return with;
}

class LoneNodeTest : public ControllerTest {
 protected:
  static constexpr int kSelf = 100;

  explicit LoneNodeTest(Settings with = combined()) : ControllerTest(std::move(with)) {}

  void finalize(const std::string& feature, std::int16_t level) {
    wire::FeatureLevelRecord record;
    record.name = feature;
    record.feature_level = level;
    append({{.record = record, .version = 0}});
  }
  std::string refusal() { return controller_.why_refused({}).value_or(""); }
};

TEST_F(LoneNodeTest, LeadsOnlyWithLevelsThatItServes) {
  finalize("share.version", 2);
  EXPECT_EQ(refusal(), "");
  finalize("group.version", 2);
  EXPECT_NE(refusal().find("knows up to 1"), std::string::npos) << refusal();
  finalize("group.version", 1);
  finalize("tomorrow.version", 1);
  EXPECT_NE(refusal().find("does not know that feature"), std::string::npos) << refusal();
}

TEST_F(LoneNodeTest, TheControllersOwnBrokerHasNoSessionToLose) {
  start_broker(kSelf);
  now_ = now_ + seconds(600);
  run_upkeep();
  EXPECT_TRUE(controller_.image().broker(BrokerId(kSelf))->active());
  EXPECT_EQ(serve(registration(kSelf, 2)).error_code, ErrorCode::kDuplicateBrokerRegistration);
}

// What a kill leaves of a cluster of one with eligible leader replicas: nobody is in sync, and the
// one that led last is all that there is.
TEST_F(LoneNodeTest, WithElrTheOnlyBrokerLeadsAgainAfterAnUncleanStop) {
  finalize(std::string(metadata::kElrFeature), 1);
  start_broker(kSelf);
  ASSERT_EQ(create_error("t"), "NONE: ");
  controller_.deactivate();
  activate();
  const auto again = serve(registration(kSelf, 2));
  ASSERT_EQ(again.error_code, ErrorCode::kNone);
  EXPECT_TRUE(partition("t", 0).isr.empty());
  EXPECT_FALSE(partition("t", 0).has_leader());
  epochs_[kSelf] = again.broker_epoch;
  EXPECT_FALSE(beat(kSelf).is_fenced);
  EXPECT_EQ(partition("t", 0).leader, BrokerId(kSelf));
  EXPECT_TRUE(partition("t", 0).isr.contains(BrokerId(kSelf)));
}

}  // namespace
}  // namespace moldau::controller
