// What the controller does for a cluster that was restored from backups.
#include <string>

#include "controller/internal/decisions.h"

namespace moldau::controller {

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
