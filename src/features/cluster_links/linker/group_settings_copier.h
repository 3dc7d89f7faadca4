// Copies group settings from a link's source cluster to the same groups in this cluster, including
// groups that have no offsets here yet. A group that has offsets here only in topics other than the
// link's mirrors is left unchanged. The code runs on event loop 0.
#pragma once

#include "linker/carried.h"
#include "linker/group_census.h"
#include "linker/group_copier.h"

namespace moldau::linker {

// Applies the settings in `census`. Returns, for each mirror topic, what could not be copied.
rt::Task<client::ClientResult<CarriedTopics>> copy_group_settings(LocalCluster* local_cluster,
                                                                  client::Cluster* own,
                                                                  const links::LinkSpec* link,
                                                                  const MirroredTopics* topics,
                                                                  GroupCensus census);

}  // namespace moldau::linker
