// The settings of a tiered cluster, the faults of its store, and the last checks of that store.
#include "sim/scenario/tiered_cluster.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

#include "client/tier_admin.h"
#include "sim/scenario/patient_client.h"
#include "sim/scenario/plan.h"
#include "tier/names.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;
using TierOutcome = client::ClientResult<wire::ManageTierResponse>;

constexpr std::uint64_t kTierRetentionBytes = 6'000;
constexpr base::Duration kCatchUpLimit = 2min;
constexpr base::Duration kCatchUpRound = 3s;
constexpr int kCatchUpRoundsMax = 400;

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

rt::Task<> run_tier_command(const Simulation* world, rt::Loop* loop,
                            wire::ManageTierRequest request, std::optional<TierOutcome>* into) {
  client::ClusterOptions options = patient_client(*world, "moldau-operator");
  options.channel.request_timeout = 5s;
  client::Cluster cluster(*loop, std::move(options));
  TierOutcome outcome = co_await client::run_tier_job(&cluster, std::move(request));
  co_await cluster.close();
  *into = std::move(outcome);
}

}  // namespace

TopicConfigs tier_configs(base::Rng& rng) {
  TopicConfigs configs{{"remote.storage.enable", "true"}};
  if (rng.chance(1, 3)) {
    configs.emplace_back("local.retention.ms", one_of(rng, {"1", "2000"}));
  } else {
    configs.emplace_back("local.retention.bytes", one_of(rng, {"1", "3000"}));
  }
  return configs;
}

void add_tier_settings(ClusterShape& shape, bool paged, base::Rng& rng) {
  shape.more.emplace_back("remote.log.storage.system.enable", "true");
  shape.more.emplace_back("remote.log.manager.task.interval.ms", one_of(rng, {"100", "500"}));
  shape.more.emplace_back("moldau.tier.sync.ms", one_of(rng, {"1000", "1000", "5000"}));
  shape.more.emplace_back("log.segment.delete.delay.ms", one_of(rng, {"0", "1000", "4000"}));
  shape.change_workload = paged ? &tier_workload<true> : &tier_workload<false>;
}

StoreRule store_fails_with(BucketFault fault) {
  return [fault](auto&&...) { return fault; };
}

StoreRule uploads_fail(base::Rng& rng) {
  const std::string_view suffix = rng.chance(1, 2) ? tier::kBatchesSuffix : tier::kIndexSuffix;
  const BucketFault fault = one_of(rng, {BucketFault::kFail, BucketFault::kLate});
  return [suffix, fault](const rt::Loop&, BucketCall call, const std::string& key) {
    return call == BucketCall::kPut && key.ends_with(suffix) ? fault : BucketFault::kNone;
  };
}

StoreRule uploads_are_slow() {
  return [](const rt::Loop&, BucketCall call, const std::string&) {
    return call == BucketCall::kPut ? BucketFault::kSlow : BucketFault::kNone;
  };
}

TieredCluster::TieredCluster(ClusterWorld& world, base::Rng& rng)
    : world_(&world), bucket_(trial().world()), watch_(trial(), bucket_) {
  bucket_.if_match_creates = rng.chance(1, 2);
  bucket_.page_entries = one_of<std::size_t>(rng, {7, 1000});
  bucket_.latency_max = one_of<base::Duration>(rng, {1ms, 15ms, 40ms});
  bucket_.choose_fault = [this](const rt::Loop& loop, BucketCall call, const std::string& key) {
    return fault_of(loop, call, key);
  };
  world.servers().use_stores([this](rt::Loop& loop) { return bucket_.open(loop); });
  world.before_each_skip([this] { bucket_.apply_late_writes(); });
}

BucketFault TieredCluster::fault_of(const rt::Loop& loop, BucketCall call, const std::string& key) {
  const BucketFault ruled = rule ? rule(loop, call, key) : BucketFault::kNone;
  if (ruled != BucketFault::kNone || !bucket_.rng().chance(stray_percent, 100)) return ruled;
  using enum BucketFault;
  return one_of(bucket_.rng(), {kFail, kFail, kLost, kLost, kLate, kLate, kAbsent, kGarbled,
                                kGarbled, kSlow, kFull});
}

bool TieredCluster::check_store() {
  return catch_up() && sweep() && command(client::tier_request(wire::TierCommand::kCheck));
}

// A slow store takes only five segments a second, so the limit counts from the last progress.
bool TieredCluster::catch_up() {
  std::string before;
  for (int round = 0; round < kCatchUpRoundsMax; ++round) {
    const std::string behind = watch_.behind();
    if (behind.empty() || behind == std::exchange(before, behind)) break;
    if (!trial().run_for(kCatchUpRound)) return false;
  }
  // As in Kafka, a marker from a clock that was ahead keeps its segment until that time has come.
  if (clocks_jump && watch_.behind().contains("segments of")) {
    world_->skip_time(1h);
    if (!trial().run_for(3s) || !trial().wait_until_serving()) return false;
  }
  return trial().run_while([this] { return watch_.behind(); }, kCatchUpLimit,
                           "copying does not catch up");
}

// Garbage waits for its readers, and a write that came late is found only by a later sweep.
bool TieredCluster::sweep() {
  const auto no_late_write = [this] { return bucket_.late_writes() == 0; };
  if (!trial().run_for(bucket_.late_max, no_late_write)) return false;
  // Brokers list one page of the deleted topics at a time, and each stays there for minutes.
  const std::string notes = tier::deletions_prefix(world_->servers().cluster_id());
  const auto noted = static_cast<std::size_t>(std::ranges::count_if(
      bucket_.objects(), [&notes](const auto& object) { return object.first.starts_with(notes); }));
  const std::size_t rounds = 3 + noted / bucket_.page_entries;
  for (std::size_t round = 0; round < rounds && !watch_.orphan().empty(); ++round) {
    world_->skip_time(25h);
    if (!trial().run_for(3s) || !trial().wait_until_serving()) return false;
    if (!trial().run_for(3s)) return false;
  }
  return trial().run_while([this] { return watch_.orphan(); }, 30s, "an object stays orphaned");
}

bool TieredCluster::command(const wire::ManageTierRequest& request, bool may_repeat) {
  const std::string name = "job " + std::to_string(request.command) + " of moldau tier";
  Node& machine = world_->operator_machine();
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
    if (finding.unsafe) trial().problems().add(name + ": " + finding.subject + " " + finding.text);
  }
  return trial().problems().empty();
}

}  // namespace moldau::sim
