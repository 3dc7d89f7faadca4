// ListGroups is silent on the groups of a coordinator that is away or moving. One loop.
#pragma once

#include "linker/group_offsets.h"

namespace moldau::linker {

using GroupListing = rt::Task<client::ClientResult<Coordinators>>;

// Runs the listing, and fails unless each coordinator was in its place before and after it. That
// cannot be checked where the principal may not describe __consumer_offsets.
GroupListing whole_listing(client::Cluster* cluster, GroupListing listing);

}  // namespace moldau::linker
