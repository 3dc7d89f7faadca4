#include "config/stored_checks.h"

#include <gtest/gtest.h>

#include "config/broker_config.h"

namespace moldau::config {
namespace {

std::string broker(const Values& values, bool for_all = false) {
  const auto valid = check_dynamic_broker(values, for_all);
  return valid ? "ok" : valid.error();
}

// As the node sees a change for itself: its file, and the new values over it.
std::string running(const Values& set) {
  Layers layers;
  const Properties file = default_properties("/data");
  for (const auto& [key, property] : file.entries()) {
    layers.file[key] = property.value;
  }
  layers.dynamic_broker = set;
  const auto valid = check_running_node(layers, set);
  return valid ? "ok" : valid.error();
}

TEST(StoredChecks, BrokersTakeWhatMayChangeWhileTheyRun) {
  EXPECT_EQ(broker({{"log.retention.ms", "5"}, {"plugin.key", "x"}}, true), "ok");
  EXPECT_EQ(broker({{"node.id", "5"}, {"log.retention.hours", "x"}}),
            "Cannot update these configs dynamically: [log.retention.hours, node.id]");
  EXPECT_EQ(broker({{"log.retention.ms", "x"}}),
            "Invalid value x for configuration log.retention.ms: Not a number of type LONG");
  EXPECT_EQ(broker({{"max.connections.per.ip.overrides", "a:5"}}), "ok");
  EXPECT_NE(broker({{"max.connections.per.ip.overrides", "a"}}), "ok");
  EXPECT_EQ(broker({{"ssl.keystore.location", "/x"}}),
            "These security configs can be dynamically updated only per-listener using the "
            "listener prefix: [ssl.keystore.location]");
}

TEST(StoredChecks, WhatDiffersBetweenBrokersIsNotForAll) {
  const std::string refusal =
      "Cannot update these configs at default cluster level, broker id must be specified: ";
  EXPECT_EQ(broker({{"listeners", "PLAINTEXT://:1"}}, true), refusal + "[listeners]");
  EXPECT_EQ(broker({{"listeners", "PLAINTEXT://:1"}}), "ok");
  EXPECT_EQ(broker({{"listener.name.x.ssl.keystore.location", "/x"}}, true),
            refusal + "[listener.name.x.ssl.keystore.location]");
  EXPECT_EQ(broker({{"listener.name.x.max.connections", "5"}}, true), "ok");
}

// Clients that set these go on working, as with topics.
TEST(StoredChecks, ANodeTakesWhatKafkaTakesAndSaysWhatHasNoEffect) {
  EXPECT_EQ(running({{"log.retention.ms", "5"}}), "ok");
  EXPECT_EQ(no_stored_effect("log.retention.ms"), std::nullopt);
  EXPECT_EQ(running({{"remote.log.index.file.cache.total.size.bytes", "5"}}), "ok");
  EXPECT_EQ(no_stored_effect("remote.log.index.file.cache.total.size.bytes"),
            "tiered storage is built in: it has no plug-ins, thread pools or index files");
  EXPECT_EQ(running({{"listener.name.x.ssl.keystore.location", "/x"}}), "ok");
  EXPECT_EQ(no_stored_effect("listener.name.x.ssl.keystore.location"), std::nullopt);
  EXPECT_EQ(running({{"listener.name.x.max.connections", "5"}}), "ok");
  EXPECT_EQ(no_stored_effect("listener.name.x.max.connections"), std::nullopt);
  EXPECT_EQ(no_stored_effect("listener.name.X.max.connections"),
            "the listener's name has to be in lower case");
  EXPECT_EQ(no_stored_effect("listener.name.x.log.retention.ms"),
            "it cannot differ between listeners");
  EXPECT_EQ(running({{"plugin.key", "x"}}), "ok");
  EXPECT_EQ(no_stored_effect("plugin.key"), "it is not a known configuration");
}

// The default file has the ports 9092 and 9093, and advertises none.
TEST(StoredChecks, ListenersChangeAsLongAsBrokersAndControllersReachTheNode) {
  const std::string protocols = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,GUESTS:PLAINTEXT";
  const std::string both = "PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093";
  EXPECT_EQ(running({{"listeners", both + ",GUESTS://127.0.0.1:9094"},
                     {"listener.security.protocol.map", protocols}}),
            "ok");
  EXPECT_NE(running({{"listeners", both + ",STRANGERS://127.0.0.1:9094"}}), "ok");
  EXPECT_NE(running({{"listeners", "CONTROLLER://127.0.0.1:9093"}}), "ok");
  EXPECT_NE(running({{"listeners", "PLAINTEXT://127.0.0.1:9092"}}), "ok");
  EXPECT_EQ(no_stored_effect("listeners"), std::nullopt);
}

// Nobody could take it back.
TEST(StoredChecks, ANodeRefusesToShutEveryoneOut) {
  EXPECT_EQ(running({{"max.connections", "0"}}), "Invalid max.connections 0");
  EXPECT_EQ(running({{"listener.name.x.max.connection.creation.rate", "0"}}),
            "Invalid max.connection.creation.rate 0");
  EXPECT_EQ(running({{"max.connections", "1"}}), "ok");
}

TEST(StoredChecks, ANodeRefusesWhatItWouldNotStartWith) {
  EXPECT_EQ(running({{"log.retention.ms", "0"}}),
            "requirement failed: log.retention.ms must be unlimited (-1) or, greater than or equal "
            "to 1");
  EXPECT_EQ(running({{"max.connections.per.ip", "0"}}),
            "requirement failed: max.connections.per.ip can be set to zero only if "
            "max.connections.per.ip.overrides property is set.");
  EXPECT_EQ(running({{"max.connections.per.ip", "0"}, {"max.connections.per.ip.overrides", "a:1"}}),
            "ok");
}

TEST(StoredChecks, CleanersBecomeHalfOrDoubleAtMost) {
  const auto change = [](const std::string& from, const std::optional<std::string>& to) {
    Layers before;
    before.dynamic_default["log.cleaner.threads"] = from;
    Layers after;
    if (to) after.dynamic_default["log.cleaner.threads"] = *to;
    const auto valid = check_cleaners(before, after);
    return valid ? "ok" : valid.error();
  };
  const std::string reduced =
      "Log cleaner threads cannot be reduced to less than half the current value ";
  const std::string increased =
      "Log cleaner threads cannot be increased to more than double the current value ";
  EXPECT_EQ(change("5", "10"), "ok");
  EXPECT_EQ(change("5", "2"), "ok");
  EXPECT_EQ(change("1", "0"), "Log cleaner threads should be at least 1");
  EXPECT_EQ(change("5", "11"), increased + "5");
  EXPECT_EQ(change("5", "1"), reduced + "5");
  EXPECT_EQ(change("5", std::nullopt), reduced + "5");
  EXPECT_EQ(change("2", std::nullopt), "ok");
  EXPECT_EQ(change("64", "65"),
            "Log cleaner threads should be at most 64: a node compacts no more logs at a time");
  // What was stored without a check counts as what it comes to, and does not block other changes.
  EXPECT_EQ(change("2147483647", "2147483647"), "ok");
  EXPECT_EQ(change("2147483647", "32"), "ok");
}

TEST(StoredChecks, EachCleanerHasMemoryForKeys) {
  Layers before;
  before.file["log.cleaner.threads"] = "2";
  const auto change = [&](const std::string& bytes) {
    Layers after = before;
    after.dynamic_default["log.cleaner.dedupe.buffer.size"] = bytes;
    const auto valid = check_cleaners(before, after);
    return valid ? "ok" : valid.error();
  };
  EXPECT_EQ(change("2097154"), "ok");
  EXPECT_EQ(change("2097152"),
            "requirement failed: log.cleaner.dedupe.buffer.size must be at least 1MB per cleaner "
            "thread.");
  before.file["log.cleaner.dedupe.buffer.size"] = "500";
  EXPECT_EQ(change("500"), "ok") << "it starts with that";
}

std::string group(const Values& values, const Layers& broker = {}) {
  const auto valid = check_group(broker, values);
  return valid ? "ok" : valid.error();
}

TEST(StoredChecks, GroupsStayWithinTheBrokersBounds) {
  EXPECT_EQ(group({{"consumer.session.timeout.ms", "50000"}}), "ok");
  EXPECT_EQ(group({{"consumer.session.timeout.ms", "70000"}}),
            "consumer.session.timeout.ms must be in the range 45000 to 60000 inclusive.");
  EXPECT_EQ(group({{"streams.num.standby.replicas", "3"}}),
            "streams.num.standby.replicas must be less than or equal to 2");
  EXPECT_EQ(group({{"streams.task.offset.interval.ms", "1"}}),
            "streams.task.offset.interval.ms must be greater than or equal to 15000");
  EXPECT_EQ(group({{"nonsense", "1"}}), "Unknown group config name: nonsense");
  Layers broker;
  broker.file["group.consumer.min.session.timeout.ms"] = "4000";
  EXPECT_EQ(group({{"consumer.session.timeout.ms", "5000"}}, broker),
            "consumer.session.timeout.ms must be greater than consumer.heartbeat.interval.ms");
  EXPECT_EQ(group({{"streams.assignor.name", "magic"}}),
            "streams.assignor.name 'magic' is not a registered task assignor. Registered assignors "
            "are: [sticky].");
  EXPECT_NE(group({{"errors.deadletterqueue.topic.name", "__x"}}), "ok");
  EXPECT_NE(group({{"moldau.share.backoff.ms", "9"}, {"moldau.share.backoff.max.ms", "8"}}), "ok");
  EXPECT_EQ(group({{"moldau.share.backoff.ms", "9"}, {"moldau.share.backoff.max.ms", "9"}}), "ok");
}

std::string metrics(const Values& values) {
  const auto valid = check_client_metrics(values);
  if (valid) return "ok";
  return (valid.error().invalid_request ? "request: " : "config: ") + valid.error().message;
}

TEST(StoredChecks, ClientMetricsHaveKafkasTwoKindsOfErrors) {
  EXPECT_EQ(metrics({{"match", "client_id=a.*,client_software_name = Java"}}), "ok");
  EXPECT_EQ(metrics({{"match", "colour=red"}}),
            "config: Illegal client matching pattern: colour=red");
  EXPECT_EQ(metrics({{"match", "client_id"}}),
            "config: Illegal client matching pattern: client_id");
  EXPECT_EQ(metrics({{"match", "client_id=*"}}),
            "config: Illegal client matching pattern: client_id=*");
  EXPECT_EQ(metrics({{"interval.ms", "10"}}),
            "request: Invalid value 10 for interval.ms, interval must be between 100 and 3600000 "
            "(1 hour)");
  EXPECT_EQ(metrics({{"interval.ms", "x"}}),
            "config: Invalid value x for configuration interval.ms: Not a number of type INT");
  EXPECT_EQ(metrics({{"colour", "red"}}), "request: Unknown client metrics configuration: colour");
}

TEST(StoredChecks, WhatKafkaPassesOverDoesNotCount) {
  Layers layers;
  layers.file["log.retention.ms"] = "7";
  layers.set_dynamic({{"log.retention.ms", "x"}, {"num.partitions", "9"}, {"log.roll.ms", "8"}},
                     {{"listeners", "PLAINTEXT://:1"}, {"message.max.bytes", "6"}});
  EXPECT_EQ(layers.get("log.retention.ms"), "7");
  EXPECT_EQ(layers.get("num.partitions"), "1");
  EXPECT_EQ(layers.get("log.roll.ms"), "8");
  EXPECT_EQ(layers.get("listeners"), "PLAINTEXT://:9092");
  EXPECT_EQ(layers.get("message.max.bytes"), "6");
}

}  // namespace
}  // namespace moldau::config
