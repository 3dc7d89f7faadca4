// The leader epochs of a linked topic: a promotion begins a range above all that it knows, and a
// mirror has at least the epochs of its source. So a consumer's epoch means the same term in every
// cluster (config/term_epochs.h). Pure; any loop.
#pragma once

#include <optional>
#include <vector>

#include "links/plan.h"

namespace moldau::links {

// By partition.
[[nodiscard]] std::vector<base::LeaderEpoch> leader_epochs_of(const LocalTopic& topic);

// For the change that fixes a mirror's ends. The markers that follow are of the new term.
void begin_epochs(Change& change, const Situation& situation, const LocalTopic& topic,
                  const Offsets& ends);
// For the change that creates a mirror.
void take_epochs(Change& change, const SourceTopic& source);
// Adds to the plan of a mirror that follows this source.
void follow_epochs(Plan& plan, const Situation& situation, const LocalTopic& mirror,
                   const SourceTopic& source);
// A refused setting must not hold the epochs up. Nothing when they are not worth another attempt.
[[nodiscard]] std::optional<Change> epochs_alone(Change refused);
// A controller before 0.9.0 accepts such a change and stores nothing, so it is no progress.
[[nodiscard]] bool changes_only_epochs(const Change& change);

}  // namespace moldau::links
