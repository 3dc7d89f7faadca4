#include "storage/error.h"

#include <utility>

namespace moldau::storage {

std::string_view to_string(ErrorCode code) {
  switch (code) {
    case ErrorCode::kUnknownServerError:
      return "UNKNOWN_SERVER_ERROR";
    case ErrorCode::kOffsetOutOfRange:
      return "OFFSET_OUT_OF_RANGE";
    case ErrorCode::kCorruptMessage:
      return "CORRUPT_MESSAGE";
    case ErrorCode::kUnknownTopicOrPartition:
      return "UNKNOWN_TOPIC_OR_PARTITION";
    case ErrorCode::kNotLeaderOrFollower:
      return "NOT_LEADER_OR_FOLLOWER";
    case ErrorCode::kPolicyViolation:
      return "POLICY_VIOLATION";
    case ErrorCode::kRecordListTooLarge:
      return "RECORD_LIST_TOO_LARGE";
    case ErrorCode::kInvalidRequest:
      return "INVALID_REQUEST";
    case ErrorCode::kUnsupportedForMessageFormat:
      return "UNSUPPORTED_FOR_MESSAGE_FORMAT";
    case ErrorCode::kOutOfOrderSequenceNumber:
      return "OUT_OF_ORDER_SEQUENCE_NUMBER";
    case ErrorCode::kDuplicateSequenceNumber:
      return "DUPLICATE_SEQUENCE_NUMBER";
    case ErrorCode::kInvalidProducerEpoch:
      return "INVALID_PRODUCER_EPOCH";
    case ErrorCode::kInvalidTxnState:
      return "INVALID_TXN_STATE";
    case ErrorCode::kTransactionCoordinatorFenced:
      return "TRANSACTION_COORDINATOR_FENCED";
    case ErrorCode::kKafkaStorageError:
      return "KAFKA_STORAGE_ERROR";
    case ErrorCode::kUnknownProducerId:
      return "UNKNOWN_PRODUCER_ID";
    case ErrorCode::kFencedLeaderEpoch:
      return "FENCED_LEADER_EPOCH";
    case ErrorCode::kNotEnoughReplicas:
      return "NOT_ENOUGH_REPLICAS";
    case ErrorCode::kInconsistentTopicId:
      return "INCONSISTENT_TOPIC_ID";
  }
  return "another error of Kafka's";
}

bool passes(const Error& error) {
  if (!error.io.has_value()) return false;
  return error.io->code == rt::IoErrorCode::kNoSpace ||
         error.io->code == rt::IoErrorCode::kTooManyFiles;
}

std::unexpected<Error> error(ErrorCode code, std::string message) {
  return std::unexpected(Error{.code = code, .message = std::move(message), .io = std::nullopt});
}

std::unexpected<Error> io_error(std::string_view what, std::string_view path, rt::IoError cause) {
  std::string message("cannot ");
  message.append(what).append(" ").append(path).append(": ").append(cause.to_string());
  return std::unexpected(
      Error{.code = ErrorCode::kKafkaStorageError, .message = std::move(message), .io = cause});
}

std::unexpected<Error> error(const record::Fault& fault) {
  return error(static_cast<ErrorCode>(fault.code), fault.message);
}

}  // namespace moldau::storage
