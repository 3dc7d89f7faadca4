// Looks leaders and coordinators up.
#include "gateway/internal/places.h"

#include <cstdint>

#include "coord/group_partition.h"
#include "coordinator/transaction_partition.h"
#include "replication/topic_lookup.h"

namespace moldau::broker::gateway {

// Not route_of(), which prefers a replica of the entry: that follower would respond
// NOT_LEADER_OR_FOLLOWER to each retry, because the retry comes on the same connection.
base::BrokerId Places::leader(const metadata::Topic* topic, base::PartitionIndex index) const {
  const metadata::Partition* partition = topic == nullptr ? nullptr : topic->partitions.find(index);
  return partition != nullptr && partition->has_leader() ? partition->leader : entry_;
}

base::BrokerId Places::coordinator(const base::GroupId& group) const {
  const metadata::Topic* topic = image_->topic(kOffsetsTopic);
  if (topic == nullptr) return entry_;
  const auto partitions = static_cast<std::int32_t>(topic->partitions.size());
  return leader(topic, coord::partition_of_group(group, partitions));
}

base::BrokerId Places::coordinator(const base::TransactionalId& id) const {
  return transaction_coordinator_of(*image_, id).value_or(entry_);
}

bool Places::is_live(base::BrokerId node) const {
  const metadata::BrokerRegistration* broker = image_->broker(node);
  return broker != nullptr && !broker->fenced;
}

}  // namespace moldau::broker::gateway
