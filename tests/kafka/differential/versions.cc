// One valid request for each version that the scripts have not drawn, so that every version of
// every API is compared in each run. What an API cannot do twice gets a topic or a group of its
// own.
#include <cstdint>
#include <string>

#include "record/builder.h"
#include "tests/kafka/differential/scripts.h"
#include "wire/fields/add_raft_voter_request.h"
#include "wire/fields/add_raft_voter_response.h"
#include "wire/fields/alter_client_quotas_request.h"
#include "wire/fields/alter_client_quotas_response.h"
#include "wire/fields/alter_configs_request.h"
#include "wire/fields/alter_configs_response.h"
#include "wire/fields/alter_partition_reassignments_request.h"
#include "wire/fields/alter_partition_reassignments_response.h"
#include "wire/fields/alter_replica_log_dirs_request.h"
#include "wire/fields/alter_replica_log_dirs_response.h"
#include "wire/fields/alter_user_scram_credentials_request.h"
#include "wire/fields/alter_user_scram_credentials_response.h"
#include "wire/fields/create_acls_request.h"
#include "wire/fields/create_acls_response.h"
#include "wire/fields/create_delegation_token_request.h"
#include "wire/fields/create_delegation_token_response.h"
#include "wire/fields/create_partitions_request.h"
#include "wire/fields/create_partitions_response.h"
#include "wire/fields/create_topics_request.h"
#include "wire/fields/create_topics_response.h"
#include "wire/fields/delete_acls_request.h"
#include "wire/fields/delete_acls_response.h"
#include "wire/fields/delete_groups_request.h"
#include "wire/fields/delete_groups_response.h"
#include "wire/fields/delete_records_request.h"
#include "wire/fields/delete_records_response.h"
#include "wire/fields/delete_topics_request.h"
#include "wire/fields/delete_topics_response.h"
#include "wire/fields/describe_acls_request.h"
#include "wire/fields/describe_acls_response.h"
#include "wire/fields/describe_client_quotas_request.h"
#include "wire/fields/describe_client_quotas_response.h"
#include "wire/fields/describe_cluster_request.h"
#include "wire/fields/describe_cluster_response.h"
#include "wire/fields/describe_configs_request.h"
#include "wire/fields/describe_configs_response.h"
#include "wire/fields/describe_delegation_token_request.h"
#include "wire/fields/describe_delegation_token_response.h"
#include "wire/fields/describe_groups_request.h"
#include "wire/fields/describe_groups_response.h"
#include "wire/fields/describe_producers_request.h"
#include "wire/fields/describe_producers_response.h"
#include "wire/fields/describe_quorum_request.h"
#include "wire/fields/describe_quorum_response.h"
#include "wire/fields/describe_topic_partitions_request.h"
#include "wire/fields/describe_topic_partitions_response.h"
#include "wire/fields/elect_leaders_request.h"
#include "wire/fields/elect_leaders_response.h"
#include "wire/fields/expire_delegation_token_request.h"
#include "wire/fields/expire_delegation_token_response.h"
#include "wire/fields/fetch_request.h"
#include "wire/fields/fetch_response.h"
#include "wire/fields/find_coordinator_request.h"
#include "wire/fields/find_coordinator_response.h"
#include "wire/fields/heartbeat_request.h"
#include "wire/fields/heartbeat_response.h"
#include "wire/fields/incremental_alter_configs_request.h"
#include "wire/fields/incremental_alter_configs_response.h"
#include "wire/fields/init_producer_id_request.h"
#include "wire/fields/init_producer_id_response.h"
#include "wire/fields/join_group_request.h"
#include "wire/fields/join_group_response.h"
#include "wire/fields/leave_group_request.h"
#include "wire/fields/leave_group_response.h"
#include "wire/fields/list_config_resources_request.h"
#include "wire/fields/list_config_resources_response.h"
#include "wire/fields/list_groups_request.h"
#include "wire/fields/list_groups_response.h"
#include "wire/fields/list_offsets_request.h"
#include "wire/fields/list_offsets_response.h"
#include "wire/fields/list_partition_reassignments_request.h"
#include "wire/fields/list_partition_reassignments_response.h"
#include "wire/fields/metadata_request.h"
#include "wire/fields/metadata_response.h"
#include "wire/fields/offset_commit_request.h"
#include "wire/fields/offset_commit_response.h"
#include "wire/fields/offset_delete_request.h"
#include "wire/fields/offset_delete_response.h"
#include "wire/fields/offset_fetch_request.h"
#include "wire/fields/offset_fetch_response.h"
#include "wire/fields/offset_for_leader_epoch_request.h"
#include "wire/fields/offset_for_leader_epoch_response.h"
#include "wire/fields/produce_request.h"
#include "wire/fields/produce_response.h"
#include "wire/fields/remove_raft_voter_request.h"
#include "wire/fields/remove_raft_voter_response.h"
#include "wire/fields/renew_delegation_token_request.h"
#include "wire/fields/renew_delegation_token_response.h"
#include "wire/fields/sasl_authenticate_request.h"
#include "wire/fields/sasl_authenticate_response.h"
#include "wire/fields/sasl_handshake_request.h"
#include "wire/fields/sasl_handshake_response.h"
#include "wire/fields/sync_group_request.h"
#include "wire/fields/sync_group_response.h"
#include "wire/fields/unregister_broker_request.h"
#include "wire/fields/unregister_broker_response.h"
#include "wire/fields/unregister_controller_request.h"
#include "wire/fields/unregister_controller_response.h"
#include "wire/fields/update_features_request.h"
#include "wire/fields/update_features_response.h"

