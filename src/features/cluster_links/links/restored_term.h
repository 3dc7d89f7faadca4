// How links treat a topic that was restored from tiered storage. The code does no I/O and runs on
// any loop.
#pragma once

#include "links/plan.h"

namespace moldau::links {

// Reports whether the cluster has a restored topic, in which case its users and ACLs may come from
// a backup too.
[[nodiscard]] bool has_restored_topics(const metadata::Image& image);
// Reports whether the restored topic has kept the producer state of the original topic.
[[nodiscard]] bool has_restored_producers(const LocalTopic& topic);

// Returns the plan for a mirror that has records beyond `boundary`, the end offsets with which its
// source topic was restored. The mirror has records that the source lacks, so the link stops
// copying, as it does whenever a source loses records, and waits for `moldau link rejoin` or a
// failover.
[[nodiscard]] Plan stop_beyond_restore(const Situation& situation, const LinkSpec& link,
                                       const LocalTopic& mirror, const Offsets& boundary);

}  // namespace moldau::links
