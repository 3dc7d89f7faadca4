#include "server/login_settings.h"

#include <chrono>

#include <gtest/gtest.h>

namespace moldau::broker {
namespace {

using namespace std::chrono_literals;

// Kafka and releases before 0.3.0 have stored such values.
TEST(LoginSettings, AStoredReferenceIsNobodysPassword) {
  const std::string users =
      "org.apache.kafka.common.security.plain.PlainLoginModule required "
      R"(user_app="${file:/passwords:app}" user_tool="two";)";
  for (const std::string key : {"listener.name.outer.plain.sasl.jaas.config",
                                "listener.name.outer.sasl.jaas.config", "sasl.jaas.config"}) {
    config::Layers layers;
    layers.file["sasl.enabled.mechanisms"] = "PLAIN";
    layers.dynamic_broker[key] = users;
    const LoginSettings settings = login_settings_of(layers, JaasFile(), "OUTER").value();
    EXPECT_TRUE(settings.plain_users.at("app").empty()) << key;
    EXPECT_EQ(settings.plain_users.at("tool").reveal(), "two") << key;
    EXPECT_EQ(settings.plain_source, "the stored setting " + key);
  }
}

TEST(LoginSettings, KerberosKeysCountOnlyWithGssapi) {
  config::Layers layers;
  const auto read = [&] { return login_settings_of(layers, JaasFile(), "OUTER"); };
  EXPECT_TRUE(read().error().contains("defaults to GSSAPI (Kerberos), which needs a keytab"));
  layers.file["listener.name.outer.gssapi.sasl.jaas.config"] =
      std::string(security::kKerberosLoginModule) +
      R"( required keyTab="FILE:/k" principal="a/b";)";
  EXPECT_EQ(read().value().keytab, (KeytabSettings{.path = "/k", .principal = "a/b"}));
  layers.file["sasl.kerberos.principal.to.local.rules"] = "DEFAULT, RULE:";
  EXPECT_TRUE(read().error().contains("to.local.rules: rule 2 is neither"));
  layers.file["sasl.enabled.mechanisms"] = "SCRAM-SHA-512";
  EXPECT_FALSE(read().value().keytab);
}

TEST(LoginSettings, OnlyTokensGetKafkasLargeFrames) {
  config::Layers layers;
  const auto most = [&] {
    return login_settings_of(layers, JaasFile(), "A").value().frame_bytes_max;
  };
  layers.file["sasl.oauthbearer.jwks.endpoint.url"] = "file:/keys";
  layers.file["sasl.oauthbearer.expected.issuer"] = "idp";
  layers.file["sasl.oauthbearer.expected.audience"] = "kafka";
  layers.file["sasl.enabled.mechanisms"] = "SCRAM-SHA-512";
  EXPECT_EQ(most(), kLoginFrameBytesMax);
  layers.file["sasl.enabled.mechanisms"] = "SCRAM-SHA-512,OAUTHBEARER";
  EXPECT_EQ(most(), 524'288U);
  layers.file["sasl.server.max.receive.size"] = "9000";
  EXPECT_EQ(most(), 9'000U);
}

TEST(LoginSettings, TheShorterSessionLimitOfEachMechanismCounts) {
  config::Layers layers;
  layers.file["listener.name.edges.plain.connections.max.reauth.ms"] = "5000";
  layers.file["listener.name.edges.scram-sha-512.connections.max.reauth.ms"] = "2000";
  EXPECT_TRUE(session_limits_of(layers, "OTHER").empty());
  SessionLimits limits{{"PLAIN", 1s}, {"SCRAM-SHA-512", 9s}, {"OAUTHBEARER", 7s}};
  tighten(limits, session_limits_of(layers, "EDGES"));
  EXPECT_EQ(limits, (SessionLimits{{"PLAIN", 1s}, {"SCRAM-SHA-512", 2s}, {"OAUTHBEARER", 7s}}));
}

}  // namespace
}  // namespace moldau::broker
