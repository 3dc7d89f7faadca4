#include "coord/refusal.h"

#include <utility>

#include "coord/offset_fetch_forms.h"

namespace moldau::coord {
namespace {

using wire::ErrorCode;

// Before this version an OffsetFetch can carry errors of partitions only.
constexpr std::int16_t kGroupErrorVersion = 2;

template <class Refused, class Request>
Refused refused_commit(const Request& request, ErrorCode error) {
  Refused response;
  for (const auto& topic : request.topics) {
    auto& refused = response.topics.emplace_back();
    refused.name = topic.name;
    refused.topic_id = topic.topic_id;
    for (const auto& partition : topic.partitions) {
      refused.partitions.push_back(
          {.partition_index = partition.partition_index, .error_code = error, .unknown_tags = {}});
    }
  }
  return response;
}

}  // namespace

wire::JoinGroupResponse refusal(const wire::JoinGroupRequest&, std::int16_t version,
                                ErrorCode error) {
  wire::JoinGroupResponse response;
  response.error_code = error;
  // Version 7 tells "no protocol" by null, those before by an empty name.
  if (version >= 7) response.protocol_name.reset();
  return response;
}

wire::SyncGroupResponse refusal(const wire::SyncGroupRequest&, std::int16_t, ErrorCode error) {
  wire::SyncGroupResponse response;
  response.error_code = error;
  return response;
}

wire::HeartbeatResponse refusal(const wire::HeartbeatRequest&, std::int16_t, ErrorCode error) {
  wire::HeartbeatResponse response;
  const bool loading = error == ErrorCode::kCoordinatorLoadInProgress;
  response.error_code = loading ? ErrorCode::kNone : error;
  return response;
}

wire::LeaveGroupResponse refusal(const wire::LeaveGroupRequest&, std::int16_t, ErrorCode error) {
  wire::LeaveGroupResponse response;
  response.error_code = error;
  return response;
}

wire::OffsetCommitResponse refusal(const wire::OffsetCommitRequest& request, std::int16_t,
                                   ErrorCode error) {
  return refused_commit<wire::OffsetCommitResponse>(request, error);
}

wire::TxnOffsetCommitResponse refusal(const wire::TxnOffsetCommitRequest& request, std::int16_t,
                                      ErrorCode error) {
  return refused_commit<wire::TxnOffsetCommitResponse>(request, error);
}

MarkerResponse refusal(const TxnMarker&, std::int16_t, ErrorCode error) {
  return {.error_code = error};
}

wire::ConsumerGroupHeartbeatResponse refusal(const wire::ConsumerGroupHeartbeatRequest&,
                                             std::int16_t, ErrorCode error) {
  wire::ConsumerGroupHeartbeatResponse response;
  response.error_code = error;
  return response;
}

wire::ConsumerGroupDescribeResponse refusal(const wire::ConsumerGroupDescribeRequest& request,
                                            std::int16_t, ErrorCode error) {
  wire::ConsumerGroupDescribeResponse response;
  for (const base::GroupId& id : request.group_ids) {
    auto& described = response.groups.emplace_back();
    described.group_id = id;
    described.error_code = error;
  }
  return response;
}

wire::StreamsGroupHeartbeatResponse refusal(const wire::StreamsGroupHeartbeatRequest&, std::int16_t,
                                            ErrorCode error) {
  wire::StreamsGroupHeartbeatResponse response;
  response.error_code = error;
  return response;
}

wire::StreamsGroupDescribeResponse refusal(const wire::StreamsGroupDescribeRequest& request,
                                           std::int16_t, ErrorCode error) {
  wire::StreamsGroupDescribeResponse response;
  for (const base::GroupId& id : request.group_ids) {
    auto& described = response.groups.emplace_back();
    described.group_id = id;
    described.error_code = error;
  }
  return response;
}

OffsetFetchResponseGroup refusal(const OffsetFetchRequestGroup& request, std::int16_t version,
                                 ErrorCode error) {
  OffsetFetchResponseGroup response;
  response.group_id = request.group_id;
  if (version >= kGroupErrorVersion) {
    response.error_code = error;
    return response;
  }
  if (!request.topics) return response;
  for (const auto& topic : *request.topics) {
    auto& refused = response.topics.emplace_back();
    refused.name = topic.name;
    for (const base::PartitionIndex index : topic.partition_indexes) {
      refused.partitions.push_back(no_offset(index, error));
    }
  }
  return response;
}

ShareOutcome refusal(const ShareRequest&, std::int16_t, ErrorCode error) {
  ShareOutcome outcome;
  outcome.error_code = error;
  return outcome;
}

wire::ShareGroupDescribeResponse refusal(const wire::ShareGroupDescribeRequest& request,
                                         std::int16_t, ErrorCode error) {
  wire::ShareGroupDescribeResponse response;
  for (const base::GroupId& id : request.group_ids) {
    auto& described = response.groups.emplace_back();
    described.group_id = id;
    described.error_code = error;
  }
  return response;
}

wire::OffsetDeleteResponse refusal(const wire::OffsetDeleteRequest&, std::int16_t,
                                   ErrorCode error) {
  wire::OffsetDeleteResponse response;
  response.error_code = error;
  return response;
}

wire::DeleteGroupsResponse refusal(const wire::DeleteGroupsRequest& request, std::int16_t,
                                   ErrorCode error) {
  wire::DeleteGroupsResponse response;
  for (const base::GroupId& id : request.groups_names) {
    auto& result = response.results.emplace_back();
    result.group_id = id;
    result.error_code = error;
  }
  return response;
}

wire::DescribeGroupsResponse refusal(const wire::DescribeGroupsRequest& request, std::int16_t,
                                     ErrorCode error) {
  wire::DescribeGroupsResponse response;
  for (const base::GroupId& id : request.groups) {
    auto& described = response.groups.emplace_back();
    described.group_id = id;
    described.error_code = error;
  }
  return response;
}

wire::ListGroupsResponse refusal(const wire::ListGroupsRequest&, std::int16_t, ErrorCode error) {
  wire::ListGroupsResponse response;
  response.error_code = error;
  return response;
}

}  // namespace moldau::coord
