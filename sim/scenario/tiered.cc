// Each episode of the script is a trap into which another system has fallen.
#include "sim/scenario/tiered.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/tier_admin.h"
#include "sim/runtime/bucket.h"
#include "sim/scenario/cluster.h"
#include "sim/scenario/cluster_world.h"
#include "sim/scenario/keyed_load.h"
#include "sim/scenario/operations.h"
#include "sim/scenario/patient_client.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/tier_watch.h"
#include "tier/names.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;
using TierConfigs = std::vector<std::pair<std::string, std::string>>;
using TierOutcome = client::ClientResult<wire::ManageTierResponse>;

constexpr std::uint64_t kTierStream = 0x7469657200000000ULL;
constexpr std::uint64_t kTierRetentionBytes = 6'000;
constexpr std::string_view kHeirClusterId = "cmVzdG9yZWQtY2x1c3Rlcg";
constexpr base::Duration kCatchUpLimit = 2min;
constexpr base::Duration kCatchUpRound = 3s;
constexpr int kCatchUpRoundsMax = 400;

TierConfigs tier_configs(base::Rng& rng) {
  TierConfigs configs{{"remote.storage.enable", "true"}};
  if (rng.chance(1, 3)) {
    configs.emplace_back("local.retention.ms", one_of(rng, {"1", "2000"}));
  } else {
    configs.emplace_back("local.retention.bytes", one_of(rng, {"1", "3000"}));
  }
  return configs;
}

// With `paged` each batch is a segment, so that manifests get pages.
template <bool paged>
void tier_workload(WorkloadOptions& options, base::Rng& rng) {
  if (paged) {
    options.value_bytes_max = 40;
    options.batch_bytes = 150;
    options.pause_max /= 5;
  }
  const auto tiered = [&rng](std::string_view name, std::int32_t partitions) {
    WorkloadTopic topic{.name = base::TopicName(name), .partitions = partitions};
    topic.configs = tier_configs(rng);
    if (paged) topic.configs.back() = {"local.retention.bytes", "1"};
    topic.configs.emplace_back("internal.segment.bytes",
                               paged ? "200" : one_of(rng, {"1500", "4000"}));
    topic.configs.emplace_back("index.interval.bytes", "500");
    return topic;
  };
  WorkloadTopic kept = tiered("kept", options.topics.front().partitions);
  kept.configs.emplace_back(
      "retention.ms",
      rng.chance(1, 2) ? "-1" : std::to_string(std::numeric_limits<std::int64_t>::max()));
  WorkloadTopic retained = tiered("retained", 1);
  const std::uint64_t retention_bytes = (paged ? 5 : 1) * kTierRetentionBytes;
  retained.retention_bytes = retention_bytes;
  retained.configs.emplace_back("retention.bytes", std::to_string(retention_bytes));
  WorkloadTopic trimmed = tiered("trimmed", 1);
  trimmed.trimmed = true;
  options.topics = {std::move(kept), std::move(retained), std::move(trimmed)};
  options.deleted_topic = tiered("deleted", 1);
  options.shared_topic = tiered("shared", 1);
}

ClusterShape tier_shape(bool paged, base::Rng& rng) {
  ClusterShape shape{.light_load = true, .table = true};
  if (rng.chance(1, 2)) shape.bank = BankHabits{.stalls = 5, .topic_configs = tier_configs(rng)};
  shape.more.emplace_back("remote.log.storage.system.enable", "true");
  shape.more.emplace_back("remote.log.manager.task.interval.ms", one_of(rng, {"100", "500"}));
  shape.more.emplace_back("moldau.tier.sync.ms", one_of(rng, {"1000", "1000", "5000"}));
  shape.more.emplace_back("log.segment.delete.delay.ms", one_of(rng, {"0", "1000", "4000"}));
  shape.change_workload = paged ? &tier_workload<true> : &tier_workload<false>;
  return shape;
}

rt::Task<> run_tier_command(const Simulation* world, rt::Loop* loop,
                            wire::ManageTierRequest request, std::optional<TierOutcome>* into) {
  client::ClusterOptions options = patient_client(*world, "moldau-operator");
  options.channel.request_timeout = 5s;
  client::Cluster cluster(*loop, std::move(options));
  TierOutcome outcome = co_await client::run_tier_job(&cluster, std::move(request));
  co_await cluster.close();
  *into = std::move(outcome);
}

