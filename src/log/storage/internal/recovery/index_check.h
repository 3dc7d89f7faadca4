// Holds the indexes of a segment against its batches, which are passed in order. An index can be in
// order and wrong: nothing in it is covered by a checksum. Pure; one segment, one owner.
#pragma once

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "storage/internal/log/segment_scan.h"
#include "storage/internal/log/sparse_index.h"

namespace moldau::storage::internal {

class IndexCheck {
 public:
  IndexCheck(base::Offset base, std::vector<OffsetEntry> offsets, std::vector<TimeEntry> times)
      : base_(base), offsets_(std::move(offsets)), times_(std::move(times)) {}

  // There are no indexes to look at.
  void skip() { skipped_ = true; }
  void pass(const ScannedBatch& batch);
  // What is wrong, once all batches have passed; empty when nothing is. `finished`: nothing was
  // appended since the indexes were written.
  [[nodiscard]] std::string result(bool finished) const;

 private:
  base::Offset base_;
  std::vector<OffsetEntry> offsets_;
  std::vector<TimeEntry> times_;
  std::size_t next_offset_ = 0;  // entries that were not held against a batch yet
  std::size_t next_time_ = 0;
  base::Timestamp largest_{-1};
  std::string wrong_;
  bool skipped_ = false;
};

}  // namespace moldau::storage::internal
