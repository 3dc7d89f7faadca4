// Before a table fails back, its source has to show how much of it need not be saved. The end of
// its term is not enough to go by: a writer that was restored has other records below it. The steps
// that follow then need no source. Loop 0.
#pragma once

#include <map>

#include "client/cluster.h"
#include "linker/home.h"
#include "links/plan.h"

namespace moldau::linker {

// For each table here, below which offsets its source has shown no damage. That takes many rounds.
using TableScans = std::map<base::TopicId, links::Offsets>;

// Leaves the plan of a table alone unless it begins to fail back. Then it adds what the source
// has shown, or puts the step off.
rt::Task<> prove_table(Home* home, client::Cluster* source_cluster,
                       const links::SourceTopic* source, links::LocalTopic local,
                       const links::Reports* reports, links::Plan* plan, TableScans* scans);

}  // namespace moldau::linker
