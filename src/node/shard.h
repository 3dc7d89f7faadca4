// Shard owns what a broker has on one loop: the network side, the partitions that live there and
// their coordinators. Made by Broker, one for each loop.
#pragma once

#include "apis/api_context.h"
#include "coordinator/group_host.h"
#include "membership/metadata_publisher.h"
#include "replication/replica_manager.h"
#include "rt/loop.h"

namespace moldau::broker {

class Shard final : public ApiContext {
 public:
  Shard(BrokerServices& broker, rt::Loop& loop, const SharedNetwork& network, GroupCount& groups);

  [[nodiscard]] LoopListeners listeners() {
    return {.replicas = &replica_manager_, .groups = &group_host_, .quotas = &quotas()};
  }
  rt::Task<> stop();

 private:
  ReplicaManager replica_manager_;
  GroupHost group_host_;
};

}  // namespace moldau::broker
