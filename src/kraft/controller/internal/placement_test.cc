#include "controller/internal/placement.h"

#include <algorithm>
#include <map>
#include <set>

#include <gtest/gtest.h>

namespace moldau::controller {
namespace {

using base::BrokerId;

std::vector<UsableBroker> brokers(std::vector<std::optional<std::string>> racks) {
  std::vector<UsableBroker> out;
  std::int32_t id = 0;
  for (auto& rack : racks) out.push_back({.id = BrokerId(id++), .rack = rack, .fenced = false});
  return out;
}

TEST(Placement, NoReplicaTwiceAndEachRackOnce) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE(testing::Message() << "seed=" << seed);
    base::Rng rng(seed);
    const auto all = brokers({"a", "a", "b", "b", "c", "c"});
    const auto placed = place_replicas(all, 30, 3, rng);
    ASSERT_TRUE(placed);
    ASSERT_EQ(placed->size(), 30u);
    for (const auto& replicas : *placed) {
      std::set<std::string> racks;
      for (const auto broker : replicas) {
        racks.insert(*all[static_cast<std::size_t>(broker.value())].rack);
      }
      EXPECT_EQ(racks.size(), 3u);
    }
  }
}

TEST(Placement, RegionsComeBeforeRacksAndABrokerWithoutARackIsNone) {
  auto all = brokers({"eu/a", "eu/b", "eu/c", "us/a", "ap/a", {}});
  all[4].fenced = true;
  base::Rng rng(1);
  std::map<int, int> held;
  const auto placed = place_replicas(all, 30, 3, rng);
  for (const auto& replicas : placed.value()) {
    EXPECT_NE(replicas[0], BrokerId(4));
    for (const BrokerId id : replicas) ++held[id.value()];
  }
  EXPECT_EQ(held, (std::map<int, int>{{0, 10}, {1, 10}, {2, 10}, {3, 30}, {4, 30}}));
}

TEST(Placement, RequiredRacksComeBeforeEvenRegions) {
  base::Rng rng(1);
  const auto placed = place_replicas(brokers({"eu/a", "eu/b", "eu/c", "us/a", "us/a"}), 20, 4, rng,
                                     {.min_racks = 4, .min_regions = 2});
  for (const auto& replicas : placed.value()) {
    EXPECT_EQ(std::ranges::count_if(replicas, [](BrokerId id) { return id.value() < 3; }), 3);
  }
}

TEST(Placement, LeaderRacksChangeOnlyTheOrder) {
  const auto all = brokers({"ap/a", "us/a", "eu/a", "eu/b", "ap/a"});
  base::Rng rng(1);
  base::Rng same(1);
  const auto plain = place_replicas(all, 20, 4, rng).value();
  const auto sorted = place_replicas(all, 20, 4, same, {.leader_racks = {"eu", "us/a"}}).value();
  std::map<int, int> led;
  for (std::size_t i = 0; i < sorted.size(); ++i) {
    EXPECT_TRUE(std::ranges::is_permutation(sorted[i], plain[i]));
    EXPECT_EQ(sorted[i][2], BrokerId(1));
    ++led[sorted[i][0].value()];
  }
  EXPECT_EQ(led, (std::map<int, int>{{2, 10}, {3, 10}}));
}

TEST(Placement, LeadersAreSpread) {
  base::Rng rng(5);
  const auto placed = place_replicas(brokers({{}, {}, {}, {}}), 400, 2, rng);
  ASSERT_TRUE(placed);
  std::map<BrokerId, int> leaders;
  for (const auto& replicas : *placed) {
    ASSERT_EQ(std::set(replicas.begin(), replicas.end()).size(), 2u);
    leaders[replicas[0]] += 1;
  }
  for (const auto& [broker, count] : leaders) EXPECT_EQ(count, 100);
}

TEST(Placement, AFencedBrokerNeverLeads) {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    SCOPED_TRACE(testing::Message() << "seed=" << seed);
    base::Rng rng(seed);
    auto some = brokers({"a", "a", "b"});
    some[0].fenced = true;
    some[2].fenced = true;
    const auto placed = place_replicas(some, 10, 3, rng);
    ASSERT_TRUE(placed);
    for (const auto& replicas : *placed) {
      EXPECT_EQ(replicas[0], BrokerId(1));
      EXPECT_EQ(std::set(replicas.begin(), replicas.end()).size(), 3u);
    }
  }
}

TEST(Placement, OneBrokerServesAnyNumberOfPartitions) {
  base::Rng rng(1);
  const auto placed = place_replicas(brokers({{}}), 10'000, 1, rng);
  ASSERT_TRUE(placed);
  EXPECT_EQ(placed->size(), 10'000u);
}

TEST(Placement, TopicsOfOnePartitionHaveTheirLeadersOnAllOfTheBestRank) {
  const auto all = brokers({"eu/a", "eu/b", "us/a"});
  const auto leaders = [&](const RackLayout& layout) {
    base::Rng rng(1);
    std::set<int> found;
    for (int topic = 0; topic < 50; ++topic) {
      found.insert(place_replicas(all, 1, 3, rng, layout).value()[0][0].value());
    }
    return found;
  };
  EXPECT_EQ(leaders({.min_racks = 2}), (std::set{0, 1, 2}));
  EXPECT_EQ(leaders({.leader_racks = {"eu"}}), (std::set{0, 1}));
}

TEST(Placement, SaysWhyItCannot) {
  base::Rng rng(1);
  EXPECT_EQ(place_replicas(brokers({{}}), 1, 2, rng).error(),
            "The target replication factor of 2 cannot be reached because only 1 broker(s) are "
            "registered or some brokers have all their log directories cordoned.");
  auto fenced = brokers({{}});
  fenced[0].fenced = true;
  EXPECT_EQ(place_replicas(fenced, 1, 1, rng).error(),
            "All brokers are currently fenced, or have all their log directories cordoned.");
  EXPECT_FALSE(place_replicas({}, 1, 1, rng));
  EXPECT_FALSE(place_replicas(brokers({{}}), 1, 0, rng));
}

}  // namespace
}  // namespace moldau::controller
