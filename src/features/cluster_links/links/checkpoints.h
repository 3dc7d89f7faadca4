// What proves a merge's checkpoint: the peer's batch at which it stands, and how far the log here
// reached then. The manager stores that together with the offsets. Pure; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "link_state/linked_topic.h"
#include "links/continuity.h"
#include "links/stops.h"

namespace moldau::links {

// Of all partitions. A broker of an older release moves only the peer's offsets, and the checkpoint
// then has nothing else.
[[nodiscard]] std::vector<Checkpoint> checkpoints_of(const LocalTopic& topic, const Peer& peer);

// Where a new leader goes on. `own_end`: where the checkpoint's epoch ends in its log. That is too
// early after an unclean election here, which has taken imports with it.
[[nodiscard]] Checkpoint resume_from(const Checkpoint& stored, const CopyNote& note,
                                     base::Offset own_end);

// Adds the checkpoints that the leaders have reported to the change, and yields their offsets.
[[nodiscard]] Offsets advance_checkpoints(Change& change, const Reports& reports,
                                          const LocalTopic& topic, const Peer& peer);

}  // namespace moldau::links
