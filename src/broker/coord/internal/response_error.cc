#include "coord/internal/response_error.h"

#include <variant>

namespace moldau::coord {
namespace {

using wire::ErrorCode;

void refuse(wire::LeaveGroupResponse& response, ErrorCode error) {
  response.members.clear();
  response.error_code = error;
}

void refuse(wire::OffsetCommitResponse& response, ErrorCode error) {
  for (auto& topic : response.topics) {
    for (auto& partition : topic.partitions) partition.error_code = error;
  }
}

void refuse(wire::TxnOffsetCommitResponse& response, ErrorCode error) {
  for (auto& topic : response.topics) {
    for (auto& partition : topic.partitions) partition.error_code = error;
  }
}

void refuse(wire::ConsumerGroupHeartbeatResponse& response, ErrorCode error) {
  response = {};
  response.error_code = error;
}

void refuse(ShareOutcome& outcome, ErrorCode error) {
  outcome = {};
  outcome.error_code = error;
}

void refuse(wire::StreamsGroupHeartbeatResponse& response, ErrorCode error) {
  response = {};
  response.error_code = error;
}

void refuse(OffsetFetchResponseGroup& response, ErrorCode error) {
  response.topics.clear();
  // Consumers before 3.9 do not ask again after kCoordinatorNotAvailable.
  const bool unavailable = error == ErrorCode::kCoordinatorNotAvailable;
  response.error_code = unavailable ? ErrorCode::kNotCoordinator : error;
}

void refuse(wire::OffsetDeleteResponse& response, ErrorCode error) {
  response.topics.clear();
  response.error_code = error;
}

void refuse(wire::DeleteGroupsResponse& response, ErrorCode error) {
  for (auto& result : response.results) result.error_code = error;
}

// JoinGroup, SyncGroup and Heartbeat: their groups know when to answer.
template <class Other>
void refuse(Other& response, ErrorCode error) {
  response.error_code = error;
}

}  // namespace

ErrorCode response_error(ErrorCode append_error) {
  switch (append_error) {
    case ErrorCode::kUnknownTopicOrPartition:
    case ErrorCode::kNotEnoughReplicas:
    case ErrorCode::kRequestTimedOut:
      return ErrorCode::kCoordinatorNotAvailable;
    case ErrorCode::kNotLeaderOrFollower:
    case ErrorCode::kKafkaStorageError:
      return ErrorCode::kNotCoordinator;
    case ErrorCode::kMessageTooLarge:
    case ErrorCode::kRecordListTooLarge:
    case ErrorCode::kInvalidFetchSize:
      return ErrorCode::kUnknownServerError;
    default:
      return append_error;
  }
}

void refuse_held_back(Response& response, ErrorCode append_error) {
  const ErrorCode error = response_error(append_error);
  std::visit([&](auto& typed) { refuse(typed, error); }, response);
}

}  // namespace moldau::coord
