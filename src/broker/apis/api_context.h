// ApiContext is what a handler may use on one loop: the loop's network side, its partitions and its
// coordinators. A handler gets the context of its connection, and reaches the context of another
// loop with rt::call. One for each loop.
#pragma once

#include <cstdint>
#include <optional>

#include "apis/admin/broker_heartbeat.h"
#include "apis/lately_fenced.h"
#include "apis/leader_check.h"
#include "apis/newer_leaders.h"
#include "apis/security/standard_authorizer.h"
#include "apis/transactions/txn_verifier.h"
#include "coordinator/group_host.h"
#include "replication/replica_manager.h"
#include "rt/turns.h"
#include "server/authorizer.h"
#include "server/paced_log.h"
#include "server/processor.h"

namespace moldau::broker {

class ApiTable;
class BrokerServices;
class ShareHost;
class ShareStateClient;
class TransactionHost;

class ApiContext : public Processor {
 public:
  // `replicas`, `groups` and `transactions` are not used before the first request.
  ApiContext(BrokerServices& broker, rt::Loop& loop, const SharedNetwork& network,
             ReplicaManager* replicas, GroupHost* groups, TransactionHost* transactions);

  [[nodiscard]] std::optional<ServedApi> served_api(std::int16_t key,
                                                    ListenerKind listener) const override;
  rt::Task<Answer> serve_request(Request request) override;
  [[nodiscard]] ResponseEstimate estimate_response(const Request& request) override;
  [[nodiscard]] bool lets_clients_go() const override;
  // These four are in tunnel_rules.cc.
  [[nodiscard]] bool may_be_node(const RequestContext& asker) const override;
  [[nodiscard]] tunnel::Welcome welcome(const RequestContext& asker,
                                        const tunnel::Hello& hello) const override;
  [[nodiscard]] bool may_keep_tunnel(const RequestContext& asker,
                                     const tunnel::Hello& hello) const override;
  [[nodiscard]] std::string stream_refusal(const tunnel::Hello& hello,
                                           const tunnel::Opening& opening) const override;

  [[nodiscard]] BrokerServices& broker() const { return *broker_; }
  [[nodiscard]] const ApiTable& apis() const { return *apis_; }
  [[nodiscard]] base::BrokerId node_id() const { return replicas_->node_id(); }
  [[nodiscard]] ImagePtr image() const { return replicas_->image(); }
  [[nodiscard]] const Authorizer& authorizer() const;
  [[nodiscard]] ReplicaManager& replicas() { return *replicas_; }
  [[nodiscard]] PartitionHost& partitions() { return replicas_->partitions(); }
  [[nodiscard]] FetchSessionCache& fetch_sessions() { return replicas_->fetch_sessions(); }
  // Valid once storage is open.
  [[nodiscard]] storage::LogStore& log_store() const { return replicas_->log_store(); }
  [[nodiscard]] GroupHost& groups() { return *groups_; }
  [[nodiscard]] TransactionHost& transactions() { return *transactions_; }
  [[nodiscard]] virtual TxnVerifier& txn_verifier() = 0;
  [[nodiscard]] virtual ShareHost& share_coordinators() = 0;
  [[nodiscard]] virtual ShareStateClient& share_states() = 0;
  [[nodiscard]] LatelyFenced& lately_fenced() { return lately_fenced_; }
  [[nodiscard]] LeaderCheck& leader_check() { return leader_check_; }
  [[nodiscard]] NewerLeaders& newer_leaders() { return newer_leaders_; }
  [[nodiscard]] HeartbeatConnections& heartbeat_connections() { return heartbeat_connections_; }
  // For match_names().
  [[nodiscard]] rt::Turns& pattern_turns() { return pattern_turns_; }
  // Stopped once the coordinators have: nobody needs the result of a long match then.
  [[nodiscard]] rt::StopSource& matching() { return matching_; }
  // For what admin requests change.
  [[nodiscard]] AdminLog& admin_log() { return admin_log_; }
  // Streams delete records all the time, which must not hide other changes.
  [[nodiscard]] AdminLog& purge_log() { return purge_log_; }

 private:
  // Holds a request until the ACLs are loaded.
  rt::Task<Answer> serve_with_acls(Request request);

  BrokerServices* broker_;
  const ApiTable* apis_;
  ReplicaManager* replicas_;
  GroupHost* groups_;
  TransactionHost* transactions_;
  LatelyFenced lately_fenced_;
  LeaderCheck leader_check_{*this};
  NewerLeaders newer_leaders_{*this};
  HeartbeatConnections heartbeat_connections_;
  rt::StopSource matching_;
  rt::Turns pattern_turns_{loop()};
  AdminLog admin_log_;
  AdminLog purge_log_;
  std::optional<StandardAuthorizer> acls_;
};

}  // namespace moldau::broker