class TierWorld {
 public:
  explicit TierWorld(const WorldOptions& options)
      : rng_(options.seed ^ kTierStream),
        paged_(rng_.chance(1, 32)),
        world_(options, tier_shape(paged_, rng_)),
        bucket_(trial().world()),
        watch_(trial(), bucket_) {
    bucket_.if_match_creates = rng_.chance(1, 2);
    bucket_.page_entries = one_of<std::size_t>(rng_, {7, 1000});
    bucket_.latency_max = one_of<base::Duration>(rng_, {1ms, 15ms, 40ms});
    bucket_.choose_fault = [this](const rt::Loop& loop, BucketCall call, const std::string& key) {
      return fault_of(loop, call, key);
    };
    world_.servers().use_stores([this](rt::Loop& loop) { return bucket_.open(loop); });
  }

  WorldReport run() {
    return world_.run_then([this] { return script(); }, [this] { epilogue(); });
  }

 private:
  using Rule = std::function<BucketFault(const rt::Loop&, BucketCall, const std::string&)>;

  Trial& trial() { return world_.trial(); }

  // --- The store's faults ---

  BucketFault fault_of(const rt::Loop& loop, BucketCall call, const std::string& key) {
    if (call == BucketCall::kPut && is_of_deleted_topic(key)) put_for_deleted_topic_ = true;
    const BucketFault ruled = rule_ ? rule_(loop, call, key) : BucketFault::kNone;
    if (ruled != BucketFault::kNone || !bucket_.rng().chance(stray_percent_, 100)) return ruled;
    using enum BucketFault;
    return one_of(bucket_.rng(), {kFail, kFail, kLost, kLost, kLate, kLate, kAbsent, kGarbled,
                                  kGarbled, kSlow, kFull});
  }

  bool is_of_deleted_topic(const std::string& key) {
    const auto image = world_.servers().newest_image();
    if (image == nullptr || !tier::parse_object_key(key)) return false;
    for (const auto& [id, topic] : image->topics()) {
      if (key.contains(id.to_string())) return false;
    }
    return true;
  }

  // The server whose loop that is.
  std::optional<std::size_t> server_with(const rt::Loop& loop) {
    for (std::size_t i = 0; i < world_.servers().size(); ++i) {
      if (std::ranges::count(world_.servers().machine(i).loops(), &loop) > 0) return i;
    }
    return std::nullopt;
  }

  std::size_t some_leader() {
    const metadata::Partition partition = world_.registration(world_.any_partition());
    return partition.has_leader() ? server_of(partition.leader) : 0;
  }

  // --- Episodes ---

  // Local records must stay, retention must go on, and the lag must show.
  bool outage() {
    using enum BucketFault;
    const BucketFault fault = one_of(rng_, {kFail, kRefuse, kFull, kStall});
    rule_ = [fault](auto&&...) { return fault; };
    if (!trial().run_for(2s) || !world_.run_up_to(8s)) return false;
    return trial().run_while([this] { return watch_.hidden_lag(); }, 1s, "a lag does not show") &&
           (fault == kStall || world_.progress());
  }

  // A manifest must not move past them.
  bool failed_uploads() {
    trial().mark("uploads fail alone");
    const std::string_view suffix = rng_.chance(1, 2) ? tier::kBatchesSuffix : tier::kIndexSuffix;
    const BucketFault fault = one_of(rng_, {BucketFault::kFail, BucketFault::kLate});
    rule_ = [suffix, fault](const rt::Loop&, BucketCall call, const std::string& key) {
      return call == BucketCall::kPut && key.ends_with(suffix) ? fault : BucketFault::kNone;
    };
    return world_.run_up_to(5s);
  }

  // Its successor rolls at other offsets, and has to go on from the manifest's end.
  bool death_at_commit() {
    const BucketFault fault = one_of(rng_, {BucketFault::kLost, BucketFault::kLate});
    victim_.reset();
    rule_ = [this, fault](const rt::Loop& loop, BucketCall call, const std::string& key) {
      if (victim_ || call != BucketCall::kPutIf || !key.ends_with("/manifest")) {
        return BucketFault::kNone;
      }
      victim_ = server_with(loop);
      return fault;
    };
    if (!trial().run_for(6s, [this] { return victim_.has_value(); })) return false;
    if (!victim_) return true;
    const std::size_t victim = *victim_;
    if (!world_.run_up_to(3 * bucket_.latency_max)) return false;
    trial().mark("leader killed at a commit");
    world_.crash(victim, power_or_process(rng_));
    return world_.run_up_to(6s);
  }

