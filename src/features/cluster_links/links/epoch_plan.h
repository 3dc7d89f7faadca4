// Chooses the leader epochs of a linked topic. A promotion starts a new range of epochs above all
// that it knows, and a mirror's epochs are at least those of its source. So in every cluster, a
// consumer's leader epoch identifies the same term, a period in which one cluster writes the topic;
// see config/term_epochs.h. The code does no I/O and runs on any loop.
#pragma once

#include <optional>
#include <vector>

#include "links/plan.h"

namespace moldau::links {

// Returns the current leader epoch of each partition.
[[nodiscard]] std::vector<base::LeaderEpoch> leader_epochs_of(const LocalTopic& topic);

// Adds to `change`, which stores the final end offsets of a mirror that is being promoted, the
// first leader epoch of the period in which this cluster writes the topic. The abort markers that
// the promotion appends next therefore belong to that period.
void begin_epochs(Change& change, const Situation& situation, const LocalTopic& topic,
                  const Offsets& ends);
// Adds the source's leader epochs to the change that creates its mirror.
void take_epochs(Change& change, const SourceTopic& source);
// Adds to the plan a change that raises the mirror's leader epochs to the source's, if one is
// needed.
void follow_epochs(Plan& plan, const Situation& situation, const LocalTopic& mirror,
                   const SourceTopic& source);
// Reduces a change that the controller has rejected to its leader epochs, so that an invalid
// setting does not block them. Returns std::nullopt if such a retry would be pointless.
[[nodiscard]] std::optional<Change> epochs_alone(Change refused);

}  // namespace moldau::links
