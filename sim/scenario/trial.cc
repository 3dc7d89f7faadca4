#include "sim/scenario/trial.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/trace.h"
#include "node/broker.h"
#include "record/batch.h"
#include "sim/scenario/modes.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/quiet_rule.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr base::Duration kStartLimit = 2min;
// So long is waited for a broker that is hurt.
constexpr base::Duration kHurtPatience = 5s;
constexpr base::Duration kSettleLimit = 1min;
constexpr base::Duration kLimitsLookEvery = 100ms;
constexpr base::Duration kReplicasLookEvery = 20ms;
// Open beside segments: locks, what cleaners read, up to 256 files that a replay of the journal
// keeps, and as many that the journal opens to sync the others.
constexpr std::size_t kOtherFilesMax = 44 + 2 * 256;
// The tail cache counts so much for each batch beside its bytes; pending bytes are without.
constexpr std::size_t kCacheEntryBytes = 80;
// Budgets of memory may be passed by what a few requests have under way.
constexpr std::size_t kOverBytesMax = std::size_t{8} << 20;

}  // namespace

Trial::Trial(const WorldOptions& world, const TrialOptions& options, base::Rng rng)
    : rng_(rng),
      world_({.seed = world.seed,
              .scheduling = {.steps_max = world.steps_max},
              .net = options.net,
              .on_log = world.on_log}),
      servers_(world_,
               {.properties = with_modes(options.broker, world.seed),
                .count = std::max<std::size_t>(world.nodes, 1),
                .loops = options.loops,
                .dynamic_quorum = options.dynamic_quorum,
                .front = world.front,
                .sole_controller = options.sole_controller,
                .acts_large = world.acts_large,
                .racks = options.racks},
               rng_),
      watch_(servers_, problems_) {
  if (world.front == Front::kBalancer) balancer_.emplace(servers_, rng_.fork());
  if (world.front == Front::kEdge) edge_.emplace(servers_, problems_, rng_.fork());
  watch_limits();
  if (servers_.is_cluster()) watch_replicas();
}

void Trial::mark(std::string_view name) {
  const auto alive = std::ranges::find_if(world_.nodes(), &Node::alive);
  (*alive)->loop(0).mark(name);
}

std::uint64_t Trial::marked(std::string_view name) const {
  const auto at = world_.marks().find(name);
  return at == world_.marks().end() ? 0 : at->second;
}

// --- The processes ------------------------------------------------------------------------------

void Trial::start() {
  for (std::size_t i = 0; i < servers_.size(); ++i) {
    if (!servers_.process(i).running()) servers_.start(i);
  }
  hurt_ = faults_.has_value() && std::ranges::any_of(faults_->faults(), hurts);
}

std::optional<std::string> Trial::start_or_refusal(std::size_t server) {
  start();
  BrokerProcess& process = servers_.process(server);
  const auto done = [&] { return process.serving() || process.failure().has_value(); };
  if (!world_.run_until(done, kStartLimit)) problems_.add("the broker does not start");
  std::optional<std::string> refusal = process.failure();
  if (refusal) servers_.stop(server);
  return refusal;
}

void Trial::crash(std::size_t server, CrashKind kind) {
  if (!servers_.process(server).running()) return;
  LOG_INFO(servers_.machine(server).loop(0).log(), "sim", "the server ends by {way}",
           kind == CrashKind::kPower ? "a power loss" : "kill -9");
  servers_.crash(server, kind);
}

void Trial::stop(std::size_t server) {
  if (servers_.is_cluster()) {
    LOG_INFO(servers_.machine(server).loop(0).log(), "sim", "the server is shut down in order");
    mark("controlled shutdown");
  }
  servers_.stop(server);
}

void Trial::end_process(CrashKind kind) {
  const std::size_t count = servers_.size();
  std::size_t first = 0;
  std::size_t victims = 1;
  if (servers_.is_cluster()) {
    watch_.compare_logs();
    first = rng_.below(count);
    if (rng_.chance(1, 3)) first = servers_.controller().value_or(first);
    victims = one_of<std::size_t>(rng_, {1, 1, 1, 2, count});
    if (victims == count && kind == CrashKind::kPower) mark("power loss of all nodes");
  }
  for (std::size_t i = 0; i < victims; ++i) crash((first + i) % count, kind);
  stay_off();
}

