// Balancer is a load balancer on a machine of its own: it passes each connection to a server that
// it draws, knows nothing of Kafka, and ends connections at whim, so that clients keep arriving at
// other nodes. Called from outside the loops.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "base/rng.h"
#include "rt/net.h"
#include "rt/scope.h"
#include "rt/task.h"
#include "sim/scenario/servers.h"
#include "sim_runtime/node.h"

namespace moldau::sim {

class Balancer {
 public:
  struct Backend {
    std::string host;
    const BrokerProcess* process = nullptr;
  };
  using Backends = std::function<std::vector<Backend>()>;  // asked for each connection

  Balancer(Simulation& world, Backends backends, base::Rng rng);
  Balancer(Servers& servers, base::Rng rng);
  Balancer(const Balancer&) = delete;
  Balancer& operator=(const Balancer&) = delete;
  ~Balancer();

  [[nodiscard]] const Node& machine() const { return *machine_; }

 private:
  rt::Task<> accept_all();
  rt::Task<> pass_on(rt::ConnectionPtr client);
  [[nodiscard]] std::string draw_server();

  Backends backends_;
  base::Rng rng_;
  Node* machine_;
  bool checks_health_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::sim
