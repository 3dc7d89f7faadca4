// What a link does with a partition whose first fetch has not shown the last copied batch, once the
// source has told more. Pure; any loop.
#pragma once

#include "links/partition_state.h"

namespace moldau::links {

struct ResumeFacts {
  Mark last;
  Shown shown;
  base::Offset owed_from{0};  // as stored
  std::optional<Stop> stop;   // as stored
  bool presumes = false;      // a merge is to go on at an offset that no batch vouches for
  bool uncompared = false;    // a mirror has not been compared with what compaction has left
};

enum class ResumeStep : std::uint8_t {
  kFetch,
  kBeginAgain,  // behind a range that was skipped meanwhile
  kWait,        // until the source tells more
  kStayStopped,
  // These need more requests to the source.
  kJudgeGap,
  kCompareRemains,
  kTestPresumption,
  kFindLoss,
};

[[nodiscard]] ResumeStep next_step(const ResumeFacts& facts);

}  // namespace moldau::links