  // Only the condition of a write fences it.
  bool deposed_leader() {
    const std::size_t leader = some_leader();
    rule_ = [this, leader](const rt::Loop& loop, BucketCall, const std::string&) {
      return server_with(loop) == leader && bucket_.rng().chance(1, 3) ? BucketFault::kSlow
                                                                       : BucketFault::kNone;
    };
    trial().mark("deposed leader reaches the store");
    world_.isolate({leader});
    return trial().run_for(3s) && world_.run_up_to(7s);
  }

  // It must expire nothing before it knows how far the store reaches.
  bool blind_leader() {
    rule_ = [](const rt::Loop&, BucketCall call, const std::string&) {
      return call == BucketCall::kGet ? BucketFault::kFail : BucketFault::kNone;
    };
    const std::size_t server = rng_.below(world_.servers().brokers());
    trial().mark("new leader waits for its manifest");
    if (world_.servers().process(server).serving()) trial().stop(server);
    if (!world_.run_up_to(3s)) return false;
    trial().start();
    return world_.run_up_to(3s);
  }

  // The workload's passing topic is deleted meanwhile.
  bool slow_uploads() {
    rule_ = [](const rt::Loop&, BucketCall call, const std::string&) {
      return call == BucketCall::kPut ? BucketFault::kSlow : BucketFault::kNone;
    };
    return world_.run_up_to(8s);
  }

  bool damaged_reads() {
    const BucketFault fault = one_of(rng_, {BucketFault::kAbsent, BucketFault::kGarbled});
    rule_ = [fault](auto&&...) { return fault; };
    const std::size_t server = some_leader();  // so that its cache is empty
    world_.crash(server, CrashKind::kProcess);
    trial().start();
    return trial().run_for(2s) && world_.run_up_to(4s);
  }

  bool emptied_disk() {
    if (!world_.heal()) return false;
    const std::size_t server = some_leader();
    world_.crash(server, power_or_process(rng_));
    if (!world_.replace_disk(server)) return false;
    trial().start();
    return world_.run_up_to(3s) && world_.heal();
  }

  bool moved_replicas() {
    if (!world_.heal()) return false;
    const std::size_t brokers = world_.servers().brokers();
    const std::size_t first = rng_.below(brokers);
    std::vector<base::BrokerId> replicas;
    for (std::size_t i = 0; i < kReplicationFactor; ++i) {
      replicas.push_back(id_of_server((first + i) % brokers));
    }
    return reassign(world_, world_.any_partition(), replicas) && world_.run_up_to(2s);
  }

  bool script() {
    keyed_.create_topic();
    stray_percent_ = one_of<std::uint64_t>(rng_, {0, 2, 10});
    using Episode = bool (TierWorld::*)();
    for (int left = 3; left > 0; --left) {
      if (keyed_.finished()) keyed_.write(20 + rng_.below(60));
      const Episode episode = one_of<Episode>(
          rng_, {&TierWorld::outage, &TierWorld::failed_uploads, &TierWorld::death_at_commit,
                 &TierWorld::deposed_leader, &TierWorld::blind_leader, &TierWorld::slow_uploads,
                 &TierWorld::damaged_reads, &TierWorld::emptied_disk, &TierWorld::moved_replicas});
      if (!(this->*episode)()) return false;
      rule_ = nullptr;
      if (!world_.heal() || !world_.run_up_to(2s)) return false;
    }
    clocks_jump_ = rng_.chance(1, 4);
    if (clocks_jump_ && !cluster_script(world_)) return false;
    stray_percent_ = 0;
    return world_.heal() && trial().run_until([this] { return keyed_.finished(); }, kProgressLimit,
                                              "the writers of keys do not end");
  }

  // --- When the store is well, and nobody writes ---

  void epilogue() {
    if (put_for_deleted_topic_) trial().mark("upload for a deleted topic");
    keyed_.verify();
    if (!catch_up() || !sweep() || !command(client::tier_request(wire::TierCommand::kCheck)))
      return;
    if (rng_.chance(1, 2) || !command(client::tier_request(wire::TierCommand::kSync))) return;
    if (!restore()) return;
    keyed_.verify();
    if (!world_.verify()) return;
    world_.write_to_all();
    static_cast<void>(world_.verify() && catch_up());
  }

