// Requests about groups and transactional ids: each goes to its coordinator.
#include <cstdint>
#include <vector>

#include "gateway/internal/split.h"
#include "wire/add_offsets_to_txn_request.h"
#include "wire/add_partitions_to_txn_request.h"
#include "wire/alter_share_group_offsets_request.h"
#include "wire/consumer_group_describe_request.h"
#include "wire/consumer_group_describe_response.h"
#include "wire/consumer_group_heartbeat_request.h"
#include "wire/delete_groups_request.h"
#include "wire/delete_groups_response.h"
#include "wire/delete_share_group_offsets_request.h"
#include "wire/describe_groups_request.h"
#include "wire/describe_groups_response.h"
#include "wire/describe_share_group_offsets_request.h"
#include "wire/describe_share_group_offsets_response.h"
#include "wire/describe_transactions_request.h"
#include "wire/describe_transactions_response.h"
#include "wire/end_txn_request.h"
#include "wire/heartbeat_request.h"
#include "wire/init_producer_id_request.h"
#include "wire/join_group_request.h"
#include "wire/leave_group_request.h"
#include "wire/offset_commit_request.h"
#include "wire/offset_delete_request.h"
#include "wire/offset_fetch_request.h"
#include "wire/offset_fetch_response.h"
#include "wire/share_group_describe_request.h"
#include "wire/share_group_describe_response.h"
#include "wire/share_group_heartbeat_request.h"
#include "wire/streams_group_describe_request.h"
#include "wire/streams_group_describe_response.h"
#include "wire/streams_group_heartbeat_request.h"
#include "wire/streams_group_topology_description_update_request.h"
#include "wire/sync_group_request.h"
#include "wire/txn_offset_commit_request.h"

