// Shard owns what a broker has on one loop: the network side, the partitions that live there and
// their coordinators. Made by Broker, one for each loop.
#pragma once

#include "apis/api_context.h"
#include "apis/feature.h"
#include "apis/share/share_state_client.h"
#include "coordinator/group_host.h"
#include "coordinator/share_host.h"
#include "coordinator/transaction_host.h"
#include "gateway/gateway.h"
#include "membership/metadata_publisher.h"
#include "replication/replica_manager.h"
#include "rt/loop.h"

namespace moldau::broker {

class Shard final : public ApiContext, private TransactionServices {
 public:
  Shard(BrokerServices& broker, rt::Loop& loop, const SharedNetwork& network, GroupCount& groups,
        TransactionMemory& transaction_bytes);

  [[nodiscard]] LoopListeners listeners() {
    return {.replicas = &replica_manager_, .groups = &group_host_, .quotas = &quotas()};
  }
  [[nodiscard]] Gateway& gateway() { return gateway_; }
  [[nodiscard]] std::unique_ptr<Session> open_session(ClientConnection& connection) override {
    return gateway_.open_session(connection);
  }
  rt::Task<> follow_edge(std::string principal, base::SharedBytes users,
                         rt::StopToken stop) override;
  [[nodiscard]] TxnVerifier& txn_verifier() override { return txn_verifier_; }
  [[nodiscard]] ShareHost& share_coordinators() override { return share_host_; }
  [[nodiscard]] ShareStateClient& share_states() override { return share_states_; }
  rt::Task<> stop(const FeatureList* features);
  // After all shards have stopped: until then its tasks may be waiting on another loop.
  rt::Task<> join();

 private:
  rt::Task<std::expected<base::ProducerId, wire::ErrorCode>> unused_producer_id() override;
  rt::Task<std::optional<wire::WriteTxnMarkersResponse>> deliver_markers(
      base::BrokerId leader, wire::WriteTxnMarkersRequest request) override;

  ReplicaManager replica_manager_;
  GroupHost group_host_;
  TransactionHost transaction_host_;
  ShareHost share_host_;
  Gateway gateway_;
  // Last: their tasks hold channels of the replica manager.
  TxnVerifier txn_verifier_{*this, loop()};
  ShareStateClient share_states_{*this};
};

}  // namespace moldau::broker
