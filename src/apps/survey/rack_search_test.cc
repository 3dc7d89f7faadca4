// Runs the real planner and the real verdict against each other, from every small layout of sites:
// each set of replicas, each minimum, with unequal zones and a full disk.
#include <bit>

#include <gtest/gtest.h>

#include "balance/plan.h"
#include "metadata/moldau_version.h"
#include "survey/rack_verdict.h"

namespace moldau::survey {
namespace {

using balance::Placement;
using Layout = std::vector<std::string>;

#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
constexpr unsigned kSetStride = 7;
#else
constexpr unsigned kSetStride = 1;
#endif
constexpr int kSearchRoundsMax = 20;
// A fix may lead to another, such as more replicas, their spread, and a rule.
constexpr int kFixesMax = 5;

// The topic t has three equal partitions, so that evenness wants to move them too.
class World {
 public:
  World(const Layout& racks, unsigned set, const metadata::Minimum& minimum, std::size_t full) {
    balance::BrokerIds replicas;
    for (std::size_t i = 0; i < racks.size(); ++i) {
      const base::BrokerId id(static_cast<int>(i) + 1);
      placement_.brokers.push_back(
          {.id = id, .rack = racks[i], .disks = {{1000, i == full ? 100 : 900}}});
      if ((set >> i & 1U) != 0) replicas.push_back(id);
    }
    for (int i = 0; i < 3; ++i) {
      placement_.partitions.push_back({.id = {topic_, base::PartitionIndex(i)}, .bytes = 10});
      assign(placement_.partitions.back(), replicas);
    }
    placement_.topics[topic_] = {.min_replicas = minimum.replicas,
                                 .min_racks = minimum.racks,
                                 .min_regions = minimum.regions};
  }

  // The controller refuses a rule that the replicas do not meet.
  [[nodiscard]] bool meets_rule() const {
    const metadata::NodeRacks racks = facts().cluster.racks();
    return std::ranges::all_of(placement_.partitions, [&](const auto& one) {
      return metadata::can_commit(
          metadata::spread_of(one.replicas, metadata::racks_of_nodes(racks)),
          settings().minimum().racks_only());
    });
  }

  [[nodiscard]] RackVerdict verdict() const { return judge_rack_loss(facts()); }

  // Lets balancing run to rest. No single move may lower the verdict.
  void balance(const balance::Settings& settings) {
    for (int round = 0; round < kSearchRoundsMax; ++round) {
      const balance::MovePlan moves = balance::plan_rebalance(placement_, settings).moves;
      if (moves.empty()) return;
      for (const balance::PartitionMove& move : moves) {
        const RackVerdict before = verdict();
        take({move});
        const RackVerdict after = verdict();
        ASSERT_GE(after.can_lose_a_rack, before.can_lose_a_rack) << balance::broker_list(move.to);
        ASSERT_GE(after.can_lose_a_region, before.can_lose_a_region)
            << balance::broker_list(move.to);
        ASSERT_TRUE(meets_rule()) << balance::broker_list(move.to);
      }
    }
    FAIL() << "the moves do not end";
  }

  // Runs the command of a fix. Returns false if the fix needs other brokers.
  bool follow(const std::string& fix) {
    if (fix.contains("run brokers in three")) return false;
    balance::TopicRules& rules = placement_.topics[topic_];
    if (fix.ends_with("moldau cluster rebalance --execute")) {
      balance({.disk_percent = 100});
    } else if (fix.contains("moldau cluster replicate")) {
      take(balance::plan_at_least(placement_, fix.ends_with("-factor 4") ? 4 : 3).value());
      rules.min_replicas = std::max(rules.min_replicas, 2);
    } else {
      EXPECT_TRUE(fix.contains("moldau config set")) << fix;
      for (const auto& [key, value] : {std::pair("insync.replicas=", &rules.min_replicas),
                                       std::pair("insync.racks=", &rules.min_racks),
                                       std::pair("insync.regions=", &rules.min_regions)}) {
        const std::size_t at = fix.find(key);
        if (at != std::string::npos) *value = fix[at + std::string_view(key).size()] - '0';
      }
      EXPECT_TRUE(meets_rule()) << "the controller would refuse: " << fix;
    }
    return true;
  }

