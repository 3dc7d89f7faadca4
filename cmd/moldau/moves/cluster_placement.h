// Reads from a running cluster where its replicas are and how large they are.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "client/cluster.h"
#include "cmd/moldau/moves/move_plan.h"

namespace moldau::cmd {

struct BrokerDisks {
  std::map<base::TopicPartition, std::int64_t> replica_bytes;
  bool writable = false;  // it has a log directory that is neither offline nor cordoned
};
using ClusterDisks = std::map<base::BrokerId, BrokerDisks>;

// Asks the brokers of the last metadata. A broker that does not respond is left out.
[[nodiscard]] rt::Task<ClusterDisks> read_disks(client::Cluster* cluster);

// The size of a partition's replica on a broker; 0 when it is not known.
[[nodiscard]] std::int64_t replica_bytes(const ClusterDisks& disks, base::BrokerId broker,
                                         const base::TopicPartition& partition);
// The size of the largest of these replicas.
[[nodiscard]] std::int64_t partition_bytes(const ClusterDisks& disks, const BrokerIds& replicas,
                                           const base::TopicPartition& partition);

// Includes internal topics, and brokers that are down but registered or named as a replica.
[[nodiscard]] rt::Task<client::ClientResult<Placement>> read_placement(client::Cluster* cluster);

// What a command would have to change in the topics that ACLs hide from its user.
struct HiddenWork {
  std::function<bool(const client::PartitionInfo&)> is_needed;  // null: nothing
  std::string state;  // of such partitions, as in "without a leader"
};
[[nodiscard]] HiddenWork hidden_replicas_on(BrokerIds brokers);
// Fails if there is such work, because the command cannot name those partitions.
[[nodiscard]] rt::Task<client::ClientResult<void>> check_hidden_work(client::Cluster* cluster,
                                                                     HiddenWork work);

}  // namespace moldau::cmd
