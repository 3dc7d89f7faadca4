// RemotePart is the interface through which a tiered log reads the records below its local log
// start offset from the object store. Every error is kKafkaStorageError, which clients retry. Use
// on the log's loop.
#pragma once

#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "logstate/aborted_txn.h"
#include "rt/stop.h"
#include "rt/task.h"
#include "storage/error.h"
#include "storage/log.h"

namespace moldau::storage {

struct OffsetRange {
  base::Offset from{0};
  base::Offset upto{0};
};

struct TimedRange {
  OffsetRange offsets;
  base::Timestamp largest{-1};
};

class RemotePart {
 public:
  virtual ~RemotePart() = default;

  // Reads batches that begin below `local_start`. If there is none from request.from on, the result
  // has no batches, and says to continue at `local_start`.
  [[nodiscard]] virtual rt::Task<Result<ReadResult>> read(ReadRequest request,
                                                          base::Offset local_start,
                                                          bool committed) = 0;
  [[nodiscard]] virtual rt::Task<Result<std::vector<logstate::AbortedTxn>>> aborted(
      OffsetRange range) = 0;
  // Returns the first small part of the range that may have a record at or after `time`, if any.
  [[nodiscard]] virtual rt::Task<Result<std::optional<TimedRange>>> first_at(
      OffsetRange range, base::Timestamp time) = 0;
  // Returns the first small part of the range that has the range's largest timestamp, if any.
  [[nodiscard]] virtual rt::Task<Result<std::optional<TimedRange>>> latest(OffsetRange range) = 0;
  // Call this after a read at the range's first offset has failed. Returns the end of the records
  // that the object store has lost there. Returns nothing if no loss is proven, as when the store
  // is unreachable.
  [[nodiscard]] virtual rt::Task<std::optional<base::Offset>> lost_upto(OffsetRange range,
                                                                        rt::StopToken token) = 0;
};

}  // namespace moldau::storage
