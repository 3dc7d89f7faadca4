// The owner record is the object CLUSTER/eras/CHAIN. It names the last step of the cluster that may
// change the store. A step is a counter with a random id that a cluster writes to both its metadata
// and the store, so that a copy of its disks is recognized by the steps that it lacks
// (docs/internals/eras.md). A cluster shares its CHAIN id with such copies, but not with a cluster
// that only has the same cluster id. Value type; any loop.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "tier/names.h"

namespace moldau::tier {

inline constexpr std::size_t kOwnerTopicsMax = 64;
// A broker that may run on copied disks adds this entry to OwnerRecord::topics to ask the owner for
// a step. Every release drops the entry with that step, since no topic has this id (frozen).
inline constexpr std::string_view kStepWanted = "step-wanted";

// The content of the owner record. encode() and decode() of manifest.h convert it.
struct OwnerRecord {
  // The owner's config::Era as text, which includes its last step.
  std::string era;
  // The highest leader epoch of all the owner's partitions, and no lower than the first epoch of
  // its era. The next era begins above this epoch.
  base::LeaderEpoch highest_epoch{0};
  // The ids of some of the owner's topics, the longest known first. Disks that were copied before
  // the chain began use these ids to find the chain that they belong to.
  std::vector<std::string> topics;

  friend bool operator==(const OwnerRecord&, const OwnerRecord&) = default;
};

[[nodiscard]] inline std::string eras_prefix(std::string_view cluster_id) {
  return cluster_prefix(cluster_id) + "eras/";
}

}  // namespace moldau::tier
