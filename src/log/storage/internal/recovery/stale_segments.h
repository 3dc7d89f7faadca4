// Finds stale segments. A directory that was copied over an earlier copy of itself has all files of
// its log, and also segments that compaction or a truncation had removed in between. Such a segment
// begins within the offsets of the one before it, or after the log's end. The batches of a
// compacted segment do not show where its offsets end, so the cleaner writes that into the file
// moldau.ends. No file is changed here. Any loop.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "rt/loop.h"
#include "rt/task.h"
#include "storage/error.h"
#include "storage/internal/log/segment.h"

namespace moldau::storage::internal {

inline constexpr std::string_view kEndsNoteName = "moldau.ends";

// Returns the line of moldau.ends for one segment. The line counts only while the segment's file
// has this size and modification time, because Apache Kafka and older releases change segments
// without updating moldau.ends.
[[nodiscard]] std::string line_of_end(base::Offset base, base::Offset end, std::uint64_t size,
                                      base::Timestamp modified);

struct StaleSegment {
  SegmentRef segment;
  bool overlaps = false;  // the segment overlaps the batches of the one before it
};

struct ListedLog {
  std::string path;
  std::vector<SegmentRef> segments;  // ascending, with their sizes and the times of their files
  base::Offset start{0};
  base::Offset end{0};      // all offsets below this one were on the disk
  bool ends_there = false;  // no offset at or above `end` was on the disk
  base::Offset compacted_upto{0};
};

// Returns the stale segments in order of their offsets. Fails if two segments overlap, and the log
// would lack records without the later one.
[[nodiscard]] rt::Task<Result<std::vector<StaleSegment>>> find_stale_segments(rt::Loop* loop,
                                                                              ListedLog log);

}  // namespace moldau::storage::internal
