// What clients with a quota see, on a node with two loops. The arithmetic has tests of its own
// (security/*_test.cc).
#include "apis/api.h"
#include "controller_server/controller_answers.h"
#include "node/api_tests/node_test.h"
#include "wire/alter_client_quotas_request.h"
#include "wire/alter_client_quotas_response.h"

namespace moldau::broker::testing {
namespace {

// A second; ten times as much may come at once.
constexpr double kRate = 1'000;
constexpr std::size_t kValueBytes = 6'000;

class QuotasTest : public ::testing::Test {
 protected:
  void SetUp() override { node.create("t", 2); }

  void set(const metadata::QuotaEntity& entity, std::string_view key, std::optional<double> value) {
    wire::AlterClientQuotasRequest request;
    auto& entry = request.entries.emplace_back();
    for (const auto& [type, name] : entity) {
      entry.entity.push_back({.entity_type = type, .entity_name = name, .unknown_tags = {}});
    }
    entry.ops.push_back({.key = std::string(key),
                         .value = value.value_or(0),
                         .remove = !value,
                         .unknown_tags = {}});
    const auto answer =
        node.run(node.broker->controller_channel().call<wire::AlterClientQuotasResponse>(
            std::move(request)));
    ASSERT_TRUE(answer.has_value());
    ASSERT_EQ(answer->entries.at(0).error_code, wire::ErrorCode::kNone);
    const auto in_force = [&] {
      return node.broker->shard(0).quotas().enabled() == value.has_value() &&
             node.broker->shard(1).quotas().enabled() == value.has_value();
    };
    ASSERT_TRUE(node.world.run_until(in_force, 10s));
  }
  // The pause that a produce brings, on that loop.
  std::int32_t produce(std::size_t loop, std::int16_t acks = -1) {
    const Answer answer = node.produce(
        TestNode::produce_request("t", {{0, batch_of({.value_bytes = kValueBytes})}}, acks), loop);
    if (acks != 0) {
      EXPECT_EQ(TestNode::response_of(answer).throttle_time_ms, answer.throttle);
    }
    return answer.throttle.count();
  }

  // The error and the pause.
  std::pair<wire::ErrorCode, std::int32_t> create(const std::string& name, std::int32_t partitions,
                                                  std::int16_t version) {
    wire::CreateTopicsRequest request;
    auto& topic = request.topics.emplace_back();
    topic.name = base::TopicName(name);
    topic.num_partitions = partitions;
    topic.replication_factor = 1;
    const auto response = node.ask(request, version);
    return {response.topics.at(0).error_code, response.throttle_time_ms.count()};
  }

