// The faults that the swarm draws from. Each begins at once at one server, and yields what ends it.
// A fault that does not fit the server's state does nothing. Called from outside the loops.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>

#include "sim/scenario/cluster_world.h"

namespace moldau::sim {

// Empty for a fault that ends by itself.
using FaultEnd = std::function<void()>;
using SwarmFault = FaultEnd (*)(ClusterWorld& world, std::size_t server);

void start_if_down(ClusterWorld& world, std::size_t server);

// One server's clock is wrong by days, from one drawn strike to another. It outlasts rounds.
class WrongClock {
 public:
  WrongClock(ClusterWorld& world, base::Rng rng);

  void maybe_change();
  void set_right();

 private:
  ClusterWorld* world_;
  base::Rng rng_;
  bool is_drawn_;
  std::optional<std::size_t> server_;
  std::uint64_t incarnation_ = 0;  // of the server's process when the clock leapt
  base::Duration error_{0};
};

// They destroy nothing that was synced, so any number of them may strike any servers at once.
[[nodiscard]] std::span<const SwarmFault> outages();

// They destroy a server's records. With min.insync.replicas=2 a cluster survives that on one
// server, until all replicas are in sync again.
[[nodiscard]] std::span<const SwarmFault> losses();

}  // namespace moldau::sim
