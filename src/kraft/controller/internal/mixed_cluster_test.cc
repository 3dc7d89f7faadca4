// A controller beside nodes of Apache Kafka.
#include "controller/internal/controller_fixture.h"
#include "metadata/moldau_version.h"

namespace moldau::controller {
namespace {

Settings with_short_sessions(bool key_is_set) {
  Settings with = settings();
  with.controller.broker_session_timeout = seconds(3);
  if (key_is_set) with.layers.file["broker.session.timeout.ms"] = "3000";
  return with;
}

class KafkaSessions : public ControllerTest {
 protected:
  static constexpr int kOurs = 1;
  static constexpr int kKafka = 2;

  explicit KafkaSessions(bool key_is_set = false)
      : ControllerTest(with_short_sessions(key_is_set)) {
    start_broker(kOurs);
    auto request = registration(kKafka);
    std::erase_if(request.features, [](const auto& feature) {
      return feature.name == metadata::kMoldauVersionFeature;
    });
    epochs_[kKafka] = serve(request).broker_epoch;
    beat(kKafka);
  }
  // Our broker is heard each second meanwhile.
  bool kafka_is_fenced_after(int silent_seconds) {
    for (int i = 0; i < silent_seconds; ++i) {
      now_ = now_ + seconds(1);
      beat(kOurs);
      run_upkeep();
    }
    return controller_.image().broker(BrokerId(kKafka))->fenced;
  }
};

TEST_F(KafkaSessions, LastNineSeconds) {
  EXPECT_FALSE(kafka_is_fenced_after(8));
  EXPECT_TRUE(kafka_is_fenced_after(1));
}

TEST_F(KafkaSessions, AlsoUnderANewControllerWhileOursStayShort) {
  controller_.deactivate();
  activate();
  now_ = now_ + seconds(4);
  run_upkeep();
  EXPECT_TRUE(controller_.image().broker(BrokerId(kOurs))->fenced);
  EXPECT_FALSE(kafka_is_fenced_after(4));
  EXPECT_TRUE(kafka_is_fenced_after(1));
}

class ChosenSessions : public KafkaSessions {
 protected:
  ChosenSessions() : KafkaSessions(true) {}
};

TEST_F(ChosenSessions, HoldForKafkaToo) { EXPECT_TRUE(kafka_is_fenced_after(3)); }

// A cluster at the levels of Kafka 4.1.
class EarlierKafka : public ControllerTest {
 protected:
  EarlierKafka()
      : ControllerTest(settings(), {.metadata_version = metadata::metadata_version_of(27)}) {}

  template <class Request>
  void register_old(Request request) {
    request.features.clear();
    request.features.push_back(
        {.name = "metadata.version", .min_supported_version = 7, .max_supported_version = 27});
    request.features.push_back({.name = "kraft.version", .max_supported_version = 1});
    ASSERT_EQ(serve(request).error_code, ErrorCode::kNone);
  }
  void register_old_controller(int id) {
    wire::ControllerRegistrationRequest request;
    request.controller_id = BrokerId(id);
    register_old(request);
  }
  std::string raise(const char* feature, std::int16_t level) {
    wire::UpdateFeaturesRequest request;
    auto& update = request.feature_updates.emplace_back();
    update.feature = feature;
    update.max_version_level = level;
    return serve(request).error_message.value_or("");
  }
};

TEST_F(EarlierKafka, ABrokerHoldsTheLevelsBack) {
  register_old(registration(1));
  EXPECT_TRUE(raise("metadata.version", 33).ends_with("Broker 1 only supports versions 7-27"));
  EXPECT_TRUE(raise("share.version", 2).ends_with("Broker 1 does not support this feature."));
}

TEST_F(EarlierKafka, AFormerVoterHoldsThemBackOnlyWhereItCanBeUnregistered) {
  register_old_controller(101);
  controller_.set_voters({BrokerId(100), BrokerId(101)}, 1);
  EXPECT_TRUE(raise("metadata.version", 33).contains("Controller 101"));
  controller_.set_voters({BrokerId(100)}, 1);
  EXPECT_EQ(raise("metadata.version", 33), "");
  EXPECT_TRUE(raise("share.version", 2).contains("moldau quorum unregister 101"));
  wire::UnregisterControllerRequest gone;
  gone.controller_id = BrokerId(101);
  EXPECT_EQ(serve(gone).error_code, ErrorCode::kNone);
  EXPECT_EQ(raise("share.version", 2), "");
}

}  // namespace
}  // namespace moldau::controller
