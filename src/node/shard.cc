#include "node/shard.h"

#include "apis/broker_services.h"

namespace moldau::broker {

Shard::Shard(BrokerServices& broker, rt::Loop& loop, const SharedNetwork& network,
             GroupCount& groups)
    : ApiContext(broker, loop, network, &replica_manager_, &group_host_),
      replica_manager_(broker, loop, traffic()),
      group_host_(replica_manager_, broker.config(), groups) {}

rt::Task<> Shard::stop() {
  txn_verifier().shut();
  co_await replica_manager_.stop();
  co_await txn_verifier().stop();
  co_await group_host_.stop();
}

}  // namespace moldau::broker
