// RemotePart is the seam through which a log reads what lies below its local start. Every error is
// kKafkaStorageError, which clients retry. The log's loop.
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

  // Batches that begin below `local_start`. When there is none from request.from on, the result
  // has no batches and goes on at `local_start`.
  [[nodiscard]] virtual rt::Task<Result<ReadResult>> read(ReadRequest request,
                                                          base::Offset local_start,
                                                          bool committed) = 0;
  [[nodiscard]] virtual rt::Task<Result<std::vector<logstate::AbortedTxn>>> aborted(
      OffsetRange range) = 0;
  // The first small part of the range that may have a record at or after the time.
  [[nodiscard]] virtual rt::Task<Result<std::optional<TimedRange>>> first_at(
      OffsetRange range, base::Timestamp time) = 0;
  // The first small part of the range with its largest timestamp.
  [[nodiscard]] virtual rt::Task<Result<std::optional<TimedRange>>> latest(OffsetRange range) = 0;
  // After a read at the range's first offset has failed: the end of what the store has lost there.
  // Nothing when no loss is proven, as when the store is away.
  [[nodiscard]] virtual rt::Task<std::optional<base::Offset>> lost_upto(OffsetRange range,
                                                                        rt::StopToken token) = 0;
};

}  // namespace moldau::storage
