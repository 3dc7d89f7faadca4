// RedirectedConsumers is the read policy for consumers of a linked topic, whose offset and leader
// epoch may come from another cluster. If the epoch belongs to a cluster that has stopped writing
// the topic, the consumer learns the offset at which that cluster's writes ended. If the position
// is ahead of a mirror, the consumer waits for the mirror to catch up. It runs on the partition's
// event loop.
#pragma once

#include "replication/replica_manager.h"

namespace moldau::linker {

class RedirectedConsumers final : public broker::ReadPolicy {
 public:
  explicit RedirectedConsumers(broker::ReplicaManager& replicas) : replicas_(&replicas) {}

  [[nodiscard]] bool copies_log(std::string_view client_id) const override;
  std::expected<std::optional<base::Offset>, wire::ErrorCode> end_of_epoch(
      broker::Partition& partition, base::LeaderEpoch requested) override;
  [[nodiscard]] bool decides(const broker::Partition& partition,
                             const replica::FetchPosition& position) const override;
  rt::Task<broker::ReadOutcome> read(broker::Partition* partition,
                                     broker::ReadTerms* terms) override;

 private:
  broker::ReplicaManager* replicas_;
};

}  // namespace moldau::linker
