// A merge with a promoted mirror begins behind what the topic had from the former writers. If that
// mirror loses records, a rejoin must not go back into them: no import of its own marks the place.
// Pure; any loop.
#pragma once

#include "links/plan.h"

namespace moldau::links {

// For the step in which the topic meets the source, and begins to read it at `checkpoint`.
void note_inherited(TopicState& next, const SourceTopic& source, const Offsets& checkpoint);
// For each round of the merge, since the source may be promoted again at other offsets.
void note_rejoin_floor(TopicState& next, const LocalTopic& local, const SourceTopic& source);

}  // namespace moldau::links
