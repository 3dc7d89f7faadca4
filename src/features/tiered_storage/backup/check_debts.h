// Reports the records that are deleted from their topics but are still in the store. Loop 0.
#pragma once

#include "backup/job.h"
#include "backup/old_cluster.h"

namespace moldau::backup {

rt::Task<Outcome<void>> check_debts(Job* job);
// Reports the deleted records that the store still has of a cluster that a restore replaces. That
// cluster's brokers will never delete them.
rt::Task<> report_debts_of(Job* job, const OldCluster* old);

}  // namespace moldau::backup
