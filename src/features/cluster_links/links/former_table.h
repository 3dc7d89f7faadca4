// A topic whose compaction was turned off may lack older values for the sake of later ones. If it
// gives those up with a tail, it has to be copied afresh, as a table is. Pure; any loop.
#pragma once

#include "links/plan.h"

namespace moldau::links {

// Whether compaction may have reached beyond the boundary, in a partition that has a tail there.
[[nodiscard]] bool has_compacted_tail(const LocalTopic& topic, const Reports& reports,
                                      const Offsets& boundary);
// The same for the boundary at which the plan begins to fail back.
[[nodiscard]] bool has_compacted_tail(const LocalTopic& topic, const Reports& reports,
                                      const Plan& plan);

// The controller notes the end of compaction only for a topic's own setting, so one that its
// brokers' default compacts is marked in advance. Nothing for another topic, or when it has the
// mark.
[[nodiscard]] std::optional<Change> mark_compaction_by_default(const LocalTopic& compacted);

// A plan that has no change gets one that notes how far compaction reaches, if that is missing.
[[nodiscard]] Plan with_end_of_compaction(Plan plan, const LocalTopic& topic,
                                          const Situation& situation);

}  // namespace moldau::links
