#include "replication/alter_partition_sender.h"

#include <utility>

#include "replication/replica_manager.h"
#include "rt/call.h"
#include "wire/alter_partition_request.h"
#include "wire/alter_partition_response.h"
#include "wire/replication_tags.h"
#include "wire/topic_entry.h"

namespace moldau::broker {
namespace {

// Each change is a record, and the controller commits at most 10,000 records in one batch.
constexpr std::size_t kChangesInRequestMax = 2'000;

using Altered = client::ClientResult<wire::AlterPartitionResponse>;

// On loop 0, where the broker's epoch is known.
rt::Task<Altered> ask_alter_partition(ReplicationServices* node,
                                      wire::AlterPartitionRequest request) {
  request.broker_id = node->node_id();
  request.broker_epoch = node->broker_epoch();
  for (auto& topic : request.topics) {
    for (auto& partition : topic.partitions) {
      for (auto& member : partition.new_isr_with_epochs) {
        if (member.broker_id == request.broker_id) member.broker_epoch = request.broker_epoch;
      }
    }
  }
  co_return co_await node->alter_partition_channel().call<wire::AlterPartitionResponse>(
      std::move(request));
}

void add_change(wire::AlterPartitionRequest& request, const base::TopicIdPartition& id,
                const replica::AlterPartition& change) {
  auto& asked = wire::entry_of_topic(request.topics, id.topic_id).partitions.emplace_back();
  asked.partition_index = id.partition;
  asked.leader_epoch = change.leader_epoch;
  asked.partition_epoch = change.partition_epoch;
  for (const replica::IsrMember& member : change.new_isr) {
    auto& broker = asked.new_isr_with_epochs.emplace_back();
    broker.broker_id = member.id;
    broker.broker_epoch = member.epoch;
  }
  if (change.successor) {
    asked.unknown_tags = {wire::successor_tag({.broker = change.successor->id,
                                               .epoch = change.successor->epoch,
                                               .committed = change.lacks_committed})};
  }
}

}  // namespace

void AlterPartitionSender::send(const base::TopicIdPartition& id, replica::AlterPartition change) {
  unsent_.insert_or_assign(id, std::move(change));
  if (!std::exchange(running_, true)) scope_.spawn(run());
}

rt::Task<> AlterPartitionSender::run() {
  while (!unsent_.empty() && !scope_.stop_requested()) {
    Changes batch;
    while (!unsent_.empty() && batch.size() < kChangesInRequestMax) {
      batch.insert(unsent_.extract(unsent_.begin()));
    }
    co_await send_batch(std::move(batch));
  }
  running_ = false;
}

rt::Task<> AlterPartitionSender::send_batch(Changes changes) {
  wire::AlterPartitionRequest request;
  for (const auto& [id, change] : changes) add_change(request, id, change);
  ReplicationServices& node = replicas_->node();
  const Altered response = co_await rt::call(replicas_->loop(), node.loop0(),
                                             ask_alter_partition(&node, std::move(request)));
  const auto notify = [this](const base::TopicIdPartition& id,
                             const replica::AlterPartitionAnswer& outcome) {
    if (Partition* partition = replicas_->partitions().find_awake(id))
      partition->as_leader().altered(outcome);
  };
  if (response && response->error_code == wire::ErrorCode::kNone) {
    for (const auto& topic : response->topics) {
      for (const auto& data : topic.partitions) {
        const auto found = changes.find({topic.topic_id, data.partition_index});
        if (found == changes.end()) continue;
        notify(found->first, {.change_id = found->second.change_id,
                              .error = data.error_code,
                              .leader_epoch = data.leader_epoch,
                              .partition_epoch = data.partition_epoch,
                              .isr = data.isr});
        changes.erase(found);
      }
    }
  }
  // Nothing is known of the others, so their partitions ask again.
  for (const auto& [id, change] : changes) {
    notify(id, {.change_id = change.change_id, .error = wire::ErrorCode::kNetworkException});
  }
}

}  // namespace moldau::broker
