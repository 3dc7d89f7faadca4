#include "sim/scenario/servers.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/core.h>

#include "base/assert.h"
#include "rt/sleep.h"
#include "sim/runtime/run_task.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/scenario.h"

namespace moldau::sim {
namespace {

constexpr std::string_view kSimulatedClusterId = "c2ltdWxhdGVkLWNsdXN0ZQ";
constexpr base::Duration kMetadataLookEvery = std::chrono::milliseconds(2);

std::string name_of_server(std::size_t server, std::size_t count) {
  return std::string(kServerName) + (count == 1 ? "" : std::to_string(server + 1));
}

// What a node does after megabytes, or with thousands of files, the small logs of a world would
// never see.
storage::LogStoreOptions draw_store_options(base::Rng& rng) {
  storage::LogStoreOptions options;
  if (rng.chance(1, 2)) options.checkpoint_bytes = 500 + rng.below(5'000);
  if (rng.chance(1, 2)) options.recovery_point_bytes = 1'000 + rng.below(20'000);
  if (rng.chance(1, 4)) options.open_files_max = 4 + rng.below(8);
  if (rng.chance(1, 2)) options.staged_round_bytes = rng.below(2'000);
  return options;
}

void set_quorum_properties(config::Properties& properties, std::size_t voters, bool dynamic) {
  std::string list;
  for (std::size_t i = 0; i < voters; ++i) {
    if (i > 0) list += ",";
    if (!dynamic) list += fmt::format("{}@", i + 1);
    list += name_of_server(i, voters) + ":9093";
  }
  properties.set("controller.quorum.bootstrap.servers", dynamic ? list : "");
  properties.set("controller.quorum.voters", dynamic ? "" : list);
}

void set_cluster_properties(config::Properties& properties, base::Rng& rng) {
  properties.set("default.replication.factor", std::to_string(kReplicationFactor));
  properties.set("offsets.topic.replication.factor", std::to_string(kReplicationFactor));
  properties.set("min.insync.replicas", "2");
  // Who acts first, the leader that misses a follower or the controller that misses a broker,
  // differs from world to world.
  const std::string lag = std::to_string(one_of(rng, {1'000, 2'000, 30'000}));
  if (!properties.contains("replica.lag.time.max.ms"))
    properties.set("replica.lag.time.max.ms", lag);
  if (rng.chance(1, 2)) {
    properties.set("broker.session.timeout.ms", "1000");
    properties.set("broker.heartbeat.interval.ms", "200");
  }
  if (rng.chance(1, 2)) properties.set("leader.imbalance.check.interval.seconds", "2");
}

void set_node_properties(config::Properties& properties, std::size_t server,
                         const std::string& host, bool votes) {
  properties.set("node.id", std::to_string(id_of_server(server).value()));
  properties.set("process.roles", votes ? "broker,controller" : "broker");
  properties.set("listeners", votes ? "PLAINTEXT://:9092,CONTROLLER://:9093" : "PLAINTEXT://:9092");
  const std::string controller = votes ? ",CONTROLLER://" + host + ":9093" : "";
  properties.set("advertised.listeners", "PLAINTEXT://" + host + ":9092" + controller);
}

void add_routed_listener(config::Properties& properties) {
  const auto add = [&properties](const std::string& key, std::string_view host, int port) {
    properties.set(
        key, fmt::format("{},PUBLIC://{}:{}", properties.entries().at(key).value, host, port));
  };
  add("listeners", "", kRoutedPort);
  add("advertised.listeners", kBalancerName, kServerPort);
  properties.set("listener.security.protocol.map",
                 "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,PUBLIC:PLAINTEXT");
  properties.set("listener.name.public.moldau.routing", "any");
}

std::string ids_text(const metadata::Replicas& ids) {
  std::string text;
  for (const base::BrokerId id : ids)
    text += (text.empty() ? "" : ",") + std::to_string(id.value());
  return "[" + text + "]";
}

std::string unsettled_in(const metadata::Image& image, std::size_t servers) {
  for (std::size_t i = 0; i < servers; ++i) {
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

}  // namespace

std::vector<rt::Endpoint> bootstrap_of(const Simulation& world) {
  std::vector<rt::Endpoint> endpoints;
  for (const auto& node : world.nodes()) {
    if (node->name() == kBalancerName) return {{.host = node->name(), .port = kServerPort}};
    if (!node->name().starts_with(kServerName)) continue;
    endpoints.push_back({.host = node->name(), .port = kServerPort});
  }
  return endpoints;
}

base::BrokerId id_of_server(std::size_t server) {
  return base::BrokerId(static_cast<std::int32_t>(server) + 1);
}

std::size_t server_of(base::BrokerId id) { return static_cast<std::size_t>(id.value() - 1); }

Servers::Servers(Simulation& world, const ServersOptions& options, base::Rng& rng)
    : world_(&world), dynamic_quorum_(options.dynamic_quorum) {
  const std::size_t count = options.count;
  config::Properties properties = options.properties;
  if (count > 1) {
    ASSERT(count >= kClusterNodesMin && count <= kClusterNodesMax);
    voters_ = count == kClusterNodesMax && rng.chance(1, 2) ? count : kClusterNodesMin;
    set_quorum_properties(properties, voters_, dynamic_quorum_);
    set_cluster_properties(properties, rng);
    if (options.one_address) properties.set("moldau.routing.view", one_of(rng, {"real", "single"}));
  }
  for (std::size_t i = 0; i < count; ++i) {
    Node& machine = world.add_node({.name = name_of_server(i, count), .loops = options.loops});
    machines_.push_back(&machine);
    if (count > 1) set_node_properties(properties, i, machine.name(), i < voters_);
    if (options.one_address) add_routed_listener(properties);
    if (dynamic_quorum_)
      properties.set("controller.quorum.auto.join.enable", i < voters_ ? "true" : "false");
    processes_.push_back(std::make_unique<BrokerProcess>(
        world, machine, valid_config(properties), broker::Guards(), draw_store_options(rng)));
    if (count > 1) format_as_member(i, i == 0);
  }
}

void Servers::format_as_member(std::size_t server, bool founds) {
  process(server).format_as({.cluster_id = std::string(kSimulatedClusterId),
                             .ignore_formatted = true,
                             .standalone = dynamic_quorum_ && founds,
                             .no_initial_controllers = dynamic_quorum_ && !founds});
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
  Node& node = machine(server);
  node.restart();
  rt::Disk& disk = node.disk();
  const bool emptied =
      run_task(*world_, node.loop(0), disk.remove_tree(std::string(kDataDirectory))).has_value() &&
      run_task(*world_, node.loop(0), disk.sync_directory("/")).has_value();
  ASSERT(emptied);
  format_as_member(server, false);
}

// --- Views --------------------------------------------------------------------------------------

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
    const std::string why = unsettled_in(*process(i).broker().image(), size());
    if (!why.empty()) return machine(i).name() + " says that " + why;
    if (i < voters_ && !is_voter_everywhere(i)) return machine(i).name() + " is no voter";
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
  for (const auto& one : processes_) {
    if (one->has_quorum()) end = std::max(end, one->broker().raft().high_watermark().value_or(end));
  }
  return end;
}

// One that does not serve yet catches up before it does. One that shuts down still responds while
// it waits to hand over, and is waited for until it is gone.
bool Servers::all_have(base::Offset end) const {
  return std::ranges::all_of(processes_, [end](const auto& one) {
    if (one->stopping()) return false;
    const bool serves = one->running() && one->broker().serving();
    return !serves || one->broker().raft().told_offset() >= end;
  });
}

rt::Task<> Servers::await_metadata(rt::Loop* loop) const {
  if (!is_cluster()) co_return;
  const base::Offset end = committed();
  while (!all_have(end)) co_await rt::sleep_for(*loop, kMetadataLookEvery);
}

}  // namespace moldau::sim
