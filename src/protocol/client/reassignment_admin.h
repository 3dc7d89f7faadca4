// ReassignmentAdmin starts, lists and cancels partition reassignments, and elects preferred
// leaders. Any broker forwards these requests to the controller; they are retried while the
// controller changes. One loop. The Cluster outlives it. Source: KIP-455, KIP-183.
#pragma once

#include <optional>
#include <vector>

#include "base/ids.h"
#include "client/client_error.h"
#include "client/cluster.h"
#include "rt/task.h"

namespace moldau::client {

struct Reassignment {
  base::TopicPartition partition;
  std::optional<std::vector<base::BrokerId>> replicas;  // nothing: cancel the reassignment
};

struct OngoingReassignment {
  base::TopicPartition partition;
  std::vector<base::BrokerId> replicas;  // the old and the new ones
  std::vector<base::BrokerId> adding;
  std::vector<base::BrokerId> removing;
};

struct PartitionError {
  base::TopicPartition partition;
  ClientError error;
};

class ReassignmentAdmin {
 public:
  // The partitions that the controller rejected. It has accepted all others.
  using Rejected = ClientResult<std::vector<PartitionError>>;

  explicit ReassignmentAdmin(Cluster* cluster) : cluster_(cluster) {}

  // Cancelling a reassignment that has just finished is no error. With `keep_factor`, which needs
  // version 1, the controller rejects a change of the replication factor.
  rt::Task<Rejected> alter(std::vector<Reassignment> reassignments, bool keep_factor = false);
  // Ordered by partition.
  rt::Task<ClientResult<std::vector<OngoingReassignment>>> list();
  // Elects the preferred replicas; a partition that has that leader already is no error. Or elects
  // `designated` for partitions without a leader, whatever its replica lacks.
  rt::Task<Rejected> elect_leaders(std::vector<base::TopicPartition> partitions,
                                   std::optional<base::BrokerId> designated = std::nullopt);

 private:
  Cluster* cluster_;
};

}  // namespace moldau::client
