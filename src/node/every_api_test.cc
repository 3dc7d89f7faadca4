// Each API that a listener advertises, in each version it advertises: answered, with bytes that the
// version can be decoded from.
#include <set>
#include <string>

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "apis/groups/streams_groups.h"
#include "apis/handlers.h"
#include "apis/share/share_members.h"
#include "apis/share/share_offsets.h"
#include "apis/share/share_state_calls.h"
#include "apis/transactions/transactions.h"
#include "apis/transactions/txn_markers.h"
#include "node/node_test.h"
#include "raft/wire_voters.h"
#include "wire/describe_acls_request.h"
#include "wire/describe_acls_response.h"
#include "wire/describe_delegation_token_request.h"
#include "wire/describe_delegation_token_response.h"
#include "wire/envelope_request.h"
#include "wire/envelope_response.h"
#include "wire/produce_request.h"
#include "wire/produce_response.h"
#include "wire/registry.h"
#include "wire/sasl_authenticate_request.h"
#include "wire/sasl_authenticate_response.h"
#include "wire/sasl_handshake_request.h"
#include "wire/sasl_handshake_response.h"
#include "wire/share_acknowledge_request.h"
#include "wire/share_acknowledge_response.h"
#include "wire/share_fetch_request.h"
#include "wire/share_fetch_response.h"

