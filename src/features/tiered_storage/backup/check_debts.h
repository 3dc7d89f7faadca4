// Reports the records that are deleted from their topics but are still in the store. Loop 0.
#pragma once

#include "backup/job.h"
#include "backup/old_cluster.h"

namespace moldau::backup {

rt::Task<Outcome<void>> check_debts(Job* job);
// Reports the records that `old`, the cluster that a restore replaces, has deleted from its topics
// but not from the store. That cluster's brokers will never delete them.
rt::Task<> report_debts_of(Job* job, const OldCluster* old);

}  // namespace moldau::backup
