// A merge's checkpoint is the offset up to which a link has read a partition of its peer, the topic
// in the other cluster. With the offset, the link's manager stores evidence to validate it: the
// peer's batch that ends there, and how far the local log reached then. The code does no I/O and
// runs on any loop.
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

// Returns, for each partition, how far the link has merged `peer`, the topic in the other cluster.
// An older release may have stored only the offsets in Peer::checkpoint. The result then has
// just that offset and Checkpoint::rejoins.
[[nodiscard]] std::vector<Checkpoint> checkpoints_of(const LocalTopic& topic, const Peer& peer);

// Returns the checkpoint at which a new leader resumes the merge, which is normally `stored`.
// `own_end` is the offset at which Checkpoint::own_epoch ends in the leader's log. If it is below
// `stored.own_end`, an unclean election has lost merged records. In that case, or if the link has
// rejoined a source that lost records (CopyNote::Rejoined) since `stored`, the merge resumes where
// the last rejoin did, or at offset 0 if there was none.
[[nodiscard]] Checkpoint resume_from(const Checkpoint& stored, const CopyNote& note,
                                     base::Offset own_end);

// Adds the checkpoints that the partition leaders have reported to `change`, and returns their
// offsets. A checkpoint without a time gets `now`: too late a time can only stop the link.
[[nodiscard]] Offsets advance_checkpoints(Change& change, const Reports& reports,
                                          const LocalTopic& topic, const Peer& peer,
                                          base::Timestamp now);

// Rounds `time` down for Checkpoint::complete_at, so that an idle link seldom writes metadata. The
// error is small beside the topic's retention, which is -1 if it has none.
[[nodiscard]] base::Timestamp coarse_time(base::Timestamp time, std::int64_t retention_ms);

}  // namespace moldau::links