namespace moldau::broker::gateway {
namespace {

// From this version on OffsetFetch has a list of groups.
constexpr std::int16_t kOffsetFetchGroupsVersion = 8;
// From this version on AddPartitionsToTxn is what a partition's leader sends.
constexpr std::int16_t kAddPartitionsOfBrokersVersion = 4;

base::BrokerId coordinator_of(const Places& places, const auto& id) {
  return places.coordinator(id);
}
// Any broker hands out the id of a producer without transactions.
base::BrokerId coordinator_of(const Places& places,
                              const std::optional<base::TransactionalId>& id) {
  return id ? places.coordinator(*id) : places.entry();
}
base::BrokerId coordinator_of(const Places& places,
                              const wire::OffsetFetchRequest::OffsetFetchRequestGroup& group) {
  return places.coordinator(group.group_id);
}
base::BrokerId coordinator_of(
    const Places& places,
    const wire::DescribeShareGroupOffsetsRequest::DescribeShareGroupOffsetsRequestGroup& group) {
  return places.coordinator(group.group_id);
}

template <class Message, auto kId>
Split whole_by_id(const Cutting& cutting) {
  Message message;
  if (auto refused = read_body(*cutting.shard, *cutting.request, message)) {
    return {.refusal = std::move(refused)};
  }
  return whole_for(cutting, coordinator_of(cutting.places, message.*kId));
}
template <class Message>
constexpr Splitter kByGroupId = &whole_by_id<Message, &Message::group_id>;
template <class Message>
constexpr Splitter kByTransactionalId = &whole_by_id<Message, &Message::transactional_id>;

template <class Message, auto kIds, class Response, auto kResults>
Split split_ids(const Cutting& cutting) {
  return split_by<Message>(
      cutting,
      [](Message& message, Sieve& sieve) {
        std::erase_if(message.*kIds, [&](const auto& id) {
          return sieve.drops(coordinator_of(sieve.places(), id));
        });
      },
      kMergeLists<Response, kResults>);
}

Split split_offset_fetch(const Cutting& cutting) {
  using Message = wire::OffsetFetchRequest;
  using Response = wire::OffsetFetchResponse;
  return cutting.request->context.api_version < kOffsetFetchGroupsVersion
             ? kByGroupId<Message>(cutting)
             : split_ids<Message, &Message::groups, Response, &Response::groups>(cutting);
}

Split split_add_partitions(const Cutting& cutting) {
  using Message = wire::AddPartitionsToTxnRequest;
  const RequestContext& context = cutting.request->context;
  if (context.api_version >= kAddPartitionsOfBrokersVersion) {
    return {.refusal = refuse_of_nodes(*cutting.shard, context)};
  }
  return whole_by_id<Message, &Message::v3_and_below_transactional_id>(cutting);
}

}  // namespace

Splitter group_splitter(wire::ApiKey key) {
  switch (key) {
    case wire::ApiKey::kJoinGroup:
      return kByGroupId<wire::JoinGroupRequest>;
    case wire::ApiKey::kSyncGroup:
      return kByGroupId<wire::SyncGroupRequest>;
    case wire::ApiKey::kHeartbeat:
      return kByGroupId<wire::HeartbeatRequest>;
    case wire::ApiKey::kLeaveGroup:
      return kByGroupId<wire::LeaveGroupRequest>;
    case wire::ApiKey::kConsumerGroupHeartbeat:
      return kByGroupId<wire::ConsumerGroupHeartbeatRequest>;
    case wire::ApiKey::kOffsetCommit:
      return kByGroupId<wire::OffsetCommitRequest>;
    case wire::ApiKey::kTxnOffsetCommit:
      return kByGroupId<wire::TxnOffsetCommitRequest>;
    case wire::ApiKey::kOffsetDelete:
      return kByGroupId<wire::OffsetDeleteRequest>;
    case wire::ApiKey::kOffsetFetch:
      return &split_offset_fetch;
    case wire::ApiKey::kDescribeGroups:
      return &split_ids<wire::DescribeGroupsRequest, &wire::DescribeGroupsRequest::groups,
                        wire::DescribeGroupsResponse, &wire::DescribeGroupsResponse::groups>;
    case wire::ApiKey::kConsumerGroupDescribe: {
      using Message = wire::ConsumerGroupDescribeRequest;
      using Response = wire::ConsumerGroupDescribeResponse;
      return &split_ids<Message, &Message::group_ids, Response, &Response::groups>;
    }
    case wire::ApiKey::kShareGroupHeartbeat:
      return kByGroupId<wire::ShareGroupHeartbeatRequest>;
    case wire::ApiKey::kAlterShareGroupOffsets:
      return kByGroupId<wire::AlterShareGroupOffsetsRequest>;
    case wire::ApiKey::kDeleteShareGroupOffsets:
      return kByGroupId<wire::DeleteShareGroupOffsetsRequest>;
    case wire::ApiKey::kShareGroupDescribe: {
      using Message = wire::ShareGroupDescribeRequest;
      using Response = wire::ShareGroupDescribeResponse;
      return &split_ids<Message, &Message::group_ids, Response, &Response::groups>;
    }
    case wire::ApiKey::kDescribeShareGroupOffsets: {
      using Message = wire::DescribeShareGroupOffsetsRequest;
      using Response = wire::DescribeShareGroupOffsetsResponse;
      return &split_ids<Message, &Message::groups, Response, &Response::groups>;
    }
    case wire::ApiKey::kStreamsGroupHeartbeat:
      return kByGroupId<wire::StreamsGroupHeartbeatRequest>;
    case wire::ApiKey::kStreamsGroupTopologyDescriptionUpdate:
      return kByGroupId<wire::StreamsGroupTopologyDescriptionUpdateRequest>;
    case wire::ApiKey::kStreamsGroupDescribe: {
      using Message = wire::StreamsGroupDescribeRequest;
      using Response = wire::StreamsGroupDescribeResponse;
      return &split_ids<Message, &Message::group_ids, Response, &Response::groups>;
    }
    case wire::ApiKey::kDeleteGroups:
      return &split_ids<wire::DeleteGroupsRequest, &wire::DeleteGroupsRequest::groups_names,
                        wire::DeleteGroupsResponse, &wire::DeleteGroupsResponse::results>;
    default:
      return nullptr;
  }
}

Splitter transaction_splitter(wire::ApiKey key) {
  switch (key) {
    case wire::ApiKey::kInitProducerId:
      return kByTransactionalId<wire::InitProducerIdRequest>;
    case wire::ApiKey::kAddPartitionsToTxn:
      return &split_add_partitions;
    case wire::ApiKey::kAddOffsetsToTxn:
      return kByTransactionalId<wire::AddOffsetsToTxnRequest>;
    case wire::ApiKey::kEndTxn:
      return kByTransactionalId<wire::EndTxnRequest>;
    case wire::ApiKey::kDescribeTransactions: {
      using Message = wire::DescribeTransactionsRequest;
      using Response = wire::DescribeTransactionsResponse;
      return &split_ids<Message, &Message::transactional_ids, Response,
                        &Response::transaction_states>;
    }
    default:
      return nullptr;
  }
}

}  // namespace moldau::broker::gateway
