#include "sim/scenario/seeds.h"

#include <algorithm>
#include <cinttypes>
#include <cstdio>

namespace moldau::sim {

// A world that was too easy proves nothing.
WorldReport run_world(const Scenario& scenario, const WorldOptions& options) {
  WorldReport world = scenario.run(options);
  world.nodes = options.nodes;
  world.with = options.with;
  if (!world.problems.empty()) return world;
  if (world.acknowledged < scenario.acknowledged_min) {
    world.problems.push_back("only " + std::to_string(world.acknowledged) + " " +
                             std::string(scenario.unit) + " acknowledged");
  }
  if (world.crashes < scenario.crashes_min) {
    world.problems.push_back("only " + std::to_string(world.crashes) + " crashes");
  }
  return world;
}

std::string to_text(const Scenario& scenario, const WorldReport& world) {
  const std::string name(scenario.name);
  const std::string nodes = std::to_string(world.nodes);
  const std::string title = name + (world.with.empty() ? "" : " with " + world.with) +
                            (world.nodes == 1 ? "" : " on " + nodes + " nodes");
  char line[250];
  std::snprintf(line, sizeof line,
                "seed %" PRIu64 " of %s: trace hash %016" PRIx64 ", %" PRIu64
                " %.*s acknowledged, %" PRIu64 " crashes, %" PRIu64 " steps, %s",
                world.seed, title.c_str(), world.trace_hash, world.acknowledged,
                static_cast<int>(scenario.unit.size()), scenario.unit.data(), world.crashes,
                world.steps, world.problems.empty() ? "ok" : "FAILED");
  std::string text = line;
  for (const std::string& problem : world.problems) text += "\n  " + problem;
  if (world.problems.empty()) return text;
  return text + "\n  again: moldau sim --scenario " + name +
         (world.with.empty() ? "" : " --with " + world.with) +
         (world.nodes == 1 ? "" : " --nodes " + nodes) + " --seeds " + std::to_string(world.seed) +
         " --trace";
}

void SeedsReport::add(const WorldReport& world) {
  ++worlds;
  if (world.seed >= 1 && world.seed <= scenario->seeds_for_marks) ++first_worlds;
  if (!world.problems.empty()) ++failed_worlds;
  simulated += world.simulated;
  for (const auto& [name, count] : world.marks) marks[name] += count;
}

std::uint64_t SeedsReport::worlds_for_marks() const {
  const bool from_first = first_worlds == std::min(worlds, scenario->seeds_for_marks);
  return std::max(scenario->seeds_for_marks, from_first ? 0 : scenario->later_seeds_for_marks);
}

std::vector<std::string> SeedsReport::missing_marks() const {
  std::vector<std::string> missing;
  if (nodes > 1 && !scenario->needs_cluster) return missing;  // Its marks are those of one node.
  if (features_fixed) return missing;
  for (const std::string_view name : scenario->required_marks) {
    if (!marks.contains(name)) missing.emplace_back(name);
  }
  return missing;
}

}  // namespace moldau::sim
