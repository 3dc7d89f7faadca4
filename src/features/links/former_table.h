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

// A plan that has no change gets one that notes where compaction has ended, if that is missing.
[[nodiscard]] Plan with_end_of_compaction(Plan plan, const LocalTopic& topic,
                                          const Reports& reports);

}  // namespace moldau::links
