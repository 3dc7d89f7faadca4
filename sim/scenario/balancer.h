// Balancer is a load balancer on a machine of its own: it passes each connection to a server that
// it draws, knows nothing of Kafka, and ends connections at whim, so that clients keep arriving at
// other nodes. Called from outside the loops.
#pragma once

#include <cstddef>
#include <optional>

#include "base/rng.h"
#include "rt/net.h"
#include "rt/scope.h"
#include "rt/task.h"
#include "sim/runtime/node.h"
#include "sim/scenario/servers.h"

namespace moldau::sim {

class Balancer {
 public:
  Balancer(Servers& servers, base::Rng rng);
  Balancer(const Balancer&) = delete;
  Balancer& operator=(const Balancer&) = delete;
  ~Balancer();

 private:
  rt::Task<> accept_all();
  rt::Task<> pass_on(rt::ConnectionPtr client);
  [[nodiscard]] std::size_t draw_server();

  Servers* servers_;
  base::Rng rng_;
  Node* machine_;
  bool checks_health_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::sim
