// Gives the groups of this cluster the settings that they have at the source, also a group that has
// not begun yet. A group that reads only other topics here is left alone. Loop 0.
#pragma once

#include "linker/carried.h"
#include "linker/group_census.h"
#include "linker/group_copier.h"

namespace moldau::linker {

rt::Task<client::ClientResult<CarriedTopics>> copy_group_settings(Home* home, client::Cluster* own,
                                                                  const links::LinkSpec* link,
                                                                  const MirroredTopics* topics,
                                                                  GroupCensus census);

}  // namespace moldau::linker
