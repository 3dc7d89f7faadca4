// A link whose connections have led to the wrong brokers of its source.
#include <chrono>
#include <cstddef>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "sim/scenario/regions.h"

namespace moldau::sim {
namespace {

TEST(LinkConnections, AMirrorGoesOnWhenTheNamesOfItsSourceAreRightAgain) {
  constexpr std::size_t kSource = 0;
  constexpr std::size_t kMirror = 1;
  Regions regions({.seed = 1}, {3, 1, 0});
  const std::vector<Node*>& brokers = regions.machines(kSource);
  const auto mix_names_up = [&](bool wrong) {
    for (std::size_t i = 0; i < brokers.size(); ++i) {
      regions.world().misdirect(*regions.machines(kMirror).front(), brokers[i]->name(),
                                wrong ? brokers[(i + 1) % brokers.size()] : nullptr);
    }
  };
  const auto missing = [&regions] {
    const std::vector<ReplicaLog> logs = regions.logs(kMirror, "orders", 0);
    return logs.empty() || logs.front().records.empty() ? "it has no records" : "";
  };
  ASSERT_TRUE(regions.heal() && regions.create_topic(kSource, "orders", 1, {}, 1));
  regions.start_writer(kSource, "orders");
  mix_names_up(true);
  ASSERT_TRUE(regions.link(kMirror, kSource, "mirror") && regions.run_for(std::chrono::seconds(3)));
  ASSERT_STRNE(missing(), "");

  mix_names_up(false);
  EXPECT_TRUE(regions.await(missing, "the mirror does not go on"));
}

}  // namespace
}  // namespace moldau::sim