namespace moldau::differential {
namespace {

constexpr base::PartitionIndex kFirst{0};

template <class Response, class Request>
rt::Task<> ask_each(World& world, Request request) {
  for (const std::int16_t version : world.both.unasked(Request::kApiKey)) {
    co_await world.both.ask<Response>(request, version);
  }
}

wire::CreateTopicsRequest new_topic(World& world) {
  wire::CreateTopicsRequest request;
  auto& topic = request.topics.emplace_back();
  topic.name = base::TopicName(world.new_name("version-"));
  topic.num_partitions = 1;
  topic.replication_factor = 1;
  request.timeout_ms = kPatience;
  return request;
}

rt::Task<Topic> make_topic(World& world) {
  const wire::CreateTopicsRequest request = new_topic(world);
  Topic topic{.name = request.topics[0].name, .id = {}};
  const auto made = co_await world.both.ask<wire::CreateTopicsResponse>(request, std::int16_t{7});
  co_await world.both.settle();
  if (made && !made->topics.empty()) topic.id = made->topics[0].topic_id;
  co_return topic;
}

rt::Task<> ask_of_cluster(World& world) {
  wire::FindCoordinatorRequest find;
  find.key = "group";
  find.coordinator_keys = {find.key};
  co_await ask_each<wire::FindCoordinatorResponse>(world, find);
  wire::InitProducerIdRequest producer;
  producer.transactional_id.reset();
  producer.transaction_timeout_ms = kPatience;
  co_await ask_each<wire::InitProducerIdResponse>(world, producer);
  wire::DescribeQuorumRequest quorum;
  auto& log = quorum.topics.emplace_back();
  log.topic_name = base::TopicName("__cluster_metadata");
  log.partitions.emplace_back().partition_index = kFirst;
  co_await ask_each<wire::DescribeQuorumResponse>(world, quorum);
  co_await ask_each<wire::DescribeClusterResponse>(world, wire::DescribeClusterRequest());
  co_await ask_each<wire::UpdateFeaturesResponse>(world, wire::UpdateFeaturesRequest());
  wire::UnregisterBrokerRequest unregister;
  unregister.broker_id = base::BrokerId(77);  // There is only one, and it stays.
  co_await ask_each<wire::UnregisterBrokerResponse>(world, unregister);
  for (const int id : {1, 77}) {  // The active one, and none.
    wire::UnregisterControllerRequest controller;
    controller.controller_id = base::BrokerId(id);
    co_await ask_each<wire::UnregisterControllerResponse>(world, controller);
  }
  // The voters are fixed, so both refuse.
  wire::AddRaftVoterRequest add;
  add.cluster_id.reset();
  add.timeout_ms = kPatience;
  add.voter_id = unregister.broker_id;
  add.voter_directory_id = base::DirectoryId(base::Uuid{.msb = 77, .lsb = 77});
  auto& listener = add.listeners.emplace_back();
  listener.name = "CONTROLLER";
  listener.host = "127.0.0.1";
  co_await ask_each<wire::AddRaftVoterResponse>(world, add);
  wire::RemoveRaftVoterRequest remove;
  remove.cluster_id.reset();
  remove.voter_id = add.voter_id;
  remove.voter_directory_id = add.voter_directory_id;
  co_await ask_each<wire::RemoveRaftVoterResponse>(world, remove);
}

// Neither broker has an authorizer; ../refusals asks those that have one.
rt::Task<> ask_of_acls(World* world) {
  constexpr std::int8_t kAny = 1;
  constexpr std::int8_t kRead = 3;
  constexpr std::int8_t kAllow = 3;
  wire::CreateAclsRequest create;
  auto& acl = create.creations.emplace_back();
  acl.resource_type = kTopicResource;
  acl.resource_name = "topic";
  acl.principal = "User:somebody";
  acl.host = "*";
  acl.operation = kRead;
  acl.permission_type = kAllow;
  co_await ask_each<wire::CreateAclsResponse>(*world, create);
  wire::DescribeAclsRequest describe;
  describe.resource_type_filter = describe.operation = describe.permission_type = kAny;
  co_await ask_each<wire::DescribeAclsResponse>(*world, describe);
  wire::DeleteAclsRequest remove;
  auto& filter = remove.filters.emplace_back();
  filter.resource_type_filter = filter.operation = filter.permission_type = kAny;
  co_await ask_each<wire::DeleteAclsResponse>(*world, remove);
}

// Neither broker has a listener with SASL or a secret for tokens; ../refusals asks those that have.
rt::Task<> ask_of_logins(World* world) {
  wire::SaslHandshakeRequest handshake;
  handshake.mechanism = "PLAIN";
  co_await ask_each<wire::SaslHandshakeResponse>(*world, handshake);
  co_await ask_each<wire::SaslAuthenticateResponse>(*world, wire::SaslAuthenticateRequest());
  wire::CreateDelegationTokenRequest create;
  create.owner_principal_type.reset();
  create.owner_principal_name.reset();
  co_await ask_each<wire::CreateDelegationTokenResponse>(*world, create);
  co_await ask_each<wire::RenewDelegationTokenResponse>(*world,
                                                        wire::RenewDelegationTokenRequest());
  co_await ask_each<wire::ExpireDelegationTokenResponse>(*world,
                                                         wire::ExpireDelegationTokenRequest());
  co_await ask_each<wire::DescribeDelegationTokenResponse>(*world,
                                                           wire::DescribeDelegationTokenRequest());
  wire::AlterUserScramCredentialsRequest alter;
  auto& deletion = alter.deletions.emplace_back();
  deletion.name = "nobody";
  deletion.mechanism = 1;
  co_await ask_each<wire::AlterUserScramCredentialsResponse>(*world, alter);
}

// With one broker nothing can move: a cancel, the same replica, and each kind of mistake.
rt::Task<> ask_to_reassign(World* world, Topic topic) {
  wire::AlterPartitionReassignmentsRequest request;
  auto& moved = request.topics.emplace_back();
  moved.name = topic.name;
  moved.partitions.emplace_back();
  moved.partitions.emplace_back().partition_index = base::PartitionIndex(50);
  auto& unknown = request.topics.emplace_back();
  unknown.name = base::TopicName("nowhere");
  unknown.partitions.emplace_back();
  co_await ask_each<wire::AlterPartitionReassignmentsResponse>(*world, request);
  const base::BrokerId own(1);
  const std::vector<std::vector<base::BrokerId>> targets{
      {own}, {}, {own, own}, {base::BrokerId(77)}};
  for (const auto& target : targets) {
    request.topics[0].partitions[0].replicas = target;
    co_await world->both.ask<wire::AlterPartitionReassignmentsResponse>(request, std::int16_t{1});
  }
}

rt::Task<> ask_of_topics(World& world, Topic topic) {
  wire::MetadataRequest metadata;
  metadata.topics->emplace_back().name = topic.name;
  co_await ask_each<wire::MetadataResponse>(world, metadata);
  wire::DescribeTopicPartitionsRequest describe;
  describe.topics.emplace_back().name = topic.name;
  co_await ask_each<wire::DescribeTopicPartitionsResponse>(world, describe);
  wire::ElectLeadersRequest elect;
  auto& elected = elect.topic_partitions->emplace_back();
  elected.topic = topic.name;
  elected.partitions = {kFirst};
  co_await ask_each<wire::ElectLeadersResponse>(world, elect);
  co_await ask_each<wire::ListPartitionReassignmentsResponse>(
      world, wire::ListPartitionReassignmentsRequest());
  co_await ask_to_reassign(&world, topic);
  wire::AlterReplicaLogDirsRequest move;
  auto& directory = move.dirs.emplace_back();
  directory.path = "/nowhere";  // The two have no directory in common.
  auto& moved = directory.topics.emplace_back();
  moved.name = topic.name;
  moved.partitions = {kFirst};
  co_await ask_each<wire::AlterReplicaLogDirsResponse>(world, move);
  wire::CreatePartitionsRequest grow;
  auto& grown = grow.topics.emplace_back();
  grown.name = topic.name;
  grown.count = 2;
  grown.assignments.reset();
  grow.timeout_ms = kPatience;
  grow.validate_only = true;
  co_await ask_each<wire::CreatePartitionsResponse>(world, grow);
  wire::CreateTopicsRequest create = new_topic(world);
  create.validate_only = true;
  co_await ask_each<wire::CreateTopicsResponse>(world, create);
  for (const std::int16_t version : world.both.unasked(wire::ApiKey::kDeleteTopics)) {
    const Topic doomed = co_await make_topic(world);
    wire::DeleteTopicsRequest remove;
    remove.topic_names = {doomed.name};
    remove.topics.emplace_back().name = doomed.name;
    remove.timeout_ms = kPatience;
    co_await world.both.ask<wire::DeleteTopicsResponse>(remove, version);
    co_await world.both.settle();
  }
}

base::ByteChain one_record() {
  record::CodecContexts contexts;
  record::BatchBuilder builder(record::BuilderOptions{});
  record::NewRecord record;
  record.timestamp = base::Timestamp(1'700'000'000'000);
  record.value = base::as_bytes("value");
  const auto added = builder.add(record);
  ASSERT(added.has_value());
  const auto batch = builder.finish(contexts);
  ASSERT(batch.has_value());
  return base::ByteChain(batch->flatten());
}

rt::Task<> ask_of_records(World& world, Topic topic) {
  wire::ProduceRequest produce;
  produce.acks = -1;
  produce.timeout_ms = kPatience;
  auto& written = produce.topic_data.emplace_back();
  written.name = topic.name;
  written.topic_id = topic.id;
  written.partition_data.emplace_back().records = one_record();
  co_await ask_each<wire::ProduceResponse>(world, produce);
  wire::FetchRequest fetch;
  auto& read = fetch.topics.emplace_back();
  read.topic = topic.name;
  read.topic_id = topic.id;
  read.partitions.emplace_back().partition_max_bytes = 1 << 20;
  co_await ask_each<wire::FetchResponse>(world, fetch);
  wire::ListOffsetsRequest list;
  list.replica_id = base::BrokerId(-1);
  list.timeout_ms = kPatience;
  auto& listed = list.topics.emplace_back();
  listed.name = topic.name;
  listed.partitions.emplace_back().timestamp = base::Timestamp(-1);  // the end
  co_await ask_each<wire::ListOffsetsResponse>(world, list);
  wire::OffsetForLeaderEpochRequest epochs;
  auto& led = epochs.topics.emplace_back();
  led.topic = topic.name;
  led.partitions.emplace_back();
  co_await ask_each<wire::OffsetForLeaderEpochResponse>(world, epochs);
  wire::DescribeProducersRequest producers;
  auto& used = producers.topics.emplace_back();
  used.name = topic.name;
  used.partition_indexes = {kFirst};
  co_await ask_each<wire::DescribeProducersResponse>(world, producers);
  wire::DeleteRecordsRequest trim;
  trim.timeout_ms = kPatience;
  auto& trimmed = trim.topics.emplace_back();
  trimmed.name = topic.name;
  trimmed.partitions.emplace_back();
  co_await ask_each<wire::DeleteRecordsResponse>(world, trim);
}

template <class Request>
Request retention_of(const Topic& topic) {
  Request request;
  request.validate_only = true;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = kTopicResource;
  resource.resource_name = topic.name.value();
  auto& config = resource.configs.emplace_back();
  config.name = "retention.ms";
  config.value = "1000000000";
  return request;
}

rt::Task<> ask_of_configs(World& world, Topic topic) {
  co_await ask_each<wire::AlterConfigsResponse>(world,
                                                retention_of<wire::AlterConfigsRequest>(topic));
  co_await ask_each<wire::IncrementalAlterConfigsResponse>(
      world, retention_of<wire::IncrementalAlterConfigsRequest>(topic));
  wire::DescribeConfigsRequest describe;
  auto& described = describe.resources.emplace_back();
  described.resource_type = kTopicResource;
  described.resource_name = topic.name.value();
  described.configuration_keys.reset();
  co_await ask_each<wire::DescribeConfigsResponse>(world, describe);
  co_await ask_each<wire::ListConfigResourcesResponse>(world, wire::ListConfigResourcesRequest());
  co_await ask_each<wire::DescribeClientQuotasResponse>(world, wire::DescribeClientQuotasRequest());
  wire::AlterClientQuotasRequest quotas;
  quotas.validate_only = true;
  auto& entry = quotas.entries.emplace_back();
  auto& owner = entry.entity.emplace_back();
  owner.entity_type = "user";
  owner.entity_name = "somebody";
  auto& rate = entry.ops.emplace_back();
  rate.key = "producer_byte_rate";
  rate.value = 1e12;
  co_await ask_each<wire::AlterClientQuotasResponse>(world, quotas);
}

wire::OffsetCommitRequest commit_of(base::GroupId group, const Topic& topic) {
  wire::OffsetCommitRequest request;
  request.group_id = std::move(group);
  auto& committed = request.topics.emplace_back();
  committed.name = topic.name;
  committed.topic_id = topic.id;
  committed.partitions.emplace_back().committed_offset = base::Offset(1);
  return request;
}

// A group without members.
rt::Task<> ask_of_offsets(World& world, Topic topic) {
  const base::GroupId group(world.new_name("version-"));
  const wire::OffsetCommitRequest commit = commit_of(group, topic);
  co_await world.both.ask<wire::OffsetCommitResponse>(commit, std::int16_t{9});
  co_await ask_each<wire::OffsetCommitResponse>(world, commit);
  wire::OffsetFetchRequest fetch;
  fetch.group_id = group;
  auto& old = fetch.topics->emplace_back();
  old.name = topic.name;
  old.partition_indexes = {kFirst};
  auto& wanted = fetch.groups.emplace_back();
  wanted.group_id = group;
  auto& read = wanted.topics->emplace_back();
  read.name = topic.name;
  read.topic_id = topic.id;
  read.partition_indexes = {kFirst};
  co_await ask_each<wire::OffsetFetchResponse>(world, fetch);
  wire::DescribeGroupsRequest describe;
  describe.groups = {group};
  co_await ask_each<wire::DescribeGroupsResponse>(world, describe);
  co_await ask_each<wire::ListGroupsResponse>(world, wire::ListGroupsRequest());
  wire::OffsetDeleteRequest forget;
  forget.group_id = group;
  auto& forgotten = forget.topics.emplace_back();
  forgotten.name = topic.name;
  forgotten.partitions.emplace_back();
  co_await ask_each<wire::OffsetDeleteResponse>(world, forget);
  for (const std::int16_t version : world.both.unasked(wire::ApiKey::kDeleteGroups)) {
    wire::DeleteGroupsRequest remove;
    remove.groups_names = {base::GroupId(world.new_name("version-"))};
    co_await world.both.ask<wire::OffsetCommitResponse>(commit_of(remove.groups_names[0], topic),
                                                        std::int16_t{9});
    co_await world.both.ask<wire::DeleteGroupsResponse>(remove, version);
  }
}

// The only member of a group of its own, which waits for an assignment.
struct Joined {
  base::GroupId group;
  std::string member_id;
  std::int32_t generation = -1;
};

rt::Task<Joined> join(World& world, std::int16_t version = 3) {
  wire::JoinGroupRequest request;
  request.group_id = base::GroupId(world.new_name("version-"));
  request.session_timeout_ms = kPatience;
  request.rebalance_timeout_ms = kPatience;
  request.group_instance_id = "instance";  // Nobody has to fetch a member id first.
  request.protocol_type = "consumer";
  request.protocols.emplace_back().name = "range";
  const auto answer = co_await world.both.ask<wire::JoinGroupResponse>(request, version);
  if (!answer) co_return Joined{.group = request.group_id, .member_id = {}};
  co_return Joined{.group = request.group_id,
                   .member_id = answer->member_id,
                   .generation = answer->generation_id};
}

rt::Task<> ask_of_members(World& world) {
  for (const std::int16_t version : world.both.unasked(wire::ApiKey::kJoinGroup)) {
    co_await join(world, version);
  }
  for (const std::int16_t version : world.both.unasked(wire::ApiKey::kSyncGroup)) {
    const Joined joined = co_await join(world);
    wire::SyncGroupRequest sync;
    sync.group_id = joined.group;
    sync.member_id = joined.member_id;
    sync.generation_id = joined.generation;
    sync.protocol_type = "consumer";
    sync.protocol_name = "range";
    auto& assigned = sync.assignments.emplace_back();
    assigned.member_id = joined.member_id;
    assigned.assignment = base::SharedBytes::copy_of("all");
    co_await world.both.ask<wire::SyncGroupResponse>(sync, version);
  }
  for (const std::int16_t version : world.both.unasked(wire::ApiKey::kHeartbeat)) {
    const Joined joined = co_await join(world);
    wire::HeartbeatRequest beat;
    beat.group_id = joined.group;
    beat.member_id = joined.member_id;
    beat.generation_id = joined.generation;
    co_await world.both.ask<wire::HeartbeatResponse>(beat, version);
  }
  for (const std::int16_t version : world.both.unasked(wire::ApiKey::kLeaveGroup)) {
    const Joined joined = co_await join(world);
    wire::LeaveGroupRequest leave;
    leave.group_id = joined.group;
    leave.member_id = joined.member_id;
    leave.members.emplace_back().member_id = joined.member_id;
    co_await world.both.ask<wire::LeaveGroupResponse>(leave, version);
  }
}

}  // namespace

rt::Task<> ask_unasked(World& world) {
  if (world.both.unasked().empty()) co_return;
  co_await ask_of_cluster(world);
  co_await ask_of_acls(&world);
  co_await ask_of_logins(&world);
  const Topic topic = co_await make_topic(world);
  co_await ask_of_topics(world, topic);
  co_await ask_of_records(world, topic);
  co_await ask_of_configs(world, topic);
  co_await ask_of_offsets(world, topic);
  co_await ask_of_members(world);
}

}  // namespace moldau::differential
