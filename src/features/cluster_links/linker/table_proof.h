// Compares a compacted topic with its new source before it fails back, that is, before it becomes a
// mirror of the cluster that took it over. The topic is copied again from the start, so local
// records that the source lacks must be saved first. The offset at which this cluster stopped being
// the writer does not settle which those are: a writer that was restored has different records
// below it. After this comparison, the remaining steps need no source. The code runs on event loop
// 0.
#pragma once

#include <map>

#include "client/cluster.h"
#include "linker/local_cluster.h"
#include "links/plan.h"

namespace moldau::linker {

// For each local compacted topic, the offsets below which the source's log was scanned and showed
// no damage. A scan may take many rounds of the link's manager.
using TableScans = std::map<base::TopicId, links::Offsets>;

// Does nothing unless `plan` begins the topic's failback. In that case it adds to the plan the
// offsets up to which the source has the same records, or postpones the step until they are known.
rt::Task<> prove_table(LocalCluster* local_cluster, client::Cluster* source_cluster,
                       const links::SourceTopic* source, links::LocalTopic local,
                       const links::Reports* reports, links::Plan* plan, TableScans* scans);

}  // namespace moldau::linker
