// What links make of a topic that was restored from the store. Pure; any loop.
#pragma once

#include "links/plan.h"

namespace moldau::links {

// Whether the cluster has a topic out of a store, and so may have its users and ACLs from there.
[[nodiscard]] bool has_restored_topics(const metadata::Image& image);
// Whether it has inherited the producers of the topic that it was restored from.
[[nodiscard]] bool has_restored_producers(const LocalTopic& topic);

// For a mirror that has records beyond the `boundary` at which its source was restored. It is the
// better copy, so it stops as after any loss, and waits for a rejoin or a failover.
[[nodiscard]] Plan stop_beyond_restore(const Situation& situation, const LinkSpec& link,
                                       const LocalTopic& mirror, const Offsets& boundary);

}  // namespace moldau::links
