// The broker's own rows of the API table: versions as advertised, handlers by kind of listener.
#include <algorithm>
#include <array>

#include "apis/admin/admin_checks.h"
#include "apis/admin/controller.h"
#include "apis/admin/describe_quorum.h"
#include "apis/admin/voter_changes.h"
#include "apis/forward.h"
#include "apis/groups/consumer_groups.h"
#include "apis/groups/streams_groups.h"
#include "apis/handlers.h"
#include "apis/response_sizes.h"
#include "apis/security/acls.h"
#include "apis/security/credentials.h"
#include "apis/served_apis.h"
#include "apis/share/share_members.h"
#include "apis/share/share_offsets.h"
#include "apis/share/share_state_calls.h"
#include "apis/transactions/transactions.h"
#include "apis/transactions/txn_markers.h"
#include "wire/describe_acls_request.h"
#include "wire/describe_delegation_token_request.h"
#include "wire/produce_request.h"
#include "wire/sasl_authenticate_request.h"
#include "wire/sasl_authenticate_response.h"
#include "wire/sasl_handshake_request.h"
#include "wire/sasl_handshake_response.h"

namespace moldau::broker {
namespace {

using wire::ApiKey;
using enum Routing;

template <class Request, Operation kOperation>
constexpr Serve by_controller() {
  return serve_forwarded<&handle_by_controller<Request, kOperation>>();
}

template <class Request, class Response,
          rt::Task<Response> (RaftDriver::*kMethod)(Request, RaftRequestInfo),
          Operation kOperation = Operation::kClusterAction>
constexpr Serve by_raft() {
  return serve<&handle_by_raft<Request, Response, kMethod, kOperation>>();
}

// Forwarded by brokers, executed by the controller.
template <class Request, Operation kOperation>
constexpr Api forwarded() {
  return routed(kController, row<Request>(&forward<Request>, by_controller<Request, kOperation>()));
}
// The same, with rights that are asked name by name.
template <class Request>
constexpr Api admin() {
  return routed(kController,
                row<Request>(&forward<Request>, serve_forwarded<&handle_admin<Request>>()));
}
template <class Request>
constexpr Api on_both(Routing routing, Serve handler) {
  return routed(routing, row<Request>(handler, handler));
}

constexpr Serve kDescribeCluster = serve<&handle_describe_cluster>();
constexpr Serve kDescribeScram = serve<&handle_describe_scram_credentials>();
constexpr Serve kRaftFetch = by_raft<wire::FetchRequest, wire::FetchResponse, &RaftDriver::fetch>();
constexpr Serve kDescribeQuorum = serve_forwarded<&handle_describe_quorum>();

// An entry that becomes a record.
constexpr std::size_t kWrittenEntryBytes = 768;
// Monitors name the same partitions for each of many groups.
constexpr std::size_t kFetchedOffsetBytes = 144;

constexpr auto kRows = std::to_array<Api>({
    {.key = ApiKey::kProduce,
     .min_version = wire::ProduceRequest::kMinVersion,
     .max_version = wire::ProduceRequest::kStableVersion,
     .on_broker = &serve_produce,
     .on_controller = {},
     .pipelined = true,
     .routing = kLeader},
    routed(kLeader, row<wire::FetchRequest>(&serve_fetch, kRaftFetch)),
    routed(kLeader, by_broker<&handle_list_offsets>()),
    listing(&sizes::of_metadata, routed(kView, by_broker<&handle_metadata>())),
    per_entry(kWrittenEntryBytes, routed(kGroup, by_broker<&handle_offset_commit>())),
    listing(&sizes::of_offsets,
            per_entry(kFetchedOffsetBytes,
                      copying_no_names(routed(kGroup, by_broker<&handle_offset_fetch>())))),
    routed(kView, by_broker<&handle_find_coordinator>()),
    awaiting_group(routed(kGroup, by_broker<&handle_join_group>())),
    routed(kGroup, by_broker<&handle_heartbeat>()),
    routed(kGroup, by_broker<&handle_leave_group>()),
    copying_no_names(awaiting_group(routed(kGroup, by_broker<&handle_sync_group>()))),
    listing(&sizes::of_groups, routed(kGroup, by_broker<&handle_describe_groups>())),
    listing(&sizes::of_groups, routed(kAllNodes, by_broker<&handle_list_groups>())),
    on_both<wire::SaslHandshakeRequest>(
        kEntry, &refuse_outside_login<wire::SaslHandshakeRequest, wire::SaslHandshakeResponse>),
    on_both<wire::ApiVersionsRequest>(kView, &serve_api_versions),
    gathering(&sizes::of_created_topics, admin<wire::CreateTopicsRequest>()),
    admin<wire::DeleteTopicsRequest>(),
    routed(kLeader, by_broker<&handle_delete_records>()),
    routed(kTransaction, by_broker<&handle_init_producer_id>()),
    routed(kLeader, by_broker<&handle_offset_for_leader_epoch>()),
    routed(kTransaction, by_broker<&handle_add_partitions_to_txn>()),
    routed(kTransaction, by_broker<&handle_add_offsets_to_txn>()),
    routed(kTransaction, by_broker<&handle_end_txn>()),
    per_entry(kWrittenEntryBytes, routed(kLeader, by_broker<&handle_write_txn_markers>())),
    per_entry(kWrittenEntryBytes, routed(kGroup, by_broker<&handle_txn_offset_commit>())),
    listing(&sizes::of_acls, on_both<wire::DescribeAclsRequest>(kEntry, &serve_describe_acls)),
    routed(kController, row<wire::CreateAclsRequest>(&forward<wire::CreateAclsRequest>,
                                                     &serve_acl_change<wire::CreateAclsRequest>)),
    gathering(&sizes::of_deleted_acls,
              routed(kController,
                     row<wire::DeleteAclsRequest>(&forward<wire::DeleteAclsRequest>,
                                                  &serve_acl_change<wire::DeleteAclsRequest>))),
    listing(&sizes::of_configs,
            on_both<wire::DescribeConfigsRequest>(kNamedNode, &serve_describe_configs)),
    routed(kNamedNode, row<wire::AlterConfigsRequest>(
                           &serve_alter_configs, admin<wire::AlterConfigsRequest>().on_controller)),
    routed(kNamedNode, by_broker<&handle_alter_replica_log_dirs>()),
    listing(&sizes::of_topics, routed(kAllNodes, by_broker<&handle_describe_log_dirs>())),
    on_both<wire::SaslAuthenticateRequest>(
        kEntry,
        &refuse_outside_login<wire::SaslAuthenticateRequest, wire::SaslAuthenticateResponse>),
    admin<wire::CreatePartitionsRequest>(),
    on_both<wire::CreateDelegationTokenRequest>(
        kController, &serve_token_change<wire::CreateDelegationTokenRequest>),
    on_both<wire::RenewDelegationTokenRequest>(
        kController, &serve_token_change<wire::RenewDelegationTokenRequest>),
    on_both<wire::ExpireDelegationTokenRequest>(
        kController, &serve_token_change<wire::ExpireDelegationTokenRequest>),
    listing(&sizes::of_tokens,
            on_both<wire::DescribeDelegationTokenRequest>(kEntry, &serve_describe_tokens)),
    routed(kGroup, by_broker<&handle_delete_groups>()),
    gathering(&sizes::of_topics,
              routed(kController,
                     row<wire::ElectLeadersRequest>(&forward<wire::ElectLeadersRequest>,
                                                    serve_forwarded<&handle_elect_leaders>()))),
    routed(kNamedNode, row<wire::IncrementalAlterConfigsRequest>(
                           &serve_incremental_alter_configs,
                           serve_forwarded<&handle_controllers_alter_configs>())),
    routed(kController, row<wire::AlterPartitionReassignmentsRequest>(
                            &forward<wire::AlterPartitionReassignmentsRequest>,
                            serve_forwarded<&handle_alter_reassignments>())),
    gathering(&sizes::of_topics,
              forwarded<wire::ListPartitionReassignmentsRequest, Operation::kDescribe>()),
    per_entry(kWrittenEntryBytes, routed(kGroup, by_broker<&handle_offset_delete>())),
    listing(&sizes::of_quotas, routed(kEntry, by_broker<&handle_describe_client_quotas>())),
    forwarded<wire::AlterClientQuotasRequest, Operation::kAlterConfigs>(),
    listing(&sizes::of_users,
            on_both<wire::DescribeUserScramCredentialsRequest>(kEntry, kDescribeScram)),
    forwarded<wire::AlterUserScramCredentialsRequest, Operation::kAlter>(),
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
    routed(kController,
           row<wire::UpdateFeaturesRequest>(&forward<wire::UpdateFeaturesRequest>,
                                            serve_forwarded<&handle_update_features>())),
    {.key = ApiKey::kEnvelope,
     .min_version = 0,
     .max_version = 0,
     .on_broker = {},
     .on_controller = &serve_envelope,
     .pipelined = false,
     .routing = kRefused},
    controller_only<wire::FetchSnapshotRequest>(
        by_raft<wire::FetchSnapshotRequest, wire::FetchSnapshotResponse,
                &RaftDriver::fetch_snapshot>()),
    on_both<wire::DescribeClusterRequest>(kView, kDescribeCluster),
    listing(&sizes::of_producers, routed(kLeader, by_broker<&handle_describe_producers>())),
    controller_only<wire::BrokerRegistrationRequest>(
        by_controller<wire::BrokerRegistrationRequest, Operation::kClusterAction>()),
    controller_only<wire::BrokerHeartbeatRequest>(serve_forwarded<&handle_broker_heartbeat>()),
    forwarded<wire::UnregisterBrokerRequest, Operation::kAlter>(),
    listing(&sizes::of_named_transactions,
            routed(kTransaction, by_broker<&handle_describe_transactions>())),
    listing(&sizes::of_transactions, routed(kAllNodes, by_broker<&handle_list_transactions>())),
    controller_only<wire::AllocateProducerIdsRequest>(
        by_controller<wire::AllocateProducerIdsRequest, Operation::kClusterAction>()),
    copying_no_names(routed(kGroup, by_broker<&handle_consumer_group_heartbeat>())),
    listing(&sizes::of_groups, routed(kGroup, by_broker<&handle_consumer_group_describe>())),
    controller_only<wire::ControllerRegistrationRequest>(
        by_controller<wire::ControllerRegistrationRequest, Operation::kClusterAction>()),
    controller_only<wire::AssignReplicasToDirsRequest>(
        by_controller<wire::AssignReplicasToDirsRequest, Operation::kClusterAction>()),
    listing(&sizes::of_config_resources,
            routed(kEntry, by_broker<&handle_list_config_resources>())),
    listing(&sizes::of_topics, routed(kView, by_broker<&handle_describe_topic_partitions>())),
    routed(kGroup, by_broker<&handle_share_group_heartbeat>()),
    listing(&sizes::of_groups, routed(kGroup, by_broker<&handle_share_group_describe>())),
    routed(kController,
           row<wire::AddRaftVoterRequest>(&forward<wire::AddRaftVoterRequest>,
                                          &serve_voter_change<wire::AddRaftVoterRequest>)),
    routed(kController,
           row<wire::RemoveRaftVoterRequest>(&forward<wire::RemoveRaftVoterRequest>,
                                             &serve_voter_change<wire::RemoveRaftVoterRequest>)),
    controller_only<wire::UpdateRaftVoterRequest>(
        &serve_voter_change<wire::UpdateRaftVoterRequest>),
    routed(kEntry, by_broker<&handle_initialize_share_state>()),
    routed(kEntry, by_broker<&handle_read_share_state>()),
    routed(kEntry, by_broker<&handle_write_share_state>()),
    routed(kEntry, by_broker<&handle_delete_share_state>()),
    routed(kEntry, by_broker<&handle_summarize_share_state>()),
    routed(kGroup, by_broker<&handle_streams_group_heartbeat>()),
    listing(&sizes::of_groups, routed(kGroup, by_broker<&handle_streams_group_describe>())),
    gathering(&sizes::of_share_offsets,
              routed(kGroup, by_broker<&handle_describe_share_offsets>())),
    routed(kGroup, by_broker<&handle_alter_share_offsets>()),
    routed(kGroup, by_broker<&handle_delete_share_offsets>()),
    routed(kGroup, by_broker<&handle_topology_description_update>()),
    forwarded<wire::UnregisterControllerRequest, Operation::kAlter>(),
});

static_assert(std::ranges::is_sorted(kRows, {}, [](const Api& api) { return api.key; }));

}  // namespace

std::span<const Api> core_apis() { return kRows; }

}  // namespace moldau::broker
