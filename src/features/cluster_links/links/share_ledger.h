// Where the share groups that work on a mirror have begun there. They have got every record from
// that offset on, so a new manager need not move them back. Pure; any loop.
#pragma once

#include <cstddef>
#include <map>
#include <optional>

#include "link_state/change.h"
#include "links/access_ledger.h"
#include "links/link_spec.h"

namespace moldau::links {

inline constexpr std::size_t kNotedShareGroupsMax = 1'000;
// Of one group, so that they fit into a setting.
inline constexpr std::size_t kNotedSharePartitionsMax = 1'400;

// By share_partition_id().
using ShareBeginnings = std::map<AccessId, base::Offset>;

// `since`: as in TopicState. A partition that has failed back gets another id.
[[nodiscard]] AccessId share_partition_id(const base::TopicIdPartition& id, base::Timestamp since);
[[nodiscard]] ShareBeginnings share_beginnings(const metadata::Image& image, const LinkSpec& link,
                                               const base::GroupId& group);
// Nothing when they are stored. At the limit, another group's beginnings make room.
[[nodiscard]] std::optional<Change> note_share_beginnings(const metadata::Image& image,
                                                          const LinkSpec& link,
                                                          const base::GroupId& group,
                                                          const ShareBeginnings& beginnings);

}  // namespace moldau::links
