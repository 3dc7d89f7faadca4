#include "node/shard.h"

#include <utility>

#include "apis/broker_services.h"
#include "apis/transactions/txn_markers.h"
#include "node/plain_tokens.h"
#include "rt/call.h"

namespace moldau::broker {

Shard::Shard(BrokerServices& broker, rt::Loop& loop, const SharedNetwork& network,
             GroupCount& groups, TransactionMemory& transaction_bytes)
    : ApiContext(broker, loop, network, &replica_manager_, &group_host_, &transaction_host_),
      replica_manager_(broker, loop, traffic()),
      group_host_(replica_manager_, broker.config(), groups),
      transaction_host_(replica_manager_, broker.config().transactions, *this, transaction_bytes),
      share_host_(replica_manager_, config::resolve_share_coordinator(broker.config().layers),
                  group_host_),
      gateway_(*this, replica_manager_.brokers()) {}

rt::Task<> Shard::stop(const FeatureList* features) {
  txn_verifier().shut();
  share_states_.stop();
  for (const auto& feature : *features) co_await feature->stop_on_loop(this);
  co_await replica_manager_.stop();
  co_await group_host_.stop();
  matching().request_stop();
  co_await transaction_host_.stop();
  co_await share_host_.stop();
}

rt::Task<> Shard::follow_edge(std::string principal, base::SharedBytes users, rt::StopToken stop) {
  co_await follow_edge_tokens(this, std::move(principal), std::move(users), stop);
}

rt::Task<> Shard::join() {
  co_await txn_verifier().stop();
  co_await transaction_host_.join();
  co_await share_states_.join();
  co_await gateway_.local_clients().stop();
}

rt::Task<std::expected<base::ProducerId, wire::ErrorCode>> Shard::unused_producer_id() {
  co_return co_await rt::call(loop(), broker().loop0(), broker().producer_ids().next());
}

rt::Task<std::optional<wire::WriteTxnMarkersResponse>> Shard::deliver_markers(
    base::BrokerId leader, wire::WriteTxnMarkersRequest request) {
  co_return co_await send_markers(this, leader, std::move(request));
}

}  // namespace moldau::broker
