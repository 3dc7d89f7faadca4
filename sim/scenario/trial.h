// Trial is what all scenarios have in common: a world with one server or a cluster, the faults
// around them, and what was found wrong. While faults hurt it a broker may end by itself; it is
// started again, as a service manager does, and nobody has to get anywhere; nor does a cluster
// under any faults. Any other end is a problem, and so is a limit of a node that is passed, or a
// rule between replicas that is broken. What is asked for here yields false when the world has a
// problem: then it is at its end. Called from outside the loops.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/rng.h"
#include "config/broker_config.h"
#include "rt/net.h"
#include "sim/scenario/balancer.h"
#include "sim/scenario/broker_process.h"
#include "sim/scenario/edge_process.h"
#include "sim/scenario/fault_plan.h"
#include "sim/scenario/ledger.h"
#include "sim/scenario/replica_watch.h"
#include "sim/scenario/scenario.h"
#include "sim/scenario/servers.h"
#include "sim_runtime/node.h"
#include "sim_runtime/simulation.h"

namespace moldau::sim {

// Virtual time after which something has gone wrong.
inline constexpr base::Duration kProgressLimit = std::chrono::minutes(5);

struct TrialOptions {
  config::Properties broker;  // of a sole server
  std::size_t loops = 2;      // of each server
  NetOptions net;
  bool dynamic_quorum = false;          // of a cluster
  bool sole_controller = false;         // as in ServersOptions
  std::vector<std::string> racks = {};  // likewise
};

class Trial {
 public:
  Trial(const WorldOptions& world, const TrialOptions& options, base::Rng rng);

  [[nodiscard]] Simulation& world() { return world_; }
  [[nodiscard]] Servers& servers() { return servers_; }
  [[nodiscard]] ReplicaWatch& watch() { return watch_; }
  // The first one.
  [[nodiscard]] Node& server() { return servers_.machine(0); }
  [[nodiscard]] BrokerProcess& broker() { return servers_.process(0); }
  // Null in a world without one.
  [[nodiscard]] EdgeProcess* edge() { return edge_ ? &*edge_ : nullptr; }
  [[nodiscard]] Problems& problems() { return problems_; }
  void mark(std::string_view name);
  [[nodiscard]] std::uint64_t marked(std::string_view name) const;

  // Begins to start every broker that does not run, on an empty disk or after its end.
  void start();
  // Starts one where it may refuse to, and yields what it said then: its process has ended.
  [[nodiscard]] std::optional<std::string> start_or_refusal(std::size_t server = 0);
  // Ends this process now, or shuts it down in order.
  void crash(std::size_t server, CrashKind kind);
  void stop(std::size_t server);
  // Ends the process now; of a cluster mostly one, else two or all. They are off for a moment.
  void end_process(CrashKind kind);
  // A cluster without faults has to settle, too: every replica is in sync again.
  [[nodiscard]] bool wait_until_serving();
  [[nodiscard]] bool crash_and_restart(CrashKind kind);
  // Stops in order and starts again; a cluster one server after the other.
  [[nodiscard]] bool stop_and_restart();
  // When nobody writes any more: all replicas of a partition come to hold the same.
  [[nodiscard]] bool compare_replicas();

  // Runs the world until `done`. When that does not come in time, `otherwise` is the problem.
  [[nodiscard]] bool run_until(const std::function<bool()>& done, base::Duration limit,
                               const std::string& otherwise);
  // The same for a condition that is too dear to look at after each step, and says what it misses.
  [[nodiscard]] bool run_while(const std::function<std::string()>& missing, base::Duration limit,
                               const std::string& otherwise);
  // For so long, unless something comes before.
  [[nodiscard]] bool run_for(
      base::Duration duration, const std::function<bool()>& unless = [] { return false; });

  // Once in a world, when all machines are there: from now on some faults come and go, in a third
  // of the worlds none. `spared`: those that the scenario cannot bear.
  void begin_faults(const std::vector<Fault>& spared = {});
  // All is well from now on. Brokers that may have been hurt are started anew.
  [[nodiscard]] bool end_faults();
  // The same for faults that hurt nobody, without waiting for the brokers.
  void cease_faults() { faults_.reset(); }

  // A broker that ends with one of these texts in its reason is started again, under any faults.
  void excuse_ends(std::vector<std::string> reasons) { excused_ends_ = std::move(reasons); }

  // The quiet rule, once in the world of a cluster. report() checks it if nobody has.
  [[nodiscard]] bool check_quiet();
  // At the end, when no client is left.
  [[nodiscard]] WorldReport report(std::uint64_t acknowledged, std::uint64_t crashes);

 private:
  [[nodiscard]] bool run(const std::function<bool()>& done, base::Instant end);
  // A server that has ended by itself.
  [[nodiscard]] std::optional<std::size_t> ended() const;
  [[nodiscard]] bool bring_back(std::size_t server);
  void stay_off();
  [[nodiscard]] bool is_excused() const { return hurt_ || (faults_ && servers_.is_cluster()); }
  void watch_replicas();
  void watch_limits();
  void check_limits(std::size_t server);
  void check_limit(std::string_view of, std::size_t used, std::size_t max);

  base::Rng rng_;
  Problems problems_;
  Simulation world_;
  Servers servers_;
  ReplicaWatch watch_;
  std::optional<Balancer> balancer_;
  std::optional<EdgeProcess> edge_;
  std::optional<FaultPlan> faults_;  // from their beginning to their end
  std::vector<std::string> excused_ends_;
  bool quiet_checked_ = false;
  bool hurt_ = false;  // since the processes began there were faults that hurt
};

}  // namespace moldau::sim
