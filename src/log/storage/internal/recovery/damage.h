// What of a segment file is damaged. Every batch is looked at, with its checksum, and where one is
// wrong the next whole one is searched for, so that what is lost is no more than what is damaged.
// Offsets are outside of the checksums: where two neighbours overlap, the one that does not follow
// the batch before it is wrong, and both when that does not tell. The bytes that a crash leaves
// behind the end of what was on the disk are no damage. Nothing is changed. Memory: a few MiB, or
// one batch when that is larger. Any loop.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "record/batch.h"
#include "rt/disk.h"
#include "rt/loop.h"
#include "rt/task.h"
#include "storage/error.h"

namespace moldau::storage::internal {

struct SegmentBounds {
  std::uint64_t bytes = 0;  // of the file
  base::Offset base{0};     // no offset is lower
  base::Offset limit{0};    // nor as high as this: the next segment begins there
  // All records below were on the disk.
  base::Offset durable{0};
  bool dense = false;        // compaction has made no gaps in the log
  bool reaches_end = false;  // the segment had records up to the limit, or to the durable end
  // The log's last one: what lies behind the durable records is no damage.
  bool last = false;
};

// Bytes that are no whole batches, and the records that are missing for it. Without bytes the file
// is too short.
struct DamagedRange {
  std::uint64_t position = 0;
  std::uint64_t end = 0;  // exclusive: the next whole batch, or the end of the file
  base::Offset from{0};
  base::Offset upto{0};  // exclusive
  std::string fault;
  base::LeaderEpoch leader_epoch{0};  // of the records: for whoever knows the log to say

  [[nodiscard]] std::uint64_t bytes() const { return end - position; }
};

// "log file <path> is damaged at byte <position>: <fault>" as kCorruptMessage.
[[nodiscard]] std::unexpected<Error> damage_error(std::string_view path, std::uint64_t position,
                                                  std::string_view fault);

// In order; none when the segment is whole.
[[nodiscard]] rt::Task<Result<std::vector<DamagedRange>>> find_damage(rt::Loop& loop,
                                                                      rt::FileRef file,
                                                                      SegmentBounds bounds);

// The first whole batch behind `position` whose offsets lie above `from` and below the limit.
struct FoundBatch {
  std::uint64_t position = 0;
  record::BatchHeader header;
};
[[nodiscard]] rt::Task<Result<std::optional<FoundBatch>>> find_batch_behind(rt::Loop& loop,
                                                                            rt::FileRef file,
                                                                            SegmentBounds bounds,
                                                                            std::uint64_t position,
                                                                            base::Offset from);

}  // namespace moldau::storage::internal
