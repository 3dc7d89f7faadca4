#include "apis/admin/log_ends.h"

#include <algorithm>
#include <map>
#include <vector>

#include "apis/broker_services.h"
#include "metadata/replica_status_tag.h"
#include "rt/call_all.h"
#include "wire/log_end.h"

namespace moldau::broker {
namespace {

using LogEnds = std::map<base::TopicIdPartition, wire::LogEnd>;

wire::LogEnd end_of_intact_records(const storage::Log& log) {
  const base::Offset end = std::min(log.unshared_from().value_or(log.end_offset()),
                                    log.lost_from().value_or(log.end_offset()));
  // A former leader knows an epoch that has no record, and that must not count for an empty log.
  if (end <= base::Offset(0)) return {};
  const auto epoch =
      log.epoch_for_offset(log.lost_from() ? std::max(end - 1, log.log_start_offset()) : end - 1);
  return {.last_epoch = epoch.value_or(base::kNoLeaderEpoch), .offset = end};
}

rt::Task<LogEnds> log_ends_of_loop(ApiContext* shard, std::vector<base::TopicIdPartition> ids) {
  LogEnds ends;
  for (const base::TopicIdPartition& id : ids) {
    Partition* partition = shard->partitions().find(id);
    if (partition == nullptr) continue;
    const Partition::Use use(*partition);
    co_await partition->wait_open();
    if (!partition->live() || !co_await partition->log()->prepare() || !partition->live()) continue;
    ends[id] = end_of_intact_records(*partition->log());
  }
  co_return ends;
}

}  // namespace

rt::Task<> add_log_ends(ApiContext* shard, wire::DescribeLogDirsResponse* response) {
  const ImagePtr image = shard->image();
  std::vector<base::TopicIdPartition> ids;
  std::map<base::TopicIdPartition, wire::UnknownTags*> tags;
  for (auto& directory : response->results) {
    for (auto& listed : directory.topics) {
      const metadata::Topic* topic = image->topic(listed.name.view());
      for (auto& partition : listed.partitions) {
        if (topic == nullptr || partition.is_future_key) continue;
        ids.push_back({.topic_id = topic->id, .partition = partition.partition_index});
        tags[ids.back()] = &partition.unknown_tags;
        if (const metadata::Partition* registration = image->partition(ids.back())) {
          partition.unknown_tags.push_back(metadata::replica_status_tag(*image, *registration));
        }
      }
    }
  }
  BrokerServices& broker = shard->broker();
  rt::CallAll<LogEnds> calls(shard->loop());
  for (std::size_t i = 0; i < broker.shard_count(); ++i) {
    calls.add(broker.shard(i).loop(), log_ends_of_loop(&broker.shard(i), ids));
  }
  for (const LogEnds& ends : co_await calls) {
    for (const auto& [id, end] : ends) {
      tags.at(id)->push_back(wire::log_end_tag({.broker = shard->node_id(), .end = end}));
    }
  }
}

}  // namespace moldau::broker
