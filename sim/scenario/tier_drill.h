// TierDrill gives commands of `moldau tier` to a ClusterWorld whose clients are at work, and holds
// their outcomes against the rules of a second copy: no record goes on a guess, a restore ends at
// one cut, and success means that nothing is missing. What yields false has found a problem. Called
// from outside the loops.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "client/tier_admin.h"
#include "sim/scenario/era_site.h"
#include "sim/scenario/tiered_cluster.h"

namespace moldau::sim {

class TierDrill {
 public:
  TierDrill(ClusterWorld& world, TieredCluster& tier) : world_(&world), tier_(&tier) {}

  // Under any faults, so it may fail.
  [[nodiscard]] bool sync();
  // Keeps what the store would have if every disk were lost now. Once in a world.
  void copy_store();
  // A spare cluster restores that copy of the store, and then tries to remove the old folder.
  [[nodiscard]] bool restore(base::Rng& rng);

 private:
  using Ends = std::map<base::TopicPartition, base::Offset>;

  bool fail(std::string problem);
  // Empty if the job has ended with an error.
  [[nodiscard]] std::optional<wire::ManageTierResponse> run(client::ClusterOptions options,
                                                            wire::ManageTierRequest request);
  [[nodiscard]] bool has_synced_records(const EraSite& spare);
  [[nodiscard]] bool has_whole_transfers(const EraSite& spare);
  [[nodiscard]] bool survives_removal(const EraSite& spare, Bucket& store, bool has_taken_over);

  ClusterWorld* world_;
  TieredCluster* tier_;
  Ends synced_;  // what the syncs that succeeded have promised
  Ends synced_in_copy_;
  std::optional<Bucket> copy_;
  std::optional<EraSite> spare_;
};

}  // namespace moldau::sim
