// The audit trail: what it says, that a flood hides nothing else, and that the entries of each node
// reach the topic when its leader fails.
#include "audit/audit_trail.h"
#include "node/api_tests/acl_requests_test.h"
#include "node/cluster_test.h"
#include "node/node_admin.h"

namespace moldau::broker::testing {
namespace {

std::string audit_text_of(const wire::FetchResponse& response) {
  const auto records = part_of(response, 0).records;
  return std::string(records.value_or(base::ByteChain()).flatten().text());
}

std::string audit_topic_of(TestNode& node) {
  node.world.run_for(2s);
  return audit_text_of(node.fetch(TestNode::fetch_request(std::string(kAuditTopic), {{0, 0}})));
}

double denials_in(TestNode& node, std::string_view metric) {
  NodeAdmin admin(*node.broker);
  for (const MetricFamily& family : node.run(admin.feature_metrics())) {
    for (const auto& sample : family.samples) {
      if (family.name == metric && sample.labels.at(0).second == "denial") return sample.value;
    }
  }
  return -1;
}

void deny_a_write(TestNode& node, const std::string& user, const std::string& topic) {
  ask_as(node, {user}, TestNode::produce_request(topic, {{0, batch_of({})}, {1, batch_of({})}}),
         kTestedProduceVersion);
}

TEST(AuditTopic, SaysWhoWasDeniedWhatAndWhy) {
  TestNode node(1, with_authorizer({}));
  deny_a_write(node, "a\"\n\xff", "t");
  const std::string trail = audit_topic_of(node);
  EXPECT_TRUE(trail.contains(
      R"("event":"denial","principal":"User:a\"\n)"
      "\xef\xbf\xbd"
      R"(","address":"10.0.0.1","listener":"PLAINTEXT","client":"test","request":"Produce",)"
      R"("operation":"write","resource":"topic:t","detail":"the resource has no ACL, and )"))
      << trail;
  EXPECT_EQ(denials_in(node, "moldau_audit_entries_total"), 1);
}

TEST(AuditTopic, CountsWhatAFloodDropsAndKeepsTheChanges) {
  TestNode node(1, with_authorizer({{"moldau.audit.rate", "1"}}));
  for (int i = 0; i < 150; ++i) deny_a_write(node, "bob", "t" + std::to_string(i));
  node.ask(allowing("alice", metadata::AclOperation::kRead, "t"), 3);
  node.world.run_for(10s);
  const std::string trail = audit_topic_of(node);
  EXPECT_TRUE(trail.contains("added the ACL: allow User:alice read on topic:t"));
  EXPECT_TRUE(trail.contains("topic:t99"));
  EXPECT_FALSE(trail.contains("topic:t149"));
  EXPECT_TRUE(trail.contains(R"("event":"dropped")"));
  const double dropped = denials_in(node, "moldau_audit_dropped_total");
  EXPECT_GT(dropped, 40);
  EXPECT_EQ(denials_in(node, "moldau_audit_entries_total") + dropped, 150);
}

TEST(AuditTopic, TakesNoRecordOfAClientAndGivesNoneToAFalseCollector) {
  TestNode node(1, with_authorizer({}));
  node.world.run_for(2s);
  EXPECT_EQ(node.produce(std::string(kAuditTopic), 0, batch_of({})).error_code,
            wire::ErrorCode::kInvalidTopicException);
  wire::Writer out;
  encode(TestNode::fetch_request(std::string(kAuditTopic), {{-1, 0}}), kAuditFetchVersion, out);
  Request request{.context = node.context(wire::ApiKey::kFetch, kAuditFetchVersion),
                  .frame = out.finish()->flatten()};
  request.context.client_id = kAuditTopic;
  request.context.principal.name = "bob";
  node.run(node.broker->shard(0).serve_request(std::move(request)));
  EXPECT_TRUE(audit_topic_of(node).contains(R"("operation":"cluster-action")"));
}

TEST(AuditTopic, IsNotThereOnAnOpenNode) {
  TestNode node;
  node.world.run_for(2s);
  EXPECT_EQ(node.broker->image()->topic(kAuditTopic), nullptr);
}

TEST(AuditTopic, GetsTheEntriesOfEachNodeAlsoAfterItsLeaderHasFailed) {
  TestCluster cluster(with_authorizer({{"offsets.topic.replication.factor", "3"}}));
  const std::string topic(kAuditTopic);
  const auto leader = [&] {
    for (const int id : {1, 2, 3}) {
      if (cluster.leads(id, topic)) return id;
    }
    return 0;
  };
  const auto deny_at = [&](int id, const std::string& user) {
    sim::run_task(cluster.world, cluster.machine(id).loop(0),
                  serve_as(&cluster.broker(id), cluster.broker(id).listener("PLAINTEXT"), {user},
                           TestNode::fetch_request("t", {{0, 0}}), kTestedFetchVersion));
  };
  ASSERT_TRUE(cluster.eventually([&] { return leader() != 0; }));
  const int first = leader();
  const int second = first % 3 + 1;
  const int third = second % 3 + 1;
  deny_at(first, "at-first");
  cluster.world.run_for(2s);
  deny_at(second, "before");
  cluster.crash(first);
  deny_at(third, "meanwhile");
  ASSERT_TRUE(cluster.eventually([&] { return leader() != 0; }));
  cluster.restart(first);
  ASSERT_TRUE(cluster.eventually([&] { return cluster.serves(first); }));
  cluster.world.run_for(3s);
  deny_at(first, "last");
  cluster.stop(first);
  const std::string trail = audit_text_of(cluster.fetch(leader(), topic, 0));
  for (const std::string user : {"at-first", "before", "meanwhile", "last"}) {
    EXPECT_TRUE(trail.contains("User:" + user)) << user;
  }
}

}  // namespace
}  // namespace moldau::broker::testing
