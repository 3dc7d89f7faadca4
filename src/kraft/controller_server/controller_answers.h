// Answers of the controller that refuse a request as a whole, with the code in each place where the
// message has room for it: kNotController sends clients to the leader. Any loop.
#pragma once

#include "controller/controller.h"
#include "wire/allocate_producer_ids_request.h"
#include "wire/allocate_producer_ids_response.h"
#include "wire/alter_client_quotas_request.h"
#include "wire/alter_client_quotas_response.h"
#include "wire/alter_configs_request.h"
#include "wire/alter_configs_response.h"
#include "wire/alter_partition_reassignments_request.h"
#include "wire/alter_partition_reassignments_response.h"
#include "wire/alter_partition_request.h"
#include "wire/alter_partition_response.h"
#include "wire/assign_replicas_to_dirs_request.h"
#include "wire/assign_replicas_to_dirs_response.h"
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
#include "wire/delete_topics_request.h"
#include "wire/delete_topics_response.h"
#include "wire/describe_quorum_request.h"
#include "wire/describe_quorum_response.h"
#include "wire/elect_leaders_request.h"
#include "wire/elect_leaders_response.h"
#include "wire/incremental_alter_configs_request.h"
#include "wire/incremental_alter_configs_response.h"
#include "wire/list_partition_reassignments_request.h"
#include "wire/list_partition_reassignments_response.h"
#include "wire/unregister_broker_request.h"
#include "wire/unregister_broker_response.h"
#include "wire/unregister_controller_request.h"
#include "wire/unregister_controller_response.h"
#include "wire/update_features_request.h"
#include "wire/update_features_response.h"

namespace moldau::broker {

template <class Request>
struct ResponseFor;
template <class Request>
using ResponseOf = typename ResponseFor<Request>::Type;

#define MOLDAU_RESPONSE(name)               \
  template <>                               \
  struct ResponseFor<wire::name##Request> { \
    using Type = wire::name##Response;      \
  }
MOLDAU_RESPONSE(AllocateProducerIds);
MOLDAU_RESPONSE(AlterClientQuotas);
MOLDAU_RESPONSE(AlterConfigs);
MOLDAU_RESPONSE(AlterPartition);
MOLDAU_RESPONSE(AlterPartitionReassignments);
MOLDAU_RESPONSE(AlterUserScramCredentials);
MOLDAU_RESPONSE(AssignReplicasToDirs);
MOLDAU_RESPONSE(BrokerHeartbeat);
MOLDAU_RESPONSE(BrokerRegistration);
MOLDAU_RESPONSE(ChangeLinks);
MOLDAU_RESPONSE(ControllerRegistration);
MOLDAU_RESPONSE(CreateAcls);
MOLDAU_RESPONSE(CreateDelegationToken);
MOLDAU_RESPONSE(CreatePartitions);
MOLDAU_RESPONSE(CreateTopics);
MOLDAU_RESPONSE(DeleteAcls);
MOLDAU_RESPONSE(DeleteTopics);
MOLDAU_RESPONSE(DescribeQuorum);
MOLDAU_RESPONSE(ElectLeaders);
MOLDAU_RESPONSE(ExpireDelegationToken);
MOLDAU_RESPONSE(IncrementalAlterConfigs);
MOLDAU_RESPONSE(ListPartitionReassignments);
MOLDAU_RESPONSE(RenewDelegationToken);
MOLDAU_RESPONSE(UnregisterBroker);
MOLDAU_RESPONSE(UnregisterController);
MOLDAU_RESPONSE(UpdateFeatures);
#undef MOLDAU_RESPONSE
template <class Request>
struct ResponseFor<controller::SentBy<Request>> : ResponseFor<Request> {};

// For answers with a code of their own.
template <class Request>
ResponseOf<Request> refuse_all(const Request&, wire::ErrorCode error) {
  ResponseOf<Request> response;
  response.error_code = error;
  return response;
}
wire::CreateTopicsResponse refuse_all(const wire::CreateTopicsRequest& request,
                                      wire::ErrorCode error);
wire::DeleteTopicsResponse refuse_all(const wire::DeleteTopicsRequest& request,
                                      wire::ErrorCode error);
wire::CreatePartitionsResponse refuse_all(const wire::CreatePartitionsRequest& request,
                                          wire::ErrorCode error);
wire::CreateAclsResponse refuse_all(const wire::CreateAclsRequest& request, wire::ErrorCode error);
wire::DeleteAclsResponse refuse_all(const wire::DeleteAclsRequest& request, wire::ErrorCode error);
wire::AlterUserScramCredentialsResponse refuse_all(
    const wire::AlterUserScramCredentialsRequest& request, wire::ErrorCode error);
wire::AlterConfigsResponse refuse_all(const wire::AlterConfigsRequest& request,
                                      wire::ErrorCode error);
wire::IncrementalAlterConfigsResponse refuse_all(
    const wire::IncrementalAlterConfigsRequest& request, wire::ErrorCode error);
wire::AlterClientQuotasResponse refuse_all(const wire::AlterClientQuotasRequest& request,
                                           wire::ErrorCode error);
wire::ElectLeadersResponse refuse_all(const wire::ElectLeadersRequest& request,
                                      wire::ErrorCode error);

// Takes out what the version has no room for: the answer to ElectLeaders has a code of its own from
// version 1 on.
template <class Response>
void fit_to_version(Response&, std::int16_t) {}
void fit_to_version(wire::ElectLeadersResponse& response, std::int16_t version);

// Whether the answer says, anywhere, that this node is not the active controller.
template <class Response>
[[nodiscard]] bool says_not_controller(const Response& response) {
  return response.error_code == wire::ErrorCode::kNotController;
}
[[nodiscard]] bool says_not_controller(const wire::CreateTopicsResponse& response);
[[nodiscard]] bool says_not_controller(const wire::DeleteTopicsResponse& response);
[[nodiscard]] bool says_not_controller(const wire::CreatePartitionsResponse& response);
[[nodiscard]] bool says_not_controller(const wire::CreateAclsResponse& response);
[[nodiscard]] bool says_not_controller(const wire::DeleteAclsResponse& response);
[[nodiscard]] bool says_not_controller(const wire::AlterUserScramCredentialsResponse& response);
[[nodiscard]] bool says_not_controller(const wire::AlterConfigsResponse& response);
[[nodiscard]] bool says_not_controller(const wire::IncrementalAlterConfigsResponse& response);
[[nodiscard]] bool says_not_controller(const wire::AlterClientQuotasResponse& response);
[[nodiscard]] bool says_not_controller(const wire::ElectLeadersResponse& response);
// Here it is the leader of the quorum that is asked.
[[nodiscard]] bool says_not_controller(const wire::DescribeQuorumResponse& response);

}  // namespace moldau::broker
