// The owner record is the object CLUSTER/eras/CHAIN. It identifies the cluster that may change the
// store, by that cluster's last step. A step is a counter with a random id that a cluster writes to
// both its metadata and the store, so that a copy of its disks is recognized by the steps that it
// lacks (docs/internals/eras.md). CHAIN is a random id that a cluster shares with such copies, but
// not with a cluster that only has the same cluster id. Value type; any loop.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "tier/names.h"

namespace moldau::tier {

inline constexpr std::size_t kOwnerTopicsMax = 64;
// A broker that may run on copied disks adds this entry to OwnerRecord::topics. It asks the cluster
// that owns the store to show that it still runs, by writing a new step to the owner record. That
// write drops the entry, since no topic has this id. The text must not change.
inline constexpr std::string_view kStepWanted = "step-wanted";

// The content of the owner record. encode() and decode() of manifest.h convert it.
struct OwnerRecord {
  // The config::Era of the cluster that owns the store, as text. It includes that cluster's last
  // step.
  std::string era;
  // The highest leader epoch of all the owning cluster's partitions, and no lower than
  // Era::first_epoch of `era`. The next config::Era begins above this epoch.
  base::LeaderEpoch highest_epoch{0};
  // The ids of some of the owning cluster's topics, in the order in which they were added. Disks
  // that were copied before the cluster had a CHAIN id do not know the key of their owner record,
  // and find it by these ids.
  std::vector<std::string> topics;

  friend bool operator==(const OwnerRecord&, const OwnerRecord&) = default;
};

[[nodiscard]] inline std::string eras_prefix(std::string_view cluster_id) {
  return cluster_prefix(cluster_id) + "eras/";
}

}  // namespace moldau::tier
