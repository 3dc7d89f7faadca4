// Decides how a link resumes a partition whose first fetch did not return the last copied batch,
// once the source has reported its offsets and epochs. The code does no I/O and runs on any loop.
#pragma once

#include "links/partition_state.h"

namespace moldau::links {

struct ResumeFacts {
  // The last batch that was copied.
  BatchFingerprint last;
  SourcePartitionInfo shown;
  // The first offset that the link has to copy, as stored in CopyNote::owed_from.
  base::Offset owed_from{0};
  // Why the link has stopped copying the partition, if it has, as stored in CopyNote::stop.
  std::optional<Stop> stop;
  // True if the mirror has not been compared with the batches that the source's compaction has
  // left.
  bool uncompared = false;
};

enum class ResumeStep : std::uint8_t {
  kFetch,
  // Start over, because a range of offsets was skipped in the meantime, and `owed_from` now lies
  // beyond the last copied batch.
  kBeginAgain,
  // Wait until the source has reported more.
  kWait,
  kStayStopped,
  // The remaining steps need more requests to the source.
  kJudgeGap,
  kCompareRemains,
  kFindLoss,
};

[[nodiscard]] ResumeStep next_step(const ResumeFacts& facts);

}  // namespace moldau::links