namespace moldau::broker {
namespace {

// What the listeners advertise. A change here is a change of what clients see.
constexpr std::string_view kAdvertised =
    "0 Produce 3-13 broker\n"
    "1 Fetch 4-18 broker controller\n"
    "2 ListOffsets 1-11 broker\n"
    "3 Metadata 0-13 broker\n"
    "8 OffsetCommit 2-10 broker\n"
    "9 OffsetFetch 1-10 broker\n"
    "10 FindCoordinator 0-6 broker\n"
    "11 JoinGroup 0-9 broker\n"
    "12 Heartbeat 0-4 broker\n"
    "13 LeaveGroup 0-5 broker\n"
    "14 SyncGroup 0-5 broker\n"
    "15 DescribeGroups 0-6 broker\n"
    "16 ListGroups 0-5 broker\n"
    "17 SaslHandshake 0-1 broker controller\n"
    "18 ApiVersions 0-5 broker controller\n"
    "19 CreateTopics 2-7 broker controller\n"
    "20 DeleteTopics 1-6 broker controller\n"
    "21 DeleteRecords 0-2 broker\n"
    "22 InitProducerId 0-5 broker\n"
    "23 OffsetForLeaderEpoch 2-4 broker\n"
    "24 AddPartitionsToTxn 0-5 broker\n"
    "25 AddOffsetsToTxn 0-4 broker\n"
    "26 EndTxn 0-5 broker\n"
    "27 WriteTxnMarkers 1-2 broker\n"
    "28 TxnOffsetCommit 0-6 broker\n"
    "29 DescribeAcls 1-3 broker controller\n"
    "30 CreateAcls 1-3 broker controller\n"
    "31 DeleteAcls 1-3 broker controller\n"
    "32 DescribeConfigs 1-4 broker controller\n"
    "33 AlterConfigs 0-2 broker controller\n"
    "34 AlterReplicaLogDirs 1-2 broker\n"
    "35 DescribeLogDirs 1-5 broker\n"
    "36 SaslAuthenticate 0-2 broker controller\n"
    "37 CreatePartitions 0-3 broker controller\n"
    "38 CreateDelegationToken 1-3 broker controller\n"
    "39 RenewDelegationToken 1-2 broker controller\n"
    "40 ExpireDelegationToken 1-2 broker controller\n"
    "41 DescribeDelegationToken 1-3 broker controller\n"
    "42 DeleteGroups 0-3 broker\n"
    "43 ElectLeaders 0-2 broker controller\n"
    "44 IncrementalAlterConfigs 0-1 broker controller\n"
    "45 AlterPartitionReassignments 0-1 broker controller\n"
    "46 ListPartitionReassignments 0-0 broker controller\n"
    "47 OffsetDelete 0-0 broker\n"
    "48 DescribeClientQuotas 0-1 broker\n"
    "49 AlterClientQuotas 0-1 broker controller\n"
    "50 DescribeUserScramCredentials 0-0 broker controller\n"
    "51 AlterUserScramCredentials 0-0 broker controller\n"
    "52 Vote 0-2 controller\n"
    "53 BeginQuorumEpoch 0-1 controller\n"
    "54 EndQuorumEpoch 0-1 controller\n"
    "55 DescribeQuorum 0-2 broker controller\n"
    "56 AlterPartition 2-3 controller\n"
    "57 UpdateFeatures 0-2 broker controller\n"
    "58 Envelope 0-0 controller\n"
    "59 FetchSnapshot 0-1 controller\n"
    "60 DescribeCluster 0-2 broker controller\n"
    "61 DescribeProducers 0-0 broker\n"
    "62 BrokerRegistration 0-4 controller\n"
    "63 BrokerHeartbeat 0-2 controller\n"
    "64 UnregisterBroker 0-0 broker controller\n"
    "65 DescribeTransactions 0-0 broker\n"
    "66 ListTransactions 0-2 broker\n"
    "67 AllocateProducerIds 0-0 controller\n"
    "68 ConsumerGroupHeartbeat 0-1 broker\n"
    "69 ConsumerGroupDescribe 0-1 broker\n"
    "70 ControllerRegistration 0-0 controller\n"
    "73 AssignReplicasToDirs 0-0 controller\n"
    "74 ListConfigResources 0-1 broker\n"
    "75 DescribeTopicPartitions 0-0 broker\n"
    "76 ShareGroupHeartbeat 1-1 broker\n"
    "77 ShareGroupDescribe 1-1 broker\n"
    "78 ShareFetch 1-2 broker\n"
    "79 ShareAcknowledge 1-2 broker\n"
    "80 AddRaftVoter 0-1 broker controller\n"
    "81 RemoveRaftVoter 0-0 broker controller\n"
    "82 UpdateRaftVoter 0-0 controller\n"
    "83 InitializeShareGroupState 0-0 broker\n"
    "84 ReadShareGroupState 0-0 broker\n"
    "85 WriteShareGroupState 0-1 broker\n"
    "86 DeleteShareGroupState 0-0 broker\n"
    "87 ReadShareGroupStateSummary 0-1 broker\n"
    "88 StreamsGroupHeartbeat 0-1 broker\n"
    "89 StreamsGroupDescribe 0-1 broker\n"
    "90 DescribeShareGroupOffsets 0-1 broker\n"
    "91 AlterShareGroupOffsets 0-0 broker\n"
    "92 DeleteShareGroupOffsets 0-0 broker\n"
    "93 StreamsGroupTopologyDescriptionUpdate 0-0 broker\n"
    "94 UnregisterController 0-0 broker controller\n";

std::string advertised(const ApiTable& table) {
  std::string text;
  for (const Api& api : table.of_kafka()) {
    text += fmt::format("{} {} {}-{}{}{}\n", static_cast<std::int16_t>(api.key),
                        wire::find_api(api.key)->name, api.min_version, api.max_version,
                        api.on_broker ? " broker" : "", api.on_controller ? " controller" : "");
  }
  return text;
}

using Apis = NodeTest;

TEST_F(Apis, AreThoseWeMeanToAdvertise) {
  const Broker broker(node_.loops(), config());
  EXPECT_EQ(advertised(broker.apis()), kAdvertised);
}

// A request with enough in it for an answer that has something in it. Most need nothing.
struct Sample {
  std::int16_t version;
  bool of_metadata_log;  // asked on the controller listener
  base::TopicId topic_id;
};
const base::TopicName kTopic{"topic"};

template <class Request>
void fill(Request&, const Sample&) {}

void fill(wire::ApiVersionsRequest& request, const Sample& sample) {
  if (sample.version < 3) return;
  request.client_software_name = "test";
  request.client_software_version = "1";
}
void fill(wire::CreateTopicsRequest& request, const Sample& sample) {
  auto& topic = request.topics.emplace_back();
  topic.name = base::TopicName(fmt::format("made-{}", sample.version));
  topic.num_partitions = 1;
  topic.replication_factor = 1;
}
void fill(wire::CreatePartitionsRequest& request, const Sample& sample) {
  request.timeout_ms = 10s;
  auto& topic = request.topics.emplace_back();
  topic.name = kTopic;
  topic.count = 2 + sample.version;
  topic.assignments = std::nullopt;
}
void fill(wire::DeleteRecordsRequest& request, const Sample&) {
  auto& topic = request.topics.emplace_back();
  topic.name = kTopic;
  topic.partitions.emplace_back().offset = base::Offset(-1);
}
void fill(wire::ElectLeadersRequest& request, const Sample& sample) {
  request.election_type = sample.version == 0 ? 0 : 7;
  auto& topic = request.topic_partitions->emplace_back();
  topic.topic = kTopic;
  topic.partitions.emplace_back(0);
}
void fill(wire::AlterReplicaLogDirsRequest& request, const Sample&) {
  auto& directory = request.dirs.emplace_back();
  directory.path = "/elsewhere";
  auto& topic = directory.topics.emplace_back();
  topic.name = kTopic;
  topic.partitions.emplace_back(0);
}
void fill(wire::AlterPartitionReassignmentsRequest& request, const Sample&) {
  auto& topic = request.topics.emplace_back();
  topic.name = kTopic;
  topic.partitions.emplace_back().replicas = {{base::BrokerId(1)}};
}
void fill(wire::ListPartitionReassignmentsRequest& request, const Sample&) {
  request.topics = std::nullopt;
}
void fill(wire::AlterClientQuotasRequest& request, const Sample&) {
  auto& entry = request.entries.emplace_back();
  entry.entity.emplace_back().entity_type = "user";
  entry.entity.front().entity_name = "bob";
  auto& op = entry.ops.emplace_back();
  op.key = "producer_byte_rate";
  op.value = 1'000'000;
}
void fill(wire::UnregisterBrokerRequest& request, const Sample&) {
  request.broker_id = base::BrokerId(77);
}
void fill(wire::DeleteTopicsRequest& request, const Sample& sample) {
  request.timeout_ms = 10s;
  if (sample.version < 6) {
    request.topic_names.emplace_back("unknown");
  } else {
    request.topics.emplace_back().name = base::TopicName("unknown");
  }
}
template <class Configs>
void fill_configs(Configs& request) {
  auto& resource = request.resources.emplace_back();
  resource.resource_type = 2;
  resource.resource_name = kTopic.value();
}
void fill(wire::DescribeConfigsRequest& request, const Sample&) { fill_configs(request); }
void fill(wire::AlterConfigsRequest& request, const Sample&) { fill_configs(request); }
void fill(wire::IncrementalAlterConfigsRequest& request, const Sample&) { fill_configs(request); }
void fill(wire::DescribeQuorumRequest& request, const Sample&) {
  auto& topic = request.topics.emplace_back();
  topic.topic_name = base::TopicName("__cluster_metadata");
  topic.partitions.emplace_back();
}
void fill(wire::ListOffsetsRequest& request, const Sample&) {
  auto& topic = request.topics.emplace_back();
  topic.name = kTopic;
  topic.partitions.emplace_back().timestamp = base::Timestamp(-1);
}
void fill(wire::OffsetForLeaderEpochRequest& request, const Sample&) {
  auto& topic = request.topics.emplace_back();
  topic.topic = kTopic;
  topic.partitions.emplace_back();
}
void fill(wire::DescribeProducersRequest& request, const Sample&) {
  auto& topic = request.topics.emplace_back();
  topic.name = kTopic;
  topic.partition_indexes.emplace_back(0);
}
void fill(wire::DescribeTopicPartitionsRequest& request, const Sample&) {
  request.topics.emplace_back().name = kTopic;
}
void fill(wire::MetadataRequest& request, const Sample&) {
  request.topics->emplace_back().name = kTopic;
}
void fill(wire::FindCoordinatorRequest& request, const Sample& sample) {
  if (sample.version < 4) {
    request.key = "group";
  } else {
    request.coordinator_keys = {"group"};
  }
}
void fill(wire::JoinGroupRequest& request, const Sample& sample) {
  request.group_id = base::GroupId(fmt::format("group-{}", sample.version));
  request.session_timeout_ms = base::Milliseconds32(10'000);
  request.protocol_type = "consumer";
  request.protocols.emplace_back().name = "range";
}
void fill(wire::SyncGroupRequest& request, const Sample& sample) {
  request.group_id = base::GroupId("group");
  if (sample.version < 5) return;
  request.protocol_type = "consumer";
  request.protocol_name = "range";
}
void fill(wire::LeaveGroupRequest& request, const Sample& sample) {
  request.group_id = base::GroupId("group");
  if (sample.version >= 3) request.members.emplace_back().member_id = "unknown";
}
void fill(wire::OffsetCommitRequest& request, const Sample& sample) {
  request.group_id = base::GroupId("offsets");
  auto& topic = request.topics.emplace_back();
  if (sample.version < 10) {
    topic.name = kTopic;
  } else {
    topic.topic_id = sample.topic_id;
  }
  topic.partitions.emplace_back();
}
void fill(wire::OffsetFetchRequest& request, const Sample& sample) {
  if (sample.version < 8) {
    request.group_id = base::GroupId("offsets");
    auto& topic = request.topics->emplace_back();
    topic.name = kTopic;
    topic.partition_indexes.emplace_back(0);
    return;
  }
  auto& group = request.groups.emplace_back();
  group.group_id = base::GroupId("offsets");
  auto& topic = group.topics->emplace_back();
  if (sample.version < 10) {
    topic.name = kTopic;
  } else {
    topic.topic_id = sample.topic_id;
  }
  topic.partition_indexes.emplace_back(0);
}
void fill(wire::OffsetDeleteRequest& request, const Sample&) {
  request.group_id = base::GroupId("offsets");
  auto& topic = request.topics.emplace_back();
  topic.name = kTopic;
  topic.partitions.emplace_back();
}
void fill(wire::DescribeGroupsRequest& request, const Sample&) {
  request.groups = {base::GroupId("offsets"), base::GroupId("unknown")};
}
void fill(wire::ConsumerGroupDescribeRequest& request, const Sample&) {
  request.group_ids = {base::GroupId("offsets"), base::GroupId("unknown")};
}
void fill(wire::StreamsGroupDescribeRequest& request, const Sample&) {
  request.group_ids = {base::GroupId("offsets"), base::GroupId("unknown")};
}
void fill(wire::TxnOffsetCommitRequest& request, const Sample&) {
  request.transactional_id = base::TransactionalId("unknown");
  request.group_id = base::GroupId("offsets");
  auto& topic = request.topics.emplace_back();
  topic.name = base::TopicName("unknown");
  topic.partitions.emplace_back();
}
void fill(wire::DeleteGroupsRequest& request, const Sample&) {
  request.groups_names = {base::GroupId("offsets"), base::GroupId("unknown")};
}
void fill(wire::InitProducerIdRequest& request, const Sample&) {
  request.transactional_id = std::nullopt;
}
void fill(wire::DescribeTransactionsRequest& request, const Sample&) {
  request.transactional_ids = {base::TransactionalId("payments")};
}
void fill(wire::ProduceRequest& request, const Sample& sample) {
  request.acks = -1;
  auto& topic = request.topic_data.emplace_back();
  if (sample.version < 13) {
    topic.name = kTopic;
  } else {
    topic.topic_id = sample.topic_id;
  }
  topic.partition_data.emplace_back();
}
void fill(wire::FetchRequest& request, const Sample& sample) {
  auto& topic = request.topics.emplace_back();
  if (sample.version < 13) {
    topic.topic = sample.of_metadata_log ? base::TopicName("__cluster_metadata") : kTopic;
  } else {
    topic.topic_id = sample.of_metadata_log ? base::kMetadataTopicId : sample.topic_id;
  }
  auto& partition = topic.partitions.emplace_back();
  partition.fetch_offset = base::Offset(0);
  partition.partition_max_bytes = 1'000;
}

class EveryApi : public ServingNodeTest {
 public:
  void SetUp() override {
    ServingNodeTest::SetUp();
    clients_ = connect(9092);
    ASSERT_NE(clients_, nullptr);
    wire::CreateTopicsRequest create;
    fill(create, {});
    create.topics[0].name = kTopic;
    const auto created = call<wire::CreateTopicsResponse>(std::move(create));
    topic_id_ = created.topics.at(0).topic_id;
  }
  void TearDown() override {
    if (clients_ != nullptr) sim::run_task(world_, loop(), clients_->close_and_join());
    clients_.reset();
    ServingNodeTest::TearDown();
  }

  template <class Request, class Response>
  void each() {
    const auto key = static_cast<std::int16_t>(Request::kApiKey);
    for (const ListenerKind kind : {ListenerKind::kBroker, ListenerKind::kController}) {
      const Api* api = broker_->apis().find(key, kind);
      if (api == nullptr) continue;
      const bool controller = kind == ListenerKind::kController;
      client::Channel& channel = controller ? *channel_ : *clients_;
      for (std::int16_t version = api->min_version; version <= api->max_version; ++version) {
        Request request;
        fill(request, {.version = version, .of_metadata_log = controller, .topic_id = topic_id_});
        const auto answer = run(channel.call_at<Response>(std::move(request), version));
        ASSERT_TRUE(answer.has_value()) << wire::find_api(key)->name << " version " << version
                                        << (controller ? " of the controller listener: " : ": ")
                                        << answer.error().message << "\n"
                                        << log_;
      }
    }
    asked_.insert(key);
  }

  std::unique_ptr<client::Channel> clients_;
  base::TopicId topic_id_;
  std::set<std::int16_t> asked_;
};

template <class Test>
void ask_each_of_share_groups(Test& test) {
  test.template each<wire::ShareGroupHeartbeatRequest, wire::ShareGroupHeartbeatResponse>();
  test.template each<wire::ShareGroupDescribeRequest, wire::ShareGroupDescribeResponse>();
  test.template each<wire::ShareFetchRequest, wire::ShareFetchResponse>();
  test.template each<wire::ShareAcknowledgeRequest, wire::ShareAcknowledgeResponse>();
  test.template each<wire::InitializeShareGroupStateRequest,
                     wire::InitializeShareGroupStateResponse>();
  test.template each<wire::ReadShareGroupStateRequest, wire::ReadShareGroupStateResponse>();
  test.template each<wire::WriteShareGroupStateRequest, wire::WriteShareGroupStateResponse>();
  test.template each<wire::DeleteShareGroupStateRequest, wire::DeleteShareGroupStateResponse>();
  test.template each<wire::ReadShareGroupStateSummaryRequest,
                     wire::ReadShareGroupStateSummaryResponse>();
  test.template each<wire::DescribeShareGroupOffsetsRequest,
                     wire::DescribeShareGroupOffsetsResponse>();
  test.template each<wire::AlterShareGroupOffsetsRequest, wire::AlterShareGroupOffsetsResponse>();
  test.template each<wire::DeleteShareGroupOffsetsRequest, wire::DeleteShareGroupOffsetsResponse>();
}

template <class Test>
void ask_each_of_clients(Test& test) {
  test.template each<wire::ProduceRequest, wire::ProduceResponse>();
  test.template each<wire::FetchRequest, wire::FetchResponse>();
  test.template each<wire::ListOffsetsRequest, wire::ListOffsetsResponse>();
  test.template each<wire::MetadataRequest, wire::MetadataResponse>();
  test.template each<wire::FindCoordinatorRequest, wire::FindCoordinatorResponse>();
  test.template each<wire::JoinGroupRequest, wire::JoinGroupResponse>();
  test.template each<wire::SyncGroupRequest, wire::SyncGroupResponse>();
  test.template each<wire::HeartbeatRequest, wire::HeartbeatResponse>();
  test.template each<wire::LeaveGroupRequest, wire::LeaveGroupResponse>();
  test.template each<wire::OffsetCommitRequest, wire::OffsetCommitResponse>();
  test.template each<wire::OffsetFetchRequest, wire::OffsetFetchResponse>();
  test.template each<wire::OffsetDeleteRequest, wire::OffsetDeleteResponse>();
  test.template each<wire::TxnOffsetCommitRequest, wire::TxnOffsetCommitResponse>();
  test.template each<wire::ConsumerGroupHeartbeatRequest, wire::ConsumerGroupHeartbeatResponse>();
  test.template each<wire::ConsumerGroupDescribeRequest, wire::ConsumerGroupDescribeResponse>();
  test.template each<wire::StreamsGroupHeartbeatRequest, wire::StreamsGroupHeartbeatResponse>();
  test.template each<wire::StreamsGroupDescribeRequest, wire::StreamsGroupDescribeResponse>();
  test.template each<wire::StreamsGroupTopologyDescriptionUpdateRequest,
                     wire::StreamsGroupTopologyDescriptionUpdateResponse>();
  test.template each<wire::ListGroupsRequest, wire::ListGroupsResponse>();
  test.template each<wire::DescribeGroupsRequest, wire::DescribeGroupsResponse>();
  test.template each<wire::DeleteGroupsRequest, wire::DeleteGroupsResponse>();
  test.template each<wire::ApiVersionsRequest, wire::ApiVersionsResponse>();
  test.template each<wire::CreateTopicsRequest, wire::CreateTopicsResponse>();
  test.template each<wire::DeleteTopicsRequest, wire::DeleteTopicsResponse>();
  test.template each<wire::InitProducerIdRequest, wire::InitProducerIdResponse>();
  test.template each<wire::OffsetForLeaderEpochRequest, wire::OffsetForLeaderEpochResponse>();
  test.template each<wire::AddPartitionsToTxnRequest, wire::AddPartitionsToTxnResponse>();
  test.template each<wire::AddOffsetsToTxnRequest, wire::AddOffsetsToTxnResponse>();
  test.template each<wire::EndTxnRequest, wire::EndTxnResponse>();
  test.template each<wire::DescribeTransactionsRequest, wire::DescribeTransactionsResponse>();
  test.template each<wire::ListTransactionsRequest, wire::ListTransactionsResponse>();
  test.template each<wire::WriteTxnMarkersRequest, wire::WriteTxnMarkersResponse>();
  test.template each<wire::DescribeAclsRequest, wire::DescribeAclsResponse>();
  test.template each<wire::CreateAclsRequest, wire::CreateAclsResponse>();
  test.template each<wire::DeleteAclsRequest, wire::DeleteAclsResponse>();
  test.template each<wire::DescribeConfigsRequest, wire::DescribeConfigsResponse>();
  test.template each<wire::AlterConfigsRequest, wire::AlterConfigsResponse>();
  test.template each<wire::ListConfigResourcesRequest, wire::ListConfigResourcesResponse>();
  test.template each<wire::AlterReplicaLogDirsRequest, wire::AlterReplicaLogDirsResponse>();
  test.template each<wire::DescribeLogDirsRequest, wire::DescribeLogDirsResponse>();
  test.template each<wire::CreatePartitionsRequest, wire::CreatePartitionsResponse>();
  test.template each<wire::DeleteRecordsRequest, wire::DeleteRecordsResponse>();
  test.template each<wire::ElectLeadersRequest, wire::ElectLeadersResponse>();
  test.template each<wire::AlterPartitionReassignmentsRequest,
                     wire::AlterPartitionReassignmentsResponse>();
  test.template each<wire::ListPartitionReassignmentsRequest,
                     wire::ListPartitionReassignmentsResponse>();
  test.template each<wire::AlterClientQuotasRequest, wire::AlterClientQuotasResponse>();
  test.template each<wire::DescribeClientQuotasRequest, wire::DescribeClientQuotasResponse>();
  test.template each<wire::DescribeUserScramCredentialsRequest,
                     wire::DescribeUserScramCredentialsResponse>();
  test.template each<wire::AlterUserScramCredentialsRequest,
                     wire::AlterUserScramCredentialsResponse>();
  test.template each<wire::SaslHandshakeRequest, wire::SaslHandshakeResponse>();
  test.template each<wire::SaslAuthenticateRequest, wire::SaslAuthenticateResponse>();
  test.template each<wire::CreateDelegationTokenRequest, wire::CreateDelegationTokenResponse>();
  test.template each<wire::RenewDelegationTokenRequest, wire::RenewDelegationTokenResponse>();
  test.template each<wire::ExpireDelegationTokenRequest, wire::ExpireDelegationTokenResponse>();
  test.template each<wire::DescribeDelegationTokenRequest, wire::DescribeDelegationTokenResponse>();
  test.template each<wire::UnregisterBrokerRequest, wire::UnregisterBrokerResponse>();
  test.template each<wire::IncrementalAlterConfigsRequest, wire::IncrementalAlterConfigsResponse>();
}

template <class Test>
void ask_each(Test& test) {
  ask_each_of_clients(test);
  ask_each_of_share_groups(test);
  test.template each<wire::VoteRequest, wire::VoteResponse>();
  test.template each<wire::BeginQuorumEpochRequest, wire::BeginQuorumEpochResponse>();
  test.template each<wire::EndQuorumEpochRequest, wire::EndQuorumEpochResponse>();
  test.template each<wire::DescribeQuorumRequest, wire::DescribeQuorumResponse>();
  test.template each<wire::AlterPartitionRequest, wire::AlterPartitionResponse>();
  test.template each<wire::UpdateFeaturesRequest, wire::UpdateFeaturesResponse>();
  test.template each<wire::EnvelopeRequest, wire::EnvelopeResponse>();
  test.template each<wire::FetchSnapshotRequest, wire::FetchSnapshotResponse>();
  test.template each<wire::DescribeClusterRequest, wire::DescribeClusterResponse>();
  test.template each<wire::DescribeProducersRequest, wire::DescribeProducersResponse>();
  test.template each<wire::BrokerRegistrationRequest, wire::BrokerRegistrationResponse>();
  test.template each<wire::BrokerHeartbeatRequest, wire::BrokerHeartbeatResponse>();
  test.template each<wire::AllocateProducerIdsRequest, wire::AllocateProducerIdsResponse>();
  test.template each<wire::ControllerRegistrationRequest, wire::ControllerRegistrationResponse>();
  test.template each<wire::AssignReplicasToDirsRequest, wire::AssignReplicasToDirsResponse>();
  test.template each<wire::DescribeTopicPartitionsRequest, wire::DescribeTopicPartitionsResponse>();
  test.template each<wire::AddRaftVoterRequest, wire::AddRaftVoterResponse>();
  test.template each<wire::RemoveRaftVoterRequest, wire::RemoveRaftVoterResponse>();
  test.template each<wire::UpdateRaftVoterRequest, wire::UpdateRaftVoterResponse>();
  test.template each<wire::UnregisterControllerRequest, wire::UnregisterControllerResponse>();
}

// Regression: DescribeQuorum hung up on versions 0 and 1.
TEST_F(EveryApi, IsAnsweredInEachVersion) {
  ask_each(*this);
  for (const Api& api : broker_->apis().of_kafka()) {
    EXPECT_TRUE(asked_.contains(static_cast<std::int16_t>(api.key)))
        << "not asked: " << wire::find_api(api.key)->name;
  }
  EXPECT_EQ(log_, "");
}

// Refuses clients everything, once it is told to, and notes what they were refused. Of the node
// itself a controller asks for ClusterAction.
class RefuseAll final : public Authorizer {
 public:
  bool authorize(const RequestContext& context, Operation operation, ResourceType type,
                 std::string_view name) const override {
    const bool by_node = context.listener->kind == ListenerKind::kController &&
                         operation == Operation::kClusterAction;
    if (!refusing || by_node) return true;
    asked.insert(
        fmt::format("{} of {} {}", static_cast<int>(operation), static_cast<int>(type), name));
    return false;
  }
  bool authorize_any(const RequestContext& context, Operation operation,
                     ResourceType type) const override {
    return authorize(context, operation, type, "any");
  }

  bool refusing = false;
  mutable std::set<std::string> asked;
};

class Rights : public EveryApi {
 public:
  void SetUp() override {
    guards_.authorizer = &refuse_;
    EveryApi::SetUp();
    refuse_.refusing = true;
  }

  template <class Request, class Response>
  void each() {
    constexpr auto kKey = static_cast<std::int16_t>(Request::kApiKey);
    const Api* api = broker_->apis().find(kKey, ListenerKind::kBroker);
    if (api == nullptr) return;
    refuse_.asked.clear();
    Request request;
    fill(request, {.version = api->max_version, .of_metadata_log = false, .topic_id = topic_id_});
    const auto answer = run(clients_->call_at<Response>(std::move(request), api->max_version));
    ASSERT_TRUE(answer.has_value()) << answer.error().message;
    std::string asked;
    for (const std::string& one : refuse_.asked) asked += asked.empty() ? one : ", " + one;
    told_ += fmt::format("{}: {}\n", wire::find_api(kKey)->name, asked);
  }

  RefuseAll refuse_;
  std::string told_;
};

// Operations and types by Kafka's numbers (authorizer.h).
constexpr std::string_view kRightsAsked =
    "Produce: 4 of 2 topic\n"
    "Fetch: 3 of 2 topic\n"
    "ListOffsets: 8 of 2 topic\n"
    "Metadata: 8 of 2 topic\n"
    "FindCoordinator: 8 of 3 group\n"
    "JoinGroup: 3 of 3 group-9\n"
    "SyncGroup: 3 of 3 group\n"
    "Heartbeat: 3 of 3 \n"
    "LeaveGroup: 3 of 3 group\n"
    "OffsetCommit: 3 of 3 offsets\n"
    "OffsetFetch: 8 of 3 offsets\n"
    "OffsetDelete: 6 of 3 offsets\n"
    "TxnOffsetCommit: 4 of 5 unknown\n"
    "ConsumerGroupHeartbeat: 3 of 3 \n"
    "ConsumerGroupDescribe: 8 of 3 offsets, 8 of 3 unknown\n"
    "StreamsGroupHeartbeat: 3 of 3 \n"
    "StreamsGroupDescribe: 8 of 3 offsets, 8 of 3 unknown\n"
    "StreamsGroupTopologyDescriptionUpdate: 3 of 3 \n"
    "ListGroups: 8 of 4 kafka-cluster\n"
    "DescribeGroups: 8 of 3 offsets, 8 of 3 unknown\n"
    "DeleteGroups: 6 of 3 offsets, 6 of 3 unknown\n"
    "ApiVersions: \n"
    "CreateTopics: 5 of 2 made-7, 5 of 4 kafka-cluster\n"
    "DeleteTopics: 6 of 4 kafka-cluster, 8 of 2 unknown\n"
    "InitProducerId: 12 of 4 kafka-cluster, 4 of 2 any\n"
    "OffsetForLeaderEpoch: 8 of 2 topic, 9 of 4 kafka-cluster\n"
    "AddPartitionsToTxn: 9 of 4 kafka-cluster\n"
    "AddOffsetsToTxn: 4 of 5 \n"
    "EndTxn: 4 of 5 \n"
    "DescribeTransactions: 8 of 5 payments\n"
    "ListTransactions: \n"
    "WriteTxnMarkers: 7 of 4 kafka-cluster, 9 of 4 kafka-cluster\n"
    "DescribeAcls: 8 of 4 kafka-cluster\n"
    "CreateAcls: 7 of 4 kafka-cluster\n"
    "DeleteAcls: 7 of 4 kafka-cluster\n"
    "DescribeConfigs: 10 of 2 topic\n"
    "AlterConfigs: 11 of 2 topic\n"
    "ListConfigResources: 10 of 4 kafka-cluster\n"
    "AlterReplicaLogDirs: 7 of 4 kafka-cluster\n"
    "DescribeLogDirs: 8 of 4 kafka-cluster\n"
    "CreatePartitions: 7 of 2 topic\n"
    "DeleteRecords: 6 of 2 topic\n"
    "ElectLeaders: 7 of 4 kafka-cluster\n"
    "AlterPartitionReassignments: 7 of 4 kafka-cluster\n"
    "ListPartitionReassignments: 8 of 4 kafka-cluster\n"
    "AlterClientQuotas: 11 of 4 kafka-cluster\n"
    "DescribeClientQuotas: 10 of 4 kafka-cluster\n"
    "DescribeUserScramCredentials: 8 of 4 kafka-cluster\n"
    "AlterUserScramCredentials: 7 of 4 kafka-cluster\n"
    "SaslHandshake: \n"
    "SaslAuthenticate: \n"
    "CreateDelegationToken: \n"
    "RenewDelegationToken: \n"
    "ExpireDelegationToken: \n"
    "DescribeDelegationToken: \n"
    "UnregisterBroker: 7 of 4 kafka-cluster\n"
    "IncrementalAlterConfigs: 11 of 2 topic\n"
    "ShareGroupHeartbeat: 3 of 3 \n"
    "ShareGroupDescribe: \n"
    "ShareFetch: \n"
    "ShareAcknowledge: \n"
    "InitializeShareGroupState: 9 of 4 kafka-cluster\n"
    "ReadShareGroupState: 9 of 4 kafka-cluster\n"
    "WriteShareGroupState: 9 of 4 kafka-cluster\n"
    "DeleteShareGroupState: 9 of 4 kafka-cluster\n"
    "ReadShareGroupStateSummary: 9 of 4 kafka-cluster\n"
    "DescribeShareGroupOffsets: \n"
    "AlterShareGroupOffsets: 3 of 3 \n"
    "DeleteShareGroupOffsets: 6 of 3 \n"
    "DescribeQuorum: 8 of 4 kafka-cluster\n"
    "UpdateFeatures: 7 of 4 kafka-cluster\n"
    "DescribeCluster: \n"
    "DescribeProducers: 3 of 2 topic\n"
    "DescribeTopicPartitions: 8 of 2 topic\n"
    "AddRaftVoter: 7 of 4 kafka-cluster\n"
    "RemoveRaftVoter: 7 of 4 kafka-cluster\n"
    "UnregisterController: 7 of 4 kafka-cluster\n";

// Guards: access
TEST_F(Rights, AreAskedForByEveryApi) {
  ask_each(*this);
  EXPECT_EQ(told_, kRightsAsked);
}

}  // namespace
}  // namespace moldau::broker
