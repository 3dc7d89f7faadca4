// The handlers, one function an API, each in the file of its subject. They run on the loop of the
// connection; what belongs to another loop is asked with rt::call. Handlers on the broker listener
// that need the controller forward the request as it came (forward.h); handlers on the controller
// listener run on loop 0, in ControllerDriver and RaftDriver.
#pragma once

#include <cstdint>

#include "apis/api.h"
#include "rt/task.h"
#include "server/request_context.h"
#include "wire/allocate_producer_ids_request.h"
#include "wire/allocate_producer_ids_response.h"
#include "wire/alter_partition_request.h"
#include "wire/alter_partition_response.h"
#include "wire/alter_replica_log_dirs_request.h"
#include "wire/alter_replica_log_dirs_response.h"
#include "wire/api_versions_request.h"
#include "wire/api_versions_response.h"
#include "wire/begin_quorum_epoch_request.h"
#include "wire/begin_quorum_epoch_response.h"
#include "wire/broker_heartbeat_request.h"
#include "wire/broker_heartbeat_response.h"
#include "wire/broker_registration_request.h"
#include "wire/broker_registration_response.h"
#include "wire/controller_registration_request.h"
#include "wire/controller_registration_response.h"
#include "wire/create_partitions_request.h"
#include "wire/create_partitions_response.h"
#include "wire/create_topics_request.h"
#include "wire/create_topics_response.h"
#include "wire/delete_groups_request.h"
#include "wire/delete_groups_response.h"
#include "wire/delete_records_request.h"
#include "wire/delete_records_response.h"
#include "wire/delete_topics_request.h"
#include "wire/delete_topics_response.h"
#include "wire/describe_client_quotas_request.h"
#include "wire/describe_client_quotas_response.h"
#include "wire/describe_cluster_request.h"
#include "wire/describe_cluster_response.h"
#include "wire/describe_configs_request.h"
#include "wire/describe_configs_response.h"
#include "wire/describe_groups_request.h"
#include "wire/describe_groups_response.h"
#include "wire/describe_log_dirs_request.h"
#include "wire/describe_log_dirs_response.h"
#include "wire/describe_producers_request.h"
#include "wire/describe_producers_response.h"
#include "wire/describe_quorum_request.h"
#include "wire/describe_quorum_response.h"
#include "wire/describe_topic_partitions_request.h"
#include "wire/describe_topic_partitions_response.h"
#include "wire/describe_user_scram_credentials_request.h"
#include "wire/describe_user_scram_credentials_response.h"
#include "wire/elect_leaders_request.h"
#include "wire/elect_leaders_response.h"
#include "wire/end_quorum_epoch_request.h"
#include "wire/end_quorum_epoch_response.h"
#include "wire/fetch_request.h"
#include "wire/fetch_response.h"
#include "wire/fetch_snapshot_request.h"
#include "wire/fetch_snapshot_response.h"
#include "wire/find_coordinator_request.h"
#include "wire/find_coordinator_response.h"
#include "wire/heartbeat_request.h"
#include "wire/heartbeat_response.h"
#include "wire/incremental_alter_configs_request.h"
#include "wire/incremental_alter_configs_response.h"
#include "wire/init_producer_id_request.h"
#include "wire/init_producer_id_response.h"
#include "wire/join_group_request.h"
#include "wire/join_group_response.h"
#include "wire/leave_group_request.h"
#include "wire/leave_group_response.h"
#include "wire/list_config_resources_request.h"
#include "wire/list_config_resources_response.h"
#include "wire/list_groups_request.h"
#include "wire/list_groups_response.h"
#include "wire/list_offsets_request.h"
#include "wire/list_offsets_response.h"
#include "wire/metadata_request.h"
#include "wire/metadata_response.h"
#include "wire/offset_commit_request.h"
#include "wire/offset_commit_response.h"
#include "wire/offset_delete_request.h"
#include "wire/offset_delete_response.h"
#include "wire/offset_fetch_request.h"
#include "wire/offset_fetch_response.h"
#include "wire/offset_for_leader_epoch_request.h"
#include "wire/offset_for_leader_epoch_response.h"
#include "wire/sync_group_request.h"
#include "wire/sync_group_response.h"
#include "wire/update_features_request.h"
#include "wire/update_features_response.h"
#include "wire/vote_request.h"
#include "wire/vote_response.h"

