// What the transaction coordinators of one loop need of their node. Called on that loop.
#pragma once

#include <expected>
#include <optional>

#include "base/ids.h"
#include "rt/task.h"
#include "wire/error_code.h"
#include "wire/write_txn_markers_request.h"
#include "wire/write_txn_markers_response.h"

namespace moldau::broker {

class TransactionServices {
 public:
  // One that nobody has had.
  virtual rt::Task<std::expected<base::ProducerId, wire::ErrorCode>> unused_producer_id() = 0;
  // One attempt; the leader may be this broker. Nothing when no response came.
  virtual rt::Task<std::optional<wire::WriteTxnMarkersResponse>> deliver_markers(
      base::BrokerId leader, wire::WriteTxnMarkersRequest request) = 0;

 protected:
  ~TransactionServices() = default;
};

}  // namespace moldau::broker
