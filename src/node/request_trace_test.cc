// What the log of a whole simulated node has of its requests.
#include "server/request_trace.h"

#include <algorithm>

#include "client/channel.h"
#include "node/api_tests/node_test.h"
#include "wire/api_versions_request.h"
#include "wire/api_versions_response.h"
#include "wire/frame.h"
#include "wire/metadata_request.h"
#include "wire/metadata_response.h"

namespace moldau::broker::testing {
namespace {

class RequestTraceTest : public ::testing::Test {
 protected:
  RequestTraceTest() { node_.create("t", 1); }

  void set_level(base::LogLevel level) {
    for (const std::size_t loop : {0U, 1U}) node_.node->loop(loop).log().set_level(level);
  }

  template <class Response, class Request>
  Response ask(Request request, std::int16_t version, std::uint16_t port = 9092) {
    return sim::run_task(node_.world, client_,
                         ask_once<Response>(client_, port, std::move(request), version));
  }

  // How many lines have all of these texts.
  [[nodiscard]] std::size_t lines(std::initializer_list<std::string_view> texts) const {
    std::size_t count = 0;
    std::string_view rest = node_.log;
    while (!rest.empty()) {
      const std::string_view line = rest.substr(0, rest.find('\n'));
      rest.remove_prefix(line.size() + 1);
      count += std::ranges::all_of(
          texts, [&](std::string_view text) { return line.find(text) != std::string_view::npos; });
    }
    return count;
  }

  TestNode node_;
  rt::Loop& client_ = node_.world.add_node({.name = "client", .loops = 1}).loop(0);

 private:
  template <class Response, class Request>
  static rt::Task<Response> ask_once(rt::Loop& loop, std::uint16_t port, Request request,
                                     std::int16_t version) {
    auto channel = co_await client::Channel::connect(loop, {.host = "server", .port = port},
                                                     {.client_id = "curious"});
    EXPECT_TRUE(channel.has_value());
    auto answer = co_await (*channel)->template call_at<Response>(std::move(request), version);
    EXPECT_TRUE(answer.has_value());
    co_await (*channel)->close_and_join();
    co_return answer.value_or(Response{});
  }
};

TEST_F(RequestTraceTest, EachRequestAndEachAnswerIsALineOnBothListeners) {
  ask<wire::ApiVersionsResponse>(wire::ApiVersionsRequest{}, 0);
  EXPECT_EQ(lines({"ApiVersions"}), 0U) << "at another level";
  set_level(base::LogLevel::kTrace);
  ask<wire::ApiVersionsResponse>(wire::ApiVersionsRequest{}, 0);
  ask<wire::ApiVersionsResponse>(wire::ApiVersionsRequest{}, 0, 9093);
  for (const std::string_view listener : {"listener PLAINTEXT", "listener CONTROLLER"}) {
    EXPECT_EQ(lines({"request: request ApiVersions (version 0) of client \"curious\" at ", listener,
                     ", correlation id 1: ApiVersionsRequest()"}),
              1U)
        << node_.log;
    EXPECT_EQ(lines({"request: answer to ApiVersions (version 0) of client \"curious\" at ",
                     listener, ", correlation id 1: ApiVersionsResponse(error_code=NONE, "}),
              1U)
        << node_.log;
  }
}

TEST_F(RequestTraceTest, RecordsAreASize) {
  set_level(base::LogLevel::kTrace);
  ask<wire::ProduceResponse>(TestNode::produce_request("t", {{0, batch_of({.value_bytes = 40})}}),
                             kTestedProduceVersion);
  ask<wire::FetchResponse>(TestNode::fetch_request("t", {{0, 0}}), kTestedFetchVersion);
  EXPECT_EQ(lines({"request Produce", "records=", " bytes of records"}), 1U) << node_.log;
  EXPECT_EQ(lines({"answer to Fetch", "records=", " bytes of records"}), 1U) << node_.log;
  EXPECT_EQ(lines({"vvvv"}), 0U);
}

TEST_F(RequestTraceTest, SettingsThatMayBeSecretsAreHidden) {
  set_level(base::LogLevel::kTrace);
  wire::IncrementalAlterConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = static_cast<std::int8_t>(metadata::ResourceType::kBroker);
  for (const auto& [name, value] :
       {std::pair("listener.name.plaintext.ssl.key.password", "sesame"),
        std::pair("my.plugin.key", "sesame"), std::pair("log.retention.ms", "3600000")}) {
    auto& config = resource.configs.emplace_back();
    config.name = name;
    config.value = value;
  }
  request.validate_only = true;
  ask<wire::IncrementalAlterConfigsResponse>(std::move(request), 1);
  EXPECT_GE(lines({"ssl.key.password\", config_operation=0, value=\"[hidden]\"",
                   "my.plugin.key\", config_operation=0, value=\"[hidden]\"",
                   "log.retention.ms\", config_operation=0, value=\"3600000\""}),
            1U)
      << node_.log;
  EXPECT_EQ(lines({"sesame"}), 0U) << node_.log;
}

TEST_F(RequestTraceTest, ALongMessageIsShortened) {
  set_level(base::LogLevel::kTrace);
  wire::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  for (int i = 0; i < 1000; ++i) {
    request.topics->emplace_back().name = base::TopicName("a-topic-" + std::to_string(i));
  }
  ask<wire::MetadataResponse>(std::move(request), 12);
  EXPECT_EQ(lines({"request Metadata", "a-topic-0", "..."}), 1U);
  EXPECT_EQ(lines({"a-topic-999"}), 0U);
}

TEST_F(RequestTraceTest, ApiVersionsFromTheFutureIsAnsweredInTheFirstVersion) {
  set_level(base::LogLevel::kTrace);
  const ListenerInfo listener{.name = "PLAINTEXT"};
  const rt::Endpoint peer{.host = "10.0.0.7", .port = 5123};
  const ServedRequest request{.api_key = wire::ApiKey::kApiVersions, .api_version = 99};
  const auto frame = wire::response_frame(
      wire::ApiVersionsResponse{.error_code = wire::ErrorCode::kUnsupportedVersion}, 0,
      base::CorrelationId(0));
  base::Logger& log = node_.node->loop(0).log();
  trace_request(log, {listener, peer, request}, {});
  trace_answer(log, {listener, peer, request},
               base::ByteChain(frame->flatten().slice(sizeof(std::int32_t))));
  EXPECT_EQ(lines({"request ApiVersions (version 99)", "correlation id 0: (unreadable)"}), 1U);
  EXPECT_EQ(lines({"answer to ApiVersions (version 99)", "error_code=UNSUPPORTED_VERSION"}), 1U);
}

}  // namespace
}  // namespace moldau::broker::testing
