// What becomes of damage in a log that serves clients: what is damaged is taken out of its segment
// and kept beside it (quarantine.h), the log says which records are lost, indexes are made anew,
// and everything else is served. At a start the loader tells where; while a log is in use whoever
// meets damage calls note_damage() for the error, and may try again when Mending has seen to it.
// Never of the metadata log. The log's loop.
#pragma once

#include <cstdint>
#include <string_view>

#include "rt/task.h"
#include "storage/data_directory.h"
#include "storage/error.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

// Loads a log with LogLoader, whose arguments these are, as often as damage keeps it from that.
[[nodiscard]] rt::Task<Result<void>> load_mended(LogState& log, FoundPartition found, bool clean,
                                                 bool all_durable = false);

// The error for it. The log remembers the segment.
[[nodiscard]] std::unexpected<Error> note_damage(LogState& log, const SegmentRef& segment,
                                                 std::uint64_t position, std::string_view fault);

// Nobody writes to a segment that is finished: an active one is rolled for it. False when the log
// is about to change or to go.
[[nodiscard]] rt::Task<bool> finish_segment(LogState& log, SegmentRef segment);

// For one task that uses the log, without its gate.
class Mending {
 public:
  explicit Mending(LogState& log) : log_(&log) {}

  // After an error: whether to try once more. Of many who met the same damage one sees to it, and
  // the others wait.
  [[nodiscard]] rt::Task<bool> helps(ErrorCode code);

 private:
  static constexpr int kAttemptsMax = 3;

  LogState* log_;
  int attempts_ = 0;
};

}  // namespace moldau::storage::internal
