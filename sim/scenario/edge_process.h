// EdgeProcess is `moldau edge` on a machine of its own, with drawn settings. It stops in order now
// and then, and starts again. Called from outside the loops.
#pragma once

#include <memory>

#include "base/rng.h"
#include "rt/scope.h"
#include "rt/task.h"
#include "sim/scenario/ledger.h"
#include "sim/scenario/servers.h"
#include "sim_runtime/node.h"

namespace moldau::edge {
class Edge;
}  // namespace moldau::edge

namespace moldau::sim {

class EdgeProcess {
 public:
  EdgeProcess(Servers& servers, Problems& problems, base::Rng rng);
  EdgeProcess(const EdgeProcess&) = delete;
  EdgeProcess& operator=(const EdgeProcess&) = delete;
  ~EdgeProcess();

  [[nodiscard]] Node& machine() const { return *machine_; }
  // The machine stays off until restart().
  void crash();
  void restart();

 private:
  void start();
  rt::Task<> run();
  [[nodiscard]] config::Properties draw_settings();

  Servers* servers_;
  Problems* problems_;
  base::Rng rng_;
  Node* machine_;
  std::unique_ptr<edge::Edge> edge_;
  std::unique_ptr<rt::Scope> scope_;
};

}  // namespace moldau::sim
