#include <gtest/gtest.h>

#include "apis/handlers.h"
#include "node/api_tests/node_test.h"
#include "node/node_test.h"

namespace moldau::broker {
namespace {

constexpr std::int8_t kOfTopic = 2;
constexpr std::int8_t kOfBroker = 4;
constexpr std::int8_t kOfLogger = 8;
constexpr std::int8_t kOfMetrics = 16;
constexpr std::int8_t kOfGroup = 32;

struct Change {
  std::string key;
  std::optional<std::string> value;
  std::int8_t operation = 0;
};

class ConfigRequests : public ServingNodeTest {
 protected:
  void SetUp() override {
    ServingNodeTest::SetUp();
    clients_ = connect(9092);
    ASSERT_NE(clients_, nullptr);
    wire::CreateTopicsRequest create;
    auto& topic = create.topics.emplace_back();
    topic.name = base::TopicName("t");
    topic.num_partitions = 1;
    topic.replication_factor = 1;
    ask<wire::CreateTopicsResponse>(std::move(create));
  }
  void TearDown() override {
    if (clients_ != nullptr) sim::run_task(world_, loop(), clients_->close_and_join());
    clients_.reset();
    ServingNodeTest::TearDown();
  }

  template <class Response, class Request>
  Response ask(Request request, std::int16_t version = Request::kStableVersion) {
    auto answer = run(clients_->call_at<Response>(std::move(request), version));
    EXPECT_TRUE(answer.has_value()) << answer.error().message;
    return answer ? std::move(*answer) : Response{};
  }

  static void add(wire::IncrementalAlterConfigsRequest& request, std::int8_t type, std::string name,
                  const std::vector<Change>& changes) {
    auto& resource = request.resources.emplace_back();
    resource.resource_type = type;
    resource.resource_name = std::move(name);
    for (const Change& change : changes) {
      auto& config = resource.configs.emplace_back();
      config.name = change.key;
      config.value = change.value;
      config.config_operation = change.operation;
    }
  }
  template <class Response>
  static std::vector<std::string> told(const Response& response) {
    std::vector<std::string> lines;
    for (const auto& each : response.responses) {
      lines.push_back(each.resource_name + ": " + std::string(wire::name(each.error_code)) + " " +
                      each.error_message.value_or("null"));
    }
    return lines;
  }
  std::string alter(std::int8_t type, const std::string& name, const std::vector<Change>& changes,
                    bool validate_only = false) {
    wire::IncrementalAlterConfigsRequest request;
    request.validate_only = validate_only;
    add(request, type, name, changes);
    return told(ask<wire::IncrementalAlterConfigsResponse>(std::move(request))).at(0);
  }
  std::string value(std::int8_t type, const std::string& name, const std::string& key) {
    wire::DescribeConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = type;
    resource.resource_name = name;
    resource.configuration_keys = {key};
    const auto result = ask<wire::DescribeConfigsResponse>(std::move(request)).results.at(0);
    return result.configs.empty() ? "none" : result.configs[0].value.value_or("null");
  }
  std::vector<std::string> listed(const std::vector<std::int8_t>& types, std::int16_t version) {
    wire::ListConfigResourcesRequest request;
    request.resource_types = types;
    const auto response = ask<wire::ListConfigResourcesResponse>(std::move(request), version);
    if (response.error_code != wire::ErrorCode::kNone) {
      return {std::string(wire::name(response.error_code))};
    }
    std::vector<std::string> names;
    for (const auto& each : response.config_resources) {
      names.push_back(std::to_string(each.resource_type) + " " + each.resource_name);
    }
    return names;
  }

