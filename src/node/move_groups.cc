#include "node/move_groups.h"

#include <chrono>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "coord/group_partition.h"
#include "node/broker.h"
#include "node/shard.h"
#include "replication/route.h"
#include "replication/topic_lookup.h"
#include "rt/call.h"
#include "rt/sleep.h"

namespace moldau::broker {
namespace {

constexpr base::Duration kGroupLoadPoll = std::chrono::milliseconds(50);
constexpr base::Duration kGroupLoadTimeout = std::chrono::minutes(5);

using MisplacedOffsets = std::vector<coord::MovedOffsets>;

rt::Task<std::optional<MisplacedOffsets>> misplaced_here(Shard* shard, base::TopicIdPartition id,
                                                         std::int32_t partitions) {
  const GroupDriver* driver = shard->groups().find(id);
  if (driver == nullptr) co_return std::nullopt;
  co_return driver->misplaced(partitions);
}

rt::Task<bool> move_offsets_here(Shard* shard, base::TopicIdPartition id, coord::MovedOffsets moved,
                                 coord::MoveStep step) {
  GroupDriver* driver = shard->groups().find(id);
  if (driver == nullptr) co_return false;
  co_return co_await driver->move(std::move(moved), step);
}

rt::Task<bool> move_offsets(Broker* broker, base::TopicIdPartition id, coord::MovedOffsets moved,
                            coord::MoveStep step) {
  Shard* shard = &broker->shard(loop_of(id, broker->shard_count()));
  co_return co_await rt::call(broker->loop0(), shard->loop(),
                              move_offsets_here(shard, id, std::move(moved), step));
}

// Waits until the partition's groups are loaded. Empty when another broker leads it.
rt::Task<MisplacedOffsets> misplaced_in(Broker* broker, base::TopicIdPartition id,
                                        std::int32_t partitions, base::Instant deadline) {
  Shard* shard = &broker->shard(loop_of(id, broker->shard_count()));
  rt::Loop& loop = broker->loop0();
  while (loop.now() < deadline && !broker->token().stop_requested()) {
    const ImagePtr image = broker->image();
    const metadata::Partition* registered = image->partition(id);
    const metadata::BrokerRegistration* self = image->broker(broker->node_id());
    if (registered == nullptr || self == nullptr) break;
    // The image that unfences this broker also makes it a leader.
    if (!self->fenced) {
      if (registered->leader != broker->node_id()) break;
      auto found = co_await rt::call(loop, shard->loop(), misplaced_here(shard, id, partitions));
      if (found) co_return std::move(*found);
    }
    co_await rt::sleep_for(loop, kGroupLoadPoll, broker->token());
  }
  co_return MisplacedOffsets();
}

}  // namespace

bool offsets_topic_may_have_grown(const Broker& broker) {
  const ImagePtr image = broker.image();
  const metadata::Topic* topic = image->topic(kOffsetsTopic);
  return topic != nullptr &&
         std::cmp_not_equal(topic->partitions.size(), broker.config().offsets.topic_partitions);
}

rt::Task<> move_misplaced_groups(Broker* broker) {
  const ImagePtr image = broker->image();
  const metadata::Topic* topic = image->topic(kOffsetsTopic);
  if (topic == nullptr) co_return;
  const auto partitions = static_cast<std::int32_t>(topic->partitions.size());
  const base::Instant deadline = broker->loop0().now() + kGroupLoadTimeout;
  // All partitions are loaded before the first move, which may go to any of them.
  std::vector<std::pair<base::TopicIdPartition, coord::MovedOffsets>> moves;
  for (std::int32_t index = 0; index < partitions; ++index) {
    const base::TopicIdPartition id{.topic_id = topic->id,
                                    .partition = base::PartitionIndex(index)};
    MisplacedOffsets found = co_await misplaced_in(broker, id, partitions, deadline);
    for (coord::MovedOffsets& moved : found) moves.emplace_back(id, std::move(moved));
  }
  std::set<base::GroupId> groups;
  std::set<base::GroupId> left;
  for (const auto& [from, moved] : moves) {
    if (broker->token().stop_requested()) co_return;
    const base::TopicIdPartition to{
        .topic_id = topic->id, .partition = coord::partition_of_group(moved.group, partitions)};
    groups.insert(moved.group);
    bool done = co_await move_offsets(broker, to, moved, coord::MoveStep::kAdopt);
    if (done) done = co_await move_offsets(broker, from, moved, coord::MoveStep::kForget);
    if (!done) left.insert(moved.group);
  }
  if (groups.empty()) co_return;
  LOG_WARN(broker->loop0().log(), "groups",
           "{topic} has got more partitions since {groups} groups committed offsets; the offsets "
           "of {moved} of them were moved to where their coordinators look for them",
           kOffsetsTopic, groups.size(), groups.size() - left.size());
  broker->set_misplaced_groups({left.begin(), left.end()});
}

}  // namespace moldau::broker
