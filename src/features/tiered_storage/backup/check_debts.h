// Names the deleted records which the store still has. Loop 0.
#pragma once

#include "backup/job.h"
#include "backup/old_cluster.h"

namespace moldau::backup {

rt::Task<Outcome<void>> check_debts(Job* job);
// Those of a cluster that a restore replaces, whose brokers will delete nothing any more.
rt::Task<> tell_debts_of(Job* job, const OldCluster* old);

}  // namespace moldau::backup
