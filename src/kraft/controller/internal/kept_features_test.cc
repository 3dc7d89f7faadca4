// Levels that are finalized and not served: who may go on with them.
#include "controller/internal/controller_fixture.h"

namespace moldau::controller {
namespace {

Settings combined() {
  Settings with = settings();
  with.combined = true;
  with.voters = {with.node_id};
  return with;
}

class KeptFeaturesTest : public ControllerTest {
 protected:
  static constexpr int kSelf = 100;

  explicit KeptFeaturesTest(Settings with = combined()) : ControllerTest(std::move(with)) {}

  void finalize(const std::string& feature, std::int16_t level) {
    wire::FeatureLevelRecord record;
    record.name = feature;
    record.feature_level = level;
    append({{.record = record, .version = 0}});
  }
  std::string refusal() { return controller_.why_refused({}).value_or(""); }
};

TEST_F(KeptFeaturesTest, ANodeThatIsItsWholeClusterKeepsThem) {
  finalize("share.version", 2);
  finalize("metadata.version", 33);
  EXPECT_EQ(refusal(), "");
  start_broker(kSelf);
  EXPECT_EQ(refusal(), "");
  EXPECT_EQ(controller_.image().feature_level("share.version"), 2);
  // Whoever comes would have to follow them, even if it can.
  auto newcomer = registration(1);
  newcomer.features.push_back({.name = "share.version",
                               .min_supported_version = 0,
                               .max_supported_version = 2,
                               .unknown_tags = {}});
  EXPECT_EQ(serve(newcomer).error_code, ErrorCode::kUnsupportedVersion);
}

TEST_F(KeptFeaturesTest, OthersStandInTheWay) {
  start_broker(1);
  EXPECT_EQ(refusal(), "");
  finalize("share.version", 1);
  EXPECT_NE(refusal().find("share.version is finalized at level 1"), std::string::npos);
  EXPECT_NE(refusal().find("unregister the other brokers"), std::string::npos) << refusal();
}

TEST_F(KeptFeaturesTest, AControllerThatIsNoBrokerOrNotTheOnlyVoterServesOthers) {
  Settings apart = combined();
  apart.combined = false;
  Settings among = combined();
  among.voters.push_back(BrokerId(101));
  const auto bootstrap = bootstrap_records({.features = {{"share.version", 1}}});
  EXPECT_TRUE(Controller(apart).why_refused(bootstrap));
  EXPECT_TRUE(Controller(among).why_refused(bootstrap));
  EXPECT_FALSE(Controller(combined()).why_refused(bootstrap));
}

TEST_F(KeptFeaturesTest, WhatNobodyKnowsIsNotKept) {
  finalize("group.version", 2);
  EXPECT_NE(refusal().find("knows up to 1"), std::string::npos) << refusal();
  finalize("group.version", 1);
  finalize("tomorrow.version", 1);
  EXPECT_NE(refusal().find("does not know that feature"), std::string::npos) << refusal();
}

TEST_F(KeptFeaturesTest, TheyCanBeLoweredAndNotRaised) {
  finalize("streams.version", 1);
  start_broker(kSelf);
  wire::UpdateFeaturesRequest request;
  auto& update = request.feature_updates.emplace_back();
  update.feature = "share.version";
  update.max_version_level = 1;
  EXPECT_EQ(serve(request).error_code, ErrorCode::kInvalidUpdateVersion);
  update.feature = "streams.version";
  update.max_version_level = 0;
  update.upgrade_type = 2;
  EXPECT_EQ(serve(request).error_code, ErrorCode::kNone);
  EXPECT_EQ(controller_.image().feature_level("streams.version"), 0);
}

TEST_F(KeptFeaturesTest, TheControllersOwnBrokerHasNoSessionToLose) {
  start_broker(kSelf);
  now_ = now_ + seconds(600);
  run_upkeep();
  EXPECT_TRUE(controller_.image().broker(BrokerId(kSelf))->active());
  EXPECT_EQ(serve(registration(kSelf, 2)).error_code, ErrorCode::kDuplicateBrokerRegistration);
}

// What a kill leaves of a cluster of one with eligible leader replicas: nobody is in sync, and the
// one that led last is all that there is.
TEST_F(KeptFeaturesTest, WithElrTheOnlyBrokerLeadsAgainAfterAnUncleanStop) {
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