  std::unique_ptr<client::Channel> clients_;
};

// Some answers are this node's, some the controller's: the client sees one list, in its own order.
TEST_F(ConfigRequests, AnswersComeInTheOrderOfTheRequest) {
  wire::IncrementalAlterConfigsRequest request;
  add(request, kOfBroker, "2", {{"log.retention.ms", "5"}});
  add(request, kOfTopic, "t", {{"retention.ms", "5"}});
  add(request, 99, "strange", {});
  add(request, kOfTopic, "missing", {{"retention.ms", "5"}});
  add(request, kOfBroker, "", {{"listener.security.protocol.map", "X:PLAINTEXT"}});
  add(request, kOfGroup, "twice", {});
  add(request, kOfGroup, "twice", {});
  EXPECT_EQ(told(ask<wire::IncrementalAlterConfigsResponse>(std::move(request))),
            (std::vector<std::string>{
                "2: INVALID_REQUEST Unexpected broker id, expected 1, but received 2",
                "t: NONE null", "strange: INVALID_REQUEST Unknown resource type 99",
                "missing: UNKNOWN_TOPIC_OR_PARTITION The topic 'missing' does not exist.",
                ": INVALID_REQUEST Cannot update these configs at default cluster level, broker "
                "id must be specified: [listener.security.protocol.map]",
                "twice: INVALID_REQUEST Each resource must appear at most once.",
                "twice: INVALID_REQUEST Each resource must appear at most once."}));
  EXPECT_EQ(value(kOfTopic, "t", "retention.ms"), "5");
}

TEST_F(ConfigRequests, ChangesAreCheckedBeforeTheyTravel) {
  EXPECT_EQ(alter(kOfTopic, "t", {{"a", std::nullopt}, {"b", std::nullopt}, {"c", {}, 1}}),
            "t: INVALID_REQUEST Null value not supported for : a, b");
  EXPECT_EQ(alter(kOfTopic, "t", {{"a", "1"}, {"a", "2"}}),
            "t: INVALID_REQUEST Error due to duplicate config keys");
  EXPECT_EQ(alter(kOfBroker, "x", {}),
            "x: INVALID_REQUEST Node id must be an integer, but it is: x");
  EXPECT_EQ(alter(kOfBroker, "1", {{"log.retention.ms", "5", 2}}),
            "1: INVALID_CONFIG Config value append is not allowed for config key: "
            "log.retention.ms");
  EXPECT_EQ(alter(kOfBroker, "1", {{"unheard.of", "5", 3}}),
            "1: INVALID_CONFIG Unknown config name: unheard.of");
  EXPECT_EQ(alter(kOfBroker, "", {{"log.cleaner.threads", "65"}}),
            ": INVALID_REQUEST Log cleaner threads should be at most 64: a node compacts no more "
            "logs at a time");
  EXPECT_EQ(alter(kOfBroker, "1", {{"log.cleaner.threads", "3"}}),
            "1: INVALID_REQUEST Log cleaner threads cannot be increased to more than double the "
            "current value 1");
  EXPECT_EQ(alter(kOfBroker, "1", {{"log.retention.ms", "0"}}),
            "1: INVALID_REQUEST requirement failed: log.retention.ms must be unlimited (-1) or, "
            "greater than or equal to 1");
}

// What Kafka acts on and this node does not: a client that sets it finds what it has set.
TEST_F(ConfigRequests, SettingsWithoutEffectAreStoredWithinKafkasLimits) {
  EXPECT_EQ(alter(kOfBroker, "1", {{"remote.fetch.max.wait.ms", "1234"}}), "1: NONE null");
  EXPECT_EQ(value(kOfBroker, "1", "remote.fetch.max.wait.ms"), "1234");
  EXPECT_EQ(alter(kOfBroker, "", {{"num.io.threads", "16"}}), ": NONE null");
  EXPECT_EQ(value(kOfBroker, "1", "num.io.threads"), "16");
  EXPECT_EQ(alter(kOfBroker, "", {{"num.io.threads", "33"}}),
            ": INVALID_REQUEST Dynamic thread count update validation failed for "
            "num.io.threads=33, value should not be greater than double the current value 16");
}

// The broker used to abort: it reads a tag that comes twice, and cannot write it.
TEST(AlteredConfigs, WhatCannotBeWrittenAgainClosesTheConnection) {
  testing::TestNode node;
  wire::IncrementalAlterConfigsRequest request;
  for (const std::int8_t type : {kOfLogger, kOfTopic}) {  // one for this node, one to pass on
    auto& resource = request.resources.emplace_back();
    resource.resource_type = type;
    resource.resource_name = "t";
    resource.unknown_tags = {{.tag = 'd', .bytes = base::SharedBytes::copy_of("??")},
                             {.tag = 'e', .bytes = base::SharedBytes::copy_of("??")}};
  }
  constexpr std::int16_t kVersion = 1;
  wire::Writer out;
  encode(request, kVersion, out);
  std::string bytes(base::as_text(out.finish()->flatten().span()));
  const auto second = bytes.rfind("e\x02??");
  ASSERT_NE(second, std::string::npos);
  bytes[second] = 'd';
  const Answer answer = node.run(serve_incremental_alter_configs(
      node.broker->shard(0),
      {.context = node.context(wire::ApiKey::kIncrementalAlterConfigs, kVersion),
       .frame = base::SharedBytes::copy_of(bytes),
       .body_from = 0}));
  EXPECT_FALSE(answer.frame.has_value());
  EXPECT_TRUE(answer.close);
}

TEST_F(ConfigRequests, BrokersSettingsAreSetListedAndRemoved) {
  EXPECT_EQ(alter(kOfBroker, "", {{"log.cleanup.policy", "compact", 2}}, true), ": NONE null");
  EXPECT_EQ(value(kOfBroker, "1", "log.cleanup.policy"), "delete");
  EXPECT_EQ(alter(kOfBroker, "", {{"log.cleanup.policy", "compact", 2}}), ": NONE null");
  EXPECT_EQ(value(kOfBroker, "", "log.cleanup.policy"), "delete,compact");
  EXPECT_EQ(value(kOfTopic, "t", "cleanup.policy"), "delete,compact");
  EXPECT_EQ(alter(kOfBroker, "1", {{"log.cleanup.policy", "compact"}}), "1: NONE null");
  EXPECT_EQ(value(kOfTopic, "t", "cleanup.policy"), "compact");
  EXPECT_EQ(alter(kOfBroker, "", {{"log.cleanup.policy", std::nullopt, 1}}), ": NONE null");
  EXPECT_EQ(value(kOfBroker, "", "log.cleanup.policy"), "none");
}

TEST_F(ConfigRequests, TheOlderRequestReplacesAndKnowsNoLoggers) {
  EXPECT_EQ(alter(kOfTopic, "t", {{"retention.ms", "5"}}), "t: NONE null");
  wire::AlterConfigsRequest request;
  for (const auto& [type, name, key] :
       {std::tuple(kOfTopic, "t", "segment.ms"), std::tuple(kOfBroker, "", "log.roll.ms"),
        std::tuple(kOfLogger, "1", "root")}) {
    auto& resource = request.resources.emplace_back();
    resource.resource_type = type;
    resource.resource_name = name;
    auto& config = resource.configs.emplace_back();
    config.name = key;
    config.value = "7";
  }
  EXPECT_EQ(told(ask<wire::AlterConfigsResponse>(std::move(request))),
            (std::vector<std::string>{"t: NONE null", ": NONE null",
                                      "1: INVALID_REQUEST Unknown resource type 8"}));
  EXPECT_EQ(value(kOfTopic, "t", "retention.ms"), "604800000");
  EXPECT_EQ(value(kOfTopic, "t", "segment.ms"), "7");
  EXPECT_EQ(value(kOfBroker, "1", "log.roll.ms"), "7");
}

TEST_F(ConfigRequests, TheLogLevelIsALogger) {
  EXPECT_EQ(value(kOfLogger, "1", "root"), "WARN");
  EXPECT_EQ(alter(kOfLogger, "1", {{"root", "ERROR"}}, true), "1: NONE null");
  EXPECT_EQ(value(kOfLogger, "1", "root"), "WARN");
  EXPECT_EQ(alter(kOfLogger, "1", {{"root", "ERROR"}}), "1: NONE null");
  EXPECT_EQ(value(kOfLogger, "1", "root"), "ERROR");
  for (std::size_t i = 0; i < 2; ++i) {
    EXPECT_EQ(node_.loop(i).log().level(), base::LogLevel::kError) << "loop " << i;
  }
  EXPECT_EQ(alter(kOfLogger, "1", {{"root", "FATAL"}}),
            "1: INVALID_CONFIG Cannot set the log level of root to FATAL as it is not a supported "
            "log level. Valid log levels are DEBUG, ERROR, INFO, TRACE, WARN");
  EXPECT_EQ(alter(kOfLogger, "1", {{"kafka.Server", "INFO"}}),
            "1: INVALID_CONFIG Logger kafka.Server does not exist!");
  EXPECT_EQ(alter(kOfLogger, "1", {{"root", std::nullopt, 1}}),
            "1: INVALID_REQUEST Removing the log level of the root logger is not allowed");
  EXPECT_EQ(alter(kOfLogger, "2", {{"root", "INFO"}}),
            "2: INVALID_REQUEST Unexpected node id. Expected 1, but received 2");
  // A controller is asked on its own listener.
  wire::IncrementalAlterConfigsRequest request;
  add(request, kOfLogger, "1", {{"root", "WARN"}});
  EXPECT_EQ(told(call<wire::IncrementalAlterConfigsResponse>(std::move(request))),
            (std::vector<std::string>{"1: NONE null"}));
  EXPECT_EQ(value(kOfLogger, "1", "root"), "WARN");
}

TEST_F(ConfigRequests, ResourcesAreListedByType) {
  EXPECT_EQ(alter(kOfMetrics, "m", {{"interval.ms", "1000"}}), "m: NONE null");
  EXPECT_EQ(alter(kOfGroup, "g", {{"consumer.session.timeout.ms", "50000"}}), "g: NONE null");
  using Names = std::vector<std::string>;
  EXPECT_EQ(listed({}, 0), Names{"16 m"});
  EXPECT_EQ(listed({}, 1), (Names{"32 g", "16 m", "8 1", "4 1", "2 t"}));
  EXPECT_EQ(listed({kOfTopic, kOfGroup}, 1), (Names{"32 g", "2 t"}));
  EXPECT_EQ(listed({kOfTopic, 3}, 1), Names{"UNSUPPORTED_VERSION"});
  EXPECT_EQ(alter(kOfGroup, "g", {{"consumer.session.timeout.ms", std::nullopt, 1}}),
            "g: NONE null");
  EXPECT_EQ(listed({kOfGroup}, 1), Names{});
}

}  // namespace
}  // namespace moldau::broker
