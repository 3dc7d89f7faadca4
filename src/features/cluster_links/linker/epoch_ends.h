// Asks a link's source cluster for the end offsets of leader epochs (OffsetForLeaderEpoch). The
// code runs on one event loop.
#pragma once

#include <map>
#include <utility>

#include "client/cluster.h"
#include "links/plan.h"
#include "wire/offset_for_leader_epoch_request.h"

namespace moldau::linker {

using EpochEnds = std::map<std::pair<base::TopicName, base::PartitionIndex>, base::Offset>;

// Sends `request` to the broker `leader`, and returns the end offset for each partition. A
// partition is missing from the result after a retriable error. Its offset is -1 if the source will
// never report it.
rt::Task<EpochEnds> ask_epoch_ends(client::Cluster* cluster, base::BrokerId leader,
                                   wire::OffsetForLeaderEpochRequest request);

// For a source topic that is a fork (it began with another topic's records), returns the offset in
// each partition at which its own records begin. Returns an empty list for any other topic, and if
// a leader does not respond.
rt::Task<links::Offsets> ask_fork_point(client::Cluster* cluster, const links::SourceTopic* topic);

}  // namespace moldau::linker
