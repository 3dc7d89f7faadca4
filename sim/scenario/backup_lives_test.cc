// Backups of the metadata while two nodes each take themselves for the active controller.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "sim/scenario/cluster_world.h"
#include "sim_bucket/bucket.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

// The broker with the lowest id writes the backups.
constexpr std::size_t kBackupWriter = 0;

void one_tiered_topic(WorkloadOptions& options, base::Rng& /*rng*/) {
  options.topics = {{.name = base::TopicName("kept"), .partitions = 1}};
  options.topics.front().configs = {{"remote.storage.enable", "true"}};
}

bool make_writer_the_controller(ClusterWorld& world) {
  for (int left = 20; left > 0 && world.heal(); --left) {
    const std::size_t controller = world.servers().controller().value();
    if (controller == kBackupWriter) return true;
    world.trial().stop(controller);
    if (!world.await_absence(controller)) break;
  }
  return false;
}

// The seed decides which nodes are voters.
std::unique_ptr<ClusterWorld> world_whose_writer_votes() {
  const ClusterShape shape{.light_load = true,
                           .more = {{"remote.log.storage.system.enable", "true"},
                                    {"moldau.tier.sync.ms", "1000"},
                                    {"controller.quorum.fetch.timeout.ms", "20000"},
                                    {"broker.session.timeout.ms", "1000"},
                                    {"broker.heartbeat.interval.ms", "200"}},
                           .change_workload = &one_tiered_topic};
  for (std::uint64_t seed = 1;; ++seed) {
    auto world =
        std::make_unique<ClusterWorld>(WorldOptions{.seed = seed, .nodes = 3, .on_log = {}}, shape);
    if (world->servers().setup().is_voter(kBackupWriter)) return world;
  }
}

// The voters elect another controller after one fetch timeout, and the old one resigns half a fetch
// timeout later. Meanwhile it finds backups that are newer than its own metadata.
TEST(BackupLives, ADeposedControllerBeginsNoNewLife) {
  const std::unique_ptr<ClusterWorld> made = world_whose_writer_votes();
  ClusterWorld& world = *made;
  Bucket bucket(world.trial().world());
  world.servers().use_stores([&bucket](rt::Loop& loop) { return bucket.open(loop); });
  bool deposed = false;
  const auto script = [&] {
    if (!make_writer_the_controller(world)) return false;
    world.isolate({kBackupWriter});
    deposed = true;
    return world.trial().run_for(35s) && world.heal();
  };
  EXPECT_EQ(world.run_then(script, [] {}).problems, std::vector<std::string>());
  EXPECT_TRUE(deposed);

  const auto has_life = [&bucket](const std::string& life) {
    return std::ranges::any_of(bucket.objects(), [&life](const auto& object) {
      return object.first.contains("/backups/" + life);
    });
  };
  EXPECT_TRUE(has_life("0001"));
  EXPECT_FALSE(has_life("0002"));
}

}  // namespace
}  // namespace moldau::sim
