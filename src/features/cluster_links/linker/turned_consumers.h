// Consumers of a linked topic, whose position may come from another cluster. They learn where their
// term has ended, and wait for what a mirror has yet to copy. On the partition's loop.
#pragma once

#include "replication/replica_manager.h"

namespace moldau::linker {

class TurnedConsumers final : public broker::ReadPolicy {
 public:
  explicit TurnedConsumers(broker::ReplicaManager& replicas) : replicas_(&replicas) {}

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
