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
                        HttpRoute route = HttpRoute::kData, std::vector<HttpRight> rights = {}) {
  // The node learns a moment after its start that it has all ACLs.
  node.world.run_for(1s);
  const auto admission = node.run(admit_http(node.broker.get(), caller, route, std::move(rights)));
  return admission ? admission->name : std::to_string(admission.error().status);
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
  EXPECT_EQ(admitted_as(node, alice, HttpRoute::kData, reading), "403");
  node.ask(allowing("alice", Operation::kRead, "t", "10.0.0.1"), 3);
  EXPECT_EQ(admitted_as(node, alice, HttpRoute::kData, reading), "alice");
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

TEST(HttpAccess, MetricsAreOpenUnlessTheyAreClosed) {
  const std::vector<HttpRight> describing(1);
  TestNode open(1, with_http_users({}));
  EXPECT_EQ(admitted_as(open, http_caller("Bearer of-a-proxy"), HttpRoute::kMetrics, describing),
            "ANONYMOUS");
  TestNode closed(1, with_http_users({{"moldau.http.metrics.login", "true"}}));
  EXPECT_EQ(admitted_as(closed, http_caller(), HttpRoute::kMetrics, describing), "401");
  HttpCaller caller = http_caller();
  caller.certificate_name = "CN=scraper";
  EXPECT_EQ(admitted_as(closed, caller, HttpRoute::kMetrics, describing), "403");
  EXPECT_EQ(admitted_as(closed, caller), "CN=scraper");
}

TEST(HttpAccess, WithoutLoginsDataStaysOnThisMachine) {
  TestNode node(1, {{"moldau.http.metrics.login", "true"}});
  HttpCaller caller = http_caller();
  EXPECT_EQ(admitted_as(node, caller, HttpRoute::kMetrics), "403");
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
