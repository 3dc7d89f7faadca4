// Prepares the consumer groups of mirrors for a failover. The code runs on event loop 0.
#pragma once

#include <set>
#include <vector>

#include "linker/local_cluster.h"
#include "links/switchover_check.h"

namespace moldau::linker {

struct GroupsAtStart {
  // One for each group that begins at a log start offset, up to a limit.
  std::vector<links::Remark> remarks;
  std::set<base::TopicName> topics;
  base::Timestamp time{0};
};

// Raises each copied offset that lies below its log start offset, where auto.offset.reset could
// make the group skip all records. No failover waits long for a coordinator or a leader, so this
// may miss groups.
rt::Task<GroupsAtStart> bring_groups_into_logs(LocalCluster* local_cluster,
                                               std::vector<base::TopicName> mirrors);

}  // namespace moldau::linker
