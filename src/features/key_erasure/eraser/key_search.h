// Reads all partitions of a topic for some keys, aborted and open transactions included. One loop.
#pragma once

#include <vector>

#include "client/admin.h"
#include "client/cluster.h"
#include "eraser/eraser.h"

namespace moldau::eraser {

// Adds what it finds to `keys`. It begins at `from`, or at the start of a partition that `from`
// lacks, and yields the offsets at which it has ended. It fails when it has got no further for the
// cluster's `call_timeout`.
[[nodiscard]] rt::Task<client::ClientResult<erasure::Offsets>> search_keys(client::Cluster* cluster,
                                                                           base::TopicName topic,
                                                                           erasure::Offsets from,
                                                                           std::vector<Key>* keys);

// The offsets at which the topic's partitions begin and end now, by partition.
[[nodiscard]] rt::Task<client::ClientResult<std::vector<client::OffsetRange>>> ranges_of(
    client::Cluster* cluster, base::TopicName topic);

}  // namespace moldau::eraser
