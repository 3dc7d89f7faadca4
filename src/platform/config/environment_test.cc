#include "config/environment.h"

#include <gtest/gtest.h>

#include "config/broker_config.h"
#include "config/providers.h"

namespace moldau::config {
namespace {

Properties with_variables(const Values& environment) {
  Properties properties = default_properties("data");
  properties.set("advertised.listeners", "PLAINTEXT://localhost:9092");
  properties.set("num.partitions", "2");
  apply_environment({.environment = environment, .read_file = {}}, properties);
  return properties;
}

TEST(Environment, BothImagesNamesHoldAboveTheFile) {
  EXPECT_EQ(with_variables({{"KAFKA_NUM_PARTITIONS", "5"}}).get("num.partitions"), "5");
  EXPECT_EQ(with_variables({{"KAFKA_CFG_NUM_PARTITIONS", "6"}, {"KAFKA_NUM_PARTITIONS", "5"}})
                .get("num.partitions"),
            "6");
  EXPECT_EQ(with_variables({{"KAFKA_NUM_PARTITIONS", ""}}).get("num.partitions"), "2");
  EXPECT_EQ(with_variables({{"KAFKA_LISTENER_NAME_A__B___C_MAX_CONNECTIONS", "7"}})
                .get("listener.name.a_b-c.max.connections"),
            "7");
  EXPECT_EQ(load(with_variables({{"KAFKA_BROKER_ID", "4"}})).config.node_id, base::BrokerId(4));
}

TEST(Environment, OtherVariablesDoNoHarm) {
  Properties properties = default_properties("data");
  const AppliedEnvironment applied =
      apply_environment({.environment = {{"KAFKA_OPTS", "-Dx"},
                                         {"KAFKA_HEAP_OPTS", "-Xmx1G"},
                                         {"KAFKA_PORT", "tcp://10.0.0.1:9092"},
                                         {"KAFKA_PORT_9092_TCP_PORT", "9092"},
                                         {"KAFKA_CFG_SERVICE_HOST", "10.0.0.1"},
                                         {"KAFKA_", ""},
                                         {"KAFKA_NUM_PARTITONS", "3"}},
                         .read_file = {}},
                        properties);
  EXPECT_EQ(properties.to_text(), default_properties("data").to_text());
  EXPECT_EQ(applied.hints,
            std::vector<std::string>{"KAFKA_NUM_PARTITONS names no broker setting "
                                     "and is ignored; the nearest is num.partitions"});
}

TEST(Environment, TheFilesListenersAndQuorumFollowTheVariables) {
  const LoadedConfig controller =
      load(with_variables({{"KAFKA_PROCESS_ROLES", "controller"},
                           {"KAFKA_LISTENERS", "CONTROLLER://:9093"},
                           {"KAFKA_CONTROLLER_QUORUM_VOTERS", "1@a:9093,2@b:9093,3@c:9093"}}));
  EXPECT_TRUE(controller.ok());
  EXPECT_TRUE(controller.config.quorum.bootstrap_servers.empty());
  EXPECT_TRUE(controller.config.network.advertised_broker_listeners.empty());
  EXPECT_EQ(with_variables({{"KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://k:1,HOST://h:29092"}})
                .get("listeners"),
            "PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093,HOST://:29092");
}

std::string provided(std::string_view value) {
  const std::string package = "org.apache.kafka.common.config.provider.";
  Properties properties = default_properties("data");
  properties.set("config.providers", "env,file,dir,vault");
  properties.set("config.providers.env.class", package + "EnvVarConfigProvider");
  properties.set("config.providers.file.class", package + "FileConfigProvider");
  properties.set("config.providers.dir.class", package + "DirectoryConfigProvider");
  properties.set("config.providers.vault.class", "com.example.Vault");
  properties.set("log.dirs", value);
  const auto read_file = [](const std::string& path) -> std::expected<std::string, std::string> {
    if (path == "/etc/a") return "\xef\xbb\xbfk = from file\r\n";
    return std::unexpected("cannot read " + path);
  };
  const auto problems = resolve_references(
      properties, {.environment = {{"A", "x"}, {"B", "${env:A}"}}, .read_file = read_file});
  return problems.empty() ? std::string(properties.get("log.dirs").value_or(""))
                          : problems.front().message;
}

TEST(Providers, TheThreeOfKafkaResolve) {
  EXPECT_EQ(provided("/${env:A}/${env:A}$"), "/x/x$");
  EXPECT_EQ(provided("${env:B}"), "${env:A}");
  EXPECT_EQ(provided("${file:/etc/a:k}"), "from file");
  EXPECT_EQ(provided("${dir:/etc:a}"), "k = from file\r\n");
}

TEST(Providers, WhatDoesNotResolveIsAnError) {
  EXPECT_EQ(provided("${env:C}"),
            "log.dirs: cannot resolve ${env:C}: the environment variable C is not set");
  EXPECT_TRUE(provided("${HOME}/data").ends_with("such as ${env:HOME}"));
  EXPECT_TRUE(provided("${other:A}").contains("add other to config.providers"));
  EXPECT_TRUE(provided("${vault:a:b}").contains("is a Java class"));
  EXPECT_TRUE(provided("${file:/etc/a:z}").ends_with("/etc/a has no key z"));
  EXPECT_TRUE(provided("${file:k}").contains("${file:PATH:k}"));
  EXPECT_TRUE(provided("${dir:/etc:b}").ends_with("cannot read /etc/b"));
  EXPECT_TRUE(provided("${env:A").ends_with("no closing brace"));
}

}  // namespace
}  // namespace moldau::config
