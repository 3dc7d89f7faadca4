// Rules about a running cluster, each on a sound cluster of three with one thing changed.
#include "survey/cluster_rules.h"

#include <algorithm>

#include <gtest/gtest.h>

#include "survey/cluster_health.h"

namespace moldau::survey {
namespace {

using namespace std::chrono_literals;
using base::BrokerId;
using base::Offset;

constexpr std::string_view kTopic = "orders";

CheckFacts sound_cluster() {
  CheckFacts facts;
  facts.cluster.features = {{.name = "metadata.version", .finalized = 30, .supported_max = 30}};
  const std::vector<BrokerId> ids{BrokerId(1), BrokerId(2), BrokerId(3)};
  client::TopicInfo topic{.name = base::TopicName(std::string(kTopic))};
  for (std::size_t i = 0; i < ids.size(); ++i) {
    facts.cluster.brokers.push_back(
        {.id = ids[i],
         .address = "kafka:9092",
         .dirs = {{.path = "/data", .total_bytes = 1000, .free_bytes = 600}}});
    facts.voters.push_back({.id = ids[i], .behind = base::Duration(0)});
    std::vector<BrokerId> replicas = ids;
    std::ranges::rotate(replicas, replicas.begin() + static_cast<std::ptrdiff_t>(i));
    topic.partitions.push_back({.leader = ids[i], .replicas = replicas, .isr = replicas});
  }
  facts.cluster.topics.push_back(std::move(topic));
  facts.topics["orders"] = {{"min.insync.replicas", "2"},
                            {"retention.ms", "604800000"},
                            {"retention.bytes", "-1"},
                            {"cleanup.policy", "delete"}};
  return facts;
}

GroupFacts reading_group() {
  return {.name = "billing",
          .has_members = true,
          .positions = {{.partition = {.topic = base::TopicName(std::string(kTopic)),
                                       .partition = base::PartitionIndex(0)},
                         .committed = Offset(50),
                         .offsets = {.earliest = Offset(10), .latest = Offset(60)}}}};
}

std::vector<std::string> rules_of(const CheckFacts& facts) {
  std::vector<std::string> rules;
  for (const Finding& finding : check_cluster(facts)) {
    EXPECT_FALSE(finding.why.empty());
    EXPECT_FALSE(finding.fix.empty()) << finding.rule;
    rules.emplace_back(finding.rule);
  }
  return rules;
}

using Rules = std::vector<std::string>;

TEST(ClusterRules, ASoundClusterHasNoFindings) {
  CheckFacts facts = sound_cluster();
  facts.groups.push_back(reading_group());
  EXPECT_EQ(rules_of(facts), Rules());
}

TEST(ClusterRules, WhatABrokerDoesNotServeIsADanger) {
  CheckFacts facts = sound_cluster();
  facts.health[BrokerId(2)].add(broker::HealthKind::kPartitionNotServed, "orders-1", "EACCES");
  const Findings findings = check_cluster(facts);
  ASSERT_EQ(rules_of(facts), Rules{"partition-not-served"});
  EXPECT_EQ(findings[0].gravity, Gravity::kDanger);
  EXPECT_EQ(findings[0].where, "broker 2");
  EXPECT_EQ(findings[0].what, "1 partition is not served (orders-1): EACCES");
}

TEST(ClusterRules, ASettingWithoutEffectIsANoteWithTheReason) {
  CheckFacts facts = sound_cluster();
  facts.unused[{.key = "flush.ms", .reason = "nobody flushes"}] = {"topic a", "topic b"};
  const Findings findings = check_cluster(facts);
  ASSERT_EQ(findings.size(), 1u);
  EXPECT_EQ(findings[0].gravity, Gravity::kNote);
  EXPECT_EQ(findings[0].where, "topic a, topic b");
  EXPECT_EQ(findings[0].what, "flush.ms is set and has no effect: nobody flushes");
}

TEST(ClusterRules, APartitionWithoutALeaderNamesWhoHasItsRecords) {
  CheckFacts facts = sound_cluster();
  auto& partition = facts.cluster.topics[0].partitions[1];
  partition.leader = base::kNoBroker;
  partition.isr = {BrokerId(2)};
  const Findings findings = check_cluster(facts);
  ASSERT_EQ(findings.size(), 1u);
  EXPECT_EQ(findings[0].rule, "no-leader");
  EXPECT_EQ(findings[0].where, "orders-1");
  EXPECT_EQ(findings[0].fix,
            "start broker 2, which may have the records. If it runs or is lost, `moldau cluster "
            "elect` compares the logs of the replicas");
}

TEST(ClusterRules, MissingReplicasAreADangerBelowTheLeastNumber) {
  CheckFacts facts = sound_cluster();
  facts.cluster.topics[0].partitions[0].isr = {BrokerId(1), BrokerId(2)};
  EXPECT_EQ(rules_of(facts), Rules{"under-replicated"});
  facts.cluster.topics[0].partitions[0].isr = {BrokerId(1)};
  EXPECT_EQ(rules_of(facts), Rules{"below-min-isr"});
}

TEST(ClusterRules, CopiesAreHeldAgainstTheLeastNumberInSync) {
  CheckFacts facts = sound_cluster();
  const auto with_least = [&](const char* least) {
    facts.topics["orders"]["min.insync.replicas"] = least;
    return rules_of(facts);
  };
  EXPECT_EQ(with_least("1"), Rules{"min-isr-is-one"});
  EXPECT_EQ(with_least("3"), Rules{"min-isr-is-all"});
  EXPECT_EQ(with_least("4"), Rules{"min-isr-too-high"});
  for (auto& partition : facts.cluster.topics[0].partitions) {
    partition.replicas = partition.isr = {partition.leader};
  }
  EXPECT_EQ(with_least("1"), Rules{"one-copy"});
}

// Regression: with two copies the advice was to be content with one.
TEST(ClusterRules, TwoCopiesNeedAThird) {
  CheckFacts facts = sound_cluster();
  for (auto& partition : facts.cluster.topics[0].partitions) partition.replicas.pop_back();
  for (auto& partition : facts.cluster.topics[0].partitions) partition.isr = partition.replicas;
  const Findings findings = check_cluster(facts);
  ASSERT_EQ(findings.size(), 1u);
  EXPECT_EQ(findings[0].rule, "min-isr-is-all");
  EXPECT_NE(findings[0].fix.find("a third replica"), std::string::npos);
}

// Regression: what the cluster may not tell us was taken for its default.
TEST(ClusterRules, WhatWasRefusedIsNotJudged) {
  CheckFacts facts = sound_cluster();
  facts.topics.clear();
  EXPECT_EQ(rules_of(facts), Rules());
  facts.cluster.brokers[0].problem = "CLUSTER_AUTHORIZATION_FAILED";
  facts.cluster.brokers[0].refused = true;
  EXPECT_EQ(rules_of(facts), Rules());
}

// Regression: a voter was late by as much as this machine's clock was ahead.
TEST(ClusterRules, VotersAreLateByTheLeadersClock) {
  wire::DescribeQuorumResponse::PartitionData quorum;
  quorum.leader_id = BrokerId(1);
  for (const int id : {1, 2, 3}) {
    quorum.current_voters.push_back({.replica_id = BrokerId(id)});
  }
  quorum.current_voters[0].last_caught_up_timestamp = base::Timestamp(60'000);
  quorum.current_voters[1].last_caught_up_timestamp = base::Timestamp(59'500);
  EXPECT_EQ(time_behind(quorum, quorum.current_voters[0]), base::Duration(0));
  EXPECT_EQ(time_behind(quorum, quorum.current_voters[1]), base::Duration(500ms));
  EXPECT_EQ(time_behind(quorum, quorum.current_voters[2]), std::nullopt);
}

TEST(ClusterRules, TopicsThatLoseRecordsOrKeepThemForEver) {
  CheckFacts facts = sound_cluster();
  facts.topics["orders"]["unclean.leader.election.enable"] = "true";
  EXPECT_EQ(rules_of(facts), Rules{"unclean-election"});
  facts = sound_cluster();
  facts.topics["orders"]["retention.ms"] = "-1";
  EXPECT_EQ(rules_of(facts), Rules{"endless-retention"});
  facts.topics["orders"]["cleanup.policy"] = "compact";
  EXPECT_EQ(rules_of(facts), Rules());
}

TEST(ClusterRules, ProtectedTopicsAreNotedAndNamedAtAFullDisk) {
  CheckFacts facts = sound_cluster();
  facts.topics["orders"]["moldau.retention.holds"] = "";
  EXPECT_EQ(rules_of(facts), Rules());
  facts.health[BrokerId(2)].add(broker::HealthKind::kDiskFull, "/data");
  EXPECT_FALSE(check_cluster(facts).back().why.contains("orders"));
  facts.topics["orders"]["moldau.retention.holds"] = "case-1";
  EXPECT_TRUE(check_cluster(facts).back().why.contains("keep their records: orders"));
  facts.health.clear();
  facts.topics["orders"]["retention.ms"] = "-1";
  EXPECT_EQ(rules_of(facts), Rules{"retention-held"});
}

TEST(ClusterRules, LeadersThatAreNotWhereTheyBelong) {
  CheckFacts facts = sound_cluster();
  facts.cluster.topics[0].partitions[1].leader = BrokerId(1);
  EXPECT_EQ(rules_of(facts), Rules{"stray-leaders"});
}

TEST(ClusterRules, BrokersAndTheirDisks) {
  CheckFacts facts = sound_cluster();
  facts.cluster.brokers[0].fenced = true;
  facts.cluster.brokers[1].problem = "no route";
  facts.cluster.brokers[2].dirs[0].free_bytes = 100;
  EXPECT_EQ(rules_of(facts), (Rules{"broker-away", "broker-unreachable", "disk-filling"}));
  facts = sound_cluster();
  facts.cluster.brokers[2].dirs[0].free_bytes = 20;
  EXPECT_EQ(check_cluster(facts)[0].gravity, Gravity::kDanger);
  facts.cluster.brokers[2].dirs[0].failed = true;
  EXPECT_EQ(rules_of(facts), Rules{"failed-directory"});
}

TEST(ClusterRules, BrokersAgreeOnWhatIsNotTheirOwn) {
  CheckFacts facts = sound_cluster();
  facts.brokers[BrokerId(1)].in_force = {{"node.id", "1"}, {"num.partitions", "1"}};
  facts.brokers[BrokerId(2)].in_force = {{"node.id", "2"}, {"num.partitions", "6"}};
  facts.brokers[BrokerId(1)].in_force["moldau.registry.listener"] = "a:8081";
  facts.brokers[BrokerId(2)].in_force["moldau.registry.listener"] = "b:8081";
  const Findings findings = check_cluster(facts);
  const auto differ = std::ranges::find(findings, "brokers-differ", &Finding::rule);
  ASSERT_NE(differ, findings.end());
  EXPECT_EQ(differ->where, "num.partitions");
  EXPECT_EQ(differ->what, "num.partitions differs between brokers: 1 on broker 1; 6 on broker 2");
}

TEST(ClusterRules, SettingsOfARunningBrokerAreHeldAgainstTheRulesForFiles) {
  CheckFacts facts = sound_cluster();
  facts.brokers[BrokerId(2)].chosen.set("unclean.leader.election.enable", "true");
  const Findings findings = check_cluster(facts);
  const auto unclean = std::ranges::find(findings, "unclean-election", &Finding::rule);
  ASSERT_NE(unclean, findings.end());
  EXPECT_EQ(unclean->where, "broker 2");
}

TEST(ClusterRules, ARelativeDataDirectoryIsJudgedByThePathThatItsBrokerReports) {
  CheckFacts facts = sound_cluster();
  facts.brokers[BrokerId(2)].chosen.set("log.dirs", "data");
  EXPECT_EQ(std::ranges::count(rules_of(facts), "data-in-tmp"), 0);

  facts.cluster.brokers[1].dirs[0].path = "/tmp/trial/data";
  const Findings findings = check_cluster(facts);
  const auto found = std::ranges::find(findings, "data-in-tmp", &Finding::rule);
  ASSERT_NE(found, findings.end());
  EXPECT_EQ(found->where, "broker 2");
  EXPECT_EQ(found->what, "the data is in /tmp/trial/data");
}

TEST(ClusterRules, ABrokerThatReportsNoDirectoryIsJudgedByItsSetting) {
  CheckFacts facts = sound_cluster();
  facts.brokers[BrokerId(2)].chosen.set("log.dirs", "/tmp/data");
  facts.cluster.brokers[1].dirs.clear();
  EXPECT_EQ(std::ranges::count(rules_of(facts), "data-in-tmp"), 1);
}

TEST(ClusterRules, TheQuorum) {
  CheckFacts facts = sound_cluster();
  facts.voters[1].behind = 1min;
  EXPECT_EQ(rules_of(facts), Rules{"voter-behind"});
  facts.voters = {{.id = BrokerId(1), .behind = base::Duration(0)}};
  EXPECT_EQ(rules_of(facts), Rules{"one-voter"});
}

Rules against_health(const CheckFacts& facts) {
  Rules rules;
  for (const Finding& finding : health_findings(facts)) rules.emplace_back(finding.rule);
  return rules;
}

TEST(ClusterHealth, TakesNoBrokerBehindTheSingleViewForAController) {
  CheckFacts facts;
  facts.cluster.brokers = {{.id = BrokerId(1'000'000'000)}};
  facts.voters = {{.id = BrokerId(1), .behind = base::Duration(0)}};
  facts.observers = {BrokerId(2), BrokerId(3)};
  EXPECT_EQ(against_health(facts), Rules{});
}

TEST(ClusterHealth, FollowsTheQuorum) {
  using Fetches = std::vector<std::pair<int, int>>;  // node, milliseconds since its last fetch
  const Fetches three{{1, 0}, {2, 400}, {3, 400}};
  const Fetches two{{1, 0}, {2, 400}};
  const struct {
    Fetches voters;
    Fetches observers;
    Rules rules;
    const char* roles = "broker,controller";  // of node 3
    const char* servers = "a:9093,b:9093,c:9093";
  } cases[] = {
      {three, {}, {}},
      {{{1, 0}, {2, 400}, {3, 4'000}}, {}, {"voter-behind"}},
      {{{1, 0}, {2, 400}, {3, 900}}, {{3, 100}}, {"voter-replaced"}},
      {three, {{3, 2'000}}, {}},  // as the leader remembers the voter from before it was added
      {three, {{4, 100}}, {}},
      {two, {{3, 100}}, {"controller-not-voter"}},
      {two, {{3, 100}}, {}, "broker"},
      {two, {{4, 100}}, {"controller-not-voter"}},
      {two, {{4, 60'000}}, {}},
      {{{1, 0}}, {{3, 100}}, {"controller-not-voter"}},
      {{{1, 0}}, {{3, 100}}, {}, "broker,controller", "a:9093"},
  };
  for (const auto& one : cases) {
    SCOPED_TRACE(&one - cases);
    wire::DescribeQuorumResponse::PartitionData quorum;
    quorum.leader_id = BrokerId(1);
    const auto fill = [](const Fetches& fetches, auto& replicas) {
      for (const auto& [id, ago] : fetches) {
        auto& replica = replicas.emplace_back();
        replica.replica_id = BrokerId(id);
        replica.last_fetch_timestamp = base::Timestamp(100'000 - ago);
        replica.last_caught_up_timestamp = replica.last_fetch_timestamp;
      }
    };
    fill(one.voters, quorum.current_voters);
    fill(one.observers, quorum.observers);
    CheckFacts facts = sound_cluster();
    add_quorum(quorum, facts);
    facts.brokers[BrokerId(3)].chosen.set("process.roles", one.roles);
    facts.brokers[BrokerId(3)].chosen.set("controller.quorum.bootstrap.servers", one.servers);
    EXPECT_EQ(against_health(facts), one.rules);
  }
  CheckFacts facts = sound_cluster();
  facts.quorum_silence = "REQUEST_TIMED_OUT";
  EXPECT_EQ(against_health(facts), Rules{"quorum-silent"});
}

TEST(ClusterHealth, StaysBesideADrainedBrokerAndEndsBesideOneUnusedDisk) {
  CheckFacts facts = sound_cluster();
  auto& dirs = facts.cluster.brokers[0].dirs;
  dirs.push_back(dirs[0]);
  dirs[0].cordoned = true;
  EXPECT_TRUE(ends_health(health_findings(facts)));
  dirs[1].cordoned = true;
  EXPECT_EQ(against_health(facts), Rules{"cordoned-directory"});
  EXPECT_FALSE(ends_health(health_findings(facts)));
}

TEST(ClusterHealth, FollowsDisksAndReplicas) {
  CheckFacts facts = sound_cluster();
  facts.topics["orders"]["unclean.leader.election.enable"] = "true";
  LogDirFacts& dir = facts.cluster.brokers[0].dirs[0];
  dir.cordoned = true;
  dir.partitions = 1;
  EXPECT_EQ(against_health(facts), Rules());
  dir.partitions = 0;
  EXPECT_EQ(against_health(facts), Rules{"cordoned-directory"});
  dir.failed = true;
  EXPECT_EQ(against_health(facts), Rules{"failed-directory"});
  using enum broker::HealthKind;
  for (const auto kind : {kNoQuorumLeader, kDiskStalled, kDiskFull, kPartitionNotServed,
                          kPartitionReadOnly, kUnreachable}) {
    facts = sound_cluster();
    facts.health[BrokerId(2)].add(kind, "orders-1");
    EXPECT_EQ(against_health(facts).size(), 1U) << static_cast<int>(kind);
  }
}

TEST(ClusterRules, ALostQuorumComesFirst) {
  CheckFacts facts = sound_cluster();
  facts.voters.clear();
  EXPECT_FALSE(quorum_is_lost(facts));
  facts.cluster.brokers[2].fenced = true;
  facts.health[BrokerId(1)].add(broker::HealthKind::kNoQuorumLeader, {});
  EXPECT_TRUE(quorum_is_lost(facts));
  EXPECT_EQ(in_order(check_cluster(facts))[0].what, "the metadata quorum has no leader");
}

TEST(ClusterRules, OneIsolatedBrokerIsNoLostQuorum) {
  CheckFacts facts = sound_cluster();
  facts.health[BrokerId(1)].add(broker::HealthKind::kNoQuorumLeader, {});
  EXPECT_EQ(check_cluster(facts).at(0).what, "broker 1 cannot reach the active controller");
  facts.voters.clear();
  facts.health[BrokerId(2)] = {};
  EXPECT_FALSE(quorum_is_lost(facts));
}

TEST(ClusterRules, OneReplicaBelowMinIsrIsAWarningThatAddsReplicas) {
  CheckFacts facts = sound_cluster();
  for (auto& partition : facts.cluster.topics[0].partitions) {
    partition.replicas = partition.isr = {partition.leader};
  }
  const Finding worst = in_order(check_cluster(facts)).at(0);
  EXPECT_EQ(worst.gravity, Gravity::kWarning);
  EXPECT_EQ(worst.fix, "moldau topic alter orders --replication-factor 3");
}

TEST(ClusterRules, AnOldFeatureLevel) {
  CheckFacts facts = sound_cluster();
  facts.cluster.features[0].finalized = 23;
  const Findings findings = check_cluster(facts);
  ASSERT_EQ(findings.size(), 1u);
  EXPECT_EQ(findings[0].what,
            "the cluster uses metadata.version 4.0-IV1, and a broker supports 4.3-IV0");
}

TEST(ClusterRules, GroupsThatFallBehind) {
  CheckFacts facts = sound_cluster();
  facts.groups.push_back(reading_group());
  GroupFacts& group = facts.groups[0];
  group.positions[0].old = true;
  EXPECT_EQ(rules_of(facts), Rules{"group-behind"});
  group.has_members = false;
  EXPECT_EQ(rules_of(facts), Rules{"group-abandoned"});
  group.positions[0].committed = Offset(3);
  EXPECT_EQ(check_cluster(facts)[0].what, "7 records were deleted before the group read them");
  EXPECT_EQ(check_cluster(facts)[0].gravity, Gravity::kWarning);
  group.has_members = true;
  EXPECT_EQ(check_cluster(facts)[0].gravity, Gravity::kDanger);
}

TEST(ClusterRules, LettersInTheDefaultTopicAreAWarningUntilItIsTrimmed) {
  CheckFacts facts = sound_cluster();
  facts.default_letters = {.earliest = base::Offset(2), .latest = base::Offset(5)};
  ASSERT_EQ(rules_of(facts), Rules{"jobs-unfinished"});
  EXPECT_EQ(check_cluster(facts)[0].what, "it has 3 dead letters");
  facts.default_letters.earliest = facts.default_letters.latest;
  EXPECT_EQ(rules_of(facts), Rules());
}

}  // namespace
}  // namespace moldau::survey
