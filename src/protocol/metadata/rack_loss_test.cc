#include "metadata/rack_loss.h"

#include <array>
#include <bit>
#include <vector>

#include <gtest/gtest.h>

#include "metadata/rack_tags.h"

namespace moldau::metadata {
namespace {

// A set of the four nodes is a bit mask. This model shares no code with the product.
struct FourNodes {
  NodeRacks names;
  std::array<unsigned, 4> racks{};
  std::array<unsigned, 4> regions{};

  explicit FourNodes(std::array<std::size_t, 4> places) {
    constexpr std::array kNames{"eu/a", "eu/b", "us/a", "asia/a"};
    for (std::size_t node = 0; node < places.size(); ++node) {
      names[base::BrokerId(static_cast<int>(node))] = kNames[places[node]];
      racks[places[node]] |= 1U << node;
    }
    regions = {racks[0] | racks[1], racks[2], racks[3], 0};
  }

  static std::vector<base::BrokerId> ids(unsigned set) {
    std::vector<base::BrokerId> found;
    for (; set != 0; set &= set - 1) found.emplace_back(std::countr_zero(set));
    return found;
  }

  [[nodiscard]] bool commits(unsigned set, unsigned replicas, const Minimum& minimum) const {
    const auto touches = [&](unsigned site) { return (site & set) != 0; };
    return (set == replicas || std::popcount(set) >= minimum.replicas) &&
           std::ranges::count_if(racks, touches) >= minimum.racks &&
           std::ranges::count_if(regions, touches) >= minimum.regions;
  }

  // Destroys each site, after a commit by each set of replicas.
  void compare(SiteKind kind, unsigned replicas, unsigned isr, const Minimum& minimum) const {
    std::array<bool, 3> harm{};
    bool has_quorum = true;
    for (const unsigned lost : kind == SiteKind::kRack ? racks : regions) {
      for (unsigned holders = replicas; holders != 0; holders = (holders - 1) & replicas) {
        harm[0] |= (holders & ~lost) == 0 && commits(holders, replicas, minimum);
      }
      harm[1] |= !commits(isr & ~lost, replicas, minimum);
      harm[2] |= !commits(replicas & ~lost, replicas, minimum);
      has_quorum &= 2 * std::popcount(isr & ~lost) > std::popcount(replicas);
    }
    const RackLoss loss(kind, names);
    const SiteRisks risks = loss.of_partition(ids(replicas), ids(isr), minimum);
    const std::array found{!risks.commits_alone.empty(), !risks.needed_now.empty(),
                           !risks.needed_always.empty()};
    ASSERT_EQ(found, harm) << replicas << " " << isr << testing::PrintToString(racks);
    if (minimum == Minimum()) ASSERT_EQ(loss.of_quorum(ids(replicas), ids(isr)).none(), has_quorum);
  }

  // The nodes are alike, so the first few stand for every set of replicas.
  void compare_all(SiteKind kind) const {
    for (const unsigned replicas : {1U, 3U, 7U, 15U}) {
      for (unsigned isr = 0; isr <= replicas; ++isr) {
        for (int n = 0; n < 27 && !testing::Test::HasFailure(); ++n) {
          compare(kind, replicas, isr, {1 + n % 3, 1 + n / 3 % 3, 1 + n / 9});
        }
      }
    }
  }
};

TEST(RackLoss, AgreesWithBruteForceOnEveryLayoutOfFourNodes) {
  for (std::size_t n = 0; n < 256; ++n) {
    const std::array places{n % 4, n / 4 % 4, n / 16 % 4, n / 64};
    if (!std::ranges::is_sorted(places)) continue;
    FourNodes(places).compare_all(SiteKind::kRack);
    FourNodes(places).compare_all(SiteKind::kRegion);
  }
}

TEST(RackLoss, TagsSurviveTheWireAndACutOneCountsAsAbsent) {
  const NodeRacks racks = FourNodes({0, 1, 2, 3}).names;
  const Minimum rule{.racks = 3, .regions = 2};
  const wire::UnknownTags tags{controller_racks_tag(racks), hidden_rack_rule_tag(rule)};
  EXPECT_EQ(controller_racks_in(tags), racks);
  EXPECT_EQ(hidden_rack_rule_in(tags), rule);
  for (const wire::UnknownTag& whole : tags) {
    for (std::size_t size = 0; size < whole.bytes.size(); ++size) {
      const wire::UnknownTags cut{
          {.tag = whole.tag, .bytes = base::SharedBytes::copy_of(whole.bytes.span().first(size))}};
      EXPECT_TRUE(controller_racks_in(cut).empty());
      EXPECT_EQ(hidden_rack_rule_in(cut), Minimum());
    }
  }
}

}  // namespace
}  // namespace moldau::metadata
