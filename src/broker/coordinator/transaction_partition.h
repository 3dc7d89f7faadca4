// Which partition of __transaction_state, and so which broker, coordinates a transactional id: the
// hash is that of groups. Any loop. Source: TransactionStateManager.scala, partitionFor().
#pragma once

#include <cstdint>
#include <optional>

#include "base/ids.h"
#include "coord/group_partition.h"
#include "metadata/image.h"
#include "replication/topic_lookup.h"

namespace moldau::broker {

[[nodiscard]] inline base::PartitionIndex partition_of_transaction(
    const metadata::Topic& transaction_state, const base::TransactionalId& id) {
  return coord::partition_of_group(base::GroupId(std::string(id.view())),
                                   static_cast<std::int32_t>(transaction_state.partitions.size()));
}

// Nothing while the topic does not exist, or the partition has no leader.
[[nodiscard]] inline std::optional<base::BrokerId> transaction_coordinator_of(
    const metadata::Image& image, const base::TransactionalId& id) {
  const metadata::Topic* topic = image.topic(kTransactionsTopic);
  if (topic == nullptr) return std::nullopt;
  const auto* partition = topic->partitions.find(partition_of_transaction(*topic, id));
  if (partition == nullptr || !partition->has_leader()) return std::nullopt;
  return partition->leader;
}

}  // namespace moldau::broker
