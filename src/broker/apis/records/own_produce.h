// Appends a batch that the node itself has made, at the partition's leader: on this node, or by a
// Produce with the node's login. Any loop.
#pragma once

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "replication/partition.h"
#include "rt/task.h"

namespace moldau::broker {

class ApiContext;

struct LedPartition {
  base::TopicName topic;
  base::TopicIdPartition id;
  base::BrokerId leader;
};

// One attempt, with acks=all. After an error the replicas may have the batch too.
[[nodiscard]] rt::Task<ProduceOutcome> produce_as_node(ApiContext* shard, LedPartition target,
                                                       base::SharedBytes batch,
                                                       base::Milliseconds32 timeout);

}  // namespace moldau::broker
