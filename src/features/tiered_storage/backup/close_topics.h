// A step of `moldau tier sync` that marks the manifests of deleted topics as deleted. Loop 0.
#pragma once

#include "backup/job.h"

namespace moldau::backup {

// Marks the manifests of the topics that the image lists as deleted. The brokers remove their
// objects later. The cluster must have taken a step of its era since that image
// (docs/internals/eras.md).
rt::Task<> close_deleted_topics(Job* job, broker::ImagePtr image);

}  // namespace moldau::backup