// In a cluster often for longer than the others wait for it.
void Trial::stay_off() {
  const bool long_off = rng_.chance(1, servers_.is_cluster() ? 2 : 5);
  const base::Duration longest = servers_.is_cluster() ? 5s : 3s;
  world_.run_for(up_to(rng_, long_off ? longest : base::Duration(50ms)));
}

bool Trial::wait_until_serving() {
  const auto serves = [this] { return servers_.all_serve(); };
  if (!run_until(serves, kStartLimit, "the broker does not start")) return false;
  if (!servers_.is_cluster() || faults_) return true;
  return run_while([this] { return servers_.unsettled(); }, kSettleLimit,
                   "the cluster does not settle");
}

bool Trial::crash_and_restart(CrashKind kind) {
  end_process(kind);
  start();
  return wait_until_serving();
}

bool Trial::stop_and_restart() {
  for (std::size_t i = 0; i < servers_.size(); ++i) {
    stop(i);
    start();
    if (!wait_until_serving()) return false;
  }
  return true;
}

std::optional<std::size_t> Trial::ended() const {
  for (std::size_t i = 0; i < servers_.size(); ++i) {
    const BrokerProcess& process = servers_.process(i);
    if (process.running() && process.failure().has_value()) return i;
  }
  return std::nullopt;
}

bool Trial::bring_back(std::size_t server) {
  const std::string reason = servers_.process(server).failure().value_or("");
  const auto is_named = [&reason](const std::string& text) { return reason.contains(text); };
  if (!hurt_ && std::ranges::none_of(excused_ends_, is_named)) {
    const std::string on =
        servers_.is_cluster() ? "on " + servers_.machine(server).name() + " " : "";
    problems_.add("the broker " + on + reason);
    return false;
  }
  servers_.machine(server).loop(0).mark("broker brought back");
  crash(server, CrashKind::kProcess);
  stay_off();
  servers_.start(server);
  return true;
}

// --- Replicas -----------------------------------------------------------------------------------

void Trial::watch_replicas() {
  watch_.look();
  servers_.end_former([](const FormerServer& one) { return one.process->failure().has_value(); });
  world_.after(kReplicasLookEvery, [this] { watch_replicas(); });
}

bool Trial::compare_replicas() {
  if (!servers_.is_cluster()) return problems_.empty();
  if (!run_while([this] { return watch_.lagging(); }, kSettleLimit, "a replica stays behind")) {
    return false;
  }
  watch_.compare_logs();
  return problems_.empty();
}

// --- Time ---------------------------------------------------------------------------------------

bool Trial::run(const std::function<bool()>& done, base::Instant end) {
  // What replicas do wrong they do again at each look.
  const auto is_broken = [this] { return servers_.is_cluster() && !problems_.empty(); };
  while (!done() && !is_broken() && world_.now() < end) {
    const auto stops = [&] { return done() || is_broken() || ended().has_value(); };
    static_cast<void>(world_.run_until(stops, end - world_.now()));
    const std::optional<std::size_t> server = ended();
    if (server && !bring_back(*server)) return false;
  }
  return problems_.empty();
}

bool Trial::run_until(const std::function<bool()>& done, base::Duration limit,
                      const std::string& otherwise) {
  if (!run(done, world_.now() + (is_excused() ? std::min(limit, kHurtPatience) : limit))) {
    return false;
  }
  if (done() || is_excused()) return true;
  problems_.add(otherwise);
  return false;
}

bool Trial::run_while(const std::function<std::string()>& missing, base::Duration limit,
                      const std::string& otherwise) {
  const base::Instant end = world_.now() + limit;
  for (std::string what = missing(); !what.empty(); what = missing()) {
    if (world_.now() >= end) problems_.add(otherwise + ": " + what);
    if (!run_for(kReplicasLookEvery)) return false;
  }
  return problems_.empty();
}

