// Sends ListOffsets as a consumer does. These calls make one attempt: the caller decides what to
// retry. With `read_committed` a partition ends at its last stable offset. One loop.
#pragma once

#include <map>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "wire/special_values.h"

namespace moldau::client {

struct OffsetQuery {
  base::TopicPartition partition;
  base::Timestamp timestamp;  // or a special one, such as wire::kLatestTimestamp
  base::LeaderEpoch leader_epoch = base::kNoLeaderEpoch;  // a leader of another epoch refuses
};
// The partitions of one topic must be neighbours.
using OffsetQueries = std::vector<OffsetQuery>;
using QueriesByLeader = std::map<base::BrokerId, OffsetQueries>;

struct ListedOffset {
  base::Offset offset = base::kNoOffset;  // also when all records are older than the timestamp
  base::LeaderEpoch leader_epoch = base::kNoLeaderEpoch;
};
// Has each partition that a response names, with its offset or the broker's error.
using ListedOffsets = std::map<base::TopicPartition, ClientResult<ListedOffset>>;

rt::Task<ClientResult<ListedOffsets>> list_offsets(Channel* channel, OffsetQueries queries,
                                                   bool read_committed, base::Instant deadline);
rt::Task<ClientResult<ListedOffsets>> list_offsets(Cluster* cluster, base::BrokerId leader,
                                                   OffsetQueries queries, bool read_committed);
// Asks all leaders at once, and leaves out the partitions of a leader that does not respond.
rt::Task<ListedOffsets> list_offsets(Cluster* cluster, QueriesByLeader queries,
                                     bool read_committed);
rt::Task<ClientResult<base::Offset>> list_offset(Cluster* cluster, base::BrokerId leader,
                                                 OffsetQuery query, bool read_committed);

}  // namespace moldau::client
