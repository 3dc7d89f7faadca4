// The variables of the three images, over a file like that of our image.
#include "config/image_variables.h"

#include <algorithm>

#include <gtest/gtest.h>

#include "config/broker_config.h"
#include "config/environment.h"

namespace moldau::config {
namespace {

struct Container {
  explicit Container(Values variables, const Values& files = {}) {
    settings.set("advertised.listeners", "PLAINTEXT://localhost:9092");
    const auto read = [&](const std::string& path) -> std::expected<std::string, std::string> {
      if (files.contains(path)) return files.at(path);
      return std::unexpected("cannot read " + path);
    };
    applied = apply_environment({.environment = std::move(variables), .read_file = read}, settings);
  }

  [[nodiscard]] std::string operator[](std::string_view key) const {
    return std::string(settings.get(key).value_or("unset"));
  }
  [[nodiscard]] bool says(std::string_view variable, Problem::Kind kind) const {
    return std::ranges::any_of(applied.problems, [&](const Problem& problem) {
      return problem.kind == kind && problem.message.starts_with(variable);
    });
  }
  [[nodiscard]] bool refuses(std::string_view variable) const {
    return says(variable, Problem::Kind::kError);
  }

  Properties settings = default_properties("/var/lib/moldau");
  AppliedEnvironment applied;
};

Values secured_variables(const Values& more = {}) {
  Values variables = more;
  variables.insert(
      {{"KAFKA_CFG_LISTENERS", "INNER://:1,CONTROLLER://:2,SASL_SSL://:3,SSL://:4,PLAINTEXT://:5"},
       {"KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP",
        "INNER:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT,SASL_SSL:SASL_SSL,SSL:SSL,PLAINTEXT:"
        "PLAINTEXT"},
       {"KAFKA_CFG_INTER_BROKER_LISTENER_NAME", "INNER"}});
  return variables;
}

const Values kBitnamiStores{{"/bitnami/kafka/config/certs/kafka.keystore.jks", "keys"},
                            {"/bitnami/kafka/config/certs/kafka.truststore.jks", "trust"}};

// A value that differs from what holds without the variable.
std::string sample_for(std::string_view variable) {
  if (variable == "KAFKA_OPTS") return "-Djava.security.auth.login.config=/jaas";
  if (variable == "ALLOW_PLAINTEXT_LISTENER") return "no";
  if (variable == "KAFKA_SKIP_KRAFT_STORAGE_INIT") return "true";
  return "sample";
}

TEST(ImageVariables, EachRowHasAnEffectOrIsRefusedByName) {
  for (const ImageVariable& row : image_variables()) {
    const std::string name(row.name);
    const std::string first(row.use == VariableUse::kOtherName ? row.target : row.name);
    Values base = secured_variables({{"KAFKA_CLIENT_USERS", "a"},
                                     {"KAFKA_CLIENT_PASSWORDS", "b"},
                                     {"KAFKA_INTER_BROKER_PASSWORD", "c"},
                                     {"KAFKA_CONTROLLER_PASSWORD", "d"}});
    base.erase(first);
    Values files = kBitnamiStores;
    files["/run/secret"] = sample_for(first) + "\n";
    const Container without(base, files);
    for (const auto& [variable, value] :
         Values{{name, sample_for(first)}, {name + "_FILE", "/run/secret"}}) {
      Values variables = base;
      variables[variable] = value;
      const Container with(variables, files);
      EXPECT_TRUE(with.settings.to_text() != without.settings.to_text() ||
                  with.applied.first_format != without.applied.first_format ||
                  with.refuses(variable))
          << variable;
    }
    base[name + "_FILE"] = "/missing";
    EXPECT_TRUE(Container(base, files).refuses(name + "_FILE")) << name;
  }
}

TEST(ImageVariables, AGuardWithoutItsListenerIsNamed) {
  for (const std::string variable :
       {"KAFKA_TLS_CLIENT_AUTH", "KAFKA_CFG_TLS_CLIENT_AUTH", "KAFKA_TLS_OUTER_CLIENT_AUTH",
        "KAFKA_CLIENT_USERS", "KAFKA_CLIENT_PASSWORDS", "KAFKA_INTER_BROKER_PASSWORD",
        "KAFKA_CONTROLLER_PASSWORD"}) {
    EXPECT_TRUE(Container(Values{{variable, "required"}}).says(variable, Problem::Kind::kNoEffect))
        << variable;
  }
  EXPECT_EQ(Container(Values{{"KAFKA_ENABLE_ACL_CHECKS", "true"}}).applied.hints.size(), 1U);
}

TEST(ImageVariables, ApachesStoresLieInItsSecretsFolder) {
  const Container node(
      {{"KAFKA_ADVERTISED_LISTENERS", "SSL://kafka:9092"},
       {"KAFKA_SSL_KEYSTORE_FILENAME", "node.jks"},
       {"KAFKA_SSL_KEYSTORE_CREDENTIALS", "password"}},
      {{"/etc/kafka/secrets/node.jks", ""}, {"/etc/kafka/secrets/password", "a b\n"}});
  EXPECT_EQ(node["ssl.keystore.location"], "/etc/kafka/secrets/node.jks");
  EXPECT_EQ(node["ssl.keystore.password"], "a b");
  EXPECT_EQ(node["ssl.client.auth"], "unset");
  EXPECT_EQ(node["listeners"], "CONTROLLER://127.0.0.1:9093,SSL://:9092");
}

TEST(ImageVariables, BitnamisStoresDemandCertificatesUnlessToldOtherwise) {
  const Container node(secured_variables({{"KAFKA_CERTIFICATE_PASSWORD", "p"},
                                          {"KAFKA_TLS_SASL_SSL_CLIENT_AUTH", "requested"}}),
                       kBitnamiStores);
  EXPECT_EQ(node["ssl.client.auth"], "required");
  EXPECT_EQ(node["listener.name.sasl_ssl.ssl.client.auth"], "requested");
  EXPECT_EQ(node["ssl.truststore.password"], "p");
  const Container pem(
      secured_variables({{"KAFKA_TLS_TYPE", "PEM"}, {"KAFKA_TLS_CLIENT_AUTH", "none"}}),
      {{"/opt/bitnami/kafka/config/certs/kafka.keystore.pem", "chain"},
       {"/opt/bitnami/kafka/config/certs/kafka.keystore.key", "key"}});
  EXPECT_EQ(pem["ssl.client.auth"], "none");
  EXPECT_EQ(pem["ssl.keystore.key"] + pem["ssl.keystore.certificate.chain"], "keychain");
}

TEST(ImageVariables, AStoreThatKafkasKeyNamesKeepsKafkasClientAuth) {
  Values variables = secured_variables(
      {{"KAFKA_CFG_SSL_KEYSTORE_LOCATION", "/bitnami/kafka/config/certs/kafka.keystore.jks"}});
  const Container node(variables, kBitnamiStores);
  EXPECT_EQ(node["ssl.client.auth"], "unset");
  EXPECT_TRUE(std::ranges::any_of(node.applied.hints, [](const std::string& hint) {
    return hint.starts_with("KAFKA_TLS_CLIENT_AUTH is not set");
  }));
  variables["KAFKA_CERTIFICATE_PASSWORD"] = "p";
  EXPECT_EQ(Container(variables, kBitnamiStores)["ssl.client.auth"], "required");
}

TEST(ImageVariables, BitnamisUsersGetOnlyTheirListeners) {
  const Container node(
      secured_variables({{"KAFKA_CLIENT_USERS", "a,b"},
                         {"KAFKA_CLIENT_PASSWORDS", "1;x\"y"},
                         {"KAFKA_CFG_SASL_ENABLED_MECHANISMS", "PLAIN,SCRAM-SHA-512"},
                         {"KAFKA_INTER_BROKER_PASSWORD", "i"},
                         {"KAFKA_CONTROLLER_PASSWORD", "c"}}));
  EXPECT_TRUE(node["listener.name.sasl_ssl.plain.sasl.jaas.config"].ends_with(
      R"(required "user_a"="1" "user_b"="x\"y";)"));
  EXPECT_TRUE(node["listener.name.controller.plain.sasl.jaas.config"].ends_with(
      R"(password="c" "user_controller_user"="c";)"));
  EXPECT_EQ(node["listener.name.controller.sasl.enabled.mechanisms"], "PLAIN");
  const std::vector<FirstUser> users{{"SCRAM-SHA-512", "a", "1"}, {"SCRAM-SHA-512", "b", "x\"y"}};
  EXPECT_TRUE(node.applied.first_format.users == users);
  EXPECT_TRUE(
      Container(secured_variables({{"KAFKA_CLIENT_USERS", "a"}})).refuses("KAFKA_CLIENT_USERS"));
}

TEST(ImageVariables, NoPasswordIsMadeUp) {
  const Container node(secured_variables());
  EXPECT_FALSE(node.settings.to_text().contains("sasl.jaas.config"));
  EXPECT_TRUE(node.applied.first_format.users.empty());
  ASSERT_FALSE(node.applied.hints.empty());
  EXPECT_TRUE(std::ranges::any_of(node.applied.hints, [](const std::string& hint) {
    return hint.starts_with("KAFKA_INTER_BROKER_PASSWORD is not set");
  }));
}

TEST(ImageVariables, EscapesCountWhereABackslashMeansNothingElse) {
  const Container node(secured_variables(
      {{"KAFKA_LISTENER_NAME_SASL_SSL_SCRAM_SHA_256_SASL_JAAS_CONFIG", "M required \\\n  a=\"1\";"},
       {"KAFKA_LISTENER_NAME_INNER_PLAIN_SASL_JAAS_CONFIG", R"(M required \ a=\"1\";)"},
       {"KAFKA_SASL_JAAS_CONFIG", R"(M required a="1\\2";)"},
       {"KAFKA_SSL_KEY_PASSWORD", R"(a\b)"},
       {"KAFKA_SSL_KEYSTORE_KEY", R"(-----BEGIN K-----\nA)"}}));
  EXPECT_EQ(node["listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config"], "M required a=\"1\";");
  EXPECT_EQ(node["listener.name.inner.plain.sasl.jaas.config"], "M required  a=\"1\";");
  EXPECT_EQ(node["sasl.jaas.config"], R"(M required a="1\\2";)");
  EXPECT_EQ(node["ssl.key.password"], R"(a\b)");
  EXPECT_EQ(node["ssl.keystore.key"], "-----BEGIN K-----\nA");
}

TEST(ImageVariables, OnlyANodeThatMayBeTheOnlyBrokerAdvertisesLocalhost) {
  const std::string voters = "KAFKA_CFG_CONTROLLER_QUORUM_VOTERS";
  EXPECT_EQ(Container(Values{{voters, "1@a:9093,2@b:9093"}})["advertised.listeners"], "unset");
  for (const std::string roles : {"broker", "broker,controller"}) {
    const Container node({{voters, "1@kafka:9093"}, {"KAFKA_PROCESS_ROLES", roles}});
    EXPECT_EQ(node["advertised.listeners"], "PLAINTEXT://localhost:9092");
    ASSERT_EQ(node.applied.hints.size(), 1U);
    EXPECT_TRUE(node.applied.hints.front().starts_with("KAFKA_ADVERTISED_LISTENERS"));
  }
  EXPECT_EQ(Container(Values{{voters, "1@localhost:9093"}})["advertised.listeners"],
            "PLAINTEXT://localhost:9092");
}

}  // namespace
}  // namespace moldau::config