bool Trial::run_for(base::Duration duration, const std::function<bool()>& unless) {
  return run(unless, world_.now() + duration);
}

// --- Faults -------------------------------------------------------------------------------------

void Trial::begin_faults(const std::vector<Fault>& spared) {
  ASSERT(!faults_.has_value());
  std::vector<Node*> peers;
  for (const auto& node : world_.nodes()) {
    if (std::ranges::count(servers_.machines(), node.get()) == 0) peers.push_back(node.get());
  }
  std::vector<Fault> among;
  if (rng_.chance(2, 3)) among = all_faults(servers_.size());
  if (rng_.chance(1, 2)) std::erase_if(among, hurts);
  for (const Fault fault : spared) std::erase(among, fault);
  faults_.emplace(world_, servers_.machines(), std::move(peers), rng_.fork(), among);
  hurt_ = std::ranges::any_of(faults_->faults(), hurts);
  faults_->begin();
}

bool Trial::end_faults() {
  faults_.reset();
  if (hurt_) {
    for (std::size_t i = 0; i < servers_.size(); ++i) crash(i, CrashKind::kProcess);
    stay_off();
  } else if (!servers_.is_cluster()) {
    return problems_.empty();
  }
  start();
  return wait_until_serving();
}

// --- Limits -------------------------------------------------------------------------------------

void Trial::watch_limits() {
  for (std::size_t i = 0; i < servers_.size(); ++i) {
    if (servers_.process(i).running()) check_limits(i);
  }
  world_.after(kLimitsLookEvery, [this] { watch_limits(); });
}

void Trial::check_limits(std::size_t server) {
  const BrokerProcess& process = servers_.process(server);
  const broker::Broker& broker = process.broker();
  std::size_t files = kOtherFilesMax;
  for (std::size_t i = 0; i < broker.shard_count(); ++i) {
    broker::Shard& shard = broker.shard(i);
    check_limit("bytes of requests", shard.frame_budget().used(),
                shard.frame_budget().bytes_max() + kOverBytesMax);
    check_limit("bytes of answers", shard.answer_budget().used(),
                shard.answer_budget().bytes_max() + kOverBytesMax);
    if (!broker.has_storage()) continue;
    const storage::LogStoreStats storage = shard.log_store().stats();
    check_limit("open segments", storage.open_files, process.store_options().open_files_max);
    files += storage.open_files;
    // What is not on the disk yet is nowhere else: a slow one fills more than the cache's share.
    const std::size_t batches_max = storage.pending_bytes / record::kBatchHeaderBytes;
    check_limit("bytes of cached records", storage.tail_cache_bytes,
                static_cast<std::size_t>(broker.config().log.tail_cache_bytes) +
                    storage.pending_bytes + batches_max * kCacheEntryBytes + kOverBytesMax);
  }
  check_limit("open files", servers_.machine(server).open_files(), files);
}

void Trial::check_limit(std::string_view of, std::size_t used, std::size_t max) {
  if (used <= max) return;
  problems_.add(std::to_string(used) + " " + std::string(of) + ", at most " + std::to_string(max));
}

// --- The end ------------------------------------------------------------------------------------

bool Trial::check_quiet() {
  if (servers_.is_cluster() && problems_.empty() && !std::exchange(quiet_checked_, true)) {
    ClusterNodes nodes;
    for (std::size_t i = 0; i < servers_.size(); ++i) nodes.push_back(&servers_.process(i));
    std::string broken = broken_quiet_rule(nodes, bootstrap_of(world_));
    if (!broken.empty()) problems_.add(std::move(broken));
  }
  return problems_.empty();
}

WorldReport Trial::report(std::uint64_t acknowledged, std::uint64_t crashes) {
  faults_.reset();
  static_cast<void>(check_quiet());
  servers_.end_former([](const FormerServer&) { return true; });
  for (std::size_t i = 0; i < servers_.size(); ++i) {
    const bool runs = servers_.process(i).running() && servers_.machine(i).alive();
    if (runs) servers_.crash(i, CrashKind::kProcess);
  }
  return report_of(world_, problems_, acknowledged, crashes);
}

}  // namespace moldau::sim
