// Asks a source where leader epochs have ended. One loop.
#pragma once

#include <map>
#include <utility>

#include "client/cluster.h"
#include "links/plan.h"
#include "wire/offset_for_leader_epoch_request.h"

namespace moldau::linker {

using EpochEnds = std::map<std::pair<base::TopicName, base::PartitionIndex>, base::Offset>;

// A partition is missing when it is worth asking again, and has -1 when the source will never tell.
rt::Task<EpochEnds> ask_epoch_ends(client::Cluster* cluster, base::BrokerId leader,
                                   wire::OffsetForLeaderEpochRequest request);

// Where the own batches of a fork begin. Empty for another topic, and when a leader does not tell.
rt::Task<links::Offsets> ask_fork_point(client::Cluster* cluster, const links::SourceTopic* topic);

}  // namespace moldau::linker
