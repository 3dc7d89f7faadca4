// The script of the scenario lookups.
#include "sim/scenario/lookups.h"

#include <chrono>

#include "sim/scenario/cluster.h"
#include "sim/scenario/cluster_world.h"
#include "sim/scenario/table_load.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

bool lookups_script(ClusterWorld& world) {
  TableLoad load(world, {}, world.rng().fork());
  if (!load.start() || !world.run_up_to(3s) || !cluster_script(world) || !world.heal())
    return false;
  if (!load.finish() || !load.verify()) return false;
  for (std::size_t i = 0; i < world.servers().size(); ++i) world.crash(i, CrashKind::kPower);
  return world.heal() && load.verify();
}

}  // namespace

WorldReport run_lookups(const WorldOptions& options) {
  return ClusterWorld(options, {.table = true}).run(lookups_script);
}

}  // namespace moldau::sim
