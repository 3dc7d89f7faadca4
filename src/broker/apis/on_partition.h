// What requests about single partitions share: finding the loop that holds one, and getting it
// ready to be asked there.
#pragma once

#include <expected>

#include "base/ids.h"
#include "metadata/image.h"
#include "replication/partition.h"
#include "rt/call.h"
#include "rt/task.h"
#include "storage/error.h"
#include "wire/error_code.h"

namespace moldau::broker {

class ApiContext;

// The replica id with which tools read from a replica of their choice.
inline constexpr base::BrokerId kDebuggingReplica{-2};

struct Located {
  ApiContext* shard = nullptr;
  base::TopicIdPartition id;
};

// The shard of this node that holds the partition. `topic_error` is for a null topic.
[[nodiscard]] std::expected<Located, wire::ErrorCode> locate(ApiContext& asking,
                                                             const metadata::Topic* topic,
                                                             wire::ErrorCode topic_error,
                                                             base::PartitionIndex partition);

// On the partition's loop: led by us in the epoch asked for (-1: any), open, and its state loaded.
// Without `leader_only` an in-sync follower will do.
[[nodiscard]] rt::Task<std::expected<Partition*, wire::ErrorCode>> prepared_partition(
    ApiContext& shard, base::TopicIdPartition id, base::LeaderEpoch current_leader_epoch,
    bool leader_only = true);

// Whether another broker may lead the partition by now, unknown to this one. The caller holds a
// Partition::Use.
[[nodiscard]] rt::Task<bool> may_be_deposed(ApiContext* shard, Partition* partition);

[[nodiscard]] inline wire::ErrorCode error_of(const storage::Error& error) {
  return static_cast<wire::ErrorCode>(static_cast<std::int16_t>(error.code));
}

}  // namespace moldau::broker
