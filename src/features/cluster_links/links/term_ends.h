// Computes the end offset of a consumer's leader epoch in a linked topic. The consumer may have the
// epoch from another cluster, whose elections happened at other offsets. So only the term (the
// writer period) to which the epoch belongs has a meaning here. Followers and links use the log's
// own epochs instead. The code does no I/O and runs on any loop.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "logstate/leader_epoch_cache.h"

namespace moldau::links {

// An end offset that lets the consumer keep its position, wherever that is.
inline constexpr base::Offset kOpenTermEnd{INT64_MAX};

// A leader epoch that exceeds the writer's current one by more than this does not come from one of
// the writer's mirrors.
inline constexpr std::int32_t kEpochsAboveWriterMax = 100;

struct TermFacts {
  // The first leader epoch and offset of each term except the first. An offset is -1 if it is
  // unknown.
  std::vector<logstate::EpochEntry> terms;
  base::LeaderEpoch leader_epoch{0};
  base::Offset log_end{0};
  // True if this cluster is the writer in the last term.
  bool writes = false;
  // For a mirror that has truncated diverged records, the highest leader epoch that they can have
  // had. Otherwise it is -1.
  base::LeaderEpoch rewound_epoch{-1};
  // Applies to the last term that begins at or below the requested epoch. Epochs of that term below
  // this value may belong to another cluster that was promoted independently.
  base::LeaderEpoch above_rivals{0};
};

// Returns the offset at which the `requested` epoch ends, or std::nullopt if the log's own leader
// epoch cache gives the right result. The epoch must not belong to a term that this cluster does
// not know.
[[nodiscard]] std::optional<base::Offset> end_by_terms(base::LeaderEpoch requested,
                                                       const TermFacts& facts,
                                                       const logstate::LeaderEpochCache& log);

}  // namespace moldau::links
