#include "sim/scenario/cluster_world.h"

#include <algorithm>
#include <string>

#include "base/trace.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/quiet_rule.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kClusterStream = 0x636C757374657200ULL;
constexpr std::int32_t kClusterPartitions = 3;
constexpr std::uint64_t kBatchesOfProgress = 30;

WorldOptions with_cluster(WorldOptions options, base::Rng& rng) {
  const auto drawn = one_of<std::size_t>(rng, {3, 3, 3, 4, 5});
  if (options.nodes < kClusterNodesMin) options.nodes = drawn;
  return options;
}

TrialOptions cluster_trial(const ClusterShape& shape, base::Rng& rng) {
  config::Properties properties = server_properties(rng);
  const auto set = [&](std::string key, int value) {
    properties.set(std::move(key), std::to_string(value));
  };
  set("metadata.log.max.record.bytes.between.snapshots", one_of(rng, {1'000, 5'000}));
  set("replica.high.watermark.checkpoint.interval.ms", one_of(rng, {200, 5'000}));
  set("log.retention.check.interval.ms", 500);
  set("moldau.tail.cache.bytes", one_of(rng, {0, 5'000, 10'000'000}));
  // A follower that comes back needs many fetches, or one.
  set("replica.fetch.max.bytes", one_of(rng, {2'000, 1'048'576}));
  if (shape.light_load && rng.chance(2, 3)) set("replica.fetch.max.bytes", 1'000);
  // Small responses are full, so loops leave their shared connection and return to it.
  if (rng.chance(1, 3)) set("replica.fetch.response.max.bytes", 4'000);
  if (shape.replica_lag_ms > 0) set("replica.lag.time.max.ms", shape.replica_lag_ms);
  if (shape.table) {
    set("log.cleaner.backoff.ms", 300);
    set("log.cleaner.dedupe.buffer.size", 100'000);
  }
  if (shape.bank || shape.table) {
    set("offsets.topic.num.partitions", 2);
    set("transaction.state.log.num.partitions", one_of(rng, {1, 3}));
    set("transaction.abort.timed.out.transaction.cleanup.interval.ms", 200);
  }
  for (const auto& [key, value] : shape.more) properties.set(key, value);
  properties.set("moldau.disk.reserve.bytes", std::to_string(kClusterReserveBytes));
  return {.broker = std::move(properties),
          .loops = one_of<std::size_t>(rng, {1, 2, 3, 4}),
          .dynamic_quorum = shape.dynamic_quorum,
          .sole_controller = shape.sole_controller,
          .racks = shape.racks};
}

// Slow enough for the many seconds that timeouts take.
WorkloadOptions cluster_workload(base::Rng& rng) {
  WorkloadOptions options = plain_workload(
      kClusterPartitions, {{"internal.segment.bytes", one_of<const char*>(rng, {"4000", "30000"})},
                           {"index.interval.bytes", "500"}});
  options.producers = {{}, {.codec = record::Codec::kLz4}};
  // What only the leader has acknowledged may be lost: replicas have to agree on what stays.
  if (rng.chance(1, 2)) options.producers.push_back({.promise = Promise::kNothing, .acks = 1});
  if (rng.chance(1, 3)) options.producers.push_back({.promise = Promise::kAtLeastOnce});
  options.batches_min = kClusterBatchesMin;
  options.until_told = true;
  options.buffer_bytes = 4'000;
  options.pause_max = 100ms;
  options.passing_pause_max = 4s;
  return options;
}

}  // namespace

ClusterWorld::ClusterWorld(const WorldOptions& options, const ClusterShape& shape)
    : rng_(options.seed ^ kClusterStream),
      trial_{with_cluster(options, rng_), cluster_trial(shape, rng_), rng_.fork()},
      clients_(trial_.world().add_node({.name = "clients", .loops = 2})),
      operator_(trial_.world().add_node({.name = "operator", .loops = 1})) {
  WorkloadOptions workload = cluster_workload(rng_);
  if (shape.light_load) workload.pause_max *= 3;
  workload.passing_stays = shape.passing_stays;
  if (shape.change_workload != nullptr) shape.change_workload(workload, rng_);
  workload_ = std::make_unique<Workload>(servers(), clients_, std::move(workload), rng_.fork(),
                                         trial_.problems());
  if (shape.bank) {
    bank_ = std::make_unique<Bank>(servers(), *shape.bank, rng_.fork(), trial_.problems());
  }
}

WorldReport ClusterWorld::run(Script script) {
  return run_then([&] { return script(*this); }, [] {});
}

WorldReport ClusterWorld::run_then(const std::function<bool()>& script,
                                   const std::function<void()>& epilogue) {
  if (begin() && script() && heal() && end()) epilogue();
  const std::uint64_t batches = workload_->batches();
  workload_.reset();
  bank_.reset();
  return trial_.report(batches, crashes_);
}

bool ClusterWorld::begin() {
  trial_.start();
  if (!trial_.wait_until_serving()) return false;
  workload_->create_topics();
  const auto created = [this] { return workload_->created(); };
  if (!trial_.run_until(created, kProgressLimit, "the topics cannot be created")) return false;
  workload_->start();
  if (bank_ != nullptr) bank_->open();
  return progress();
}

bool ClusterWorld::end() {
  workload_->wind_down();
  if (bank_ != nullptr) bank_->wind_down();
  const auto finished = [this] {
    return workload_->finished() && (bank_ == nullptr || bank_->finished());
  };
  if (!trial_.run_until(finished, kProgressLimit, "the clients do not come to their end"))
    return false;
  // Before the power loss, which would free a guard that is stuck.
  if (!verify() || !trial_.check_quiet()) return false;
  for (std::size_t i = 0; i < servers().size(); ++i) crash(i, CrashKind::kPower);
  trial_.start();
  return trial_.wait_until_serving() && verify();
}

bool ClusterWorld::verify() {
  workload_->verify(true);
  if (bank_ != nullptr) bank_->verify();
  return trial_.compare_replicas();
}

base::TopicPartition ClusterWorld::any_partition() {
  const auto index = static_cast<std::int32_t>(rng_.below(kClusterPartitions));
  return {.topic = base::TopicName("kept"), .partition = base::PartitionIndex(index)};
}

metadata::Partition ClusterWorld::registration(const base::TopicPartition& partition) {
  const auto image = servers().newest_image();
  const metadata::Topic* topic = image == nullptr ? nullptr : image->topic(partition.topic.view());
  return topic == nullptr ? metadata::Partition() : *topic->partitions.find(partition.partition);
}

std::size_t ClusterWorld::any_leader() {
  const std::size_t any = rng_.below(servers().size());
  if (rng_.chance(1, 3)) return servers().controller().value_or(any);
  const metadata::Partition partition = registration(any_partition());
  return partition.has_leader() ? server_of(partition.leader) : any;
}

void ClusterWorld::note(const std::string& text) {
  LOG_INFO(operator_.loop(0).log(), "sim", "{text}", text);
}

bool ClusterWorld::await_absence(std::size_t server) {
  constexpr base::Duration kSettled = 1s;
  const auto missing = [&] {
    const bool fenced = !servers().setup().is_broker(server) ||
                        servers().newest_image()->broker(id_of_server(server))->fenced;
    return fenced && servers().controller() != server ? "" : "it still counts";
  };
  return trial_.run_while(missing, kProgressLimit, "a node is dead") && trial_.run_for(kSettled);
}

// A static quorum cannot tell a voter's new disk from its old one: what the old one had voted for
// or acknowledged has to be settled among the others first.
bool ClusterWorld::replace_disk(std::size_t server) {
  const ClusterSetup& setup = servers().setup();
  if (setup.is_voter(server) && !setup.dynamic_quorum && !await_absence(server)) return false;
  note(servers().machine(server).name() + " gets an empty disk");
  trial_.mark("disk emptied");
  servers().empty_disk(server);
  return true;
}

void ClusterWorld::damage(std::size_t server, const std::string& directory, std::string_view suffix,
                          bool last) {
  Node& machine = servers().machine(server);
  std::vector<std::string> files = servers().files(server, directory);
  std::erase_if(files, [suffix](const std::string& path) { return !path.ends_with(suffix); });
  if (files.empty()) return;
  const std::string& path = last ? files.back() : files[rng_.below(files.size())];
  const auto at = machine.damage(path, rng_.chance(2, 3) ? Damage::kFlippedBit : Damage::kCut);
  if (!at) return;
  trial_.mark("file damaged");
  note(path + " of " + machine.name() + " is damaged at byte " + std::to_string(*at));
}

void ClusterWorld::skip_time(base::Duration duration) {
  if (before_skip_) before_skip_();
  note(std::to_string(duration / 1min) + " minutes pass");
  trial_.mark("long outage");
  ClusterNodes nodes;
  for (std::size_t i = 0; i < servers().size(); ++i) nodes.push_back(&servers().process(i));
  for (const FormerServer& former : servers().former()) nodes.push_back(former.process.get());
  leap(nodes, duration);
}

void ClusterWorld::crash(std::size_t server, CrashKind kind) {
  ++crashes_;
  trial_.watch().compare_logs();
  trial_.crash(server, kind);
}

void ClusterWorld::isolate(const std::vector<std::size_t>& side) {
  for (const std::size_t inside : side) {
    note(servers().machine(inside).name() + " is cut off");
    for (std::size_t other = 0; other < servers().size(); ++other) {
      if (std::ranges::count(side, other) > 0) continue;
      trial_.world().cut(servers().machine(inside), servers().machine(other));
    }
  }
}

bool ClusterWorld::heal(base::Duration limit) {
  note("cuts are healed, and all servers are started");
  heal_between(trial_.world(), servers().machines());
  trial_.start();
  return trial_.wait_until_serving() && progress(limit);
}

bool ClusterWorld::run_up_to(base::Duration longest) {
  return trial_.run_for(up_to(rng_, longest));
}

bool ClusterWorld::progress(base::Duration limit) {
  const std::uint64_t wanted = workload_->batches() + kBatchesOfProgress;
  if (bank_ != nullptr) bank_->expect_progress();
  return trial_.run_until([&] { return workload_->batches() >= wanted; }, limit,
                          "the producers make no progress") &&
         (bank_ == nullptr || trial_.run_until([&] { return bank_->progressed(); }, limit,
                                               "a teller commits nothing any more"));
}

}  // namespace moldau::sim
