// A step of `moldau tier sync` that marks the manifests of deleted topics as deleted. Loop 0.
#pragma once

#include "backup/job.h"

namespace moldau::backup {

// Marks as deleted the manifests of the topics that `image` lists as deleted. The brokers remove
// their objects later. Since that image, the cluster must have written a new step to its metadata
// and the store: a random value that shows that it owns the store (docs/internals/eras.md).
rt::Task<> close_deleted_topics(Job* job, broker::ImagePtr image);

}  // namespace moldau::backup
