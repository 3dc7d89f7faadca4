// Compares a compacted topic with its new source before it fails back, that is, before it becomes a
// mirror of the cluster that took it over. The topic is copied again from the start, so local
// records that the source lacks must be saved first. They may also lie below the offset at which
// this cluster stopped writing the topic, because a cluster that was restored has different records
// there. After this comparison, the rest of the failback does not need the source. The code runs on
// event loop 0.
#pragma once

#include <map>

#include "client/cluster.h"
#include "linker/local_cluster.h"
#include "links/plan.h"

namespace moldau::linker {

// For each local compacted topic, the offsets below which the source's log was scanned and showed
// no damage. A scan may take many rounds of the link's manager.
using TableScans = std::map<base::TopicId, links::Offsets>;

// Compares the local compacted topic with the source's if `plan` begins its failback (makes it a
// mirror of the source), and otherwise does nothing. It adds to the plan the offsets up to which
// the source has the same records, or postpones the failback until they are known.
rt::Task<> prove_table(LocalCluster* local_cluster, client::Cluster* source_cluster,
                       const links::SourceTopic* source, links::LocalTopic local,
                       const links::Reports* reports, links::Plan* plan, TableScans* scans);

}  // namespace moldau::linker