 private:
  static void assign(balance::PlacedPartition& partition, const balance::BrokerIds& replicas) {
    partition.isr = partition.replicas = replicas;
    partition.leader = replicas.front();
  }
  void take(const balance::MovePlan& moves) {
    for (const balance::PartitionMove& move : moves) {
      assign(placement_.partitions[static_cast<std::size_t>(move.id.partition.value())], move.to);
    }
  }
  [[nodiscard]] MinIsr settings() const {
    const balance::TopicRules& rules = placement_.topics.at(topic_);
    return {.value = static_cast<std::size_t>(rules.min_replicas),
            .racks = rules.min_racks,
            .regions = rules.min_regions};
  }
  // The voters are in three regions of their own.
  [[nodiscard]] CheckFacts facts() const {
    CheckFacts all;
    all.cluster.features.push_back(
        {.name = "moldau.version", .supported_max = metadata::kMoldauLevel});
    for (const auto& broker : placement_.brokers) {
      all.cluster.brokers.push_back({.id = broker.id, .rack = broker.rack});
    }
    for (int id = 11; id <= 13; ++id) {
      all.voters.push_back({.id = base::BrokerId(id), .behind = base::Duration(0)});
      all.controller_racks[base::BrokerId(id)] = "voter" + std::to_string(id);
    }
    client::TopicInfo& topic = all.cluster.topics.emplace_back();
    topic.name = topic_;
    for (const auto& one : placement_.partitions) {
      topic.partitions.push_back({.leader = one.leader, .replicas = one.replicas, .isr = one.isr});
    }
    all.min_isrs[topic_] = settings();
    return all;
  }

  base::TopicName topic_{"t"};
  Placement placement_;
};

// The operator may begin with any of the fixes. One that makes writes wait says so.
void expect_no_worse(World world, const std::string& fix) {
  const RackVerdict before = world.verdict();
  if (fix.contains("let writes wait") || !world.follow(fix)) return;
  const RackVerdict after = world.verdict();
  EXPECT_GE(after.can_lose_a_rack, before.can_lose_a_rack) << fix;
  EXPECT_GE(after.can_lose_a_region, before.can_lose_a_region) << fix;
}

// Follows the first fix that is a command, again and again, with balancing in between.
void follow_fixes(World world) {
  const balance::Settings automatic{.automatic = true, .one_round = true};
  world.balance(automatic);
  std::vector<std::string> followed;
  for (;;) {
    const RackVerdict verdict = world.verdict();
    for (const NodeLossRisk& one : verdict.risks) expect_no_worse(world, one.fix);
    const auto risk = std::ranges::find_if(
        verdict.risks, [&](const NodeLossRisk& one) { return world.follow(one.fix); });
    if (risk == verdict.risks.end() || testing::Test::HasFailure()) return;
    const std::string step = risk->what + "; " + risk->fix;
    ASSERT_EQ(std::ranges::count(followed, step), 0)
        << "again: " << testing::PrintToString(followed);
    followed.push_back(step);
    ASSERT_LE(std::ssize(followed), kFixesMax) << testing::PrintToString(followed);
    const std::size_t left = world.verdict().risks.size();
    world.balance(automatic);
    ASSERT_TRUE(left > 0 || world.verdict().risks.empty()) << "balancing has undone " << step;
  }
}

TEST(RackSearch, NoMoveLowersTheVerdictAndAFixEndsItsFindingForGood) {
  const Layout layouts[] = {{"a", "a", "a", "b"},
                            {"a", "a", "b", "b", "c"},
                            {"eu/a", "eu/a", "eu/b", "eu/c"},
                            {"eu/a", "eu/b", "eu/c", "us/a", "ap/a"},
                            {"eu/a", "eu/b", "eu/c", "us/a", "us/a"},
                            {"eu/a", "eu/b", "eu/c", "us/a", "us/a", "ap/a"},
                            {"eu/a", "eu/a", "eu/b", "us/a", "us/a", "ap/a"},
                            {"eu/a", "eu/a", "eu/b", "us/a", "us/b", "us/c"}};
  for (const Layout& racks : layouts) {
    for (unsigned set = 1; set < 1U << racks.size(); set += kSetStride) {
      for (int n = 0; n < 18; ++n) {
        const metadata::Minimum minimum{1 + n % 3, 1 + n / 3 % 3, 1 + n / 9};
        // No disk, the first replica's, and the last broker's are over the limit.
        for (const auto full :
             {racks.size(), std::size_t(std::countr_zero(set)), racks.size() - 1}) {
          const World world(racks, set, minimum, full);
          if (!world.meets_rule()) continue;
          follow_fixes(world);
          ASSERT_FALSE(HasFailure()) << testing::PrintToString(racks) << ", replicas " << set
                                     << ", minimum " << minimum.replicas << " " << minimum.racks
                                     << " " << minimum.regions << ", full disk " << full;
        }
      }
    }
  }
}

}  // namespace
}  // namespace moldau::survey