namespace moldau::broker {

// The isolation level of a fetch or an offset lookup that stops at the last stable offset.
inline constexpr std::int8_t kReadCommitted = 1;
// DefaultKafkaPrincipalBuilder's form in an Envelope: the message after this version.
inline constexpr std::int16_t kPrincipalVersion = 0;

class ApiContext;

// Both listeners.
rt::Task<Answer> serve_api_versions(ApiContext& shard, Request request);
rt::Task<wire::DescribeClusterResponse> handle_describe_cluster(
    ApiContext& shard, RequestContext context, wire::DescribeClusterRequest request);
rt::Task<Answer> serve_describe_configs(ApiContext& shard, Request request);

// Broker listener: data.
rt::Task<Answer> serve_produce(ApiContext& shard, Request request);
// Adds to `waited` how long it has waited for records to come. `overdrawn`: of the Request.
rt::Task<wire::FetchResponse> handle_fetch(ApiContext& shard, RequestContext context,
                                           wire::FetchRequest request,
                                           base::Duration* waited = nullptr,
                                           Allowance::Charge* overdrawn = nullptr,
                                           Recipient* recipient = nullptr);
rt::Task<Answer> serve_fetch(ApiContext& shard, Request request);
rt::Task<wire::ListOffsetsResponse> handle_list_offsets(ApiContext& shard, RequestContext context,
                                                        wire::ListOffsetsRequest request);
rt::Task<wire::DeleteRecordsResponse> handle_delete_records(ApiContext& shard,
                                                            RequestContext context,
                                                            wire::DeleteRecordsRequest request);
rt::Task<wire::OffsetForLeaderEpochResponse> handle_offset_for_leader_epoch(
    ApiContext& shard, RequestContext context, wire::OffsetForLeaderEpochRequest request);
rt::Task<wire::InitProducerIdResponse> handle_init_producer_id(ApiContext& shard,
                                                               RequestContext context,
                                                               wire::InitProducerIdRequest request);
rt::Task<wire::DescribeProducersResponse> handle_describe_producers(
    ApiContext& shard, RequestContext context, wire::DescribeProducersRequest request);
rt::Task<wire::AlterReplicaLogDirsResponse> handle_alter_replica_log_dirs(
    ApiContext& shard, RequestContext context, wire::AlterReplicaLogDirsRequest request);
rt::Task<wire::DescribeLogDirsResponse> handle_describe_log_dirs(
    ApiContext& shard, RequestContext context, wire::DescribeLogDirsRequest request);

// Broker listener: metadata.
rt::Task<wire::MetadataResponse> handle_metadata(ApiContext& shard, RequestContext context,
                                                 wire::MetadataRequest request);
rt::Task<wire::DescribeClientQuotasResponse> handle_describe_client_quotas(
    ApiContext& shard, RequestContext context, wire::DescribeClientQuotasRequest request);
rt::Task<wire::DescribeUserScramCredentialsResponse> handle_describe_scram_credentials(
    ApiContext& shard, RequestContext context, wire::DescribeUserScramCredentialsRequest request);
rt::Task<wire::DescribeTopicPartitionsResponse> handle_describe_topic_partitions(
    ApiContext& shard, RequestContext context, wire::DescribeTopicPartitionsRequest request);

rt::Task<wire::ListConfigResourcesResponse> handle_list_config_resources(
    ApiContext& shard, RequestContext context, wire::ListConfigResourcesRequest request);
rt::Task<Answer> serve_alter_configs(ApiContext& shard, Request request);
rt::Task<Answer> serve_incremental_alter_configs(ApiContext& shard, Request request);

// Broker listener: groups.
rt::Task<wire::FindCoordinatorResponse> handle_find_coordinator(
    ApiContext& shard, RequestContext context, wire::FindCoordinatorRequest request);
rt::Task<wire::JoinGroupResponse> handle_join_group(ApiContext& shard, RequestContext context,
                                                    wire::JoinGroupRequest request);
rt::Task<wire::SyncGroupResponse> handle_sync_group(ApiContext& shard, RequestContext context,
                                                    wire::SyncGroupRequest request);
rt::Task<wire::HeartbeatResponse> handle_heartbeat(ApiContext& shard, RequestContext context,
                                                   wire::HeartbeatRequest request);
rt::Task<wire::LeaveGroupResponse> handle_leave_group(ApiContext& shard, RequestContext context,
                                                      wire::LeaveGroupRequest request);
rt::Task<wire::OffsetCommitResponse> handle_offset_commit(ApiContext& shard, RequestContext context,
                                                          wire::OffsetCommitRequest request);
rt::Task<wire::OffsetFetchResponse> handle_offset_fetch(ApiContext& shard, RequestContext context,
                                                        wire::OffsetFetchRequest request);
rt::Task<wire::OffsetDeleteResponse> handle_offset_delete(ApiContext& shard, RequestContext context,
                                                          wire::OffsetDeleteRequest request);
rt::Task<wire::ListGroupsResponse> handle_list_groups(ApiContext& shard, RequestContext context,
                                                      wire::ListGroupsRequest request);
rt::Task<wire::DescribeGroupsResponse> handle_describe_groups(ApiContext& shard,
                                                              RequestContext context,
                                                              wire::DescribeGroupsRequest request);
rt::Task<wire::DeleteGroupsResponse> handle_delete_groups(ApiContext& shard, RequestContext context,
                                                          wire::DeleteGroupsRequest request);

// Controller listener.
rt::Task<wire::ElectLeadersResponse> handle_elect_leaders(ApiContext& shard, RequestContext context,
                                                          wire::ElectLeadersRequest request);
rt::Task<Answer> serve_envelope(ApiContext& shard, Request request);
rt::Task<wire::IncrementalAlterConfigsResponse> handle_controllers_alter_configs(
    ApiContext& shard, RequestContext context, wire::IncrementalAlterConfigsRequest request);

}  // namespace moldau::broker
