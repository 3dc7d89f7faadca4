#include "survey/rack_verdict.h"

#include <gtest/gtest.h>

#include "metadata/moldau_version.h"
#include "survey/cluster_health.h"
#include "survey/cluster_rules.h"

namespace moldau::survey {
namespace {

// The topic t is on the first brokers. The voters are controllers from 11 on.
struct SiteLayout {
  std::vector<std::string> brokers = {"a", "b", "c"};
  std::vector<std::string> voters = {"a", "b", "c"};
  int replicas = 3;
  int behind = 0;
  MinIsr settings = {.value = 2};

  [[nodiscard]] CheckFacts facts() const {
    CheckFacts all;
    all.cluster.features.push_back(
        {.name = "moldau.version", .supported_max = metadata::kMoldauLevel});
    client::PartitionInfo partition{.leader = base::BrokerId(1)};
    for (int id = 0; const std::string& rack : brokers) {
      all.cluster.brokers.push_back({.id = base::BrokerId(++id), .rack = rack});
      if (id <= replicas) partition.replicas.emplace_back(id);
      if (id <= replicas - behind) partition.isr.emplace_back(id);
    }
    for (int id = 10; const std::string& rack : voters) {
      all.voters.push_back({.id = base::BrokerId(++id), .behind = base::Duration(0)});
      all.controller_racks[base::BrokerId(id)] = rack;
    }
    all.cluster.topics.push_back({.name = base::TopicName("t"), .partitions = {partition}});
    all.min_isrs[base::TopicName("t")] = settings;
    return all;
  }
};

TEST(RackVerdict, IsGivenOnlyOnWhatIsKnown) {
  using Verdicts = std::pair<std::optional<bool>, std::optional<bool>>;
  const std::vector<std::string> regions{"eu/a", "us/a", "asia/a"};
  const std::vector<std::string> zones{"eu/a", "eu/b", "us/a"};
  const std::pair<SiteLayout, Verdicts> cases[] = {
      {{}, {true, std::nullopt}},
      {{.brokers = regions, .voters = regions}, {true, true}},
      {{.brokers = zones, .voters = zones}, {true, false}},
      {{.brokers = {"a", "a", "a"}, .voters = {"a"}}, {}},
      {{.brokers = {"a", "b", ""}}, {}},
      {{.voters = {"a", "b", ""}}, {}},
      {{.voters = {}}, {}},
      {{.voters = {}, .replicas = 1}, {false, std::nullopt}},
  };
  for (const auto& [layout, wanted] : cases) {
    const RackVerdict verdict = judge_rack_loss(layout.facts());
    EXPECT_EQ(Verdicts(verdict.can_lose_a_rack, verdict.can_lose_a_region), wanted);
    EXPECT_EQ(verdict.risks.empty(), wanted.first != false && wanted.second != false);
  }
  CheckFacts unread = SiteLayout().facts();
  unread.min_isrs.clear();
  EXPECT_EQ(judge_rack_loss(unread).can_lose_a_rack, std::nullopt);
}

TEST(RackVerdict, NamesTheWorstRiskFirstWithItsFix) {
  const std::vector<std::string> pairs{"a", "a", "b", "b"};
  const std::vector<std::string> wide{"eu/a", "eu/b", "eu/c", "us/a", "asia/a"};
  const std::vector<std::string> regions{"eu/a", "us/a", "asia/a"};
  const std::tuple<SiteLayout, const char*, const char*> cases[] = {
      {{.brokers = {"a", "a", "b", "c"}},
       "lost with rack a,",
       "moldau cluster rebalance --execute"},
      {{.replicas = 1}, "lost with rack a,", kReplicateCommand},
      {{.replicas = 2}, "stop without rack b", kReplicateCommand},
      {{.settings = {.value = 1}}, "lost", kReplicateCommand},
      {{.settings = {.value = 2, .racks = 3}}, "stop", "set topic t moldau.min.insync.racks=2"},
      {{.behind = 1}, "out of sync", "let them catch up"},
      {{.voters = {"a", "a", "b"}}, "2 of the quorum's 3 voters", "quorum remove 12"},
      {{.brokers = pairs, .replicas = 4},
       "lost",
       "is away: moldau config set broker all moldau.min.insync.racks=2"},
      {{.brokers = pairs, .replicas = 4, .behind = 2},
       "lost with rack a,",
       "when all replicas are in sync: "},
      {{.brokers = pairs, .replicas = 4, .settings = {.value = 2, .own_racks = true}},
       "lost",
       "set topic t moldau.min.insync.racks=2"},
      {{.brokers = pairs, .replicas = 4, .settings = {.value = 2, .racks = 2}},
       "stop",
       "after a loss with: moldau config set broker all moldau.min.insync.racks=1"},
      {{.brokers = pairs, .settings = {.value = 2, .racks = 2}}, "stop", "--replication-factor 4"},
      {{.brokers = {"a", "a", "b"}, .settings = {.value = 2, .racks = 2}}, "stop", "three racks"},
      {{.brokers = pairs, .replicas = 4, .settings = {.value = 3}}, "stop", "in three racks"},
      {{.brokers = wide, .voters = regions}, "lost with region eu,", "rebalance --execute"},
      {{.brokers = regions, .voters = regions, .replicas = 1, .settings = {.residency = "eu"}},
       "lost",
       "moldau.residency allows"},
  };
  for (const auto& [layout, what, fix] : cases) {
    const RackVerdict verdict = judge_rack_loss(layout.facts());
    ASSERT_FALSE(verdict.risks.empty()) << fix;
    EXPECT_TRUE(verdict.risks[0].what.contains(what)) << verdict.risks[0].what;
    EXPECT_TRUE(verdict.risks[0].fix.contains(fix)) << verdict.risks[0].fix << " lacks " << fix;
  }
}

TEST(RackVerdict, ATopicThatMustStayInOneRegionIsNamedAndNotJudged) {
  const RackVerdict verdict =
      judge_rack_loss(SiteLayout{.brokers = {"eu/a", "eu/b", "eu/c", "us/a"},
                                 .voters = {"eu/a", "us/a", "asia/a"},
                                 .settings = {.value = 2, .residency = "eu"}}
                          .facts());
  EXPECT_EQ(verdict.can_lose_a_region, true);
  EXPECT_EQ(verdict.topics_in_one_region, std::vector<std::string>{"t"});
}

TEST(RackVerdict, ACopyUnderWayIsNoFaultAndHidesNone) {
  for (const int replicas : {1, 3}) {
    CheckFacts facts = SiteLayout{.brokers = {"a", "b", "c", "a"}, .replicas = replicas}.facts();
    client::PartitionInfo& partition = facts.cluster.topics[0].partitions[0];
    partition.adding = {base::BrokerId(4)};
    partition.replicas.emplace_back(4);
    const auto count = [&](const char* rule) {
      return std::ranges::count(check_cluster(facts), rule, &Finding::rule);
    };
    EXPECT_EQ(facts.cluster.partitions().short_of_replicas, 0U);
    EXPECT_EQ(count("under-replicated") + count("below-min-isr"), 0);
    EXPECT_EQ(judge_rack_loss(facts).can_lose_a_rack, replicas == 3);
    EXPECT_EQ(judge_node_loss(facts.cluster, facts.min_isrs, facts.voters).risks.empty(),
              replicas == 3);
    if (replicas == 1) continue;
    partition.isr.back() = base::BrokerId(4);
    EXPECT_EQ(count("under-replicated"), 1);
  }
}

TEST(RackVerdict, TheOtherRulesCountRacksToo) {
  SiteLayout layout{
      .brokers = {"a", "a", "b", "b"}, .replicas = 4, .settings = {.value = 2, .racks = 2}};
  for (layout.behind = 0; layout.behind < 3; ++layout.behind) {
    const CheckFacts facts = layout.facts();
    EXPECT_EQ(judge_node_loss(facts.cluster, facts.min_isrs, facts.voters).risks.empty(),
              layout.behind == 0);
    EXPECT_EQ(std::ranges::count(check_cluster(facts), "below-min-isr", &Finding::rule),
              layout.behind / 2);
  }
}

TEST(RackVerdict, BlockedBalancingIsShownAndARiskIsNot) {
  CheckFacts facts = SiteLayout{.voters = {"a", "a", "b"}}.facts();
  facts.balancing = {.state = wire::BalanceStatus::State::kMoving};
  EXPECT_TRUE(health_findings(facts).empty());
  facts.balancing = {.state = wire::BalanceStatus::State::kBlocked, .obstacles = {{"full", "add"}}};
  const Findings found = health_findings(facts);
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(std::string(found[0].rule) + " " + found[0].what + " " + found[0].fix,
            "balance-blocked full add");
  EXPECT_FALSE(ends_health(found));
}

}  // namespace
}  // namespace moldau::survey
