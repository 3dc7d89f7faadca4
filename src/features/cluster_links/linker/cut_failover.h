// The first stage of a failover to a cut, which is a set of end offsets that splits no transaction.
// The stage pins the stored cut so that no newer one replaces it, and resets the groups to the
// cut's offsets. It also stores each partition's tail: the records beyond the cut, which the leader
// has located and which will be truncated. The code runs on event loop 0.
#pragma once

#include <map>
#include <string>

#include "linker/local_cluster.h"

namespace moldau::linker {

// Advances every topic that is in the first stage of a failover, which the top of this file
// describes. Returns an error message for each topic that is blocked.
rt::Task<std::map<base::TopicName, std::string>> settle_at_cuts(LocalCluster* local_cluster,
                                                                broker::ImagePtr image,
                                                                const links::Reports* reports);

// Commits the group offsets that are stored with a link's cut, the transactionally consistent point
// at which a failover ends. It is called before the link is deleted, since the cut is deleted with
// it. Returns an error message, or an empty string on success.
rt::Task<std::string> leave_cut_to_groups(LocalCluster* local_cluster, broker::ImagePtr image,
                                          std::string link);

}  // namespace moldau::linker
