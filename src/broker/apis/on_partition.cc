#include "apis/on_partition.h"

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "replication/route.h"

namespace moldau::broker {

std::expected<Located, wire::ErrorCode> locate(ApiContext& asking, const metadata::Topic* topic,
                                               wire::ErrorCode topic_error,
                                               base::PartitionIndex partition) {
  if (topic == nullptr) return std::unexpected(topic_error);
  const metadata::Partition* found = topic->partitions.find(partition);
  if (found == nullptr) return std::unexpected(wire::ErrorCode::kUnknownTopicOrPartition);
  const base::TopicIdPartition id{.topic_id = topic->id, .partition = partition};
  const Route route = route_of(*found, id, asking.node_id(), asking.broker().shard_count());
  const auto* here = std::get_if<LoopRoute>(&route);
  if (here == nullptr) return std::unexpected(wire::ErrorCode::kNotLeaderOrFollower);
  return Located{.shard = &asking.broker().shard(here->loop), .id = id};
}

rt::Task<std::expected<Partition*, wire::ErrorCode>> prepared_partition(
    ApiContext& shard, base::TopicIdPartition id, base::LeaderEpoch current_leader_epoch,
    bool leader_only) {
  Partition* partition = shard.partitions().find(id);
  if (partition == nullptr) co_return std::unexpected(wire::ErrorCode::kNotLeaderOrFollower);
  const Partition::Use use(*partition);
  co_await partition->wait_open();
  const auto check = [&] {
    return partition->check_read(current_leader_epoch,
                                 leader_only || !partition->as_follower().in_isr());
  };
  wire::ErrorCode error = check();
  if (error != wire::ErrorCode::kNone) co_return std::unexpected(error);
  if (!partition->log()->prepared()) {
    const auto prepared = co_await partition->log()->prepare();
    if (!prepared) co_return std::unexpected(error_of(prepared.error()));
    error = check();
    if (error != wire::ErrorCode::kNone) co_return std::unexpected(error);
  }
  co_return partition;
}

rt::Task<bool> may_be_deposed(ApiContext* shard, Partition* partition) {
  if (partition->replica()->is_sole()) co_return false;
  // The lease bounds what the ISR cannot know: an unclean election, or a topic created anew.
  if (!shard->broker().session_lease().holds(shard->loop().now())) co_return true;
  co_return !co_await shard->leader_check().confirm(partition);
}

}  // namespace moldau::broker
