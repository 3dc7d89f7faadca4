// Decides whether a switchover deletes the records of a mirror that its source has deleted, so that
// a trim does not come undone when the writes move. The code does no I/O and runs on any loop.
#pragma once

#include <cstddef>
#include <map>

#include "links/partition_state.h"
#include "links/plan.h"

namespace moldau::links {

// Returns the offset from which the mirror has its source's records. A log may start at 0 although
// its link has begun later.
[[nodiscard]] base::Offset first_copied(const PartitionReport& report, const CopyNote& note);

struct StartPlan {
  // The new log start offset of each partition, or -1 where it stays. Empty if all stay.
  Offsets starts;
  // True if that deletes records.
  bool deletes = false;
  // True if the mirror goes on having records that the source may have deleted as the writer.
  bool keeps = false;
};

// By partition, the offsets that this cluster's own consumers have committed in a mirror.
using OwnOffsets = std::multimap<std::size_t, base::Offset>;

// `source` is the state of the source topic, and `log_starts` has its log start offsets. No start
// passes one of `own`, where auto.offset.reset could make its group skip all records.
[[nodiscard]] StartPlan plan_starts(const LinkSpec& link, const LocalTopic& mirror,
                                    const Reports& reports, const TopicState& source,
                                    const Offsets& log_starts, const OwnOffsets& own = {});

}  // namespace moldau::links
