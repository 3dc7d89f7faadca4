// WriteBack decides when the kernel is told to begin writing what the journal holds to the logs'
// own files. That need not be soon, but a region that is to be free waits for all of it, and so
// would every commit meanwhile: the disk gets it in pieces as it comes. Logs that keys fill evenly
// have their pieces in the same round, and the next commit would wait behind them all; so pieces go
// only a little faster than bytes come (docs/internals/decisions/0003-group-commit.md). A hint
// only: what is left out goes with the log's next sync. One loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "storage/internal/log/page_window.h"
#include "storage/internal/log/segment.h"

namespace moldau::storage::internal {

class WriteBack {
 public:
  // The more logs, the larger the pieces: many small ones cost a busy disk more than they save.
  static constexpr std::uint64_t kPieceBytesMin = std::uint64_t{128} << 10;
  static constexpr std::uint64_t kPieceBytesPerLog = std::uint64_t{4} << 10;

  // A round has written so many bytes, while so many logs have entries in the journal.
  void begin_round(std::size_t bytes, std::size_t logs);
  // What is to go now of one of its segments, in whole pages; mostly nothing.
  [[nodiscard]] std::optional<PageRange> take(const SegmentRef& segment);

 private:
  std::uint64_t piece_bytes_ = kPieceBytesMin;
  std::int64_t allowed_bytes_ = 0;  // below zero: later rounds pay for the last piece
};

}  // namespace moldau::storage::internal
