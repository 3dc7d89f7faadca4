// A fix that is pasted works, and deletes no record without saying so first.
#include "survey/remedies.h"

#include <algorithm>

#include <gtest/gtest.h>

#include "survey/cluster_rules.h"

namespace moldau::survey {
namespace {

constexpr const char* kUncleanKey = "unclean.leader.election.enable";

// Three brokers that vote, and one partition with a replica on each.
CheckFacts three_brokers() {
  CheckFacts facts;
  client::PartitionInfo partition{.leader = base::BrokerId(1)};
  for (const int number : {1, 2, 3}) {
    const base::BrokerId id(number);
    facts.cluster.brokers.push_back({.id = id});
    facts.voters.push_back({.id = id, .behind = base::Duration(0)});
    facts.brokers[id] = {};
    partition.replicas.push_back(id);
  }
  partition.isr = partition.replicas;
  facts.cluster.topics.push_back({.name = base::TopicName("orders"), .partitions = {partition}});
  facts.topics["orders"] = {{"cleanup.policy", "delete"}, {"retention.bytes", "-1"}};
  return facts;
}

void set_on_brokers(CheckFacts& facts, const std::string& key, const std::string& value) {
  for (auto& [id, broker] : facts.brokers) {
    broker.chosen.set(key, value);
    broker.in_force[key] = value;
  }
}

void set_on_broker_two(CheckFacts& facts, const std::string& key, const std::string& value) {
  BrokerSettings& broker = facts.brokers[base::BrokerId(2)];
  broker.chosen.set(key, value);
  broker.in_force[key] = value;
  broker.own.insert(key);
}

std::string fix_for(const CheckFacts& facts, std::string_view rule, std::string_view where) {
  for (const Finding& finding : check_cluster(facts)) {
    if (finding.rule == rule && finding.where.starts_with(where)) return finding.fix;
  }
  ADD_FAILURE() << "no finding " << rule << " of " << where;
  return "";
}

bool warns_first(const std::string& fix) {
  return fix.find("delete") < fix.find("moldau ") && fix.contains("spare");
}

TEST(Remedies, ARetentionForAllTopicsNamesTheLossAndHowToSpareATopic) {
  CheckFacts facts = three_brokers();
  set_on_brokers(facts, "log.retention.ms", "-1");
  facts.topics["orders"]["retention.ms"] = "-1";
  const std::string expected =
      "this deletes the records older than 7 days from every topic that inherits its retention. "
      "To spare a topic, first run `moldau config set topic NAME retention.ms=-1`. Then: "
      "moldau config set broker all log.retention.ms=604800000";
  EXPECT_EQ(fix_for(facts, "endless-retention", "broker 1"), expected);
  EXPECT_EQ(fix_for(facts, "endless-retention", "orders"), expected);
  facts.set_on_topics.emplace("orders", "retention.ms");
  const std::string own = fix_for(facts, "endless-retention", "orders");
  EXPECT_TRUE(warns_first(own)) << own;
  EXPECT_TRUE(own.ends_with("moldau config set topic orders retention.ms=30d")) << own;
  facts.topics["orders"]["retention.bytes"] = "1000000000000";
  facts.topics["orders"]["moldau.retention.min.ms"] = "3456000000";
  EXPECT_TRUE(fix_for(facts, "endless-retention", "orders").ends_with("retention.ms=40d"));
}

TEST(Remedies, EveryFixThatDeletesRecordsSaysSoFirst) {
  CheckFacts facts = three_brokers();
  set_on_brokers(facts, "log.retention.ms", "86400000");
  set_on_brokers(facts, "log.retention.bytes", "1000000");
  set_on_brokers(facts, "log.cleanup.policy", "delete");
  set_on_brokers(facts, "log.cleaner.enable", "false");
  set_on_broker_two(facts, "log.retention.ms", "-1");
  set_on_broker_two(facts, "log.cleanup.policy", "compact");
  facts.cluster.brokers[0].dirs = {{.path = "/data", .total_bytes = 1000, .free_bytes = 1}};
  broker::Health& health = facts.health[base::BrokerId(1)];
  health.add(broker::HealthKind::kDiskFull, "/data");
  health.add(broker::HealthKind::kCleanupSuspended, "orders");
  const Findings findings = check_cluster(facts);
  for (const char* rule : {"late-retention", "retention-below-segment", "no-cleaner",
                           "brokers-differ", "disk-filling", "disk-full", "cleanup-suspended"}) {
    EXPECT_GT(std::ranges::count(findings, rule, &Finding::rule), 0) << rule;
    for (const Finding& finding : findings) {
      EXPECT_TRUE(finding.rule != rule || warns_first(finding.fix)) << finding.fix;
    }
  }
}

TEST(Remedies, ALongerRetentionWarnsOnlyIfItShortensThatOfAnotherBroker) {
  CheckFacts facts = three_brokers();
  set_on_brokers(facts, "log.retention.ms", "60000");
  EXPECT_EQ(fix_for(facts, "short-retention", "broker 1"),
            "moldau config set broker all log.retention.ms=604800000");
  facts.brokers[base::BrokerId(3)].chosen.set("log.retention.ms", "2592000000");
  EXPECT_TRUE(warns_first(fix_for(facts, "short-retention", "broker 1")));
}

TEST(Remedies, AValueIsFixedAtTheLevelThatSetsIt) {
  CheckFacts facts = three_brokers();
  const std::string off = std::string(kUncleanKey) + "=false";
  set_on_brokers(facts, kUncleanKey, "false");
  set_on_broker_two(facts, kUncleanKey, "true");
  facts.topics["orders"][kUncleanKey] = "true";
  EXPECT_EQ(fix_for(facts, "unclean-election", "broker 2"), "moldau config set broker 2 " + off);
  EXPECT_EQ(fix_for(facts, "unclean-election", "orders"), "moldau config set broker 2 " + off);
  EXPECT_EQ(fix_for(facts, "brokers-differ", kUncleanKey),
            "moldau config set broker all unclean.leader.election.enable=VALUE && "
            "moldau config unset broker 2 unclean.leader.election.enable");
  set_on_brokers(facts, kUncleanKey, "true");
  EXPECT_EQ(fix_for(facts, "unclean-election", "broker 1"), "moldau config set broker all " + off);
  EXPECT_EQ(fix_for(facts, "unclean-election", "orders"),
            "moldau config set broker 2 " + off + " && moldau config set broker all " + off);
  facts.set_on_topics.emplace("orders", kUncleanKey);
  EXPECT_EQ(fix_for(facts, "unclean-election", "orders"), "moldau config set topic orders " + off);
}

TEST(Remedies, ABrokerIsRemovedOnlyWhenAnotherCanTakeItsReplicas) {
  CheckFacts facts = three_brokers();
  facts.cluster.brokers[2].fenced = true;
  const auto fix = [&] { return fix_for(facts, "broker-away", "broker 3"); };
  EXPECT_TRUE(fix().contains("first add a broker")) << fix();
  facts.cluster.brokers.push_back({.id = base::BrokerId(4)});
  EXPECT_EQ(fix(), "start the broker, or remove it for good: moldau cluster remove 3 --execute");
  facts.cluster.features = {{.name = "kraft.version", .finalized = 0, .supported_max = 1}};
  EXPECT_EQ(fix(), "start the broker");
  facts.cluster.features.clear();
  facts.cluster.topics[0].partitions[0].leader = base::kNoBroker;
  EXPECT_EQ(fix(), "start the broker");
  facts.cluster.topics.clear();
  facts.voters.clear();
  EXPECT_EQ(fix(), "start the broker");
}

}  // namespace
}  // namespace moldau::survey
