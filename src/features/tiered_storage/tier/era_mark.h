// The object CLUSTER/eras/CHAIN: the last step of the cluster that may change the store. Clusters
// that only have their id in common have a chain each. Value type; any loop.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "tier/names.h"

namespace moldau::tier {

inline constexpr std::size_t kMarkedTopicsMax = 64;
// Among the topics: a broker that may be a copy asks the owner for a step. Every release drops it
// with that step, since no topic has this id (frozen).
inline constexpr std::string_view kStepWanted = "step-wanted";

// encode() and decode() of manifest.h take it.
struct EraMark {
  std::string era;  // the text of a config::Era
  // Of all partitions, and no lower than the era's first. The next era begins above it.
  base::LeaderEpoch highest_epoch{0};
  // Ids of topics, the longest known first. By them, disks that were copied before the chain began
  // find that they belong to it.
  std::vector<std::string> topics;

  friend bool operator==(const EraMark&, const EraMark&) = default;
};

[[nodiscard]] inline std::string eras_prefix(std::string_view cluster_id) {
  return cluster_prefix(cluster_id) + "eras/";
}

}  // namespace moldau::tier
