// Prevents records from being merged twice when one cluster of a merged topic (the former writer)
// is replaced by a promoted mirror of it. A mirror has its source's offsets. So what a link has
// read of the former writer's log counts as read in the promoted mirror's log, up to the offsets at
// which the mirror took over. The code does no I/O and runs on any loop.
#pragma once

#include <expected>
#include <string>
#include <vector>

#include "links/plan.h"

namespace moldau::links {

// Records in `next`, for each topic whose records were merged into this one (origin_id()), up to
// which of its offsets this topic has them. Call it for the change that stores a promotion's final
// end offsets, because the reset_batch() that the promotion appends next erases that information
// from the logs. `reports` has one entry for each partition.
void note_imports(TopicState& next, const Situation& situation, const LocalTopic& topic,
                  const std::vector<const PartitionReport*>& reports);

// Returns the offsets at which the link starts to read a source topic that it merges for the first
// time. If the source is a promoted mirror, it also records in `next` that the records from before
// the promotion must no longer be merged from the clusters that first wrote them. If the topic
// cannot be merged, or not yet, the error is the plan to report.
[[nodiscard]] std::expected<Offsets, Plan> first_checkpoint(TopicState& next,
                                                            const Situation& situation,
                                                            const LinkSpec& link,
                                                            const LocalTopic& local,
                                                            const SourceTopic& source);

// Returns the origin_id() of each topic whose batches `peer`, the merged topic in the other
// cluster, should have at the offsets at which they were first written. The first id is the peer's
// own.
[[nodiscard]] std::vector<base::ProducerId> shared_origins_of(const LocalTopic& topic,
                                                              const Peer& peer);

}  // namespace moldau::links
