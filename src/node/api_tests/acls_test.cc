// ACLs on a whole node: changes take effect at once, a forwarded request keeps its principal, and
// nobody is served before they are loaded. Which right each API needs is compared with Apache Kafka
// in tests/kafka/refusals.
#include "node/api_tests/acl_requests_test.h"
#include "node/cluster_test.h"
#include "wire/alter_client_quotas_request.h"
#include "wire/delete_acls_request.h"
#include "wire/describe_acls_request.h"
#include "wire/describe_acls_response.h"

namespace moldau::broker::testing {
namespace {

using metadata::AclOperation;

class AclsTest : public ::testing::Test {
 protected:
  using enum wire::ErrorCode;

  void SetUp() override { node.create("t", 2); }

  wire::ErrorCode add(const wire::CreateAclsRequest& request) {
    return node.ask(request, 3).results.at(0).error_code;
  }
  void remove_all() {
    wire::DeleteAclsRequest request;
    auto& filter = request.filters.emplace_back();
    filter.resource_type_filter = filter.pattern_type_filter = 1;
    filter.operation = filter.permission_type = 1;
    filter.resource_name_filter = filter.principal_filter = filter.host_filter = std::nullopt;
    ASSERT_EQ(node.ask(request, 3).filter_results.at(0).error_code, kNone);
  }
  wire::ProduceResponse produce_as(const std::string& user, const std::string& host = "10.0.0.1") {
    return ask_as(node, {user, host},
                  TestNode::produce_request("t", {{0, batch_of({.value_bytes = 6'000})}}),
                  kTestedProduceVersion);
  }
  wire::ErrorCode write_as(const std::string& user, const std::string& host = "10.0.0.1") {
    return produce_as(user, host).responses.at(0).partition_responses.at(0).error_code;
  }

  TestNode node{1, with_authorizer({{"moldau.acls.max", "3"}})};
};

// Guards: access
TEST_F(AclsTest, WhatWasAllowedEndsWithItsAcl) {
  EXPECT_EQ(write_as("alice"), kTopicAuthorizationFailed);
  ASSERT_EQ(add(allowing("alice", AclOperation::kWrite, "t", "10.0.0.1")), kNone);
  EXPECT_EQ(write_as("alice"), kNone);
  EXPECT_EQ(write_as("alice"), kNone);
  EXPECT_EQ(write_as("alice", "10.0.0.2"), kTopicAuthorizationFailed);
  EXPECT_EQ(write_as("bob"), kTopicAuthorizationFailed);
  remove_all();
  EXPECT_EQ(write_as("alice"), kTopicAuthorizationFailed);
}

// A session names its partitions once.
TEST_F(AclsTest, AFetchSessionBringsNoRecordsWithoutTheRight) {
  ASSERT_EQ(add(allowing("alice", AclOperation::kRead, "t")), kNone);
  for (const std::string user : {"bob", "alice"}) {
    const std::int64_t end = user == "bob" ? 0 : 1;
    auto request = TestNode::fetch_request("t", {{0, end}, {1, 0}});
    request.session_epoch = kInitialSessionEpoch;
    request.session_id = ask_as(node, {"alice"}, request, kTestedFetchVersion).session_id;
    request.topics.clear();
    for (request.session_epoch = 1; request.session_epoch < 4; ++request.session_epoch) {
      ASSERT_EQ(ask_as(node, {"alice"}, request, kTestedFetchVersion).error_code, kNone);
    }
    if (user == "alice") remove_all();
    node.produce("t", 0, batch_of({}));
    const auto response = ask_as(node, {user}, request, kTestedFetchVersion);
    EXPECT_EQ(part_of(response, 0).error_code, kTopicAuthorizationFailed) << user;
    EXPECT_EQ(bytes_of(response, 0), 0U) << user;
  }
}

TEST_F(AclsTest, TheControllerDecidesForTheClientAndItsAddress) {
  ASSERT_EQ(add(allowing("alice", AclOperation::kCreate, "new", "10.0.0.1")), kNone);
  wire::CreateTopicsRequest request;
  auto& topic = request.topics.emplace_back();
  topic.name = base::TopicName("new");
  topic.num_partitions = topic.replication_factor = 1;
  const auto create_as = [&](const Asker& asker) {
    return ask_as(node, asker, request, 7).topics.at(0).error_code;
  };
  EXPECT_EQ(create_as({"bob"}), kTopicAuthorizationFailed);
  EXPECT_EQ(create_as({"alice", "10.0.0.2"}), kTopicAuthorizationFailed);
  EXPECT_EQ(create_as({"alice"}), kNone);
}

TEST_F(AclsTest, AQuotaIsOfThePrincipal) {
  ASSERT_EQ(add(allowing("*", AclOperation::kWrite, "t")), kNone);
  wire::AlterClientQuotasRequest request;
  auto& entry = request.entries.emplace_back();
  entry.entity.push_back({.entity_type = "user", .entity_name = "alice", .unknown_tags = {}});
  entry.ops.push_back({.key = "producer_byte_rate", .value = 100, .unknown_tags = {}});
  ASSERT_EQ(node.ask(request, 1).entries.at(0).error_code, kNone);
  EXPECT_GT(produce_as("alice").throttle_time_ms.count(), 0);
  EXPECT_EQ(produce_as("bob").throttle_time_ms.count(), 0);
}

TEST_F(AclsTest, TheirNumberHasALimitThatARepeatedOneDoesNotMeet) {
  for (const char* user : {"a", "b", "c", "a"}) {
    EXPECT_EQ(add(allowing(user, AclOperation::kRead, "t")), kNone);
  }
  EXPECT_EQ(add(allowing("d", AclOperation::kRead, "t")), kPolicyViolation);
  EXPECT_EQ(node.broker->image()->acls().size(), 3U);
}

rt::Task<bool> describes_acls_at(rt::Loop* loop, std::string host) {
  auto channel = co_await client::Channel::connect(*loop, {.host = host, .port = 9093}, {});
  EXPECT_TRUE(channel.has_value());
  if (!channel) co_return false;
  const auto response =
      co_await (*channel)->call<wire::DescribeAclsResponse>(wire::DescribeAclsRequest{});
  co_await (*channel)->close_and_join();
  co_return response.has_value();
}

// Without its ACLs the node would find each resource open.
// Guards: access
TEST(AclsAtAStart, NobodyIsServedBeforeTheyAreLoaded) {
  TestCluster cluster(with_authorizer({{"allow.everyone.if.no.acl.found", "true"}}));
  for (const int id : {1, 2, 3}) cluster.crash(id);
  cluster.restart(1);
  cluster.world.run_for(5s);
  ASSERT_FALSE(cluster.broker(1).acls_loaded());
  rt::Loop& loop = cluster.machine(1).loop(0);
  const ListenerInfo* listener = cluster.broker(1).listener("CONTROLLER");
  const auto serve_alice = [&] {
    return sim::run_task(cluster.world, loop,
                         serve_as(&cluster.broker(1), listener, {"alice"},
                                  wire::DescribeAclsRequest{}, std::int16_t{3}));
  };
  const Answer early = serve_alice();
  EXPECT_TRUE(early.close && !early.frame);
  EXPECT_TRUE(cluster.log.contains("add it to super.users"));
  EXPECT_TRUE(sim::run_task(cluster.world, loop, describes_acls_at(&loop, "node1")));
  cluster.restart(2);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.broker(1).acls_loaded(); }));
  EXPECT_TRUE(serve_alice().frame.has_value());
}

}  // namespace
}  // namespace moldau::broker::testing
