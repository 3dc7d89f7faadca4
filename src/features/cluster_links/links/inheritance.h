// When a link starts to merge a promoted mirror, the local topic may already have that mirror's
// first records, from the clusters that wrote the topic before the promotion. The merge starts
// after them. If the promoted mirror later loses records, the link goes back in its log (a rejoin),
// but must not go back into that range. No batch merged from the mirror shows where the range ends,
// so the topic's state records it. The code does no I/O and runs on any loop.
#pragma once

#include "links/plan.h"

namespace moldau::links {

// Records in `next` up to which offsets the local topic already has the source's records, from the
// clusters that wrote them before the source was promoted. Call it for the change with which the
// merge starts to read the source, at the offsets `checkpoint`.
void note_inherited(TopicState& next, const SourceTopic& source, const Offsets& checkpoint);
// If the source has lost records, records in `next` the lowest source offsets from which the link
// may merge again. The local topic has the records below from the clusters that wrote them before
// the source was promoted. Call it in each round of the merge, since the source may be promoted
// again at other offsets.
void note_rejoin_floor(TopicState& next, const LocalTopic& local, const SourceTopic& source);

}  // namespace moldau::links
