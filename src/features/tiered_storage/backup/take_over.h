// Reports and changes which cluster owns the object store, for the commands of `moldau tier`. A
// cluster on a copy of another's disks only reads the store until it takes it over
// (docs/internals/eras.md). Loop 0.
#pragma once

#include "backup/job.h"
#include "backup/old_cluster.h"

namespace moldau::backup {

// Waits until this broker has learned from the store whether its cluster runs on copies of another
// cluster's disks. It returns early if the store fails.
rt::Task<> await_store_ownership(Job* job);
// Makes a cluster that may be a copy the store's owner. A cluster that already owns it stays as it
// is. Returns false, with findings that say why, if the cluster is behind the store.
rt::Task<Outcome<bool>> take_over_store(Job* job);
// Fails if the cluster whose objects a restore is to take over still runs, or cannot be asked. It
// waits some seconds for that cluster's response.
rt::Task<Outcome<void>> check_owner_is_gone(Job* job, const OldCluster* old);
// Reports to the operator whether this cluster owns the object store. It adds a finding if the
// cluster runs on copied disks, or has suspended its deletions in the store because it might.
// Returns true if it runs on copied disks.
bool report_store_ownership(Job& job);

}  // namespace moldau::backup
