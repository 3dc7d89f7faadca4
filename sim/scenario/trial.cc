#include "sim/scenario/trial.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/trace.h"
#include "node/broker.h"
#include "record/batch.h"
#include "sim/scenario/plan.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr base::Duration kStartLimit = 2min;
// So long is waited for a broker that is hurt.
constexpr base::Duration kHurtPatience = 5s;
constexpr base::Duration kLimitsLookEvery = 100ms;
// Open beside segments: locks, what cleaners read, and up to 256 files at a replay of the journal.
constexpr std::size_t kOtherFilesMax = 300;
// The tail cache counts so much for each batch beside its bytes; pending bytes are without.
constexpr std::size_t kCacheEntryBytes = 80;
// Budgets of memory may be passed by what a few requests have under way.
constexpr std::size_t kOverBytesMax = std::size_t{8} << 20;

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

}  // namespace

Trial::Trial(const WorldOptions& world, TrialOptions options, base::Rng rng)
    : rng_(rng),
      world_({.seed = world.seed,
              .scheduling = {.steps_max = world.steps_max},
              .net = options.net,
              .on_log = world.on_log}),
      server_(world_.add_node({.name = std::string(kServerName), .loops = options.loops})),
      broker_(world_, server_, std::move(options.broker), {}, draw_store_options(rng_)) {
  watch_limits();
}

std::uint64_t Trial::marked(std::string_view name) const {
  const auto at = world_.marks().find(name);
  return at == world_.marks().end() ? 0 : at->second;
}

// --- The process --------------------------------------------------------------------------------

void Trial::start() {
  if (server_.alive()) {
    broker_.start();
  } else {
    broker_.restart();
  }
  hurt_ = faults_.has_value() && std::ranges::any_of(faults_->faults(), hurts);
}

std::optional<std::string> Trial::start_or_refusal() {
  start();
  const auto done = [this] { return broker_.serving() || broker_.failure().has_value(); };
  if (!world_.run_until(done, kStartLimit)) problems_.add("the broker does not start");
  std::optional<std::string> refusal = broker_.failure();
  if (refusal) broker_.stop();
  return refusal;
}

void Trial::end_process(CrashKind kind) {
  LOG_INFO(server_.loop(0).log(), "sim", "the server ends by {way}",
           kind == CrashKind::kPower ? "a power loss" : "kill -9");
  broker_.crash(kind);
  world_.run_for(up_to(rng_, rng_.chance(1, 5) ? base::Duration(3s) : base::Duration(50ms)));
}

bool Trial::wait_until_serving() {
  return run_until([this] { return broker_.serving(); }, kStartLimit, "the broker does not start");
}

bool Trial::crash_and_restart(CrashKind kind) {
  end_process(kind);
  start();
  return wait_until_serving();
}

bool Trial::stop_and_restart() {
  broker_.stop();
  start();
  return wait_until_serving();
}

bool Trial::bring_back() {
  if (!hurt_) {
    problems_.add("the broker " + *broker_.failure());
    return false;
  }
  server_.loop(0).mark("broker brought back");
  end_process(CrashKind::kProcess);
  start();
  return true;
}

// --- Time ---------------------------------------------------------------------------------------

bool Trial::run(const std::function<bool()>& done, base::Instant end) {
  while (!done() && world_.now() < end) {
    static_cast<void>(world_.run_until([&] { return done() || ended(); }, end - world_.now()));
    if (ended() && !bring_back()) return false;
  }
  return problems_.empty();
}

bool Trial::run_until(const std::function<bool()>& done, base::Duration limit,
                      const std::string& otherwise) {
  if (!run(done, world_.now() + (hurt_ ? std::min(limit, kHurtPatience) : limit))) return false;
  if (done() || hurt_) return true;
  problems_.add(otherwise);
  return false;
}

bool Trial::run_for(base::Duration duration, const std::function<bool()>& unless) {
  return run(unless, world_.now() + duration);
}

// --- Faults -------------------------------------------------------------------------------------

void Trial::begin_faults() {
  ASSERT(!faults_.has_value());
  std::vector<Node*> peers;
  for (const auto& node : world_.nodes()) {
    if (node.get() != &server_) peers.push_back(node.get());
  }
  std::vector<Fault> among;
  if (rng_.chance(2, 3)) among = all_faults();
  if (rng_.chance(1, 2)) std::erase_if(among, hurts);
  faults_.emplace(world_, server_, std::move(peers), rng_.fork(), among);
  hurt_ = std::ranges::any_of(faults_->faults(), hurts);
  faults_->begin();
}

bool Trial::end_faults() {
  faults_.reset();
  return hurt_ ? crash_and_restart(CrashKind::kProcess) : problems_.empty();
}

// --- Limits -------------------------------------------------------------------------------------

void Trial::watch_limits() {
  if (broker_.running()) check_limits(broker_.broker());
  world_.after(kLimitsLookEvery, [this] { watch_limits(); });
}

void Trial::check_limits(const broker::Broker& broker) {
  std::size_t files = kOtherFilesMax;
  for (std::size_t i = 0; i < broker.shard_count(); ++i) {
    broker::Shard& shard = broker.shard(i);
    check_limit("bytes of requests", shard.frame_budget().used(),
                shard.frame_budget().bytes_max() + kOverBytesMax);
    check_limit("bytes of answers", shard.answer_budget().used(),
                shard.answer_budget().bytes_max() + kOverBytesMax);
    if (!broker.has_storage()) continue;
    const storage::LogStoreStats storage = shard.log_store().stats();
    check_limit("open segments", storage.open_files, broker_.store_options().open_files_max);
    files += storage.open_files;
    // What is not on the disk yet is nowhere else: a slow one fills more than the cache's share.
    const std::size_t batches_max = storage.pending_bytes / record::kBatchHeaderBytes;
    check_limit("bytes of cached records", storage.tail_cache_bytes,
                static_cast<std::size_t>(broker.config().log.tail_cache_bytes) +
                    storage.pending_bytes + batches_max * kCacheEntryBytes + kOverBytesMax);
  }
  check_limit("open files", server_.open_files(), files);
}

void Trial::check_limit(std::string_view of, std::size_t used, std::size_t max) {
  if (used <= max) return;
  problems_.add(std::to_string(used) + " " + std::string(of) + ", at most " + std::to_string(max));
}

// --- The end ------------------------------------------------------------------------------------

WorldReport Trial::report(std::uint64_t acknowledged, std::uint64_t crashes) {
  faults_.reset();
  if (broker_.running() && server_.alive()) broker_.crash(CrashKind::kProcess);
  return report_of(world_, problems_, acknowledged, crashes);
}

}  // namespace moldau::sim
