// The answer that refuses a whole request, as Kafka gives it: while a partition loads, when it is
// led elsewhere, or when the group may not be used. Pure; any loop. Source: getErrorResponse() of
// the requests and GroupCoordinatorService.java (4.4).
#pragma once

#include <cstdint>

#include "coord/group_coordinator.h"
#include "wire/error_code.h"

namespace moldau::coord {

[[nodiscard]] wire::JoinGroupResponse refusal(const wire::JoinGroupRequest& request,
                                              std::int16_t version, wire::ErrorCode error);
[[nodiscard]] wire::SyncGroupResponse refusal(const wire::SyncGroupRequest& request,
                                              std::int16_t version, wire::ErrorCode error);
// While the partition loads a heartbeat is good: the member shall not leave its group.
[[nodiscard]] wire::HeartbeatResponse refusal(const wire::HeartbeatRequest& request,
                                              std::int16_t version, wire::ErrorCode error);
[[nodiscard]] wire::LeaveGroupResponse refusal(const wire::LeaveGroupRequest& request,
                                               std::int16_t version, wire::ErrorCode error);
[[nodiscard]] wire::OffsetCommitResponse refusal(const wire::OffsetCommitRequest& request,
                                                 std::int16_t version, wire::ErrorCode error);
[[nodiscard]] wire::TxnOffsetCommitResponse refusal(const wire::TxnOffsetCommitRequest& request,
                                                    std::int16_t version, wire::ErrorCode error);
[[nodiscard]] MarkerResponse refusal(const TxnMarker& marker, std::int16_t version,
                                     wire::ErrorCode error);
[[nodiscard]] wire::ConsumerGroupHeartbeatResponse refusal(
    const wire::ConsumerGroupHeartbeatRequest& request, std::int16_t version,
    wire::ErrorCode error);
[[nodiscard]] wire::ConsumerGroupDescribeResponse refusal(
    const wire::ConsumerGroupDescribeRequest& request, std::int16_t version, wire::ErrorCode error);
[[nodiscard]] ShareOutcome refusal(const ShareRequest& request, std::int16_t version,
                                   wire::ErrorCode error);
[[nodiscard]] wire::ShareGroupDescribeResponse refusal(
    const wire::ShareGroupDescribeRequest& request, std::int16_t version, wire::ErrorCode error);
[[nodiscard]] wire::StreamsGroupHeartbeatResponse refusal(
    const wire::StreamsGroupHeartbeatRequest& request, std::int16_t version, wire::ErrorCode error);
[[nodiscard]] wire::StreamsGroupDescribeResponse refusal(
    const wire::StreamsGroupDescribeRequest& request, std::int16_t version, wire::ErrorCode error);
[[nodiscard]] OffsetFetchResponseGroup refusal(const OffsetFetchRequestGroup& request,
                                               std::int16_t version, wire::ErrorCode error);
[[nodiscard]] wire::OffsetDeleteResponse refusal(const wire::OffsetDeleteRequest& request,
                                                 std::int16_t version, wire::ErrorCode error);
[[nodiscard]] wire::DeleteGroupsResponse refusal(const wire::DeleteGroupsRequest& request,
                                                 std::int16_t version, wire::ErrorCode error);
[[nodiscard]] wire::DescribeGroupsResponse refusal(const wire::DescribeGroupsRequest& request,
                                                   std::int16_t version, wire::ErrorCode error);
[[nodiscard]] wire::ListGroupsResponse refusal(const wire::ListGroupsRequest& request,
                                               std::int16_t version, wire::ErrorCode error);

}  // namespace moldau::coord
