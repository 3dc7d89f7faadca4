// Makes sure that a listing of groups is complete. ListGroups silently omits the groups of a
// coordinator that is down or moving. The code runs on one event loop.
#pragma once

#include "linker/group_offsets.h"
#include "links/switchover_check.h"

namespace moldau::linker {

using GroupListing = rt::Task<client::ClientResult<Coordinators>>;

// Runs `listing`, and fails unless every partition of __consumer_offsets had the same leader and
// leader epoch before and after it. The check is skipped if the principal may not describe that
// topic.
GroupListing complete_listing(client::Cluster* cluster, GroupListing listing);

// Reads the offsets of all consumer groups and share groups. Returns std::nullopt after an error.
rt::Task<std::optional<links::LowestOffsets>> lowest_offsets(client::Cluster* cluster);

// Reports whether a partition of this cluster's __consumer_offsets has no leader.
[[nodiscard]] bool lacks_coordinator(const metadata::Image& image);

}  // namespace moldau::linker
