// A follower that has been away, while DeleteRecords keeps moving its leader's log start.
#include <gtest/gtest.h>

#include "sim/scenario/cluster_world.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

void trim_all(WorkloadOptions& options, base::Rng& /*rng*/) {
  options.topics = {{.name = base::TopicName("kept"), .partitions = 1, .trimmed = true}};
  options.pause_max = 10ms;
  options.trim_pause_max = 30ms;
}

bool outlive_followers(ClusterWorld& world) {
  for (std::size_t server = 0; server < world.servers().size(); ++server) {
    world.crash(server, CrashKind::kProcess);
    if (!world.trial().run_for(1s) || !world.heal()) return false;
  }
  return true;
}

TEST(MovingLogStart, KeepsNoFollowerOutOfTheIsr) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    ClusterWorld world({.seed = seed, .nodes = 3, .on_log = {}}, {.change_workload = &trim_all});
    EXPECT_EQ(world.run(&outlive_followers).problems, std::vector<std::string>()) << seed;
  }
}

}  // namespace
}  // namespace moldau::sim
