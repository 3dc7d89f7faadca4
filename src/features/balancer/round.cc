#include "balancer/round.h"

#include <algorithm>

#include "base/assert.h"
#include "config/balance_settings.h"
#include "config/link_settings.h"
#include "config/replication_floor.h"
#include "config/residency.h"
#include "config/tier_settings.h"
#include "config/topic_config.h"
#include "controller/internal_growth.h"
#include "metadata/default_copies.h"
#include "metadata/era_of.h"
#include "metadata/node_kind.h"
#include "metadata/rack_rules.h"
#include "metadata/replica_status.h"

namespace moldau::balancer {
namespace {

using metadata::ResourceType;
using Obstacle = wire::BalanceStatus::Obstacle;

// Without balancing nothing relieves a disk, so the default limit would only withhold copies.
constexpr int kRepairDiskPercent = 95;

base::Duration dead_after(const config::BalanceSettings& settings) {
  constexpr auto kLongest = std::chrono::floor<base::Milliseconds64>(base::Duration::max());
  return std::min(settings.down_time, kLongest);
}

const Usage* report_of(const Facts& facts, base::BrokerId broker) {
  const auto report = facts.reports.find(broker);
  return report == facts.reports.end() ? nullptr : report->second.get();
}

balance::PlacementBroker placed_broker(const Facts& facts, base::BrokerId id,
                                       const Downtimes::Broker& seen) {
  balance::PlacementBroker broker{.id = id, .available = false};
  broker.active_for = seen.active ? facts.now - seen.since : base::Duration();
  if (!seen.active) broker.down_for = facts.now - seen.since;
  broker.disks_current = facts.current.contains(id);
  const metadata::BrokerRegistration* registration = facts.image.broker(id);
  if (registration == nullptr) return broker;
  broker.rack = registration->rack.value_or("");
  broker.available = registration->has_uncordoned_dirs();
  const auto cordoned = registration->cordoned_log_dirs.value_or(std::vector<base::DirectoryId>());
  const Usage* usage = report_of(facts, id);
  broker.avoids_full_disks = usage != nullptr;
  for (const base::DirectoryId& directory : registration->log_dirs) {
    balance::Disk& disk = broker.disks.emplace_back();
    disk.cordoned = std::ranges::count(cordoned, directory) > 0;
    if (usage != nullptr && usage->directories.contains(directory)) {
      disk.total_bytes = usage->directories.at(directory).total_bytes;
      disk.free_bytes = usage->directories.at(directory).free_bytes;
    } else {
      broker.disks_current = false;
    }
  }
  return broker;
}

// A fenced topic is not among these, because it may stay so for good, and must heal too.
bool is_changing_writer(const config::Values& topic) {
  const config::LinkState state = config::topic_link_of(topic).state;
  return state != config::LinkState::kOpen && state != config::LinkState::kMirror &&
         state != config::LinkState::kFenced;
}

std::set<base::BrokerId> barred_brokers(const metadata::Image& image, const config::Values& topic) {
  std::set<base::BrokerId> barred;
  const auto rule = config::Residency::of_topic(topic);
  if (!rule.restricts()) return barred;
  for (const auto& [id, broker] : image.brokers()) {
    if (!rule.allows(config::region_of_rack(broker.rack))) barred.insert(id);
  }
  return barred;
}

int disk_index(const metadata::BrokerRegistration* broker, const base::DirectoryId& recorded) {
  if (broker == nullptr) return -1;
  const auto& directories = broker->log_dirs;
  if (directories.size() == 1 && broker->has_online_dir(recorded)) return 0;
  const auto found = std::ranges::find_if(
      directories, [&](const auto& directory) { return metadata::lies_in(recorded, directory); });
  return found == directories.end() ? -1 : static_cast<int>(found - directories.begin());
}

void add_sizes(const Facts& facts, const base::TopicIdPartition& id,
               balance::PlacedPartition& placed) {
  static const Usage kNoReport;
  if (!placed.adding.empty()) placed.bytes_copied = kReportedBytesMax;
  std::int64_t unlisted_bytes = 0;
  for (const base::BrokerId broker : placed.replicas) {
    const Usage* report = report_of(facts, broker);
    const Usage& usage = report == nullptr ? kNoReport : *report;
    const auto size = usage.largest.find(id);
    const bool listed = size != usage.largest.end();
    if (std::ranges::count(placed.adding, broker) > 0) {
      placed.bytes_copied = std::min(placed.bytes_copied, listed ? size->second : 0);
    } else {
      placed.bytes = std::max(placed.bytes, listed ? size->second : usage.other_bytes);
      unlisted_bytes = std::max(unlisted_bytes, usage.mean_other_bytes);
    }
  }
  placed.steady_bytes = std::max(facts.peaks.of(id), unlisted_bytes);
  placed.bytes_copied = std::min(placed.bytes_copied, placed.bytes);
}

void add_partitions(const Facts& facts, const metadata::Topic& topic,
                    const metadata::Minimum& minimum, base::Duration dead_time,
                    balance::Placement& placement) {
  const metadata::RackOf rack_of = metadata::racks_in(facts.image);
  const auto& offline = facts.downtimes.offline_since();
  for (const auto& [index, partition] : topic.partitions) {
    balance::PlacedPartition placed{
        .id = {topic.name, index},
        .replicas = partition.replicas.to_vector(),
        .isr = partition.isr.to_vector(),
        .leader = partition.leader,
        .can_commit = metadata::can_commit(
            metadata::spread_of(partition.isr.span(), rack_of),
            minimum.capped_at(partition.replicas.size() - partition.adding_replicas.size())),
        .adding = partition.adding_replicas.to_vector(),
        .removing = partition.removing_replicas.to_vector()};
    placed.disks.reserve(placed.replicas.size());
    for (const base::BrokerId broker : partition.replicas) {
      const base::DirectoryId directory = partition.directory_of(broker);
      placed.disks.push_back(disk_index(facts.image.broker(broker), directory));
      const auto since = offline.find({broker, directory});
      if (since != offline.end() && facts.now - since->second >= dead_time) {
        placed.dead.push_back(broker);
      }
    }
    placed.lacks_records = std::ranges::any_of(partition.isr, [&](base::BrokerId broker) {
      const Usage* usage = report_of(facts, broker);
      return usage != nullptr && usage->asking.contains({topic.id, index});
    });
    add_sizes(facts, {topic.id, index}, placed);
    placement.partitions.push_back(std::move(placed));
  }
}

bool may_be_copy(const metadata::Image& image) {
  return metadata::era_of(image).value_or(config::Era()).is_copy ||
         metadata::doubt_of(image) != metadata::kNoDoubt;
}

std::optional<Obstacle> obstacle_to_all(const metadata::Image& image, Mode mode) {
  if (may_be_copy(image)) {
    return Obstacle{"nothing is moved, because this cluster may run on a copy of another's disks",
                    "see moldau tier status; if this cluster replaces the original, run "
                    "moldau tier sync --take-over"};
  }
  for (const auto& [id, broker] : image.brokers()) {
    if (reports_usage(broker)) continue;
    const std::string number = std::to_string(id.value());
    return Obstacle{"nothing is moved, because broker " + number + " runs Apache Kafka",
                    "replace it with Moldau, or run moldau cluster remove " + number};
  }
  const auto version = image.metadata_version();
  if (mode == Mode::kRepair || (version && version->cordoned_log_dirs())) return std::nullopt;
  return Obstacle{
      "nothing is moved, because metadata.version is below 4.3, so no broker could be kept empty",
      "moldau cluster features upgrade --release-version 4.3"};
}

void list_dead(const Facts& facts, base::Duration dead_time, wire::BalanceStatus& status) {
  for (const auto& [id, seen] : facts.downtimes.brokers()) {
    if (!seen.active && facts.now - seen.since >= dead_time) status.dead_brokers.push_back(id);
  }
  std::set<base::BrokerId> brokers;
  for (const auto& [directory, since] : facts.downtimes.offline_since()) {
    if (facts.now - since >= dead_time) brokers.insert(directory.first);
  }
  status.brokers_with_dead_directory.assign(brokers.begin(), brokers.end());
}

std::size_t grows_to(const metadata::Image& image, const metadata::Topic& topic) {
  return static_cast<std::size_t>(controller::internal_growth(image, topic.name.view()).replicas);
}

bool may_grow(const metadata::Image& image, const metadata::Topic& topic) {
  const std::size_t wanted = grows_to(image, topic);
  if (wanted == 1) return false;
  const auto barred = barred_brokers(image, image.configs(ResourceType::kTopic, topic.name.view()));
  for (const auto& [index, partition] : topic.partitions) {
    if (partition.replicas.size() - partition.adding_replicas.size() >= wanted) continue;
    for (const auto& [id, broker] : image.brokers()) {
      const bool lacks = !partition.replicas.contains(id) || partition.adding_replicas.contains(id);
      if (lacks && broker.active() && broker.has_uncordoned_dirs() && !barred.contains(id))
        return true;
    }
  }
  return false;
}

// Returns the min.insync.replicas that the topic of `move` must store first, if any. A topic that
// was created on one broker has stored 1.
std::optional<std::int32_t> min_isr_before(const Facts& facts, const balance::PartitionMove& move) {
  if (move.reason != balance::Reason::kFactor || std::ssize(move.to) < config::kSafeReplicas)
    return std::nullopt;
  const std::string_view topic = move.id.topic.view();
  const config::Values& stored = facts.image.configs(ResourceType::kTopic, topic);
  const std::int32_t wanted = controller::internal_growth(facts.image, topic).min_isr;
  if (!stored.contains("min.insync.replicas") ||
      config::resolve_topic(facts.layers, stored).min_insync_replicas >= wanted) {
    return std::nullopt;
  }
  return wanted;
}

// A minimum is capped at the replicas that a partition had before its move. So a higher one stops
// no commit while those are in sync.
bool is_in_sync(const metadata::Topic& topic) {
  for (const auto& [index, partition] : topic.partitions) {
    for (const base::BrokerId id : partition.replicas) {
      if (!partition.isr.contains(id) && !partition.adding_replicas.contains(id)) return false;
    }
  }
  return true;
}

}  // namespace

Mode mode_of(const config::Layers& layers) {
  if (!layers.is_set(config::kBalanceEnableKey)) return Mode::kRepair;
  return config::is_balance_enabled(layers) ? Mode::kBalance : Mode::kOff;
}

int disk_limit(const config::Layers& layers) {
  const bool applies =
      config::is_balance_enabled(layers) || layers.is_set("moldau.balance.disk.percent");
  return applies ? config::resolve_balance(layers).disk_percent : kRepairDiskPercent;
}

bool reports_usage(const metadata::BrokerRegistration& broker) {
  return !metadata::runs_kafka(broker.features);
}

void Facts::observe() {
  peaks.observe(image, layers, reports);
  // The metadata names a lost directory until the replica is in sync again.
  downtimes.observe_all(image, now, [&](base::BrokerId broker) {
    const Usage* usage = report_of(*this, broker);
    return usage != nullptr && usage->all_online;
  });
}

balance::Placement placement_of(const Facts& facts) {
  const metadata::Image& image = facts.image;
  const config::BalanceSettings settings = config::resolve_balance(facts.layers);
  const config::TopicConfig defaults = config::resolve_topic(facts.layers, {});
  const bool has_tier = facts.layers.is_set(config::kTierIdKey);
  balance::Placement placement;
  for (const auto& [id, seen] : facts.downtimes.brokers()) {
    placement.brokers.push_back(placed_broker(facts, id, seen));
  }
  placement.partitions.reserve(image.partition_count());
  for (const auto& [id, topic] : image.topics()) {
    const std::string_view name = topic->name.view();
    const config::Values& values = image.configs(ResourceType::kTopic, name);
    const auto config = values.empty() ? defaults : config::resolve_topic(facts.layers, values);
    const auto minimum = metadata::minimum_with(image, values, config);
    placement.topics[topic->name] = {
        .barred = barred_brokers(image, values),
        .min_replicas = metadata::shown_min_isr(minimum, *topic),
        .min_racks = minimum.racks,
        .min_regions = minimum.regions,
        .leader_racks = metadata::leader_racks_with(image, values),
        .tiered = config::is_tiered(name, config, has_tier),
        .excluded = settings.excludes(name) || is_changing_writer(values),
        .grows_to = grows_to(image, *topic)};
    add_partitions(facts, *topic, minimum, dead_after(settings), placement);
  }
  return placement;
}

Round plan_round(const Facts& facts) {
  const config::BalanceSettings settings = config::resolve_balance(facts.layers);
  Round round{.running = running_moves(facts.image)};
  const Mode mode = mode_of(facts.layers);
  if (mode == Mode::kOff || (mode == Mode::kRepair && !needs_repair(facts))) return round;
  list_dead(facts, dead_after(settings), round.status);
  if (auto obstacle = obstacle_to_all(facts.image, mode)) {
    round.status.obstacles.push_back(std::move(*obstacle));
    return round;
  }
  const balance::Plan plan =
      balance::plan_rebalance(placement_of(facts), {.automatic = true,
                                                    .one_round = true,
                                                    .disk_percent = disk_limit(facts.layers),
                                                    .dead_after = dead_after(settings),
                                                    .target_after = 2 * settings.interval,
                                                    .repairs_only = mode == Mode::kRepair});
  for (const balance::Cancel& cancel : plan.cancels) {
    round.steps.push_back({cancel.id, std::nullopt, cancel.reason,
                           "cancel the move of " + cancel.id.to_string() + " to broker " +
                               std::to_string(cancel.target.value())});
  }
  const auto has_reported = [&](base::BrokerId id) { return facts.reports.contains(id); };
  for (const balance::PartitionMove& move : plan.moves) {
    ASSERT((move.from.size() < move.to.size()) == (move.reason == balance::Reason::kFactor));
    ASSERT(move.from.size() <= move.to.size());
    // The planner has taken a partition of unknown size for empty, so it might not fit.
    if (std::ranges::none_of(move.from, has_reported)) continue;
    if (const auto min_isr = min_isr_before(facts, move)) {
      if (is_in_sync(*facts.image.topic(move.id.topic.view())))
        round.min_isrs[move.id.topic] = *min_isr;
      continue;
    }
    round.steps.push_back({move.id, move.to, move.reason,
                           "move " + move.id.to_string() + " from " +
                               balance::broker_list(move.from) + " to " +
                               balance::broker_list(move.to)});
  }
  for (const balance::Obstacle& obstacle : plan.obstacles) {
    if (obstacle.blocks()) round.status.obstacles.push_back({obstacle.what, obstacle.fix});
  }
  return round;
}

bool needs_repair(const Facts& facts) {
  const metadata::Image& image = facts.image;
  if (metadata::has_kafka_node(image)) return false;
  const config::BalanceSettings settings = config::resolve_balance(facts.layers);
  wire::BalanceStatus status;
  list_dead(facts, dead_after(settings), status);
  if (!status.brokers_with_dead_directory.empty()) return true;
  for (const auto& [id, topic] : image.topics()) {
    if (!settings.excludes(topic->name.view()) && may_grow(image, *topic)) return true;
    if (status.dead_brokers.empty()) continue;
    for (const auto& [index, partition] : topic->partitions) {
      for (const base::BrokerId dead : status.dead_brokers) {
        if (partition.replicas.contains(dead)) return true;
      }
    }
  }
  return false;
}

bool is_stale(const Step& step, const metadata::Image& planned, const metadata::Image& now) {
  const std::string_view topic = step.id.topic.view();
  const base::TopicIdPartition id{planned.topic(topic)->id, step.id.partition};
  const metadata::Partition* partition = now.partition(id);
  if (partition == nullptr) return true;
  if (partition->partition_epoch != planned.partition(id)->partition_epoch) return true;
  if (now.configs(ResourceType::kTopic, topic) != planned.configs(ResourceType::kTopic, topic) ||
      now.configs(ResourceType::kBroker, "") != planned.configs(ResourceType::kBroker, "") ||
      may_be_copy(now)) {
    return true;
  }
  // A broker outside the ISR comes and goes without a new partition epoch.
  const auto has_changed = [&](base::BrokerId broker) {
    const metadata::BrokerRegistration* before = planned.broker(broker);
    const metadata::BrokerRegistration* after = now.broker(broker);
    return before != after && (before == nullptr || after == nullptr || *before != *after);
  };
  return std::ranges::any_of(partition->replicas, has_changed) ||
         (step.replicas && std::ranges::any_of(*step.replicas, has_changed));
}

RunningMoves running_moves(const metadata::Image& image) {
  RunningMoves moves;
  for (const auto& [id, topic] : image.topics()) {
    for (const auto& [index, partition] : topic->partitions) {
      if (partition.reassigning()) moves[{id, index}] = partition.replicas;
    }
  }
  return moves;
}

std::set<base::BrokerId> brokers_of_ended(const RunningMoves& moves, const metadata::Image& image) {
  std::set<base::BrokerId> brokers;
  for (const auto& [id, replicas] : moves) {
    const metadata::Partition* now = image.partition(id);
    if (now != nullptr && now->reassigning() && now->replicas == replicas) continue;
    brokers.insert(replicas.begin(), replicas.end());
  }
  return brokers;
}

}  // namespace moldau::balancer
