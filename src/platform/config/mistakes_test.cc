#include "config/mistakes.h"

#include <algorithm>

#include <gtest/gtest.h>

#include "config/broker_config.h"
#include "config/environment.h"
#include "config/stored_checks.h"
#include "config/table.h"

namespace moldau::config {
namespace {

// The first error of a node's file with these lines; empty if the node starts.
std::string refusal_of_lines(const std::string& lines) {
  const LoadedConfig loaded =
      load(Properties::parse(default_properties("data").to_text() + lines).value());
  return loaded.ok() ? "" : loaded.problems.front().message;
}

TEST(Mistakes, AKeyWithAnInvisibleCharacterIsRefusedAndNeverApplied) {
  for (const auto& [line, code] : {std::pair{"\u00a0\u00a0log.retention.hours=2160", "U+00A0"},
                                   {"\u00a0 log.retention.hours=2160", "U+00A0"},
                                   {"log.retention.hours\u200b=2160", "U+200B"},
                                   {"\ufefflog.retention.hours=2160", "U+FEFF"},
                                   {"log.retention.hours\u3000= 2160", "U+3000"},
                                   {"log.retention.hours\uff1d2160", "U+FF1D"},
                                   {"log.retention.hours=2160\u00a0", "U+00A0"}}) {
    const std::string refusal = refusal_of_lines(line);
    EXPECT_TRUE(refusal.contains(code) && refusal.contains("log.retention.hours")) << refusal;
  }
  EXPECT_EQ(refusal_of_lines("\u00a0\n\u00a0# a comment\n\u00a0 # another\n# a\u00a0b"), "");
}

TEST(Mistakes, ANearMissOfAKeyOfSecurityIsRefused) {
  for (const char* key : {"ssl.client.aut",
                          "ssl.client.authentication",
                          "SSL_CLIENT_AUTH",
                          "authorizer.class",
                          "authorizer.class.nam",
                          "super.user",
                          "superusers",
                          "allow.everyone.if.no.acls.found",
                          "sasl.mechanisms.enabled",
                          "moldau.audit.enabled",
                          "moldau.audit",
                          "moldau.residency",
                          "moldau.residency.principal",
                          "moldau.super.users",
                          "create.topic.policy.class",
                          "listener.name.plaintext.ssl.client.aut",
                          "listener.name.a.plain.sasl.jaas.conf",
                          "listener.plaintext.ssl.client.auth",
                          "listeners.name.plaintext.ssl.client.auth",
                          "listener.name.ssl.client.auth",
                          "listener.name.PLAINTEXT.ssl.client.auth",
                          "listener.name.plaintxt.ssl.client.auth",
                          "listener.name.plaintext.super.users"}) {
    const std::string refusal = refusal_of_lines(std::string(key) + "=required");
    EXPECT_TRUE(refusal.contains(key) && refusal.contains("guard nothing")) << key << refusal;
  }
}

TEST(Mistakes, KeysOfKafkaOfClientsAndOfPluginsStart) {
  for (const Key& key : keys(Scope::kBroker)) {
    EXPECT_FALSE(setting_mistake(key.name, key.default_text().value_or(""))) << key.name;
  }
  for (const char* key :
       {"num.partition", "connections.max.idle.m", "security.protocol", "sasl.mechanism",
        "zookeeper.ssl.endpoint.identification.algorithm", "zookeeper.set.acl",
        "cruise.control.metrics.reporter.ssl.keystore.location", "opa.authorizer.url",
        "rsm.config.ssl.truststore.location", "delegation.token.master.key", "ssl.enabled",
        "listener.name.plaintext.oauth.jwks.endpoint.uri", "listener.name.other.ssl.client.auth",
        "listener.name.plaintext.oauthbearer.sasl.oauthbearer.expected.audience"}) {
    EXPECT_EQ(refusal_of_lines(std::string(key) + "=required"), "");
  }
}

TEST(Mistakes, AVariableIsJudgedLikeItsKey) {
  for (const auto& [name, refused] : {std::pair{"KAFKA_SSL_CLIENT_AUT", true},
                                      {"KAFKA_CFG_SUPER_USER", true},
                                      {"KAFKA_LOG_RETENTION_HOURS\u00a0", true},
                                      {"\u200bKAFKA_LOG_RETENTION_HOURS", true},
                                      {"KAFKA_SASL_USERNAME", false},
                                      {"KAFKA_ZOOKEEPER_SASL_ENABLED", false}}) {
    Properties properties = default_properties("data");
    const AppliedEnvironment applied =
        apply_environment({.environment = {{name, "1"}}, .read_file = {}}, properties);
    EXPECT_EQ(!applied.problems.empty() || !load(properties).ok(), refused) << name;
  }
}

TEST(Mistakes, AGuardThatCannotWorkIsRefusedInAFileAndAsAChange) {
  constexpr const char* kBindings = "moldau.residency.principals";
  for (const auto& [key, value] :
       {std::pair{"alter.config.policy.class.name", "com.example.Policy"},
        {"listener.name.plaintext.principal.builder.class", "com.example.Names"},
        {"ssl.provider", "BCJSSE"},
        {"listener.name.plaintext.ssl.client.aut", "required"},
        {"super.users", "User:a,User:b"},
        {"super.users", "User:a,b"},
        {"super.users", "User:CN=a, O=b"},
        {"super.users", "User:a # the admin"},
        {"super.users", "\"User:a\""},
        {"super.users", "User:a\u200b"},
        {"listener.name.a.moldau.edge.principals", "user:edge"},
        {kBindings, "User:a=us,User:b=us"},
        {kBindings, "User:a=us,b=us"},
        {kBindings, "User:CN=a=us,CN=b=us"},
        {kBindings, "User:CN=a"},
        {kBindings, "User:*=us"},
        {"broker.rack", "eu/a # Paris"},
        {"moldau.leader.racks", "'eu'"},
        {"moldau.audit.file", "~/audit.log"}}) {
    EXPECT_TRUE(refusal_of_lines(std::string(key) + "=" + value).contains(key)) << value;
    EXPECT_FALSE(check_dynamic_broker({{key, value}}, false)) << value;
  }
  for (const char* sound :
       {"super.users=User:CN=Team #1,O=Bank\\\\, Inc ; User:cn=a,o=b;User:ann@EXAMPLE.COM\\n",
        "moldau.residency.principals=User:CN=a,O=b=us;User:b=eu", "broker.rack=rack#1",
        "metric.reporters=com.example.Reporter", "delegation.token.secret.key=\"a # b\""}) {
    EXPECT_EQ(refusal_of_lines(sound), "");
  }
}

TEST(Mistakes, WhatIsStoredAlreadyStopsNothing) {
  Layers layers = load(default_properties("data")).config.layers;
  layers.dynamic_default = {{"moldau.residency.principals", "User:a=us,User:b=us"},
                            {"super.user", "User:a"},
                            {"log.retention.ms\u00a0", "1"}};
  layers.dynamic_broker = {{"principal.builder.class", "com.example.Names"}};
  EXPECT_TRUE(load_anew(layers).ok());
  EXPECT_TRUE(check_running_node(layers, {{"log.retention.ms", "5"}}));
}

TEST(Mistakes, Paths) {
  for (const char* odd : {"/data # the big disk", "/data\t#", "\"/data", "/data'", "/a/\"b\"", "~",
                          "~ann/data", "/srv/~/data", "$HOME/data", "/data\u00a0"}) {
    EXPECT_TRUE(path_mistake(odd)) << odd;
    EXPECT_FALSE(setting_mistake("log.dirs", odd)) << odd;
  }
  for (const char* sound : {"/srv/my data#1", "/srv/o'brien/data", "/PROGRA~1", "donn\u00e9es"}) {
    EXPECT_FALSE(path_mistake(sound)) << sound;
  }
}

}  // namespace
}  // namespace moldau::config
