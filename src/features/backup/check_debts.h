// Names the deleted records which the store still has, and closes deleted topics there. Loop 0.
#pragma once

#include "backup/job.h"
#include "backup/old_cluster.h"

namespace moldau::backup {

rt::Task<Outcome<void>> check_debts(Job* job);
// Those of a cluster that a restore replaces, whose brokers will delete nothing any more.
rt::Task<> tell_debts_of(Job* job, const OldCluster* old);
// Makes the manifests of the topics that the image has as deleted say so; the brokers remove their
// objects later. The cluster must have taken a step of its era since that image.
rt::Task<> close_deleted_topics(Job* job, broker::ImagePtr image);

}  // namespace moldau::backup
