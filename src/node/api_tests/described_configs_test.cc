#include "apis/admin/described_configs.h"

#include <string>

#include <gtest/gtest.h>

#include "node/api_tests/node_test.h"
#include "wire/describe_configs_request.h"

namespace moldau::broker::testing {
namespace {

wire::DescribeConfigsResponse large_description(std::size_t results) {
  wire::DescribeConfigsResponse response;
  for (std::size_t i = 0; i < results; ++i) {
    auto& result = response.results.emplace_back();
    result.error_code = i % 7 == 0 ? wire::ErrorCode::kInvalidRequest : wire::ErrorCode::kNone;
    result.resource_type = 2;
    result.resource_name = "t" + std::to_string(i);
    auto& config = result.configs.emplace_back();
    config.name = "retention.ms";
    config.value = std::to_string(i);
  }
  return response;
}

// The pieces are put together by hand: the answer must be what the codec writes.
TEST(DescribedConfigsTest, TheAnswerIsThatOfTheWholeMessage) {
  TestNode node;
  Shard& shard = node.broker->shard(0);
  for (const std::size_t results : {0UL, 1UL, 256UL, 700UL}) {
    for (std::int16_t version = wire::DescribeConfigsResponse::kMinVersion;
         version <= wire::DescribeConfigsResponse::kStableVersion; ++version) {
      SCOPED_TRACE(std::to_string(results) + " in version " + std::to_string(version));
      const RequestContext context = node.context(wire::ApiKey::kDescribeConfigs, version);
      wire::DescribeConfigsResponse response = large_description(results);
      DescribedConfigs described(version);
      for (const auto& result : response.results) described.add(result);
      const Answer whole = throttled_answer(shard, context, response, base::Milliseconds32(12));
      const Answer pieced = described.answer(shard, context, base::Milliseconds32(12));
      ASSERT_TRUE(pieced.frame.has_value());
      EXPECT_EQ(*pieced.frame, *whole.frame);
      EXPECT_EQ(pieced.throttle, whole.throttle);
      EXPECT_TRUE(std::ranges::equal(pieced.errors.all(), whole.errors.all()));
    }
  }
}

// A description of many resources is made off the loop.
TEST(DescribedConfigsTest, ManyTopicsAreDescribedInTheirOrder) {
  constexpr int kTopics = 150;
  constexpr std::int16_t kVersion = 4;
  TestNode node;
  wire::DescribeConfigsRequest request;
  const auto ask = [&](std::string name) {
    auto& resource = request.resources.emplace_back();
    resource.resource_type = 2;
    resource.resource_name = std::move(name);
    resource.configuration_keys = std::nullopt;
  };
  for (int i = 0; i < kTopics; ++i) node.create("t" + std::to_string(i), 1);
  for (int i = kTopics; i > 0; --i) ask("t" + std::to_string(i));  // the first one is missing
  ask("t1");                                                       // again
  wire::Writer out;
  encode(request, kVersion, out);
  const Answer answer = node.run(serve_describe_configs(
      node.broker->shard(0), {.context = node.context(wire::ApiKey::kDescribeConfigs, kVersion),
                              .frame = out.finish()->flatten(),
                              .body_from = 0}));
  ASSERT_TRUE(answer.frame.has_value());
  wire::DescribeConfigsResponse response;
  wire::Reader in(answer.frame->flatten().slice(sizeof(std::int32_t) + 1));
  ASSERT_TRUE(decode(response, kVersion, in).has_value());
  ASSERT_EQ(response.results.size(), static_cast<std::size_t>(kTopics) + 1);
  EXPECT_EQ(response.results.back(), response.results[kTopics - 1]) << "asked twice, told twice";
  EXPECT_EQ(response.results[0].error_code, wire::ErrorCode::kUnknownTopicOrPartition);
  for (int i = 1; i < kTopics; ++i) {
    const auto& result = response.results[static_cast<std::size_t>(i)];
    EXPECT_EQ(result.resource_name, "t" + std::to_string(kTopics - i));
    EXPECT_GT(result.configs.size(), 30U);
  }
}

}  // namespace
}  // namespace moldau::broker::testing
