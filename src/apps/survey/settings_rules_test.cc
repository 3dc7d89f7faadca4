// Each rule about a server.properties: silent on a sound file, heard on the one that it is for.
#include "survey/settings_rules.h"

#include <algorithm>

#include <gtest/gtest.h>

namespace moldau::survey {
namespace {

// A controller and broker of three, without a fault but for the note on topics that make
// themselves, which is switched off.
constexpr std::string_view kSound =
    "process.roles=broker,controller\n"
    "node.id=1\n"
    "controller.quorum.voters=1@kafka1:9093,2@kafka2:9093,3@kafka3:9093\n"
    "controller.listener.names=CONTROLLER\n"
    "listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://:9093\n"
    "advertised.listeners=PLAINTEXT://kafka1:9092\n"
    "log.dirs=/var/lib/kafka\n"
    "auto.create.topics.enable=false\n";

Findings check_text(std::string_view more) {
  const auto file = config::Properties::parse(std::string(kSound) + std::string(more));
  EXPECT_TRUE(file.has_value());
  return check_file(*file, "f");
}

std::vector<std::string> rules_of(const Findings& findings) {
  std::vector<std::string> rules;
  for (const Finding& finding : findings) rules.emplace_back(finding.rule);
  return rules;
}

TEST(SettingsRules, ASoundFileHasNoFindings) {
  EXPECT_EQ(rules_of(check_text("")), std::vector<std::string>());
}

struct Case {
  std::string_view line;
  std::string_view rule;
  Gravity gravity;
};

class SettingsRuleTest : public testing::TestWithParam<Case> {};

TEST_P(SettingsRuleTest, FindsItsFault) {
  const Findings findings = check_text(GetParam().line);
  ASSERT_EQ(rules_of(findings), std::vector{std::string(GetParam().rule)}) << GetParam().line;
  EXPECT_EQ(findings[0].gravity, GetParam().gravity);
  EXPECT_FALSE(findings[0].why.empty());
  EXPECT_FALSE(findings[0].fix.empty());
}

constexpr Case kCases[] = {
    {"log.dirs=/data,/tmp/kafka", "data-in-tmp", Gravity::kDanger},
    {"log.dirs=/tmp", "data-in-tmp", Gravity::kDanger},
    {"advertised.listeners=PLAINTEXT://localhost:9092", "advertised-loopback", Gravity::kDanger},
    {"listeners=PLAINTEXT://:9092,CONTROLLER://:9093", "open-listener", Gravity::kWarning},
    {"unclean.leader.election.enable=true", "unclean-election", Gravity::kDanger},
    {"default.replication.factor=1\nmin.insync.replicas=1", "one-copy", Gravity::kWarning},
    {"min.insync.replicas=4", "min-isr-too-high", Gravity::kWarning},
    {"min.insync.replicas=3", "min-isr-is-all", Gravity::kWarning},
    {"min.insync.replicas=1", "min-isr-is-one", Gravity::kWarning},
    {"offsets.topic.replication.factor=1", "one-copy-internal", Gravity::kWarning},
    {"log.retention.ms=-1", "endless-retention", Gravity::kWarning},
    {"log.retention.ms=60000", "short-retention", Gravity::kWarning},
    {"log.retention.ms=86400000", "late-retention", Gravity::kNote},
    {"log.retention.bytes=1000000", "retention-below-segment", Gravity::kNote},
    {"message.max.bytes=200000000", "message-above-request", Gravity::kDanger},
    {"message.max.bytes=20000000", "large-messages", Gravity::kNote},
    {"socket.send.buffer.bytes=102400", "small-socket-buffer", Gravity::kNote},
    {"socket.receive.buffer.bytes=102400\nbroker.rack=eu/1", "small-socket-buffer",
     Gravity::kWarning},
    {"replica.socket.receive.buffer.bytes=65536", "small-socket-buffer", Gravity::kNote},
    {"log.cleaner.enable=false", "no-cleaner", Gravity::kDanger},
    {"alter.config.policy.class.name=com.example.Policy", "invalid", Gravity::kDanger},
    {"broker.session.timeout.ms=1000", "hasty-sessions", Gravity::kWarning},
    {"auto.create.topics.enable=true", "auto-create", Gravity::kNote},
    {"compression.type=gzip", "recompression", Gravity::kNote},
    {"log.segment.bytes=1048576", "small-segments", Gravity::kNote},
    {"num.partition=3", "unknown-key", Gravity::kWarning},
    {"num.partitions=many", "invalid", Gravity::kDanger},
    {"num.network.threads=3", "no-effect", Gravity::kNote},
    {"log.retention.ms=604800000\nlog.retention.hours=24", "overruled", Gravity::kWarning},
};
INSTANTIATE_TEST_SUITE_P(Each, SettingsRuleTest, testing::ValuesIn(kCases));

// The package's systemd unit may write only its state directories.
TEST(SettingsRules, AdvisesTheDataDirectoryOfThePackage) {
  for (const std::string_view line : {"log.dirs=/tmp/kafka", "log.dirs=C:/kafka"}) {
    const Findings findings = check_text(line);
    ASSERT_EQ(findings.size(), 1u) << line;
    EXPECT_TRUE(findings[0].fix.ends_with("log.dirs=/var/lib/moldau")) << findings[0].fix;
  }
}

TEST(SettingsRules, AnEvenQuorumBearsNoMoreThanTheOddOneBelow) {
  const auto findings = check_text(
      "controller.quorum.voters=1@kafka1:9093,2@kafka2:9093,3@kafka3:9093,4@kafka4:9093\n");
  ASSERT_EQ(rules_of(findings), std::vector<std::string>{"even-quorum"});
  EXPECT_EQ(findings[0].what, "4 voters tolerate no more failures than 3");
}

// Regression: three controllers were taken for the whole cluster, and one address of many for a
// single node, so that the advice was to keep fewer copies of what groups have committed.
TEST(SettingsRules, OnlyAFileOfANodeAloneTellsHowManyBrokersThereAre) {
  EXPECT_EQ(rules_of(check_text("offsets.topic.replication.factor=5\n")),
            std::vector<std::string>());
  const auto rules = [](const std::string& quorum) {
    const auto file = config::Properties::parse(
        "process.roles=broker,controller\n"
        "node.id=1\n"
        "controller.listener.names=CONTROLLER\n"
        "listeners=PLAINTEXT://localhost:9092,CONTROLLER://:9093\n"
        "log.dirs=/data\n"
        "offsets.topic.replication.factor=3\n"
        "auto.create.topics.enable=false\n" +
        quorum);
    return rules_of(check_file(*file, "f"));
  };
  EXPECT_EQ(rules("controller.quorum.bootstrap.servers=controllers:9093\n"),
            std::vector<std::string>());
  EXPECT_EQ(rules("controller.quorum.bootstrap.servers=localhost:9093\n"),
            std::vector<std::string>{"too-few-brokers"});
  EXPECT_EQ(rules("controller.quorum.voters=1@kafka:9093\n"),
            std::vector<std::string>{"too-few-brokers"});
}

// Regression: the advice was min.insync.replicas=1, with which a failure loses acknowledged
// records.
TEST(SettingsRules, TwoCopiesNeedAThird) {
  const auto findings = check_text("default.replication.factor=2\nmin.insync.replicas=2\n");
  ASSERT_EQ(rules_of(findings), std::vector<std::string>{"min-isr-is-all"});
  EXPECT_EQ(findings[0].fix, "default.replication.factor=3");
}

TEST(SettingsRules, OneNodeForOneMachineMayAdvertiseItself) {
  const auto file = config::Properties::parse(
      "process.roles=broker,controller\n"
      "node.id=1\n"
      "controller.quorum.voters=1@localhost:9093\n"
      "controller.listener.names=CONTROLLER\n"
      "listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093\n"
      "log.dirs=/data\n"
      "auto.create.topics.enable=false\n");
  EXPECT_EQ(rules_of(check_file(*file, "f")), std::vector<std::string>());
}

TEST(SettingsRules, LoopbackIsADangerUnlessTheWholeClusterIsOnOneMachine) {
  const std::string loopback =
      "listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093\n"
      "advertised.listeners=PLAINTEXT://127.0.0.1:9092\n";
  EXPECT_EQ(check_text(loopback).at(0).gravity, Gravity::kDanger);
  const Findings local = check_text(
      loopback + "controller.quorum.voters=1@127.0.0.1:9093,2@127.0.0.1:9094,3@127.0.0.1:9095\n");
  ASSERT_EQ(rules_of(local), std::vector<std::string>{"advertised-loopback"});
  EXPECT_EQ(local[0].gravity, Gravity::kNote);
}

TEST(SettingsRules, OnlyADynamicSettingIsFixedByACommand) {
  EXPECT_EQ(broker_setting_fix("log.roll.ms=1"), "moldau config set broker all log.roll.ms=1");
  EXPECT_TRUE(broker_setting_fix("num.partitions=3").contains("restart"));
}

TEST(SettingsRules, AListenersOwnKeyOverrulesNothing) {
  const auto findings =
      check_text("listener.name.plaintext.max.connections=5\nmax.connections=9\n");
  EXPECT_EQ(std::ranges::count(findings, "overruled", &Finding::rule), 0);
}

TEST(SettingsRules, AFindingOfALineNamesIt) {
  const auto findings = check_text("num.partition=3\n");
  ASSERT_EQ(findings.size(), 1u);
  EXPECT_EQ(findings[0].where, "f:9");
  EXPECT_NE(findings[0].what.find("did you mean num.partitions?"), std::string::npos);
}

TEST(Findings, TheWorstComesFirstAndWhatIsTheSameIsToldOnce) {
  const auto ordered =
      in_order({{.gravity = Gravity::kNote, .rule = "auto-create", .where = "x"},
                {.gravity = Gravity::kDanger, .rule = "no-cleaner", .where = "broker 1"},
                {.gravity = Gravity::kDanger, .rule = "no-cleaner", .where = "broker 2"}});
  ASSERT_EQ(ordered.size(), 2u);
  EXPECT_EQ(ordered[0].where, "broker 1, broker 2");
  EXPECT_EQ(ordered[1].rule, "auto-create");
}

TEST(Findings, OfManyNamesSomeAreShown) {
  EXPECT_EQ(some_of({"a", "b"}), "a, b");
  EXPECT_EQ(some_of({"a", "b", "c", "d", "e", "f", "g"}), "a, b, c, d, e and 2 more");
}

bool file_has_rule(std::string_view lines, std::string_view rule) {
  const auto file =
      config::Properties::parse(config::default_properties("/d").to_text() + std::string(lines));
  const Findings findings = check_file(*file, "f");
  return std::ranges::find(findings, rule, &Finding::rule) != findings.end();
}

TEST(SettingsRules, AnAuthorizerNeedsSuperUsersWhoAreNotEverybody) {
  const std::string acls =
      "listeners=PLAINTEXT://:9092,CONTROLLER://:9093\nauthorizer.class.name=" +
      std::string(config::kStandardAuthorizer) + "\nsuper.users=User:";
  EXPECT_EQ(rules_of(check_text(acls + "admin")),
            std::vector<std::string>{"nodes-not-super-users"});
  EXPECT_EQ(rules_of(check_text(acls + "ANONYMOUS")), std::vector<std::string>{"open-listener"});
}

TEST(SettingsRules, DirectoriesThatWereMeantOtherwiseAreFound) {
  for (const char* dir :
       {"C:\\kafka\\data", "data # on the SSD", "~/data", "\"data\"", "données"}) {
    EXPECT_TRUE(file_has_rule(std::string("log.dirs=") + dir, "odd-directory")) << dir;
  }
  EXPECT_FALSE(file_has_rule("log.dirs=/srv/my data#1", "odd-directory"));
}

}  // namespace
}  // namespace moldau::survey
