// Crowd is a machine of clients that nobody needs: under one client id they open many connections
// at a time, send a burst of requests on each, and leave answers unread or end within a frame. When
// they go, some of their connections stay half open. Called from outside the loops.
#pragma once

#include <cstdint>
#include <memory>

#include "base/bytes.h"
#include "base/rng.h"
#include "rt/net.h"
#include "rt/scope.h"
#include "sim_runtime/node.h"
#include "sim_runtime/simulation.h"

namespace moldau::sim {

class Crowd {
 public:
  Crowd(Simulation& world, rt::Endpoint broker);

  void come(std::uint64_t connections, base::Rng& rng);
  void go();

 private:
  static rt::Task<> visit(rt::Loop& loop, rt::Endpoint broker, base::SharedBytes burst, bool reads);

  Node* node_;
  rt::Endpoint broker_;
  std::unique_ptr<rt::Scope> visits_;  // while they are there
};

}  // namespace moldau::sim
