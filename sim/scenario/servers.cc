#include "sim/scenario/servers.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/core.h>

#include "base/assert.h"
#include "base/trace.h"
#include "quorum/operator_files.h"
#include "replication/partition.h"
#include "rt/sleep.h"
#include "sim/scenario/modes.h"
#include "sim/scenario/scenario.h"
#include "sim_runtime/file_system.h"

namespace moldau::sim {
namespace {

constexpr std::string_view kSimulatedClusterId = "c2ltdWxhdGVkLWNsdXN0ZQ";
constexpr base::Duration kMetadataLookEvery = std::chrono::milliseconds(2);

// What a node does after megabytes, or with thousands of files, the small logs of a world would
// never see.
storage::LogStoreOptions draw_store_options(std::uint64_t seed, base::Rng& rng) {
  storage::LogStoreOptions options = store_options_of(seed);
  if (rng.chance(1, 2)) options.checkpoint_bytes = 500 + rng.below(5'000);
  if (rng.chance(1, 2)) options.recovery_point_bytes = 1'000 + rng.below(20'000);
  options.open_files_max = rng.chance(1, 4) ? 4 + rng.below(8) : 256;
  if (rng.chance(1, 2)) options.staged_round_bytes = rng.below(2'000);
  return options;
}

// The few partitions and small fetches of a world take the paths of large ones.
void shrink_thresholds(storage::LogStoreOptions& store, broker::LargeDecisions& large,
                       base::Rng& rng) {
  store.mapped_bytes_min = 1 + rng.below(200);
  store.span_bytes = 1 + rng.below(1'000);
  large = {.partitions_min = 1, .batch_records = 2 + rng.below(2)};
}

std::string ids_text(const metadata::Replicas& ids) {
  std::string text;
  for (const base::BrokerId id : ids)
    text += (text.empty() ? "" : ",") + std::to_string(id.value());
  return "[" + text + "]";
}

// A broker reads a change before its partitions follow it, and a slow disk can keep the two seconds
// apart.
bool has_deposed_leader(const broker::Broker& broker) {
  const auto image = broker.image();
  for (std::size_t i = 0; i < broker.shard_count(); ++i) {
    const broker::PartitionHost& host = broker.shard(i).partitions();
    for (const base::TopicIdPartition& id : host.ids()) {
      const broker::Partition* copy = host.find_awake(id);
      if (copy == nullptr || !copy->is_leader()) continue;
      const metadata::Partition* now = image->partition(id);
      if (now == nullptr || now->leader_epoch != copy->replica()->leader_epoch()) return true;
    }
  }
  return false;
}

// One that does not serve yet catches up before it does. One that shuts down still responds while
// it waits to hand over, and is waited for until it is gone.
bool has_applied(const BrokerProcess& process, base::Offset end) {
  if (process.stopping()) return false;
  if (!process.running() || !process.broker().serving()) return true;
  if (process.broker().publisher().failed()) return false;  // It keeps its last image, and ends.
  return process.broker().raft().told_offset() >= end && !has_deposed_leader(process.broker());
}

}  // namespace

std::string unsettled_in(const metadata::Image& image, std::size_t brokers) {
  for (std::size_t i = 0; i < brokers; ++i) {
    const metadata::BrokerRegistration* broker = image.broker(id_of_server(i));
    if (broker == nullptr || !broker->active()) return fmt::format("broker {} is fenced", i + 1);
  }
  for (const auto& [id, topic] : image.topics()) {
    for (const auto& [index, partition] : topic->partitions) {
      const bool whole = partition.isr.size() == partition.replicas.size();
      if (partition.has_leader() && whole && !partition.reassigning()) continue;
      return fmt::format("{}-{} has leader {}, replicas {} and ISR {}", topic->name.view(),
                         index.value(), partition.leader.value(), ids_text(partition.replicas),
                         ids_text(partition.isr));
    }
  }
  return {};
}

std::vector<rt::Endpoint> bootstrap_of(const Simulation& world) {
  std::vector<rt::Endpoint> endpoints;
  for (const auto& node : world.nodes()) {
    if (node->name() == kBalancerName || node->name() == kEdgeName) {
      return {{.host = node->name(), .port = kServerPort}};
    }
    if (!node->name().starts_with(kServerName)) continue;
    endpoints.push_back({.host = node->name(), .port = kServerPort});
  }
  return endpoints;
}

Servers::Servers(Simulation& world, const ServersOptions& options, base::Rng& rng)
    : world_(&world), setup_(draw_setup(options, rng)), cluster_id_(kSimulatedClusterId) {
  for (std::size_t i = 0; i < setup_.servers.size(); ++i) {
    Node& machine = world.add_node({.name = setup_.servers[i].host, .loops = options.loops});
    machines_.push_back(&machine);
    storage::LogStoreOptions store = draw_store_options(world.options().seed, rng);
    broker::LargeDecisions large;
    if (setup_.acts_large) shrink_thresholds(store, large, rng);
    machine.disk_options().maps_cached = setup_.acts_large;
    machine.disk_options().direct_reads_percent = setup_.acts_large ? 50 : 0;
    processes_.push_back(std::make_unique<BrokerProcess>(world, machine, setup_.config_of(i),
                                                         broker::Guards(), store, large));
    if (options.count > 1) format_as_member(i, i == setup_.first_voter);
  }
  if (is_cluster()) log_setup();
}

void Servers::log_setup() const {
  rt::Loop& first = machine(0).loop(0);
  if (size() > brokers()) first.mark("separate controllers");
  if (setup_.timeouts_differ) first.mark("timeouts differ between nodes");
  for (std::size_t i = 0; i < size(); ++i) {
    if (setup_.servers[i].disks.size() > 1) first.mark("several disks");
    LOG_INFO(machine(i).loop(0).log(), "sim", "{settings}", setup_.describe(i));
  }
}

void Servers::format_as_member(std::size_t server, bool founds, bool new_metadata_log) {
  process(server).format_as({.cluster_id = cluster_id_,
                             .ignore_formatted = true,
                             .new_metadata_log = new_metadata_log,
                             .standalone = setup_.dynamic_quorum && founds,
                             .no_initial_controllers = setup_.dynamic_quorum && !founds});
}

// --- Processes ----------------------------------------------------------------------------------

void Servers::start(std::size_t server) {
  if (machine(server).alive()) {
    process(server).start();
  } else {
    process(server).restart();
  }
}

void Servers::crash(std::size_t server, CrashKind kind) {
  committed_before_ = committed();
  process(server).crash(kind);
}

void Servers::stop(std::size_t server) {
  committed_before_ = committed();
  process(server).stop();
}

void Servers::empty_disk(std::size_t server) {
  for (const std::string& disk : setup_.servers[server].disks) machine(server).wipe(disk);
  format_as_member(server, false);
}

void Servers::empty_metadata_disk(std::size_t server) {
  machine(server).wipe(setup_.servers[server].disks.front());
  format_as_member(server, false, true);
}

std::vector<Backup> Servers::back_up(std::size_t server) const {
  std::vector<Backup> backups;
  for (const std::string& disk : setup_.servers[server].disks) {
    backups.emplace_back(machine(server), disk);
  }
  return backups;
}

void Servers::restore(std::size_t server, const std::vector<Backup>& backups) {
  for (const Backup& backup : backups) backup.restore(machine(server));
}

void Servers::mark_restored(std::size_t server) {
  if (!setup_.is_voter(server)) return;
  FileSystem& files = machine(server).file_system();
  const auto at =
      files.place(fmt::format("{}/__cluster_metadata-0/{}", setup_.servers[server].disks.front(),
                              broker::kRestoredVoterFile));
  ASSERT(at.has_value());
  const auto created = files.open(*at, rt::OpenMode::kCreate, machine(server).wall_now());
  ASSERT(created.has_value());
  files.sync_directory(*at->directory, files.version());
}

void Servers::found_anew(std::string cluster_id) {
  cluster_id_ = std::move(cluster_id);
  committed_before_ = base::Offset(0);
  for (std::size_t i = 0; i < size(); ++i) {
    empty_disk(i);
    format_as_member(i, i == setup_.first_voter);
  }
}

void Servers::use_stores(const objects::Stores::Opener& opener) {
  stores_ = opener;
  for (const auto& one : processes_) one->use_stores(opener);
}

std::unique_ptr<BrokerProcess> Servers::new_process(std::size_t server, std::size_t model,
                                                    std::string name) {
  const Node& old = machine(model);
  Node& fresh = world_->add_node({.name = std::move(name), .loops = old.loops().size()});
  // The world's clocks may have leapt since it began.
  fresh.shift_wall_clock(std::chrono::milliseconds(old.wall_now() - fresh.wall_now()));
  auto made = std::make_unique<BrokerProcess>(*world_, fresh, setup_.config_of(server),
                                              broker::Guards(), process(model).store_options());
  made->use_stores(stores_);
  return made;
}

void Servers::add_broker(const std::string& rack) {
  const std::size_t server = size();
  ASSERT(machine(server - 1).alive());
  setup_.add_broker(rack);
  processes_.push_back(new_process(server, server - 1, setup_.servers[server].host));
  machines_.push_back(&processes_.back()->machine());
  format_as_member(server, false);
}

void Servers::replace_machine(std::size_t server, bool same_host) {
  ASSERT(setup_.is_broker(server) && process(server).serving());
  committed_before_ = committed();
  const std::string name = machine(server).name() + "n";
  std::string& host = setup_.servers[server].host;
  if (!same_host) host = name;
  auto next = new_process(server, server, name);
  Node& fresh = next->machine();
  world_->move_name(host, fresh);
  const base::BrokerEpoch epoch = process(server).broker().broker_epoch();
  former_.push_back({.server = server,
                     .machine = std::exchange(machines_[server], &fresh),
                     .process = std::exchange(processes_[server], std::move(next)),
                     .epoch = epoch});
  format_as_member(server, false);
}

void Servers::end_former(const std::function<bool(const FormerServer&)>& ends) {
  for (const FormerServer& one : former_) {
    if (!ends(one)) continue;
    committed_before_ = committed();
    LOG_INFO(one.machine->loop(0).log(), "sim", "the replaced process {end}",
             one.process->failure().value_or("is killed"));
    if (one.process->failure()) one.machine->loop(0).mark("replaced process ended by itself");
    one.process->crash(CrashKind::kProcess);
  }
  std::erase_if(former_, [](const FormerServer& one) { return !one.process->running(); });
}

// --- Views --------------------------------------------------------------------------------------

std::vector<std::string> Servers::files(std::size_t server, const std::string& directory) const {
  for (const std::string& disk : setup_.servers[server].disks) {
    std::vector<std::string> found = machine(server).files(disk + "/" + directory);
    if (!found.empty()) return found;
  }
  return {};
}

bool Servers::all_serve() const {
  return std::ranges::all_of(processes_, [](const auto& one) { return one->serving(); });
}

std::shared_ptr<const metadata::Image> Servers::newest_image() const {
  const broker::Broker* newest = nullptr;
  for (const auto& one : processes_) {
    if (!one->serving()) continue;
    if (newest == nullptr || one->broker().image_offset() > newest->image_offset()) {
      newest = &one->broker();
    }
  }
  return newest == nullptr ? nullptr : newest->image();
}

std::optional<std::size_t> Servers::controller() const {
  raft::LeaderAndEpoch newest;
  for (const auto& one : processes_) {
    if (!one->has_quorum()) continue;
    const raft::LeaderAndEpoch known = one->broker().raft().leader_and_epoch();
    if (known.leader && known.epoch >= newest.epoch) newest = known;
  }
  return newest.leader.transform(server_of);
}

std::string Servers::unsettled() const {
  for (std::size_t i = 0; i < size(); ++i) {
    if (!process(i).serving()) return machine(i).name() + " does not serve";
  }
  for (std::size_t i = 0; i < size(); ++i) {
    const std::string why = unsettled_in(*process(i).broker().image(), brokers());
    if (!why.empty()) return machine(i).name() + " says that " + why;
    if (setup_.is_voter(i) && !is_voter_everywhere(i)) return machine(i).name() + " is no voter";
  }
  return {};
}

bool Servers::is_voter_everywhere(std::size_t server) const {
  const raft::ReplicaKey key{
      .id = id_of_server(server),
      .directory = process(server).broker().storage().metadata_directory().id()};
  return std::ranges::all_of(
      processes_, [&key](const auto& one) { return one->broker().raft().voters().is_voter(key); });
}

base::Offset Servers::committed() const {
  base::Offset end = committed_before_;
  const auto ask = [&end](const BrokerProcess& one) {
    if (one.has_quorum()) end = std::max(end, one.broker().raft().high_watermark().value_or(end));
  };
  for (const auto& one : processes_) ask(*one);
  for (const FormerServer& one : former_) ask(*one.process);
  return end;
}

bool Servers::all_have(base::Offset end) const {
  for (std::size_t i = 0; i < brokers(); ++i) {
    if (!has_applied(process(i), end)) return false;
  }
  return std::ranges::all_of(former_,
                             [end](const auto& one) { return has_applied(*one.process, end); });
}

rt::Task<> Servers::await_metadata(rt::Loop* loop) const {
  if (!is_cluster()) co_return;
  const base::Offset end = committed();
  while (!all_have(end)) co_await rt::sleep_for(*loop, kMetadataLookEvery);
}

}  // namespace moldau::sim
