// Where a consumer's leader epoch ends in a linked topic. The consumer may have that epoch from
// another cluster, whose elections were at other offsets, so only its term says something here.
// Followers and links go by the log alone. Pure; any loop.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "logstate/leader_epoch_cache.h"

namespace moldau::links {

// The consumer keeps its position, wherever that is.
inline constexpr base::Offset kOpenTermEnd{INT64_MAX};

// An epoch that is further above a writer's own is not of one of its mirrors.
inline constexpr std::int32_t kEpochsAboveWriterMax = 100;

struct TermFacts {
  // The first epoch and offset of each term but the first; the offset is -1 when it is not known.
  std::vector<logstate::EpochEntry> terms;
  base::LeaderEpoch leader_epoch{0};
  base::Offset log_end{0};
  bool writes = false;  // the last term is this cluster's
  // Of a mirror: records of this epoch or an earlier one were truncated here.
  base::LeaderEpoch rewound_epoch{-1};
  // The last term that begins at or below the requested epoch may have rivals below this epoch.
  base::LeaderEpoch above_rivals{0};
};

// Nothing when the log's own epochs tell it. Not for an epoch of a term that is unknown here.
[[nodiscard]] std::optional<base::Offset> end_by_terms(base::LeaderEpoch requested,
                                                       const TermFacts& facts,
                                                       const logstate::LeaderEpochCache& log);

}  // namespace moldau::links
