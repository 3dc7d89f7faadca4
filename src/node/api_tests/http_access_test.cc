// Who is let in over HTTP, on a node with users and on one without.
#include "node/http_access.h"

#include "base/base64.h"
#include "node/api_tests/acl_requests_test.h"

namespace moldau::broker::testing {
namespace {

std::string basic_header(std::string_view pair) { return "Basic " + base::to_base64(pair); }

HttpCaller http_caller(std::string authorization = "") {
  HttpCaller caller;
  caller.peer.host = "10.0.0.1";
  caller.listener_host = "127.0.0.1";
  caller.tls = true;
  caller.host = "localhost:9644";
  caller.authorization = std::move(authorization);
  return caller;
}

// The principal, or the status.
std::string admitted_as(TestNode& node, const HttpCaller& caller,
                        std::vector<HttpRight> rights = {}) {
  // The node learns a moment after its start that it has all ACLs.
  node.world.run_for(1s);
  const auto admission = node.run(admit_http(node.broker.get(), caller, std::move(rights)));
  return admission ? admission->name : std::to_string(admission.error().status);
}

// "all", those of the topics t and u that /metrics may name, or the status.
std::string names_for(TestNode& node, const HttpCaller& caller) {
  node.world.run_for(1s);
  const auto visible = node.run(admit_to_metrics(node.broker.get(), caller));
  if (!visible) return std::to_string(visible.error().status);
  if (visible->all) return "all";
  std::string names;
  for (const char* topic : {"t", "u"})
    names += visible->has(ResourceType::kTopic, topic) ? topic : "";
  return names;
}

std::map<std::string, std::string> with_http_users(std::map<std::string, std::string> more) {
  more.insert(
      {{"listeners", "PLAINTEXT://:9092,CONTROLLER://:9093,USERS://:9094"},
       {"advertised.listeners",
        "PLAINTEXT://server:9092,CONTROLLER://server:9093,USERS://server:9094"},
       {"listener.security.protocol.map",
        "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT"},
       {"sasl.enabled.mechanisms", "PLAIN"},
       {"listener.name.users.plain.sasl.jaas.config",
        "org.apache.kafka.common.security.plain.PlainLoginModule required user_alice=\"a:b\";"}});
  return with_authorizer(std::move(more));
}

// Guards: access
TEST(HttpAccess, TakesTheUsersAndTheAclsOfTheListeners) {
  TestNode node(1, with_http_users({{"moldau.http.data", "true"}}));
  const HttpCaller alice = http_caller(basic_header("alice:a:b"));
  EXPECT_EQ(admitted_as(node, alice), "alice");
  const std::vector<HttpRight> reading{{Operation::kRead, ResourceType::kTopic, "t"}};
  EXPECT_EQ(admitted_as(node, alice, reading), "403");
  node.ask(allowing("alice", Operation::kRead, "t", "10.0.0.1"), 3);
  EXPECT_EQ(admitted_as(node, alice, reading), "alice");
  const std::vector<std::string> wrong{basic_header("alice:a"),
                                       basic_header("alice"),
                                       "Basic",
                                       "Basic ?",
                                       "Bearer a.b.c",
                                       "Digest a"};
  for (const std::string& header : wrong) {
    EXPECT_EQ(admitted_as(node, http_caller(header)), "401") << header;
  }
  EXPECT_EQ(admitted_as(node, http_caller()), "401");
  const AuditLog& audit = node.broker->shard(0).audit();
  EXPECT_EQ(audit.noted(AuditKind::kFailedLogin), wrong.size());
  EXPECT_EQ(audit.noted(AuditKind::kDenial), 1U);
}

TEST(HttpAccess, TakesAPasswordOnlyOverTlsAndNotFromAnotherSite) {
  TestNode node(1, with_http_users({}));
  HttpCaller caller = http_caller(basic_header("alice:a:b"));
  caller.origin = "https://localhost:9644";
  EXPECT_EQ(admitted_as(node, caller), "alice");
  caller.origin = "https://not-localhost:9644";
  EXPECT_EQ(admitted_as(node, caller), "403");
  caller.origin.clear();
  caller.tls = false;
  EXPECT_EQ(admitted_as(node, caller), "403");
}

// Guards: access
TEST(HttpAccess, MetricsNameWhatTheCallerMayDescribe) {
  TestNode open(1, {});
  EXPECT_EQ(names_for(open, http_caller("Bearer of-a-proxy")), "all");
  TestNode node(1, with_http_users({}));
  const HttpCaller alice = http_caller(basic_header("alice:a:b"));
  // Neither is User:ANONYMOUS, who is a super user here.
  EXPECT_EQ(names_for(node, http_caller()), "");
  EXPECT_EQ(names_for(node, http_caller("Bearer of-a-proxy")), "");
  EXPECT_EQ(names_for(node, alice), "");
  node.ask(allowing("alice", Operation::kRead, "t"), 3);
  EXPECT_EQ(names_for(node, alice), "t");
  EXPECT_EQ(names_for(node, http_caller(basic_header("alice:wrong"))), "");
  auto of_cluster = allowing("alice", Operation::kDescribe, std::string(kClusterResource));
  of_cluster.creations[0].resource_type = static_cast<std::int8_t>(ResourceType::kCluster);
  node.ask(of_cluster, 3);
  EXPECT_EQ(names_for(node, alice), "all");
}

TEST(HttpAccess, MetricsCanBeClosedAndTheirTokenOpensNothingElse) {
  TestNode closed(1, with_http_users({{"moldau.http.metrics.login", "true"},
                                      {"moldau.http.metrics.token", "0123456789abcdef"}}));
  EXPECT_EQ(names_for(closed, http_caller()), "401");
  HttpCaller caller = http_caller();
  caller.certificate_name = "CN=scraper";
  EXPECT_EQ(names_for(closed, caller), "403");
  EXPECT_EQ(admitted_as(closed, caller), "CN=scraper");
  caller = http_caller("Bearer 0123456789abcdef");
  caller.tls = false;
  EXPECT_EQ(names_for(closed, caller), "all");
  EXPECT_EQ(admitted_as(closed, caller), "401");
  EXPECT_EQ(names_for(closed, http_caller("Bearer 0123456789abcdeg")), "401");
}

TEST(HttpAccess, WithoutLoginsDataStaysOnThisMachine) {
  TestNode node(1, {{"moldau.http.metrics.login", "true"}});
  HttpCaller caller = http_caller();
  EXPECT_EQ(names_for(node, caller), "403");
  for (const char* host : {"localhost", "127.0.0.1:9644", "[::1]:9644"}) {
    caller.host = host;
    EXPECT_EQ(admitted_as(node, caller), "ANONYMOUS") << host;
  }
  for (const char* host : {"localhost.example", "127.0.0.1.example:9644", "["}) {
    caller.host = host;
    EXPECT_EQ(admitted_as(node, caller), "403") << host;
  }
  caller.host = "localhost";
  caller.listener_host = "::";
  EXPECT_EQ(admitted_as(node, caller), "403");
  TestNode giving(1, {{"moldau.http.data", "true"}});
  EXPECT_EQ(admitted_as(giving, caller), "ANONYMOUS");
  TestNode container(1, {{"moldau.http.data.localhost", "true"}});
  EXPECT_EQ(admitted_as(container, caller), "ANONYMOUS");
  caller.host = "rebound.example:9644";
  EXPECT_EQ(admitted_as(container, caller), "403");
}

}  // namespace
}  // namespace moldau::broker::testing
