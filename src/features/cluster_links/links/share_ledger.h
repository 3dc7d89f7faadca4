// Records, in a link's ledger.* settings, the offsets at which share groups started to consume a
// mirror. Such a group has received every record from that offset on, so a broker that takes over
// managing the links need not move the group's offsets back. The code does no I/O and runs on any
// loop.
#pragma once

#include <cstddef>
#include <map>
#include <optional>

#include "link_state/change.h"
#include "links/access_ledger.h"
#include "links/link_spec.h"

namespace moldau::links {

inline constexpr std::size_t kNotedShareGroupsMax = 1'000;
// The most partitions that are recorded for one group, so that they fit into one setting.
inline constexpr std::size_t kNotedSharePartitionsMax = 1'400;

// A group's start offset in each partition, keyed by share_partition_id().
using ShareBeginnings = std::map<AccessId, base::Offset>;

// Returns the key of a partition in ShareBeginnings. `since` is when the topic last became a mirror
// again (MirrorState::since), so a partition gets another key after a failback.
[[nodiscard]] AccessId share_partition_id(const base::TopicIdPartition& id, base::Timestamp since);
[[nodiscard]] ShareBeginnings share_beginnings(const metadata::Image& image, const LinkSpec& link,
                                               const base::GroupId& group);
// Returns the change that stores the group's start offsets, or std::nullopt if they are stored
// already. If kNotedShareGroupsMax groups are recorded, it drops another group's offsets.
[[nodiscard]] std::optional<Change> note_share_beginnings(const metadata::Image& image,
                                                          const LinkSpec& link,
                                                          const base::GroupId& group,
                                                          const ShareBeginnings& beginnings);

}  // namespace moldau::links
