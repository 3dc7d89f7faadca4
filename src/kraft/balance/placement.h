// The input of the reassignment planner: a cluster's brokers, their disks, and where the replicas
// are. These are plain values, so a plan can be made on any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace moldau::balance {

using BrokerIds = std::vector<base::BrokerId>;

// Moves that relieve a full disk or even out the brokers must leave the receiving disk this many
// percentage points below its limit, so that the next write does not undo them.
inline constexpr int kDiskMarginPercent = 5;

// A log directory that is online.
struct Disk {
  std::int64_t total_bytes = 0;  // It is 0 if the size is unknown; the disk then has no limit.
  std::int64_t free_bytes = 0;   // Files that await deletion count as free.
  bool cordoned = false;

  // Returns the bytes by which the disk's usage exceeds `percent`; negative if it is below.
  [[nodiscard]] std::int64_t bytes_above(int percent) const;
  // The same for kDiskMarginPercent below that limit.
  [[nodiscard]] std::int64_t bytes_above_margin(int percent) const;
};

struct PlacementBroker {
  base::BrokerId id;
  std::string rack;
  bool available = true;  // False if the broker has no log directory that accepts new replicas.
  // True if a rebalance must neither add replicas to this broker nor remove any.
  bool excluded = false;
  // How long the broker has been fenced, shutting down or unregistered; nullopt while it is active.
  std::optional<base::Duration> down_for{};
  base::Duration active_for = base::Duration::max();
  std::vector<Disk> disks{};
  // False if the broker has not reported its disks since its last reassignment ended, or if its
  // report lacks one of them.
  bool disks_current = true;
  // True if the broker puts no new replica into a directory that is near the limit, as long as it
  // has another. Brokers do that while balancing is on.
  bool avoids_full_disks = false;
};

struct PlacedPartition {
  base::TopicPartition id;
  BrokerIds replicas;  // As in the metadata, this includes `adding` and `removing`.
  BrokerIds isr;
  base::BrokerId leader = base::kNoBroker;
  std::int64_t bytes = 0;  // The local size of the partition's largest replica.
  bool can_commit = true;  // True if the ISR meets the topic's minimum.
  BrokerIds adding{};
  BrokerIds removing{};
  // Each replica in `adding` has copied at least this many bytes, as its broker reports.
  std::int64_t bytes_copied = 0;
  BrokerIds dead{};  // The replicas whose log directory has been offline for too long.
  // For each of `replicas`, an index into its broker's disks, or -1 for none. If the list is empty,
  // each replica is on its broker's first disk.
  std::vector<int> disks{};
  // A size that does not rise and fall with each segment, if one is known.
  std::optional<std::int64_t> steady_bytes{};
  // True if the ISR has lost records to damage, and a replica that has not responded may have them.
  bool lacks_records = false;

  // Returns the size by which the brokers' bytes are evened out.
  [[nodiscard]] std::int64_t weight() const { return steady_bytes.value_or(bytes); }
  [[nodiscard]] bool moving() const { return !adding.empty() || !removing.empty(); }
  // Returns the replicas that the partition has once its running reassignment completes.
  [[nodiscard]] BrokerIds target() const;
};

struct TopicRules {
  std::set<base::BrokerId> barred{};  // The brokers that moldau.residency forbids for the topic.
  int min_replicas = 1;
  int min_racks = 1;
  int min_regions = 1;
  std::vector<std::string> leader_racks{};
  bool tiered = false;
  bool excluded = false;  // True if a rebalance counts the topic's replicas but never moves them.
  // A rebalance adds replicas to each partition that has fewer, as far as there are brokers.
  std::size_t grows_to = 0;
};

struct Placement {
  std::vector<PlacementBroker> brokers;  // This includes every broker that a partition names.
  std::vector<PlacedPartition> partitions;
  std::map<base::TopicName, TopicRules> topics{};  // A topic without an entry has the defaults.
};

// Formats broker ids as "1,2,3".
[[nodiscard]] std::string broker_list(const BrokerIds& ids);

}  // namespace moldau::balance
