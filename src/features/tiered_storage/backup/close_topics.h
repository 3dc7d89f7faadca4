// A step of `moldau tier sync`: the manifests of deleted topics say that they are deleted. Loop 0.
#pragma once

#include "backup/job.h"

namespace moldau::backup {

// For the topics that the image has as deleted; the brokers remove their objects later. The cluster
// must have taken a step of its era since that image.
rt::Task<> close_deleted_topics(Job* job, broker::ImagePtr image);

}  // namespace moldau::backup
