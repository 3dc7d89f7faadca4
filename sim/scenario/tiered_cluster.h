// TieredCluster gives a ClusterWorld an object store that fails, and a TierWatch. In the end it
// checks that the store has all records and no others. Called from outside the loops.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "base/rng.h"
#include "sim/scenario/cluster_world.h"
#include "sim/scenario/tier_watch.h"
#include "sim_bucket/bucket.h"
#include "wire/manage_tier_request.h"

namespace moldau::sim {

// Of a topic that is tiered, and keeps little on the disks.
[[nodiscard]] TopicConfigs tier_configs(base::Rng& rng);
// Turns the tier on, for all topics of the world's workload. With `paged` each batch is a segment,
// so that manifests get pages.
void add_tier_settings(ClusterShape& shape, bool paged, base::Rng& rng);

using StoreRule = std::function<BucketFault(const rt::Loop&, BucketCall, const std::string& key)>;

// Each call that the fault fits has it.
[[nodiscard]] StoreRule store_fails_with(BucketFault fault);
// Uploads of segments or of their indexes fail, and manifests can be written.
[[nodiscard]] StoreRule uploads_fail(base::Rng& rng);
[[nodiscard]] StoreRule uploads_are_slow();

class TieredCluster {
 public:
  // Before the servers start.
  TieredCluster(ClusterWorld& world, base::Rng& rng);

  [[nodiscard]] Bucket& bucket() { return bucket_; }
  [[nodiscard]] TierWatch& watch() { return watch_; }

  // When the store is well, and nobody writes: copying catches up, no object stays orphaned, and
  // `moldau tier check` finds nothing unsafe.
  [[nodiscard]] bool check_store();
  [[nodiscard]] bool catch_up();
  // Of `moldau tier`. After a crash the operator may have to run it again.
  [[nodiscard]] bool command(const wire::ManageTierRequest& request, bool may_repeat = false);

  StoreRule rule;
  std::uint64_t stray_percent = 0;  // of the calls that the rule spares, so many have a drawn fault
  bool clocks_jump = false;         // at some time in the world

 private:
  [[nodiscard]] Trial& trial() { return world_->trial(); }
  BucketFault fault_of(const rt::Loop& loop, BucketCall call, const std::string& key);
  [[nodiscard]] bool sweep();

  ClusterWorld* world_;
  Bucket bucket_;
  TierWatch watch_;
};

}  // namespace moldau::sim