  TestNode node;
};

const metadata::QuotaEntity kUser = {{"user", "ANONYMOUS"}};
const metadata::QuotaEntity kTestClient = {{"client-id", "test"}};

TEST_F(QuotasTest, AllConnectionsOfAClientShareItsRate) {
  set(kTestClient, metadata::kProducerByteRate, kRate);
  EXPECT_EQ(produce(0), 0);
  // Twice 6 KB and a little in 10 s instead of 12.
  EXPECT_NEAR(produce(1), 2'200, 100);
  EXPECT_GT(produce(0, 0), 8'000);  // Nobody hears of it, but the connection pauses.
  node.world.run_for(11s);
  EXPECT_EQ(produce(1), 0);
  set(kTestClient, metadata::kProducerByteRate, std::nullopt);
  EXPECT_EQ(produce(0), 0);
  EXPECT_EQ(produce(1), 0);
}

TEST_F(QuotasTest, OthersAreNotHeldUp) {
  set({{"user", "ANONYMOUS"}, {"client-id", "other"}}, metadata::kProducerByteRate, 1);
  EXPECT_EQ(produce(0), 0);
  EXPECT_EQ(produce(1), 0);
}

TEST_F(QuotasTest, AThrottledFetchBringsNothingAndCostsNothing) {
  for (const std::int32_t partition : {0, 1}) {
    node.produce("t", partition, batch_of({.value_bytes = kValueBytes}));
  }
  set(kUser, metadata::kConsumerByteRate, kRate);
  // A session, so that what is not sent must not count as sent.
  auto request = TestNode::fetch_request("t", {{0, 0}, {1, 0}});
  request.session_epoch = kInitialSessionEpoch;
  const auto first = node.fetch(request);
  // More than the quota allows at once is not even read.
  EXPECT_EQ(first.throttle_time_ms.count(), 0);
  EXPECT_NE(first.session_id, 0);
  EXPECT_GT(bytes_of(first, 0) + bytes_of(first, 1), kValueBytes);
  EXPECT_LT(bytes_of(first, 0) + bytes_of(first, 1), 2 * kValueBytes);
  wire::FetchRequest next;
  next.max_wait_ms = base::Milliseconds32(500);
  next.min_bytes = 1;
  next.max_bytes = 50 << 20;
  next.session_id = first.session_id;
  next.session_epoch = 1;
  const auto refused = node.fetch(next);
  EXPECT_NEAR(refused.throttle_time_ms.count(), 2'200, 100);
  EXPECT_TRUE(refused.responses.empty());
  EXPECT_EQ(refused.session_id, first.session_id);
  node.world.run_for(11s);
  next.session_epoch = 2;
  const auto second = node.fetch(next);
  EXPECT_EQ(second.throttle_time_ms.count(), 0);
  ASSERT_FALSE(second.responses.empty());
  EXPECT_GT(second.responses[0].partitions.at(0).records->size(), kValueBytes);
}

// Regression: when many had come, the time of all that had not been charged yet was forgotten.
TEST_F(QuotasTest, TheTimeOfAClientIsKeptWhileOthersCome) {
  set({{"client-id", std::nullopt}}, metadata::kRequestPercentage, 1);
  Quotas& quotas = node.broker->shard(0).quotas();
  const RequestContext busy = node.context(wire::ApiKey::kMetadata, 12);
  quotas.add_time(*quotas.owner_of_time(busy), 1s);
  RequestContext other = busy;
  for (std::size_t i = 0; i < 2 * security::kQuotaOwnersLook; ++i) {
    other.client_id = std::to_string(i);
    quotas.add_time(*quotas.owner_of_time(other), 1us);
  }
  EXPECT_EQ(node.run(quotas.pause_after_request(busy)), 1s);
  EXPECT_EQ(node.run(quotas.pause_after_request(other)), 0s);
}

TEST_F(QuotasTest, TimeCountsForWhatTheControllerAnswers) {
  set(kTestClient, metadata::kRequestPercentage, 1);
  Quotas& quotas = node.broker->shard(0).quotas();
  const auto owner = quotas.owner_of_time(node.context(wire::ApiKey::kDeleteTopics, 5));
  quotas.add_time(*owner, 1s);
  EXPECT_EQ(node.ask(wire::DeleteTopicsRequest(), 5).throttle_time_ms, 1s);
}

TEST_F(QuotasTest, WhoChangesTooManyPartitionsIsRefused) {
  constexpr std::int16_t kStrict = 7;
  constexpr std::int16_t kPatient = 5;
  using enum wire::ErrorCode;
  set(kTestClient, metadata::kControllerMutationRate, 1);  // 11 at once
  EXPECT_EQ(create("a", 11, kStrict), std::pair(kNone, 0));
  EXPECT_EQ(create("b", 5, kStrict), std::pair(kNone, 0));  // The last may overdraw it.
  const auto [refused, pause] = create("c", 1, kStrict);
  EXPECT_EQ(refused, kThrottlingQuotaExceeded);
  EXPECT_NEAR(pause, 5'000, 500);
  const auto [served, longer] = create("c", 2, kPatient);
  EXPECT_EQ(served, kNone);
  EXPECT_NEAR(longer, 7'000, 500);
  wire::DeleteTopicsRequest deletion;
  deletion.timeout_ms = 10s;
  deletion.topics.emplace_back().name = base::TopicName("a");
  EXPECT_EQ(node.ask(deletion, 6).responses.at(0).error_code, kThrottlingQuotaExceeded);
  node.world.run_for(8s);
  EXPECT_EQ(node.ask(deletion, 6).responses.at(0).error_code, kNone);
  wire::CreatePartitionsRequest growth;
  growth.timeout_ms = 10s;
  auto& topic = growth.topics.emplace_back();
  topic.name = base::TopicName("b");
  topic.count = 6;
  topic.assignments = std::nullopt;
  EXPECT_EQ(node.ask(growth, 3).results.at(0).error_code, kThrottlingQuotaExceeded);
}

// Regression: they were the node's, so that one client used up what all could have.
TEST_F(QuotasTest, TopicsThatComeByBeingAskedForAreTheClients) {
  set({{"client-id", std::nullopt}}, metadata::kControllerMutationRate, 1);  // 11 at once
  const auto ask_for = [&](const std::string& client, const std::string& topic) {
    wire::MetadataRequest request;
    request.topics.emplace().emplace_back().name = base::TopicName(topic);
    request.allow_auto_topic_creation = true;
    RequestContext context = node.context(wire::ApiKey::kMetadata, 12);
    context.client_id = client;
    const auto response =
        node.run(handle_metadata(node.broker->shard(0), std::move(context), std::move(request)));
    EXPECT_EQ(response.topics.at(0).error_code, wire::ErrorCode::kUnknownTopicOrPartition);
    return node.broker->image()->topic(topic) != nullptr;
  };
  EXPECT_EQ(create("all", 12, 7).first, wire::ErrorCode::kNone);
  EXPECT_FALSE(ask_for("test", "mine"));
  EXPECT_TRUE(ask_for("other", "theirs"));
}

TEST_F(QuotasTest, AreDescribedByFilter) {
  set(kUser, metadata::kProducerByteRate, 1);
  set({{"user", std::nullopt}, {"client-id", "app"}}, metadata::kProducerByteRate, 2);
  const auto describe = [&](std::vector<wire::DescribeClientQuotasRequest::ComponentData> of,
                            bool strict = false) {
    wire::DescribeClientQuotasRequest request;
    request.components = std::move(of);
    request.strict = strict;
    const auto response = node.run(handle_describe_client_quotas(
        node.broker->shard(0), node.context(wire::ApiKey::kDescribeClientQuotas, 1), request));
    if (!response.entries) return response.error_message.value_or("?");
    std::string values;
    for (const auto& entry : *response.entries) {
      values += std::to_string(static_cast<int>(entry.values.at(0).value));
    }
    return values;
  };
  using Part = wire::DescribeClientQuotasRequest::ComponentData;
  const Part any_user{
      .entity_type = "user", .match_type = 2, .match = std::nullopt, .unknown_tags = {}};
  const Part default_user{
      .entity_type = "user", .match_type = 1, .match = std::nullopt, .unknown_tags = {}};
  const Part anonymous{
      .entity_type = "user", .match_type = 0, .match = "ANONYMOUS", .unknown_tags = {}};
  EXPECT_EQ(describe({}).size(), 2U);
  EXPECT_EQ(describe({}, true), "");
  EXPECT_EQ(describe({any_user}).size(), 2U);
  EXPECT_EQ(describe({any_user}, true), "1");
  EXPECT_EQ(describe({default_user}), "2");
  EXPECT_EQ(describe({anonymous}), "1");
  EXPECT_EQ(describe({anonymous, any_user}),
            "Entity type user cannot appear more than once in the filter.");
}

// kafka-configs asks for a user's credentials beside the quotas.
TEST_F(QuotasTest, AUserWithoutCredentialsIsNotFound) {
  const auto describe = [&](std::vector<std::string> users) {
    wire::DescribeUserScramCredentialsRequest request;
    for (auto& user : users) request.users->emplace_back().name = std::move(user);
    const auto response = node.run(handle_describe_scram_credentials(
        node.broker->shard(0), node.context(wire::ApiKey::kDescribeUserScramCredentials, 0),
        request));
    EXPECT_EQ(response.error_message, "");  // as Kafka's, not null
    std::vector<wire::ErrorCode> codes;
    for (const auto& result : response.results) codes.push_back(result.error_code);
    return codes;
  };
  EXPECT_TRUE(describe({}).empty());
  EXPECT_EQ(describe({"ann", "bob", "ann"}),
            (std::vector{wire::ErrorCode::kDuplicateResource, wire::ErrorCode::kResourceNotFound}));
}

}  // namespace
}  // namespace moldau::broker::testing
