#include "cmd/moldau/moves/cluster_placement.h"

#include <algorithm>

#include "base/result.h"
#include "client/admin.h"
#include "client/link_admin.h"
#include "cmd/moldau/moves/move_output.h"
#include "config/residency.h"
#include "rt/call_all.h"
#include "survey/cluster_facts.h"
#include "survey/finding.h"

namespace moldau::cmd {
namespace {

BrokerDisks disks_of(const std::vector<client::Admin::LogDir>& directories) {
  BrokerDisks disks;
  for (const client::Admin::LogDir& directory : directories) {
    if (directory.error_code != wire::ErrorCode::kNone) continue;
    disks.writable = disks.writable || !directory.is_cordoned;
    for (const auto& topic : directory.topics) {
      for (const auto& partition : topic.partitions) {
        if (partition.is_future_key) continue;
        disks.replica_bytes[{topic.name, partition.partition_index}] = partition.partition_size;
      }
    }
  }
  return disks;
}

}  // namespace

rt::Task<ClusterDisks> read_disks(client::Cluster* cluster) {
  client::Admin admin(*cluster);
  const std::vector<client::BrokerInfo> brokers = cluster->brokers();
  rt::CallAll<client::ClientResult<std::vector<client::Admin::LogDir>>> calls(cluster->loop());
  for (const client::BrokerInfo& broker : brokers) {
    calls.add(cluster->loop(), admin.log_dirs(broker.id));
  }
  const auto responses = co_await calls;
  ClusterDisks disks;
  for (std::size_t i = 0; i < brokers.size(); ++i) {
    if (responses[i]) disks[brokers[i].id] = disks_of(*responses[i]);
  }
  co_return disks;
}

std::int64_t replica_bytes(const ClusterDisks& disks, base::BrokerId broker,
                           const base::TopicPartition& partition) {
  const auto on_broker = disks.find(broker);
  if (on_broker == disks.end()) return 0;
  const auto replica = on_broker->second.replica_bytes.find(partition);
  return replica == on_broker->second.replica_bytes.end() ? 0 : replica->second;
}

std::int64_t partition_bytes(const ClusterDisks& disks, const BrokerIds& replicas,
                             const base::TopicPartition& partition) {
  std::int64_t bytes = 0;
  for (const base::BrokerId id : replicas) {
    bytes = std::max(bytes, replica_bytes(disks, id, partition));
  }
  return bytes;
}

rt::Task<client::ClientResult<Placement>> read_placement(client::Cluster* cluster) {
  client::Admin admin(*cluster);
  const auto topics = CO_TRY(co_await admin.list_topics());
  const auto described = CO_TRY(co_await admin.cluster());
  const ClusterDisks disks = co_await read_disks(cluster);
  std::map<base::BrokerId, PlacementBroker> brokers;
  for (const auto& broker : described.brokers) {
    const auto found = disks.find(broker.broker_id);
    brokers[broker.broker_id] = {
        .id = broker.broker_id,
        .rack = broker.rack.value_or(""),
        .available = !broker.is_fenced && found != disks.end() && found->second.writable};
  }
  Placement placement;
  for (const client::TopicInfo& topic : topics) {
    base::TopicPartition id{.topic = topic.name, .partition = base::PartitionIndex(0)};
    for (const client::PartitionInfo& partition : topic.partitions) {
      placement.partitions.push_back({.id = id,
                                      .replicas = partition.replicas,
                                      .isr = partition.isr,
                                      .leader = partition.leader,
                                      .bytes = partition_bytes(disks, partition.replicas, id)});
      for (const base::BrokerId replica : partition.replicas) {
        brokers.try_emplace(replica, PlacementBroker{.id = replica, .available = false});
      }
      id.partition = base::PartitionIndex(id.partition.value() + 1);
    }
  }
  for (const auto& [id, broker] : brokers) placement.brokers.push_back(broker);
  // Without the rules the controller refuses a move that breaks one.
  const auto ruled = co_await client::describe_residency(cluster);
  if (!ruled) co_return placement;
  for (const auto& topic : ruled->topics) {
    const config::Residency rule(topic.regions);
    for (const auto& [id, broker] : brokers) {
      const std::optional<std::string> rack = broker.rack;
      if (!rule.allows(config::region_of_rack(rack))) placement.barred[topic.name].insert(id);
    }
  }
  co_return placement;
}

HiddenWork hidden_replicas_on(BrokerIds brokers) {
  HiddenWork work{.state = "with a replica on broker " + broker_list(brokers)};
  work.is_needed = [ids = std::move(brokers)](const client::PartitionInfo& partition) {
    return std::ranges::find_first_of(ids, partition.replicas) != ids.end();
  };
  return work;
}

rt::Task<client::ClientResult<void>> check_hidden_work(client::Cluster* cluster, HiddenWork work) {
  if (!work.is_needed) co_return {};
  survey::ClusterFacts facts;
  CO_TRY(co_await survey::add_hidden_topics(cluster, &facts));
  std::size_t count = 0;
  for (const client::TopicInfo& topic : facts.topics) {
    count += static_cast<std::size_t>(std::ranges::count_if(topic.partitions, work.is_needed));
  }
  if (count == 0) co_return {};
  co_return client::fail(wire::ErrorCode::kTopicAuthorizationFailed,
                         "this command leaves out " +
                             survey::counted(count, "partition ", "partitions ") + work.state +
                             ", because ACLs hide topics from you; run it as a user who may "
                             "describe every topic");
}

}  // namespace moldau::cmd
