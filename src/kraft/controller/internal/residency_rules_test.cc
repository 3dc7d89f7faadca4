// Replicas and moldau.residency, with brokers 1 and 2 in eu, 3 in us and 4 without a rack; and what
// links store.
#include "config/residency.h"
#include "controller/internal/controller_fixture.h"

namespace moldau::controller {
namespace {

class RegionsTest : public ControllerTest {
 protected:
  RegionsTest() {
    join(1, "eu/a");
    join(2, "eu");
    join(3, "us/a");
    join(4, std::nullopt);
    EXPECT_EQ(create_error("t", 8, 2, {{"moldau.residency", "eu,uk"}}), "NONE: ");
  }

  ErrorCode join(int id, std::optional<std::string> rack) {
    auto request = registration(id);
    request.rack = std::move(rack);
    const auto response = serve(request);
    if (response.error_code != ErrorCode::kNone) return response.error_code;
    epochs_[id] = response.broker_epoch;
    return beat(id).error_code;
  }

  wire::ChangeLinksRequest::Change step(const std::string& from, const std::string& to) {
    return {.name = "t",
            .topic_id = controller_.image().topic("t")->id,
            .expected = {{.name = "moldau.link.step", .value = from}},
            .settings = {{.name = "moldau.link.step", .value = to}}};
  }
  std::string store(std::vector<wire::ChangeLinksRequest::Change> changes) {
    std::string errors;
    for (const auto& result :
         serve(wire::ChangeLinksRequest{.changes = std::move(changes)}).results) {
      errors += std::string(wire::name(result.error_code)) + " ";
    }
    return errors;
  }

  // Of the topic, or with an empty name of all brokers. Yields the error's message.
  std::string set(const std::string& topic, std::string key, std::optional<std::string> value) {
    wire::IncrementalAlterConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = topic.empty() ? 4 : 2;
    resource.resource_name = topic;
    const std::int8_t operation = value ? 0 : 1;
    resource.configs.push_back(
        {.name = std::move(key), .config_operation = operation, .value = std::move(value)});
    return serve(request).responses.at(0).error_message.value_or("");
  }
  std::string rule_of(std::string_view topic) {
    return config::Residency::of_topic(
               controller_.image().configs(metadata::ResourceType::kTopic, topic))
        .list();
  }
};

// Guards: residency
TEST_F(RegionsTest, ReplicasArePlacedInTheRegionsOrNotAtAll) {
  for (int index = 0; index < 8; ++index) {
    for (const BrokerId id : partition("t", index).replicas) EXPECT_LE(id.value(), 2);
  }
  EXPECT_TRUE(
      create_error("u", 1, 3, {{"moldau.residency", "eu"}}).contains("moldau.residency=eu"));
  EXPECT_TRUE(
      create_error("u", 1, 1, {{"moldau.residency", "eu/a"}}).starts_with("INVALID_CONFIG"));
}

TEST_F(RegionsTest, NoReplicaMovesAbroadOrToAnUnknownRegion) {
  for (const int broker : {3, 4}) {
    wire::AlterPartitionReassignmentsRequest request;
    request.topics.emplace_back().name = base::TopicName("t");
    request.topics[0].partitions.emplace_back().replicas = {{BrokerId(1), BrokerId(broker)}};
    const auto answer = serve(request).responses.at(0).partitions.at(0);
    EXPECT_EQ(answer.error_code, ErrorCode::kPolicyViolation);
    EXPECT_TRUE(answer.error_message.value_or("").contains("moldau.residency=eu,uk of topic t"));
  }
}

TEST_F(RegionsTest, ABrokerTakesItsReplicasOnlyToARegionThatTheyAllow) {
  EXPECT_EQ(join(2, "us/b"), ErrorCode::kPolicyViolation);
  EXPECT_EQ(join(2, "uk/b"), ErrorCode::kNone);
  EXPECT_EQ(join(3, "asia"), ErrorCode::kNone);
}

TEST_F(RegionsTest, TheDefaultRuleIsForNewTopicsThatNameNone) {
  create("old", 1);
  EXPECT_TRUE(set("", "moldau.residency.default", "e u").contains("moldau.residency.default"));
  EXPECT_EQ(set("", "moldau.residency.default", "us"), "");
  create("new", 4);
  create("own", 1, 1, {{"moldau.residency", "eu"}});
  EXPECT_EQ(create_error("free", 1, 4, {{"moldau.residency", ""}}), "NONE: ");
  EXPECT_EQ(create_error("__consumer_offsets", 1, 3), "NONE: ");
  EXPECT_EQ(rule_of("new"), "us");
  for (int index = 0; index < 4; ++index) EXPECT_EQ(partition("new", index).leader, BrokerId(3));
  EXPECT_EQ(rule_of("own"), "eu");
  for (const char* topic : {"old", "free", "__consumer_offsets"}) EXPECT_EQ(rule_of(topic), "");
}

TEST_F(RegionsTest, AlterConfigsLiftsOnlyARuleThatItNames) {
  EXPECT_EQ(set("", "moldau.residency.default", "us"), "");
  wire::AlterConfigsRequest request;
  request.resources.push_back({.resource_type = 2,
                               .resource_name = "t",
                               .configs = {{.name = "retention.ms", .value = "5"}}});
  request.resources.push_back({.resource_type = 4, .resource_name = ""});
  for (const auto& response : serve(request).responses) {
    EXPECT_EQ(response.error_code, ErrorCode::kNone);
  }
  create("new", 1);
  EXPECT_EQ(rule_of("t"), "eu,uk");
  EXPECT_EQ(rule_of("new"), "us");
  request.resources[0].configs.push_back({.name = "moldau.residency", .value = ""});
  serve(request);
  EXPECT_EQ(rule_of("t"), "");
}

TEST_F(RegionsTest, OfTwoManagersOfLinksOneMakesItsStep) {
  EXPECT_EQ(store({step("", "1"), step("", "1")}), "NONE INVALID_UPDATE_VERSION ");
  EXPECT_EQ(store({step("", "2")}), "INVALID_UPDATE_VERSION ");
  EXPECT_EQ(store({step("1", "2")}), "NONE ");
}

}  // namespace
}  // namespace moldau::controller
