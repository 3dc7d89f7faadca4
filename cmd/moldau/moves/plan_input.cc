#include "cmd/moldau/moves/plan_input.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "apis/health.h"
#include "base/result.h"
#include "client/link_admin.h"
#include "client/reassignment_admin.h"
#include "client/settings_admin.h"
#include "config/balance_settings.h"
#include "config/rack_settings.h"
#include "config/residency.h"
#include "metadata/rack_rules.h"
#include "survey/min_isr.h"
#include "wire/admin_tags.h"
#include "wire/balance_status.h"
#include "wire/describe_configs_request.h"
#include "wire/describe_log_dirs_request.h"
#include "wire/describe_log_dirs_response.h"

namespace moldau::cmd {
namespace {

using PlacedPartitions = std::map<base::TopicPartition, PlacedPartition>;
using TopicSettings = std::map<base::TopicName, metadata::ConfigValues>;

bool names_broker(const BrokerIds& ids, base::BrokerId id) {
  return std::ranges::count(ids, id) > 0;
}

// The brokers are sorted, and include every one that a partition names.
const PlacementBroker& placed_broker(const Placement& placement, base::BrokerId id) {
  return *std::ranges::lower_bound(placement.brokers, id, {}, &PlacementBroker::id);
}

metadata::RackOf placed_racks(const Placement& placement) {
  return [&placement](base::BrokerId id) {
    return std::string_view(placed_broker(placement, id).rack);
  };
}

rt::Task<client::ClientResult<PlacedPartitions>> read_partitions(client::Cluster* cluster) {
  client::Admin admin(*cluster);
  PlacedPartitions partitions;
  for (const client::TopicInfo& topic : CO_TRY(co_await admin.list_topics())) {
    base::TopicPartition id{.topic = topic.name, .partition = base::PartitionIndex(0)};
    for (const client::PartitionInfo& one : topic.partitions) {
      partitions[id] = {.id = id, .replicas = one.replicas, .isr = one.isr, .leader = one.leader};
      id.partition = base::PartitionIndex(id.partition.value() + 1);
    }
  }
  co_return partitions;
}

// Metadata shows the old and the new replicas of a move as one list. For a move that ends just
// before the moves are listed, or begins just after, the shorter of two readings is the true one.
rt::Task<client::ClientResult<PlacedPartitions>> read_with_moves(client::Cluster* cluster) {
  const PlacedPartitions earlier = CO_TRY(co_await read_partitions(cluster));
  client::ReassignmentAdmin admin(cluster);
  const auto moves = CO_TRY(co_await admin.list());
  PlacedPartitions partitions = CO_TRY(co_await read_partitions(cluster));
  for (const auto& [id, before] : earlier) {
    const auto later = partitions.find(id);
    if (later == partitions.end()) continue;
    if (before.replicas.size() < later->second.replicas.size()) later->second = before;
  }
  for (const client::OngoingReassignment& move : moves) {
    const auto found = partitions.find(move.partition);
    if (found == partitions.end()) continue;
    found->second.replicas = move.replicas;
    found->second.adding = move.adding;
    found->second.removing = move.removing;
  }
  co_return partitions;
}

struct BalancerFacts {
  config::Layers layers;
  wire::BalanceStatus status;
  bool repairing = false;
};

// The controllers' files cannot be read from here, so the file of a broker stands in for them.
rt::Task<BalancerFacts> read_balancer(client::Cluster* cluster, const ClusterDisks* disks) {
  BalancerFacts facts;
  std::vector<std::string> names{""};
  if (!disks->empty()) {
    const base::BrokerId asked = disks->begin()->first;
    names.push_back(std::to_string(asked.value()));
    wire::DescribeLogDirsRequest request;
    request.topics.emplace();
    request.unknown_tags.push_back({.tag = wire::kHealthTag, .bytes = {}});
    const auto told = co_await cluster->call_broker<wire::DescribeLogDirsResponse>(asked, request);
    if (const auto status = told ? wire::balance_status_in(told->unknown_tags) : std::nullopt) {
      facts.status = *status;
      facts.repairing = status->state == wire::BalanceStatus::State::kOff;
    }
  }
  client::SettingsAdmin admin(*cluster);
  for (const auto& [name, described] :
       co_await admin.describe(client::ConfigResource::kBroker, names)) {
    if (!described) continue;
    for (const auto& entry : described->configs) {
      if (!entry.value || entry.config_source == std::to_underlying(config::Source::kDefault))
        continue;
      (name.empty() ? facts.layers.dynamic_default : facts.layers.file)[entry.name] =
          entry.value.value_or("");
    }
  }
  if (facts.status.state != wire::BalanceStatus::State::kOff) {
    facts.layers.file[std::string(config::kBalanceEnableKey)] = "true";
  }
  if (!facts.repairing && !config::is_balance_enabled(facts.layers)) facts.status = {};
  co_return facts;
}

rt::Task<client::ClientResult<TopicSettings>> read_topic_settings(client::Cluster* cluster,
                                                                  const Placement* placement) {
  constexpr std::size_t kTopicsInRequestMax = 1000;
  std::vector<std::string> keys(config::kRackKeys.begin(), config::kRackKeys.end());
  keys.emplace_back(survey::kMinIsrKey);
  TopicSettings topics;
  for (const PlacedPartition& one : placement->partitions) topics.try_emplace(one.id.topic);
  for (auto next = topics.begin(); next != topics.end();) {
    wire::DescribeConfigsRequest request;
    for (; next != topics.end() && request.resources.size() < kTopicsInRequestMax; ++next) {
      request.resources.push_back(
          {.resource_type = std::to_underlying(client::ConfigResource::kTopic),
           .resource_name = next->first.value(),
           .configuration_keys = keys});
    }
    const auto response = CO_TRY(co_await cluster->call_any<wire::DescribeConfigsResponse>(
        std::move(request), cluster->default_deadline()));
    for (const auto& topic : response.results) {
      for (const auto& entry : topic.configs) {
        topics[base::TopicName(topic.resource_name)][entry.name] = entry.value.value_or("");
      }
    }
  }
  co_return topics;
}

void add_topic_rules(TopicSettings settings, const config::BalanceSettings& balancing,
                     Placement& placement) {
  std::map<base::TopicName, metadata::Minimum> minimums;
  for (auto& [name, values] : settings) {
    metadata::Minimum& minimum = minimums[name] = metadata::stored_minimum(values, {});
    minimum.replicas = std::max(std::atoi(values[survey::kMinIsrKey].c_str()), 1);
    placement.topics[name] = {
        .min_replicas = minimum.replicas,
        .min_racks = minimum.racks,
        .min_regions = minimum.regions,
        .leader_racks = config::split_list(values[std::string(config::kLeaderRacksKey)]),
        .excluded = balancing.excludes(name.view())};
  }
  const metadata::RackOf racks = placed_racks(placement);
  for (PlacedPartition& one : placement.partitions) {
    one.can_commit = metadata::can_commit(
        metadata::spread_of(one.isr, racks),
        minimums[one.id.topic].capped_at(one.replicas.size() - one.adding.size()));
  }
}

void add_replica_sizes(const ClusterDisks& disks, const wire::BalanceStatus& status,
                       PlacedPartition& partition) {
  partition.bytes = partition_bytes(disks, partition.replicas, partition.id);
  partition.bytes_copied = partition.bytes;
  for (const base::BrokerId id : partition.replicas) {
    const StoredReplica stored = stored_replica(disks, id, partition.id);
    partition.disks.push_back(stored.disk);
    if (names_broker(partition.adding, id)) {
      partition.bytes_copied = std::min(partition.bytes_copied, stored.bytes);
    } else if (stored.disk < 0 && !names_broker(partition.isr, id) &&
               names_broker(status.brokers_with_dead_directory, id)) {
      partition.dead.push_back(id);
    }
  }
}

}  // namespace

rt::Task<client::ClientResult<PlanInput>> read_plan_input(client::Cluster* cluster) {
  CO_TRY(co_await cluster->refresh(std::nullopt, cluster->default_deadline()));
  client::Admin admin(*cluster);
  const auto described = CO_TRY(co_await admin.cluster());
  const ClusterDisks disks = co_await read_disks(cluster);
  const BalancerFacts balancer = co_await read_balancer(cluster, &disks);
  const config::BalanceSettings settings = config::resolve_balance(balancer.layers);
  // A limit that nobody has chosen must not change what the commands do.
  const bool limited = settings.enabled || balancer.layers.is_set("moldau.balance.disk.percent");
  PlanInput input{.settings = {.automatic = settings.enabled,
                               .disk_percent = limited ? settings.disk_percent : 100},
                  .has_disk_limit = limited,
                  .repairing = balancer.repairing};
  Placement& placement = input.placement;
  std::map<base::BrokerId, PlacementBroker> brokers;
  const auto add_down = [&](base::BrokerId id) -> PlacementBroker& {
    const bool dead = names_broker(balancer.status.dead_brokers, id);
    const PlacementBroker down{.id = id,
                               .available = false,
                               .down_for = dead ? input.settings.dead_after : base::Duration()};
    return brokers.try_emplace(id, down).first->second;
  };
  for (const auto& listed : described.brokers) {
    PlacementBroker& broker = add_down(listed.broker_id);
    broker.rack = listed.rack.value_or("");
    if (listed.is_fenced) continue;
    broker.down_for.reset();
    broker.avoids_full_disks = settings.enabled;
    if (const auto found = disks.find(broker.id); found != disks.end())
      broker.disks = found->second.disks;
    broker.available = !std::ranges::all_of(broker.disks, &balance::Disk::cordoned);
  }
  for (auto& [id, partition] : CO_TRY(co_await read_with_moves(cluster))) {
    add_replica_sizes(disks, balancer.status, partition);
    for (const BrokerIds* named : {&partition.replicas, &partition.isr, &partition.adding}) {
      for (const base::BrokerId replica : *named) add_down(replica);
    }
    placement.partitions.push_back(std::move(partition));
  }
  for (const auto& [id, broker] : brokers) placement.brokers.push_back(broker);
  auto of_topics = CO_TRY(co_await read_topic_settings(cluster, &placement));
  add_topic_rules(std::move(of_topics), settings, placement);
  const auto ruled = co_await client::describe_residency(cluster);
  if (!ruled) co_return input;
  for (const auto& topic : ruled->topics) {
    const config::Residency rule(topic.regions);
    for (const auto& [id, broker] : brokers) {
      if (rule.allows(metadata::region_of(broker.rack))) continue;
      placement.topics[topic.name].barred.insert(id);
    }
  }
  co_return input;
}

std::map<base::TopicPartition, std::string> awaited_by_moves(const Placement& placement) {
  const auto awaited = [&](const PlacedPartition& partition) -> std::string {
    if (partition.leader == base::kNoBroker) return "a leader";
    BrokerIds in_sync;
    BrokerIds lagging;
    for (const base::BrokerId id : partition.target()) {
      (names_broker(partition.isr, id) ? in_sync : lagging).push_back(id);
    }
    if (lagging.empty()) return "the controller";
    const auto added = std::ranges::find_first_of(lagging, partition.adding);
    if (added != lagging.end()) {
      return "broker " + broker_list({*added}) +
             (placed_broker(placement, *added).down_for ? ", which is down" : " to catch up");
    }
    const balance::TopicRules& rules = placement.topics.at(partition.id.topic);
    const std::string shortage = metadata::rack_shortage(
        in_sync, placed_racks(placement), {.racks = rules.min_racks, .regions = rules.min_regions});
    return "broker " + broker_list(lagging) + " to join the ISR" +
           (shortage.empty() ? "" : ": the rest is " + shortage);
  };
  std::map<base::TopicPartition, std::string> all;
  for (const PlacedPartition& partition : placement.partitions) {
    if (partition.moving()) all[partition.id] = awaited(partition);
  }
  return all;
}

}  // namespace moldau::cmd
