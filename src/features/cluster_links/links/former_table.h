// Handles topics whose compaction was turned off. Compaction may have removed a key's older values
// in favour of later ones. If a failback truncates the later ones, the topic has to be copied again
// from the start, like a compacted topic. The code does no I/O and runs on any loop.
#pragma once

#include "links/plan.h"

namespace moldau::links {

// Reports whether compaction may have reached beyond `boundary` in a partition that has records
// beyond it.
[[nodiscard]] bool has_compacted_tail(const LocalTopic& topic, const Reports& reports,
                                      const Offsets& boundary);
// Reports whether `plan` begins a failback that truncates the topic at offsets (Saving::boundary)
// beyond which compaction may have reached.
[[nodiscard]] bool has_compacted_tail(const LocalTopic& topic, const Reports& reports,
                                      const Plan& plan);

// Returns a change that records that the whole log may be compacted, for a topic that is compacted
// through a broker default. This is recorded in advance, because the controller notices that
// compaction is turned off only if the topic's own cleanup.policy changes. Returns std::nullopt if
// the topic has its own cleanup.policy, or if its state already says this.
[[nodiscard]] std::optional<Change> mark_compaction_by_default(const LocalTopic& compacted);

// Returns `plan`. If the plan has no change, and the topic's state does not yet say how far
// compaction has reached, a change that records this is added.
[[nodiscard]] Plan with_end_of_compaction(Plan plan, const LocalTopic& topic,
                                          const Situation& situation);

}  // namespace moldau::links
