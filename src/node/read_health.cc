// Broker::health(): each loop looks at its partitions, and loop 0 at the metadata, the quorum and
// the disks. Nothing is read from a disk and no partition is loaded: probes ask every few seconds.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "apis/append.h"
#include "apis/health.h"
#include "base/restart_level.h"
#include "base/text.h"
#include "metadata/rack_rules.h"
#include "node/broker.h"
#include "node/read_rack_loss.h"
#include "node/shard.h"
#include "replication/uncounted_replicas.h"
#include "rt/call_all.h"
#include "rt/credential.h"
#include "rt/sleep.h"
#include "storage/aside_file.h"

namespace moldau::broker {
namespace {

// Empty when the directory has set nothing aside.
std::string aside_text(const storage::Storage& storage, const std::string& directory) {
  auto files = storage.aside_files();
  std::erase_if(files, [&](const auto& file) { return !file->path.starts_with(directory + "/"); });
  if (files.empty()) return {};
  std::ranges::sort(files, std::greater(), &storage::AsideFile::bytes);
  std::uint64_t bytes = 0;
  std::string names;
  for (std::size_t i = 0; i < files.size(); ++i) {
    bytes += files[i]->bytes;
    if (i < kHealthExamplesMax)
      base::append_listed(names, files[i]->path.substr(directory.size() + 1));
  }
  return "files that are set aside take " + std::to_string(bytes) + " bytes (" + names +
         (files.size() > kHealthExamplesMax ? ", ...)" : ")");
}

// After so many partitions, other tasks of the loop get a turn.
constexpr std::size_t kHealthChecksInTurn = 2'000;

std::string partition_text(const base::TopicName& topic, base::PartitionIndex index) {
  return topic.value() + "-" + std::to_string(index.value());
}

void check_replica_health(const Partition& partition, Health& health) {
  const auto add = [&](HealthKind kind, std::string_view cause) {
    health.add(kind, partition_text(partition.topic(), partition.id().partition), cause);
  };
  const storage::Log* log = partition.log();
  if (!partition.failure().empty()) {
    add(HealthKind::kPartitionNotServed, partition.failure());
  } else if (log != nullptr && log->failure() != nullptr) {
    add(HealthKind::kPartitionReadOnly, log->failure()->message);
  }
  if (partition.as_leader().handed_over()) add(HealthKind::kUnreachable, {});
  const auto* coordinator = partition.attached<CoordinatorRuntime>();
  if (coordinator != nullptr && !coordinator->load_error().empty()) {
    add(HealthKind::kCoordinatorFailed, coordinator->load_error());
  }
}

rt::Task<Health> health_of_shard(Shard* shard) {
  Health health;
  std::size_t checked = 0;
  for (const base::TopicIdPartition& id : shard->partitions().ids()) {
    const Partition* partition = shard->partitions().find_awake(id);
    if (partition != nullptr) check_replica_health(*partition, health);
    if (++checked % kHealthChecksInTurn == 0) co_await rt::sleep_for(shard->loop(), {});
  }
  co_return health;
}

// A partition counts on its leader, so that sums over the brokers are right. One without a leader
// counts on every node.
void check_topic_health(Broker& broker, const metadata::Topic& topic, Health& health) {
  std::shared_ptr<const config::TopicConfig> config;
  const base::BrokerId self = broker.node_id();
  for (const auto& [index, partition] : topic.partitions) {
    if (!partition.has_leader()) {
      health.add(HealthKind::kPartitionOffline, partition_text(topic.name, index));
    }
    if (std::ranges::find(partition.replicas, self) == partition.replicas.end()) continue;
    if (config == nullptr) config = broker.publisher().topic_config(topic);
    if (partition.leader != self || partition.isr.size() >= partition.replicas.size()) continue;
    if (uncounted_replicas(partition) > 0) continue;  // Only those that a move adds are behind.
    health.add(HealthKind::kUnderReplicated, partition_text(topic.name, index));
    const ImagePtr image = broker.image();
    const metadata::RackOf rack_of = metadata::racks_in(*image);
    const auto of_topic = metadata::minimum_of(*image, topic.name.view(), *config);
    const auto minimum =
        of_topic.capped_at(partition.replicas.size() - static_cast<std::size_t>(uncounted_replicas(
                                                           partition, of_topic.by_replicas)));
    if (metadata::can_commit(metadata::spread_of(partition.isr.span(), rack_of), minimum)) continue;
    const std::string shortage = metadata::rack_shortage(partition.isr.span(), rack_of, minimum);
    health.add(HealthKind::kUnderMinIsr, partition_text(topic.name, index),
               shortage.empty() ? "" : "the in-sync replicas are " + shortage);
  }
  if (config != nullptr && !config->unreadable_key.empty()) {
    health.add(HealthKind::kCleanupSuspended, topic.name.view(),
               "the stored value of " + config->unreadable_key + " cannot be read");
  }
}

void check_node_health(Broker& broker, const DiskProbe& disks, Health& health) {
  for (const std::string& path : disks.stalled_paths()) health.add(HealthKind::kDiskStalled, path);
  // A node whose metadata disk hangs stops fetching, so it knows nothing about the quorum.
  const bool fetches = disks.stall_of(broker.storage().metadata_directory()) < kDiskStallNotice;
  if (fetches && (!broker.raft().leader_and_epoch().leader || !broker.raft().in_touch()))
    health.add(HealthKind::kNoQuorumLeader, {}, broker.quorum_trouble());
  for (const storage::DirectorySpace& space : broker.storage().space()) {
    if (!space.offline.empty()) {
      health.add(HealthKind::kDirectoryOffline, space.path, space.offline);
    } else if (space.full) {
      health.add(HealthKind::kDiskFull, space.path, aside_text(broker.storage(), space.path));
    }
  }
  for (const auto& [path, records] : broker.storage().dropped_files()) {
    health.add(records.keep == storage::Keep::kCommitted ? HealthKind::kRecordsDropped
                                                         : HealthKind::kRecordsUnconfirmed,
               "offsets " + std::to_string(records.first.value()) + " to " +
                   std::to_string(records.last.value()) + " of " + records.partition + " in " +
                   path);
  }
  for (const auto& [path, cause] : broker.storage().owed_deletions()) {
    health.add(HealthKind::kDeletionOwed, path, cause);
  }
  const config::Layers& layers = broker.publisher().layers();
  for (const config::Values* stored : {&layers.dynamic_broker, &layers.dynamic_default}) {
    for (const auto& [name, text] : *stored) {
      if (!config::is_readable(name, text)) health.add(HealthKind::kSettingUnreadable, name);
    }
  }
  for (const base::GroupId& group : broker.misplaced_groups()) {
    health.add(HealthKind::kGroupMisplaced, group.view());
  }
}

void check_clocks(const ClockKeeper& clock, base::BrokerId self, Health& health) {
  if (const std::string trouble = clock.trouble(); !trouble.empty()) {
    health.add(HealthKind::kClockWrong, "node " + std::to_string(self.value()), trouble);
  }
  for (const base::BrokerId node : clock.wrong_controllers()) {
    health.add(HealthKind::kClockWrong, "node " + std::to_string(node.value()),
               "no majority of the nodes agrees with that controller's clock");
  }
}

// A member that was killed stays until its session ends, beside the one that replaces it.
std::vector<base::LimitUse> limits_of_groups(const GroupCount& groups) {
  // Members that have used up their assured quarter may hold all of the memory.
  const std::size_t assured = groups.assured_bytes();
  const std::size_t members = assured > 0 ? (groups.bytes_max() / 4) - assured : groups.bytes();
  std::vector<base::LimitUse> uses = groups.limit_uses();
  for (base::LimitUse& use : uses) {
    if (use.name == "moldau.groups.bytes") use = base::with_restart(use, use.used + members);
  }
  return uses;
}

// Only loop 0 touches `of_node`.
rt::Task<std::vector<base::LimitUse>> limits_of_loop(Broker* broker, std::size_t loop,
                                                     bool has_storage,
                                                     std::vector<base::LimitUse>* of_node) {
  std::vector<base::LimitUse> uses;
  Shard& shard = broker->shard(loop);
  shard.add_limits(uses, *of_node);
  if (has_storage && loop == 0) of_node->push_back(shard.log_store().producer_limit_use());
  for (const auto& feature : broker->features()) feature->add_limits(loop, uses, *of_node);
  co_return uses;
}

}  // namespace

rt::Task<LimitUses> Broker::limit_uses() {
  LimitUses limits;
  std::vector<base::LimitUse>& uses = limits.of_node;
  append(uses, limits_of_groups(group_count_));
  uses.push_back(shard(0).transactions().limit_use());
  if (syslog_limit_) uses.push_back(syslog_limit_());
  if (has_controller()) {
    controller().add_limits(uses);
  } else {
    // Only controllers enforce these, but dashboards may read them from brokers.
    uses.push_back({"moldau.partitions.max", image()->partition_count(),
                    static_cast<std::size_t>(config_.topics.partitions_in_cluster_max)});
    uses.push_back({"moldau.acls.max", image()->acls().size(),
                    static_cast<std::size_t>(config_.access.acls_max)});
  }
  rt::CallAll<std::vector<base::LimitUse>> calls(loop0());
  for (std::size_t i = 0; i < shard_count(); ++i) {
    calls.add(shard(i).loop(), limits_of_loop(this, i, has_storage(), &uses));
  }
  limits.of_loops = co_await calls;
  co_return limits;
}

rt::Task<Health> Broker::health() {
  Health health;
  if (!serving()) co_return health;
  check_node_health(*this, disk_probe_, health);
  health.add_credentials(rt::credential_reports(loops_), loop0().wall_now());
  check_clocks(clock_, node_id(), health);
  for (const auto& feature : features_) feature->check_health(health);
  for (const auto& [voter, keeps_up] : co_await read_voters(this)) {
    if (!keeps_up) health.add(HealthKind::kVoterBehind, "node " + std::to_string(voter.value()));
  }
  const ImagePtr seen = image();
  std::size_t checked = 0;
  for (const auto& [id, topic] : seen->topics()) {
    // The publisher would remember the settings of a topic that was deleted during a pause.
    if (image()->topic(id) != nullptr) check_topic_health(*this, *topic, health);
    checked += topic->partitions.size();
    if (checked < kHealthChecksInTurn) continue;
    checked = 0;
    co_await rt::sleep_for(loop0(), {});
  }
  rt::CallAll<Health> calls(loop0());
  for (std::size_t i = 0; i < shard_count(); ++i) {
    calls.add(shard(i).loop(), health_of_shard(&shard(i)));
  }
  for (const Health& part : co_await calls) health.merge(part);
  const LimitUses limits = co_await limit_uses();
  health.add_refusals(limits, loop0().now());
  co_return health;
}

}  // namespace moldau::broker
