// Keeps a history from being merged twice when a promoted mirror takes the place of a merging
// region. A mirror has its source's offsets, so what was read of a former writer's log counts for
// its successor's, up to where that writer's term ended. Pure; any loop.
#pragma once

#include <expected>
#include <string>
#include <vector>

#include "links/plan.h"

namespace moldau::links {

// For the step that notes where a promotion begins, whose marker then ends the logs' own account of
// their imports. `reports`: by partition.
void note_imports(TopicState& next, const Situation& situation, const LocalTopic& topic,
                  const std::vector<const PartitionReport*>& reports);

// Where the link begins to read a source that the topic meets for the first time. It adds to the
// state that these records are no longer to be taken from their former writers. The error is the
// plan of a topic that cannot be merged, or not yet.
[[nodiscard]] std::expected<Offsets, Plan> first_checkpoint(TopicState& next,
                                                            const Situation& situation,
                                                            const LinkSpec& link,
                                                            const LocalTopic& local,
                                                            const SourceTopic& source);

// The origins whose batches the peer should have at the offsets at which they were written.
[[nodiscard]] std::vector<base::ProducerId> kin_of(const LocalTopic& topic, const Peer& peer);

}  // namespace moldau::links
