// OlderCopies puts snapshots back on the disks of a swarm's servers, within what docs/guarantees.md
// promises as older-copy, restored-disk and restored-voter. A copy returns only to a cluster that
// was whole until then: a second replica without the records could make the copy's log the one that
// counts. Called from outside the loops; what yields false has found a problem.
#pragma once

#include <cstddef>
#include <map>
#include <vector>

#include "base/rng.h"
#include "sim/scenario/cluster_world.h"
#include "sim/scenario/swarm_faults.h"
#include "sim_runtime/backup.h"

namespace moldau::sim {

class OlderCopies {
 public:
  OlderCopies(ClusterWorld& world, base::Rng rng) : world_(&world), rng_(rng) {}

  // Within a round: now and then the servers are backed up, in whatever state they are.
  void maybe_back_up();
  // The server may have got other disks since.
  void forget(std::size_t server) { kept_.erase(server); }
  // Begins some rounds: the victim starts on a copy of one or all of its disks. Other servers may
  // have gone down with it, and `open` gets what starts them.
  [[nodiscard]] bool maybe_return(std::size_t victim, std::vector<FaultEnd>& open);
  // Between rounds, in some worlds. Leaves a whole cluster.
  [[nodiscard]] bool maybe_return_most_voters();

 private:
  struct Copy {
    std::vector<Backup> disks;
    base::Instant taken;
  };

  [[nodiscard]] Copy copy_of(std::size_t server) const;
  [[nodiscard]] bool take_others_down(std::size_t victim, std::vector<FaultEnd>& open);
  void put_back(std::size_t server, const Copy& copy, bool witnessed);
  [[nodiscard]] bool elect_where_leaderless();

  ClusterWorld* world_;
  base::Rng rng_;
  std::map<std::size_t, Copy> kept_;
};

}  // namespace moldau::sim