  // A slow store takes only five segments a second, so the limit counts from the last progress.
  bool catch_up() {
    std::string before;
    for (int round = 0; round < kCatchUpRoundsMax; ++round) {
      const std::string behind = watch_.behind();
      if (behind.empty() || behind == std::exchange(before, behind)) break;
      if (!trial().run_for(kCatchUpRound)) return false;
    }
    // As in Kafka, a marker from a clock that was ahead keeps its segment until that time has come.
    if (clocks_jump_ && watch_.behind().contains("segments of")) {
      world_.skip_time(1h);
      if (!trial().run_for(3s) || !trial().wait_until_serving()) return false;
    }
    return trial().run_while([this] { return watch_.behind(); }, kCatchUpLimit,
                             "copying does not catch up");
  }

  // Garbage waits for its readers, and a write that came late is found only by a later sweep.
  bool sweep() {
    const auto no_late_write = [this] { return bucket_.late_writes() == 0; };
    if (!trial().run_for(bucket_.late_max, no_late_write)) return false;
    for (int round = 0; round < 3 && !watch_.orphan().empty(); ++round) {
      world_.skip_time(25h);
      if (!trial().run_for(3s) || !trial().wait_until_serving()) return false;
      if (!trial().run_for(3s)) return false;
    }
    return trial().run_while([this] { return watch_.orphan(); }, 30s, "an object stays orphaned");
  }

  // After a crash the operator may have to run it again.
  bool command(const wire::ManageTierRequest& request, bool may_repeat = false) {
    const std::string name = "job " + std::to_string(request.command) + " of moldau tier";
    Node& machine = world_.operator_machine();
    std::optional<TierOutcome> outcome;
    rt::Scope scope(machine.loop(0));
    scope.spawn(run_tier_command(&trial().world(), &scope.loop(), request, &outcome));
    static_cast<void>(trial().run_until([&] { return outcome.has_value(); }, kProgressLimit,
                                        name + " does not end"));
    if (!outcome) {
      machine.crash(CrashKind::kProcess);  // The frames of the job may only go on a dead loop.
      machine.restart();
      return false;
    }
    if (may_repeat && !(*outcome && client::is_safe(**outcome))) {
      return trial().run_for(1s) && trial().wait_until_serving() && command(request);
    }
    if (!*outcome) trial().problems().add(name + " fails: " + outcome->error().message);
    for (const auto& finding : outcome->value_or(wire::ManageTierResponse()).findings) {
      if (finding.unsafe)
        trial().problems().add(name + ": " + finding.subject + " " + finding.text);
    }
    return trial().problems().empty();
  }

  bool restore() {
    wire::ManageTierRequest request = client::tier_request(wire::TierCommand::kRestore);
    request.from = world_.servers().cluster_id();
    request.take_over = rng_.chance(1, 2);
    world_.note("every disk is lost");
    for (std::size_t i = 0; i < world_.servers().size(); ++i) world_.crash(i, CrashKind::kPower);
    world_.servers().found_anew(rng_.chance(1, 4) ? request.from : std::string(kHeirClusterId));
    trial().watch().forget();
    trial().start();
    if (!trial().wait_until_serving()) return false;
    // A restore can be repeated after a crash of the broker that runs it.
    const bool interrupted = rng_.chance(1, 2);
    if (interrupted) {
      const std::size_t server = rng_.below(world_.servers().brokers());
      trial().world().after(up_to(rng_, 20 * bucket_.latency_max), [this, server] {
        world_.crash(server, CrashKind::kPower);
        trial().start();
      });
    }
    trial().mark(request.take_over ? "restored by a take-over" : "restored by copies");
    return command(request, interrupted) && trial().run_for(1s) && trial().wait_until_serving();
  }

  KeyedLoadOptions keyed_options() {
    return {.partitions = 1,
            .configs = {{"remote.storage.enable", "true"},
                        {"cleanup.policy", "compact"},
                        {"internal.segment.bytes", "1500"},
                        {"min.cleanable.dirty.ratio", "0.01"},
                        {"delete.retention.ms", one_of(rng_, {"100", "3000"})}},
            .settings_change = false};
  }

  base::Rng rng_;
  bool paged_;
  ClusterWorld world_;
  Bucket bucket_;
  TierWatch watch_;
  KeyedLoad keyed_{world_.servers(), keyed_options(), rng_.fork(), trial().problems()};
  Rule rule_;                        // of the episode
  std::uint64_t stray_percent_ = 0;  // of all other calls
  std::optional<std::size_t> victim_;
  bool put_for_deleted_topic_ = false;
  bool clocks_jump_ = false;
};

}  // namespace

WorldReport run_tier(const WorldOptions& options) { return TierWorld(options).run(); }

}  // namespace moldau::sim
