// What the controller does for a cluster that was restored from backups.
#include <limits>
#include <string>

#include "controller/internal/decisions.h"
#include "metadata/snapshot.h"

namespace moldau::controller {
namespace {

// More elections than a partition has between a backup and its restore.
constexpr std::int32_t kLeaderEpochsSkipped = 100'000;

}  // namespace

void skip_leader_epochs(const View& view, base::BrokerId broker,
                        std::vector<metadata::Record>& records) {
  for (const base::TopicIdPartition& id : partitions_with_replica(view, broker)) {
    metadata::Partition partition = *view.image().partition(id);
    // The upper half is left for elections.
    if (partition.leader_epoch.value() > std::numeric_limits<std::int32_t>::max() / 2) continue;
    partition.leader_epoch += kLeaderEpochsSkipped;
    partition.partition_epoch += 1;
    // A PartitionChangeRecord raises the leader epoch by one only.
    records.push_back(
        view.record(metadata::to_record(partition, id.topic_id, id.partition, view.version())));
  }
}

ApiError elect_designated(const View& view, const metadata::Topic& topic,
                          base::PartitionIndex index, base::BrokerId broker,
                          std::vector<metadata::Record>& records) {
  const metadata::Partition& partition = *topic.partitions.find(index);
  std::optional<wire::PartitionChangeRecord> record;
  if (partition.replicas.contains(broker) && view.is_active(broker)) {
    record = nominate_if_withdrawn(view, topic, index, partition, broker);
    if (!record) {
      const auto is_named = [broker](base::BrokerId id) { return id == broker; };
      record = change_of(view, topic, index, partition, is_named)
                   .election(Election::kDesignated)
                   .build();
    }
  }
  if (!record) {
    return {.code = wire::ErrorCode::kEligibleLeadersNotAvailable,
            .message = "Broker " + std::to_string(broker.value()) +
                       " is fenced or has no replica of the partition."};
  }
  records.push_back(view.record(std::move(*record)));
  return {};
}

}  // namespace moldau::controller
