// The table of served APIs: versions as advertised, handlers by kind of listener.
#include <algorithm>
#include <array>

#include "apis/admin/admin_checks.h"
#include "apis/admin/controller.h"
#include "apis/admin/voter_changes.h"
#include "fork/forks.h"
#include "apis/forward.h"
#include "apis/groups/consumer_groups.h"
#include "apis/handlers.h"
#include "linker/link_requests.h"
#include "key_lookup/key_lookup.h"
#include "apis/security/acls.h"
#include "apis/security/credentials.h"
#include "apis/transactions/transactions.h"
#include "apis/transactions/txn_markers.h"
#include "wire/describe_acls_request.h"
#include "wire/describe_delegation_token_request.h"
#include "wire/look_up_keys_request.h"
#include "wire/plan_fork_request.h"
#include "wire/produce_request.h"
#include "wire/sasl_authenticate_request.h"
#include "wire/sasl_handshake_request.h"
#include "wire/stage_fork_request.h"

namespace moldau::broker {
namespace {

using wire::ApiKey;
using enum Routing;

// Who serves the row's requests on a listener with moldau.routing=any.
constexpr Api routed(Routing routing, Api api) {
  api.routing = routing;
  return api;
}

template <class Request>
constexpr Api row(Serve on_broker, Serve on_controller) {
  return {.key = Request::kApiKey,
          .min_version = Request::kMinVersion,
          .max_version = Request::kStableVersion,
          .on_broker = on_broker,
          .on_controller = on_controller,
          .pipelined = false};
}

template <class Request, Operation kOperation>
constexpr Serve by_controller() {
  return &serve_forwarded<Request, ResponseOf<Request>, &handle_by_controller<Request, kOperation>>;
}

template <class Request, class Response,
          rt::Task<Response> (RaftDriver::*kMethod)(Request, RaftRequestInfo),
          Operation kOperation = Operation::kClusterAction>
constexpr Serve by_raft() {
  return &serve<Request, Response, &handle_by_raft<Request, Response, kMethod, kOperation>>;
}

// Forwarded by brokers, executed by the controller.
template <class Request, Operation kOperation>
constexpr Api forwarded() {
  return routed(kController, row<Request>(&forward<Request>, by_controller<Request, kOperation>()));
}
// The same, with rights that are asked name by name.
template <class Request>
constexpr Api admin() {
  return routed(
      kController,
      row<Request>(&forward<Request>,
                   &serve_forwarded<Request, ResponseOf<Request>, &handle_admin<Request>>));
}
template <class Request>
constexpr Api controller_only(Serve serve) {
  return routed(kRefused, row<Request>(nullptr, serve));
}

constexpr Serve kDescribeCluster =
    &serve<wire::DescribeClusterRequest, wire::DescribeClusterResponse, &handle_describe_cluster>;
constexpr Serve kDescribeScram =
    &serve<wire::DescribeUserScramCredentialsRequest, wire::DescribeUserScramCredentialsResponse,
           &handle_describe_scram_credentials>;
constexpr Serve kRaftFetch = by_raft<wire::FetchRequest, wire::FetchResponse, &RaftDriver::fetch>();
constexpr Serve kDescribeQuorum =
    &serve_forwarded<wire::DescribeQuorumRequest, wire::DescribeQuorumResponse,
                     &handle_by_raft<wire::DescribeQuorumRequest, wire::DescribeQuorumResponse,
                                     &RaftDriver::describe_quorum, Operation::kDescribe>>;

template <class Request, class Response,
          rt::Task<Response> (*kHandle)(ApiContext&, RequestContext, Request)>
constexpr Api by_broker() {
  return row<Request>(&serve<Request, Response, kHandle>, nullptr);
}

constexpr auto kRows = std::to_array<Api>({
    {.key = ApiKey::kProduce,
     .min_version = wire::ProduceRequest::kMinVersion,
     .max_version = wire::ProduceRequest::kStableVersion,
     .on_broker = &serve_produce,
     .on_controller = nullptr,
     .pipelined = true,
     .routing = kLeader},
    routed(kLeader, row<wire::FetchRequest>(&serve_fetch, kRaftFetch)),
    routed(kLeader,
           by_broker<wire::ListOffsetsRequest, wire::ListOffsetsResponse, &handle_list_offsets>()),
    routed(kView, by_broker<wire::MetadataRequest, wire::MetadataResponse, &handle_metadata>()),
    routed(
        kGroup,
        by_broker<wire::OffsetCommitRequest, wire::OffsetCommitResponse, &handle_offset_commit>()),
    routed(kGroup,
           by_broker<wire::OffsetFetchRequest, wire::OffsetFetchResponse, &handle_offset_fetch>()),
    routed(kView, by_broker<wire::FindCoordinatorRequest, wire::FindCoordinatorResponse,
                            &handle_find_coordinator>()),
    routed(kGroup,
           by_broker<wire::JoinGroupRequest, wire::JoinGroupResponse, &handle_join_group>()),
    routed(kGroup, by_broker<wire::HeartbeatRequest, wire::HeartbeatResponse, &handle_heartbeat>()),
    routed(kGroup,
           by_broker<wire::LeaveGroupRequest, wire::LeaveGroupResponse, &handle_leave_group>()),
    routed(kGroup,
           by_broker<wire::SyncGroupRequest, wire::SyncGroupResponse, &handle_sync_group>()),
    routed(kGroup, by_broker<wire::DescribeGroupsRequest, wire::DescribeGroupsResponse,
                             &handle_describe_groups>()),
    routed(kAllNodes,
           by_broker<wire::ListGroupsRequest, wire::ListGroupsResponse, &handle_list_groups>()),
    routed(kEntry, row<wire::SaslHandshakeRequest>(&serve_sasl_handshake, &serve_sasl_handshake)),
    routed(kView, row<wire::ApiVersionsRequest>(&serve_api_versions, &serve_api_versions)),
    admin<wire::CreateTopicsRequest>(),
    admin<wire::DeleteTopicsRequest>(),
    routed(kLeader, by_broker<wire::DeleteRecordsRequest, wire::DeleteRecordsResponse,
                              &handle_delete_records>()),
    routed(kTransaction, by_broker<wire::InitProducerIdRequest, wire::InitProducerIdResponse,
                                   &handle_init_producer_id>()),
    routed(kLeader, by_broker<wire::OffsetForLeaderEpochRequest, wire::OffsetForLeaderEpochResponse,
                              &handle_offset_for_leader_epoch>()),
    routed(kTransaction,
           by_broker<wire::AddPartitionsToTxnRequest, wire::AddPartitionsToTxnResponse,
                     &handle_add_partitions_to_txn>()),
    routed(kTransaction, by_broker<wire::AddOffsetsToTxnRequest, wire::AddOffsetsToTxnResponse,
                                   &handle_add_offsets_to_txn>()),
    routed(kTransaction, by_broker<wire::EndTxnRequest, wire::EndTxnResponse, &handle_end_txn>()),
    routed(kLeader, by_broker<wire::WriteTxnMarkersRequest, wire::WriteTxnMarkersResponse,
                              &handle_write_txn_markers>()),
    routed(kGroup, by_broker<wire::TxnOffsetCommitRequest, wire::TxnOffsetCommitResponse,
                             &handle_txn_offset_commit>()),
    routed(kEntry, row<wire::DescribeAclsRequest>(&serve_describe_acls, &serve_describe_acls)),
    routed(kController,
           row<wire::CreateAclsRequest>(&forward<wire::CreateAclsRequest>, &serve_create_acls)),
    routed(kController,
           row<wire::DeleteAclsRequest>(&forward<wire::DeleteAclsRequest>, &serve_delete_acls)),
    routed(kNamedNode,
           row<wire::DescribeConfigsRequest>(&serve_describe_configs, &serve_describe_configs)),
    routed(kNamedNode, row<wire::AlterConfigsRequest>(
                           &serve_alter_configs, admin<wire::AlterConfigsRequest>().on_controller)),
    routed(kNamedNode,
           by_broker<wire::AlterReplicaLogDirsRequest, wire::AlterReplicaLogDirsResponse,
                     &handle_alter_replica_log_dirs>()),
    routed(kAllNodes, by_broker<wire::DescribeLogDirsRequest, wire::DescribeLogDirsResponse,
                                &handle_describe_log_dirs>()),
    routed(kEntry,
           row<wire::SaslAuthenticateRequest>(&serve_sasl_authenticate, &serve_sasl_authenticate)),
    admin<wire::CreatePartitionsRequest>(),
    routed(kController,
           row<wire::CreateDelegationTokenRequest>(&serve_create_token, &serve_create_token)),
    routed(kController,
           row<wire::RenewDelegationTokenRequest>(&serve_renew_token, &serve_renew_token)),
    routed(kController,
           row<wire::ExpireDelegationTokenRequest>(&serve_expire_token, &serve_expire_token)),
    routed(kEntry, row<wire::DescribeDelegationTokenRequest>(&serve_describe_tokens,
                                                             &serve_describe_tokens)),
    routed(
        kGroup,
        by_broker<wire::DeleteGroupsRequest, wire::DeleteGroupsResponse, &handle_delete_groups>()),
    routed(kController, row<wire::ElectLeadersRequest>(
                            &forward<wire::ElectLeadersRequest>,
                            &serve_forwarded<wire::ElectLeadersRequest, wire::ElectLeadersResponse,
                                             &handle_elect_leaders>)),
    routed(kNamedNode, row<wire::IncrementalAlterConfigsRequest>(
                           &serve_incremental_alter_configs,
                           &serve_forwarded<wire::IncrementalAlterConfigsRequest,
                                            wire::IncrementalAlterConfigsResponse,
                                            &handle_controllers_alter_configs>)),
    routed(kController, row<wire::AlterPartitionReassignmentsRequest>(
                            &forward<wire::AlterPartitionReassignmentsRequest>,
                            &serve_forwarded<wire::AlterPartitionReassignmentsRequest,
                                             wire::AlterPartitionReassignmentsResponse,
                                             &handle_alter_reassignments>)),
    forwarded<wire::ListPartitionReassignmentsRequest, Operation::kDescribe>(),
    routed(
        kGroup,
        by_broker<wire::OffsetDeleteRequest, wire::OffsetDeleteResponse, &handle_offset_delete>()),
    routed(kEntry, by_broker<wire::DescribeClientQuotasRequest, wire::DescribeClientQuotasResponse,
                             &handle_describe_client_quotas>()),
    forwarded<wire::AlterClientQuotasRequest, Operation::kAlterConfigs>(),
    routed(kEntry, row<wire::DescribeUserScramCredentialsRequest>(kDescribeScram, kDescribeScram)),
    routed(kController, row<wire::AlterUserScramCredentialsRequest>(
                            &serve_alter_scram_credentials, &serve_alter_scram_credentials)),
    controller_only<wire::VoteRequest>(
        by_raft<wire::VoteRequest, wire::VoteResponse, &RaftDriver::vote>()),
    controller_only<wire::BeginQuorumEpochRequest>(
        by_raft<wire::BeginQuorumEpochRequest, wire::BeginQuorumEpochResponse,
                &RaftDriver::begin_quorum_epoch>()),
    controller_only<wire::EndQuorumEpochRequest>(
        by_raft<wire::EndQuorumEpochRequest, wire::EndQuorumEpochResponse,
                &RaftDriver::end_quorum_epoch>()),
    routed(kView, row<wire::DescribeQuorumRequest>(&forward<wire::DescribeQuorumRequest>,
                                                   kDescribeQuorum)),
    controller_only<wire::AlterPartitionRequest>(
        by_controller<wire::AlterPartitionRequest, Operation::kClusterAction>()),
    routed(kController, row<wire::UpdateFeaturesRequest>(&forward<wire::UpdateFeaturesRequest>,
                                                         &serve_update_features)),
    {.key = ApiKey::kEnvelope,
     .min_version = 0,
     .max_version = 0,
     .on_broker = nullptr,
     .on_controller = &serve_envelope,
     .pipelined = false,
     .routing = kRefused},
    controller_only<wire::FetchSnapshotRequest>(
        by_raft<wire::FetchSnapshotRequest, wire::FetchSnapshotResponse,
                &RaftDriver::fetch_snapshot>()),
    routed(kView, row<wire::DescribeClusterRequest>(kDescribeCluster, kDescribeCluster)),
    routed(kLeader, by_broker<wire::DescribeProducersRequest, wire::DescribeProducersResponse,
                              &handle_describe_producers>()),
    controller_only<wire::BrokerRegistrationRequest>(
        by_controller<wire::BrokerRegistrationRequest, Operation::kClusterAction>()),
    controller_only<wire::BrokerHeartbeatRequest>(
        &serve_forwarded<wire::BrokerHeartbeatRequest, wire::BrokerHeartbeatResponse,
                         &handle_broker_heartbeat>),
    forwarded<wire::UnregisterBrokerRequest, Operation::kAlter>(),
    routed(kTransaction,
           by_broker<wire::DescribeTransactionsRequest, wire::DescribeTransactionsResponse,
                     &handle_describe_transactions>()),
    routed(kAllNodes, by_broker<wire::ListTransactionsRequest, wire::ListTransactionsResponse,
                                &handle_list_transactions>()),
    controller_only<wire::AllocateProducerIdsRequest>(
        by_controller<wire::AllocateProducerIdsRequest, Operation::kClusterAction>()),
    routed(kGroup,
           by_broker<wire::ConsumerGroupHeartbeatRequest, wire::ConsumerGroupHeartbeatResponse,
                     &handle_consumer_group_heartbeat>()),
    routed(kGroup,
           by_broker<wire::ConsumerGroupDescribeRequest, wire::ConsumerGroupDescribeResponse,
                     &handle_consumer_group_describe>()),
    controller_only<wire::ControllerRegistrationRequest>(
        by_controller<wire::ControllerRegistrationRequest, Operation::kClusterAction>()),
    controller_only<wire::AssignReplicasToDirsRequest>(
        by_controller<wire::AssignReplicasToDirsRequest, Operation::kClusterAction>()),
    routed(kEntry, by_broker<wire::ListConfigResourcesRequest, wire::ListConfigResourcesResponse,
                             &handle_list_config_resources>()),
    routed(kView,
           by_broker<wire::DescribeTopicPartitionsRequest, wire::DescribeTopicPartitionsResponse,
                     &handle_describe_topic_partitions>()),
    routed(kController, row<wire::AddRaftVoterRequest>(&forward<wire::AddRaftVoterRequest>,
                                                       &serve_add_raft_voter)),
    routed(kController, row<wire::RemoveRaftVoterRequest>(&forward<wire::RemoveRaftVoterRequest>,
                                                          &serve_remove_raft_voter)),
    controller_only<wire::UpdateRaftVoterRequest>(&serve_update_raft_voter),
});

static_assert(std::ranges::is_sorted(kRows, {}, [](const Api& api) { return api.key; }));

constexpr auto kOwnRows = std::to_array<Api>({
    routed(kLeader, row<wire::LookUpKeysRequest>(&serve_look_up_keys, nullptr)),
    routed(kLeader, row<wire::PlanForkRequest>(&serve_plan_fork, nullptr)),
    routed(kNamedNode, row<wire::StageForkRequest>(&serve_stage_fork, nullptr)),
    controller_only<wire::ChangeLinksRequest>(
        &serve<wire::ChangeLinksRequest, wire::ChangeLinksResponse, &handle_change_links>),
    routed(kEntry,
           by_broker<wire::ManageLinkRequest, wire::ManageLinkResponse, &handle_manage_link>()),
    routed(kEntry, by_broker<wire::DescribeLinksRequest, wire::DescribeLinksResponse,
                             &handle_describe_links>()),
    routed(kEntry,
           by_broker<wire::ReportLinksRequest, wire::ReportLinksResponse, &handle_report_links>()),
    routed(kEntry,
           by_broker<wire::VisitSourceRequest, wire::VisitSourceResponse, &handle_visit_source>()),
    routed(kEntry, by_broker<wire::DescribeResidencyRequest, wire::DescribeResidencyResponse,
                             &handle_describe_residency>()),
});

static_assert(std::ranges::is_sorted(kOwnRows, {}, [](const Api& api) { return api.key; }));

}  // namespace

std::span<const Api> apis() { return kRows; }
std::span<const Api> own_apis() { return kOwnRows; }

}  // namespace moldau::broker
