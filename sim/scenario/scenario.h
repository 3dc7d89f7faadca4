// Scenario is a kind of world that `moldau sim` runs: what happens in it follows from the seed, and
// its report says what was done and which promises were broken. A world that was too easy (too
// little acknowledged, too few crashes) fails as well, and so does a batch of `seeds_for_marks`
// worlds or more in which a required mark was reached by none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "sim_runtime/simulation.h"

namespace moldau::sim {

// The machine that runs the broker; those of a cluster have their node id behind it.
inline constexpr std::string_view kServerName = "server";
inline constexpr std::uint16_t kServerPort = 9092;
inline constexpr std::uint16_t kControllerPort = 9093;
// Behind one address, clients reach this machine at kServerPort, and it the servers at kRoutedPort.
inline constexpr std::string_view kBalancerName = "balancer";
inline constexpr std::uint16_t kRoutedPort = 9094;
// An edge may stand in its place, with the same ports.
inline constexpr std::string_view kEdgeName = "edge";
inline constexpr std::string_view kDataDirectory = "/data";
inline constexpr std::string_view kCompactedTopic = "keyed";
inline constexpr std::size_t kClusterNodesMin = 3;
inline constexpr std::size_t kClusterNodesMax = 5;

// A world that takes more steps than this spins somewhere: it aborts and names its seed.
inline constexpr std::uint64_t kWorldStepsMax = 20'000'000;

// What stands between the clients and a cluster.
enum class Front : std::uint8_t { kNone, kBalancer, kEdge };

struct WorldOptions {
  std::uint64_t seed = 1;
  std::size_t nodes = 1;  // or the brokers of a cluster; a scenario that needs one draws them
  std::uint64_t steps_max = kWorldStepsMax;
  // Sees every log line; changes nothing else.
  std::function<void(std::string_view line)> on_log;
  Front front = Front::kNone;  // of a cluster; the scenario sets it
  // Its servers divide decisions and check reads ahead, as otherwise only large ones do. Likewise.
  bool acts_large = false;
  std::string with = {};  // the features of a swarm, as "tier,queue"; empty: the seed decides
};

struct WorldReport {
  std::uint64_t seed = 0;
  std::size_t nodes = 1;  // as asked for
  std::string with = {};  // likewise
  std::uint64_t trace_hash = 0;
  std::uint64_t steps = 0;
  base::Duration simulated{0};     // time of the world
  std::uint64_t acknowledged = 0;  // in the scenario's unit
  std::uint64_t crashes = 0;       // of the broker
  Simulation::Marks marks;
  std::vector<std::string> problems;  // empty: the world kept its promises
};

class Problems;

// At the end of a world, when nothing runs in it any more.
[[nodiscard]] WorldReport report_of(const Simulation& world, const Problems& problems,
                                    std::uint64_t acknowledged, std::uint64_t crashes);

struct Scenario {
  std::string_view name;
  std::string_view unit;  // what clients get acknowledged: "batches"
  WorldReport (*run)(const WorldOptions& options);
  std::uint64_t acknowledged_min;
  std::uint64_t crashes_min;
  std::uint64_t seeds_for_marks;
  std::span<const std::string_view> required_marks;
  bool needs_cluster = false;
  // Where the first seeds take the episodes in turn, a batch without them needs so many worlds.
  std::uint64_t later_seeds_for_marks = 0;
};

[[nodiscard]] std::span<const Scenario> scenarios();
// Null when there is none of that name.
[[nodiscard]] const Scenario* find_scenario(std::string_view name);

}  // namespace moldau::sim
