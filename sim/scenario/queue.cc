// The script of the scenario queue.
#include "sim/scenario/queue.h"

#include <chrono>

#include "sim/scenario/cluster.h"
#include "sim/scenario/cluster_world.h"
#include "sim/scenario/operations.h"
#include "sim/scenario/queue_load.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kQueueStream = 0x7175657565000000ULL;

bool queue_script(ClusterWorld& world) {
  base::Rng rng = world.rng().fork();
  const bool waits = rng.chance(2, 3);
  QueueLoad load(world, {.waits = waits}, rng);
  if (!load.create()) return false;
  load.start_writers();
  if (!world.run_up_to(6s) || !cluster_script(world) || !world.heal()) return false;
  const auto move = [&] { return load.move_a_follower(world); };
  if (!world.trial().run_for(3s) || !place_by_hand(world, load.topic(), move)) return false;
  if (!load.stop_a_leader_under_slow_work(world)) return false;
  if (!load.lose_power_at_a_hand_over(world)) return false;
  if (world.rng().chance(1, 3) && !load.stop_state_writes(world)) return false;
  if (!load.finish_and_judge()) return false;
  for (std::size_t i = 0; i < world.servers().size(); ++i) world.crash(i, CrashKind::kPower);
  if (!world.heal()) return false;
  load.start_writers();
  return world.trial().run_for(2s) && load.finish_and_judge();
}

}  // namespace

WorldReport run_queue(const WorldOptions& options) {
  WorldOptions variant = options;
  if (options.seed % 4 == 0)
    variant.front = options.seed % 8 == 0 ? Front::kEdge : Front::kBalancer;
  base::Rng rng(options.seed ^ kQueueStream);
  ClusterShape shape{.light_load = true};
  add_queue_settings(shape, rng);
  return ClusterWorld(variant, shape).run(queue_script);
}

}  // namespace moldau::sim
