// Prevents records from being merged twice when a promoted mirror replaces a region of a merged
// topic. A mirror has its source's offsets, so what a link has read of the former writer's log
// counts as read in the successor's log, up to where the former writer's term ended. The code does
// no I/O and runs on any loop.
#pragma once

#include <expected>
#include <string>
#include <vector>

#include "links/plan.h"

namespace moldau::links {

// Records in `next` how far the topic has each origin's records. Call it in the step that fixes a
// promotion's end offsets, because the promotion's reset batch then erases that information from
// the logs. `reports` has one entry for each partition.
void note_imports(TopicState& next, const Situation& situation, const LocalTopic& topic,
                  const std::vector<const PartitionReport*>& reports);

// Returns the offsets at which the link starts to read a source topic that it merges for the first
// time. It also records in `next` that the source's older records must not be imported from their
// former writers any more. If the topic cannot be merged, or not yet, the error is the plan to
// report.
[[nodiscard]] std::expected<Offsets, Plan> first_checkpoint(TopicState& next,
                                                            const Situation& situation,
                                                            const LinkSpec& link,
                                                            const LocalTopic& local,
                                                            const SourceTopic& source);

// Returns the ids of the origins whose batches the peer should have at their original offsets. The
// first is the peer's own.
[[nodiscard]] std::vector<base::ProducerId> shared_origins_of(const LocalTopic& topic,
                                                              const Peer& peer);

}  // namespace moldau::links
