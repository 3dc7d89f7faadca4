// What a topic gets when nobody names a replication factor or min.insync.replicas.
#include "metadata/default_copies.h"

#include "config/replication_floor.h"
#include "controller/broker_defaults.h"
#include "controller/internal/controller_fixture.h"
#include "metadata/moldau_version.h"

namespace moldau::controller {
namespace {

class DefaultCopies : public ControllerTest {
 protected:
  DefaultCopies() : ControllerTest(settings(), *bootstrap_options(std::nullopt, {})) {}

  void join(const wire::BrokerRegistrationRequest& request) {
    const auto response = serve(request);
    ASSERT_EQ(response.error_code, ErrorCode::kNone);
    epochs_[request.broker_id.value()] = response.broker_epoch;
    beat(request.broker_id.value());
  }
  void join(int id, const config::BrokerConfig& file = {}) {
    auto request = registration(id);
    announce_topic_defaults(file, request);
    join(request);
  }
  void fence(int id) {
    controller_.died(BrokerId(id), epochs_[id]);
    run_upkeep();
  }
  int new_replicas() {
    return create("t" + std::to_string(++topics_), 1, -1).topics.at(0).replication_factor;
  }
  std::string stored_minimum() {
    const auto& for_all = controller_.image().configs(metadata::ResourceType::kBroker, "");
    return std::string(config::text_at(for_all, config::kMinIsrKey));
  }

  int topics_ = 0;
};

TEST_F(DefaultCopies, AreThreeAsFarAsThereAreBrokers) {
  for (const int id : {1, 2, 3, 4}) {
    join(id);
    EXPECT_EQ(new_replicas(), std::min(id, 3));
  }
  EXPECT_EQ(create("named", 1, 1).topics.at(0).replication_factor, 1);
  EXPECT_EQ(stored_minimum(), "");
  EXPECT_TRUE(controller_.image().configs(metadata::ResourceType::kTopic, "t3").empty());
}

TEST_F(DefaultCopies, BrokersThatAreDownOrStoppingCount) {
  for (const int id : {1, 2, 3}) join(id);
  create("led", 3, 3);
  beat(2, false, true);
  EXPECT_EQ(new_replicas(), 3);
  fence(3);
  EXPECT_EQ(new_replicas(), 3);
}

TEST_F(DefaultCopies, OnlyThreeReplicasCommitOnTwo) {
  for (const int id : {1, 2, 3}) join(id);
  create("three", 1, 3);
  create("two", 3, 2);
  fence(2);
  fence(3);
  EXPECT_TRUE(partition("three", 0).eligible_leader_replicas.contains(BrokerId(3)));
  for (const int index : {0, 1, 2}) {
    const auto& pair = partition("two", index);
    EXPECT_EQ(pair.eligible_leader_replicas.empty(), pair.replicas.contains(BrokerId(1)));
  }
}

TEST_F(DefaultCopies, ANumberInABrokersFileCounts) {
  config::BrokerConfig file;
  file.layers.file = {{"default.replication.factor", "1"}, {"min.insync.replicas", "1"}};
  join(1);
  join(2);
  join(3, file);
  EXPECT_EQ(new_replicas(), 1);
  EXPECT_EQ(stored_minimum(), "1");
}

TEST_F(DefaultCopies, ANodeOfKafkaBringsKafkasValues) {
  for (const int id : {1, 2, 3}) join(id);
  create("three", 1, 3);
  fence(2);
  fence(3);
  auto kafka = registration(4);
  std::erase_if(kafka.features,
                [](const auto& one) { return one.name == metadata::kMoldauVersionFeature; });
  join(kafka);
  EXPECT_EQ(stored_minimum(), "1");
  EXPECT_TRUE(partition("three", 0).eligible_leader_replicas.empty());
  EXPECT_EQ(new_replicas(), 1);
}

TEST_F(DefaultCopies, ABrokerOfTheReleaseBeforeGetsTheMinimumStored) {
  for (const int id : {1, 2, 3}) join(id);
  join(registration(4));
  EXPECT_EQ(stored_minimum(), "2");
  EXPECT_EQ(new_replicas(), 3);
}

TEST_F(DefaultCopies, OnlyASmallClusterThatMayGrowWaitsForBrokers) {
  const auto wait = [this](bool combined, std::size_t voters) {
    return metadata::wait_for_brokers(controller_.image(), combined, voters);
  };
  join(1);
  EXPECT_EQ(wait(true, 1), seconds(0));
  EXPECT_EQ(wait(true, 3), seconds(20));
  EXPECT_EQ(wait(false, 3), seconds(3));
  join(2);
  EXPECT_EQ(wait(true, 2), seconds(0));
  join(3);
  EXPECT_EQ(wait(true, 5), seconds(0));
  EXPECT_EQ(wait(false, 1), seconds(0));
}

}  // namespace
}  // namespace moldau::controller
