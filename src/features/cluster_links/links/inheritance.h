// A merge with a promoted mirror starts after the records that the local topic already has from
// that mirror's former writers. If the promoted mirror later loses records, a rejoin must not go
// back into that range. No batch imported from the mirror shows where the range ends, so the
// topic's state records it. The code does no I/O and runs on any loop.
#pragma once

#include "links/plan.h"

namespace moldau::links {

// Records in `next` how much the topic already has from the source's former writers. Call it in the
// step in which the merge starts to read the source, at `checkpoint`.
void note_inherited(TopicState& next, const SourceTopic& source, const Offsets& checkpoint);
// Records in `next` the lowest offsets to which a rejoin may go back, if the source has lost
// records. Call it in each round of the merge, since the source may be promoted again at other
// offsets.
void note_rejoin_floor(TopicState& next, const LocalTopic& local, const SourceTopic& source);

}  // namespace moldau::links
