// Computes the end offset of a consumer's leader epoch in a linked topic. The consumer may have got
// the epoch from another cluster, whose elections happened at other offsets. So all that the epoch
// tells this cluster is its term: the period, between promotions, in which one cluster wrote the
// topic. Followers and links use the log's own epochs instead. The code does no I/O and runs on any
// loop.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "logstate/leader_epoch_cache.h"

namespace moldau::links {

// An end offset that lets the consumer keep its position, wherever that is.
inline constexpr base::Offset kOpenTermEnd{INT64_MAX};

// A mirror's own elections can raise its leader epoch above that of the cluster that writes the
// topic. An epoch that is ahead by more than this is taken not to come from such a mirror.
inline constexpr std::int32_t kEpochsAboveWriterMax = 100;

struct TermFacts {
  // The first leader epoch and offset of each term (a period in which one cluster writes the
  // topic), except for the first term. An offset is -1 if it is unknown.
  std::vector<logstate::EpochEntry> terms;
  base::LeaderEpoch leader_epoch{0};
  base::Offset log_end{0};
  // True if this cluster is the writer in the last term.
  bool writes = false;
  // For a mirror that has truncated diverged records, the highest leader epoch that they can have
  // had. Otherwise it is -1.
  base::LeaderEpoch rewound_epoch{-1};
  // A bound for the term that contains the requested epoch, which is the last term that begins at
  // or below it. That term's epochs below this bound may belong to another cluster that was
  // promoted independently.
  base::LeaderEpoch above_rivals{0};
};

// Returns the offset at which the `requested` epoch ends, or std::nullopt if the log's own leader
// epoch cache gives the right result. The epoch must not belong to a term that this cluster does
// not know.
[[nodiscard]] std::optional<base::Offset> end_by_terms(base::LeaderEpoch requested,
                                                       const TermFacts& facts,
                                                       const logstate::LeaderEpochCache& log);

}  // namespace moldau::links
