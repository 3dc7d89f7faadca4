// What the planner knows of a cluster: its brokers, their disks, and where the replicas are.
// These are plain values, so a plan can be made on any thread.
#pragma once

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

// A log directory that is online.
struct Disk {
  std::int64_t total_bytes = 0;  // 0: unknown, and so without a limit
  std::int64_t free_bytes = 0;   // includes the files that await deletion
  bool cordoned = false;

  // Negative while the disk is less full than that.
  [[nodiscard]] std::int64_t bytes_above(int percent) const;
};

struct PlacementBroker {
  base::BrokerId id;
  std::string rack;
  bool available = true;  // false: it takes no replicas, since no directory is open for them
  bool excluded = false;  // a rebalance neither gives it replicas nor takes any
  // Set while it is fenced, shutting down or not registered.
  std::optional<base::Duration> down_for{};
  base::Duration active_for = base::Duration::max();
  std::vector<Disk> disks{};
  bool disks_current = true;  // false: it has sent no report since its last move ended
};

struct PlacedPartition {
  base::TopicPartition id;
  BrokerIds replicas;  // as in the metadata: with `adding` and `removing`
  BrokerIds isr;
  base::BrokerId leader = base::kNoBroker;
  std::int64_t bytes = 0;  // the local bytes of its largest replica
  bool can_commit = true;  // the ISR meets the topic's minimum
  BrokerIds adding{};
  BrokerIds removing{};
  std::int64_t bytes_copied = 0;  // what each of `adding` has at least, by its broker's report
  BrokerIds dead{};               // replicas whose directory has been offline for too long
  // For each of `replicas`, an index into its broker's disks, or -1. Empty: the first disk.
  std::vector<int> disks{};

  [[nodiscard]] bool moving() const { return !adding.empty() || !removing.empty(); }
  // The replicas after its running move.
  [[nodiscard]] BrokerIds target() const;
};

struct TopicRules {
  std::set<base::BrokerId> barred{};  // by moldau.residency
  int min_racks = 1;
  int min_regions = 1;
  std::vector<std::string> leader_racks{};
  bool tiered = false;
  bool excluded = false;  // a rebalance counts its replicas and leaves them alone
};

struct Placement {
  std::vector<PlacementBroker> brokers;  // includes every broker that a partition names
  std::vector<PlacedPartition> partitions;
  std::map<base::TopicName, TopicRules> topics{};  // A topic without an entry has the defaults.
};

// "1,2,3".
[[nodiscard]] std::string broker_list(const BrokerIds& ids);

}  // namespace moldau::balance
