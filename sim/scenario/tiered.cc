// Each episode of the script is a trap into which another system has fallen.
#include "sim/scenario/tiered.h"

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <string>
#include <vector>

#include "client/tier_admin.h"
#include "config/protection.h"
#include "sim/scenario/cluster.h"
#include "sim/scenario/cluster_world.h"
#include "sim/scenario/keyed_load.h"
#include "sim/scenario/operations.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/tier_drill.h"
#include "sim/scenario/tiered_cluster.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kTierStream = 0x7469657200000000ULL;
constexpr std::string_view kHeirClusterId = "cmVzdG9yZWQtY2x1c3Rlcg";
constexpr std::uint64_t kTierEpisodes = 3;  // of a world
// So many first seeds take episodes and restores in turn. The last of them has manifests with
// pages.
constexpr std::uint64_t kTierTurns = 6;

ClusterShape tier_shape(bool paged, base::Rng& rng) {
  ClusterShape shape{.light_load = true, .table = true};
  // Else the topic that comes and goes is mostly gone before its first upload.
  shape.passing_stays = one_of<base::Duration>(rng, {600ms, 1500ms});
  if (rng.chance(1, 2)) shape.bank = BankHabits{.stalls = 5, .topic_configs = tier_configs(rng)};
  add_tier_settings(shape, paged, rng);
  return shape;
}

class TierWorld {
 public:
  explicit TierWorld(const WorldOptions& options)
      : seed_(options.seed),
        rng_(options.seed ^ kTierStream),
        paged_(in_turn() ? seed_ == kTierTurns : rng_.chance(1, 32)),
        world_(options, tier_shape(paged_, rng_)),
        tier_(world_, rng_) {}

  WorldReport run() {
    return world_.run_then([this] { return script(); }, [this] { epilogue(); });
  }

 private:
  enum class Restore : std::uint8_t { kNone, kByCopies, kByTakeOver };

  Trial& trial() { return world_.trial(); }

  [[nodiscard]] bool in_turn() const { return seed_ <= kTierTurns; }

  // The first seeds take the choices in turn, `count` of them each. Later ones draw.
  template <class T>
  T choose(std::initializer_list<T> choices, std::uint64_t count = 1, std::uint64_t index = 0) {
    if (!in_turn()) return one_of(rng_, choices);
    return choices.begin()[((seed_ - 1) * count + index) % choices.size()];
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
    tier_.rule = store_fails_with(fault);
    if (!trial().run_for(2s) || !world_.run_up_to(8s)) return false;
    return trial().run_while([this] { return tier_.watch().hidden_lag(); }, 1s,
                             "a lag does not show") &&
           (fault == kStall || world_.progress());
  }

  // A manifest must not move past them.
  bool failed_uploads() {
    trial().mark("uploads fail alone");
    tier_.rule = uploads_fail(rng_);
    return world_.run_up_to(5s);
  }

  // Its successor rolls at other offsets, and has to go on from the manifest's end.
  bool death_at_commit() {
    const BucketFault fault = one_of(rng_, {BucketFault::kLost, BucketFault::kLate});
    victim_.reset();
    tier_.rule = [this, fault](const rt::Loop& loop, BucketCall call, const std::string& key) {
      if (victim_ || call != BucketCall::kPutIf || !key.ends_with("/manifest")) {
        return BucketFault::kNone;
      }
      victim_ = server_with(loop);
      return fault;
    };
    if (!trial().run_for(6s, [this] { return victim_.has_value(); })) return false;
    if (!victim_) return true;
    const std::size_t victim = *victim_;
    if (!world_.run_up_to(3 * tier_.bucket().latency_max)) return false;
    trial().mark("leader killed at a commit");
    world_.crash(victim, power_or_process(rng_));
    return world_.run_up_to(6s);
  }

  // Only the condition of a write fences it.
  bool deposed_leader() {
    const std::size_t leader = some_leader();
    tier_.rule = [this, leader](const rt::Loop& loop, BucketCall, const std::string&) {
      return server_with(loop) == leader && tier_.bucket().rng().chance(1, 3) ? BucketFault::kSlow
                                                                              : BucketFault::kNone;
    };
    trial().mark("deposed leader reaches the store");
    world_.isolate({leader});
    return trial().run_for(3s) && world_.run_up_to(7s);
  }

  // It must expire nothing before it knows how far the store reaches.
  bool blind_leader() {
    tier_.rule = [](const rt::Loop&, BucketCall call, const std::string&) {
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
    tier_.rule = uploads_are_slow();
    if (!world_.run_up_to(8s)) return false;
    // A broker gives up a slow upload with its topic. Only a late one still arrives.
    tier_.rule = [](const rt::Loop&, BucketCall call, const std::string&) {
      return call == BucketCall::kPut ? BucketFault::kLate : BucketFault::kNone;
    };
    const auto met = [this] { return trial().marked("upload for a deleted topic") > 0; };
    return trial().run_for(20s, met);
  }

  bool damaged_reads() {
    const BucketFault fault = one_of(rng_, {BucketFault::kAbsent, BucketFault::kGarbled});
    tier_.rule = store_fails_with(fault);
    const std::size_t server = some_leader();  // so that its cache is empty
    world_.crash(server, CrashKind::kProcess);
    trial().start();
    const bool well = trial().run_for(2s) && world_.run_up_to(4s);
    // After 10 s a reader would get an error.
    tier_.rule = nullptr;
    return well;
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
    tier_.stray_percent = choose<std::uint64_t>({10, 0, 2});
    // The episodes before this one end with a sync. Half of the worlds restore at its end.
    const auto drilled = choose<std::uint64_t>({1, 2, kTierEpisodes, kTierEpisodes});
    using Episode = bool (TierWorld::*)();
    for (std::uint64_t i = 0; i < kTierEpisodes; ++i) {
      if (keyed_.finished()) keyed_.write(20 + rng_.below(60));
      const Episode episode = choose<Episode>(
          {&TierWorld::outage, &TierWorld::failed_uploads, &TierWorld::death_at_commit,
           &TierWorld::deposed_leader, &TierWorld::blind_leader, &TierWorld::slow_uploads,
           &TierWorld::damaged_reads, &TierWorld::emptied_disk, &TierWorld::moved_replicas},
          kTierEpisodes, i);
      if (!(this->*episode)()) return false;
      // Segments of one batch are uploaded so slowly that a sync under load takes minutes.
      if (!paged_ && i == drilled) drill_.copy_store();
      if (!paged_ && i < drilled && !drill_.sync()) return false;
      tier_.rule = nullptr;
      if (!world_.heal() || !world_.run_up_to(2s) || !drill_.restore(rng_)) return false;
    }
    tier_.clocks_jump = rng_.chance(1, 4);
    if (tier_.clocks_jump && !cluster_script(world_)) return false;
    tier_.stray_percent = 0;
    return world_.heal() && trial().run_until([this] { return keyed_.finished(); }, kProgressLimit,
                                              "the writers of keys do not end");
  }

  // --- When the store is well, and nobody writes ---

  void epilogue() {
    keyed_.verify();
    if (!tier_.check_store()) return;
    using enum Restore;
    const Restore way = choose({kByCopies, kNone, kByTakeOver, kNone});
    if (way == kNone || !protect() ||
        !tier_.command(client::tier_request(wire::TierCommand::kSync)))
      return;
    if (!restore(way == kByTakeOver) || !is_protected(way == kByTakeOver)) return;
    keyed_.verify();
    if (!world_.verify()) return;
    world_.write_to_all();
    static_cast<void>(world_.verify() && tier_.catch_up());
  }

  bool protect() {
    const auto set = [this](std::string_view key, const char* value) {
      return set_topic_config(world_, base::TopicName(kCompactedTopic), std::string(key), value);
    };
    return set("message.timestamp.type", "LogAppendTime") && set(config::kMinRetentionKey, "1") &&
           set(config::kRetentionLockKey, "true") && set(config::kHoldsKey, "case") &&
           trial().run_for(1s);
  }

  // Only the copy that a drill makes has no lock.
  bool is_protected(bool is_only_copy) {
    const broker::ImagePtr image = world_.servers().process(0).broker().image();
    const config::Protection kept =
        config::protection_of(image->configs(metadata::ResourceType::kTopic, kCompactedTopic));
    if (!kept.is_held() || kept.minimum.count() != 1 || kept.lock_end.has_value() != is_only_copy) {
      trial().problems().add("a restore has changed the protection of a topic");
    }
    return trial().problems().empty();
  }

  bool restore(bool take_over) {
    wire::ManageTierRequest request = client::tier_request(wire::TierCommand::kRestore);
    request.from = world_.servers().cluster_id();
    request.take_over = take_over;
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
      trial().world().after(up_to(rng_, 20 * tier_.bucket().latency_max), [this, server] {
        world_.crash(server, CrashKind::kPower);
        trial().start();
      });
    }
    trial().mark(request.take_over ? "restored by a take-over" : "restored by copies");
    return tier_.command(request, interrupted) && trial().run_for(1s) &&
           trial().wait_until_serving();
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

  std::uint64_t seed_;
  base::Rng rng_;
  bool paged_;
  ClusterWorld world_;
  TieredCluster tier_;
  TierDrill drill_{world_, tier_};
  KeyedLoad keyed_{world_.servers(), keyed_options(), rng_.fork(), trial().problems()};
  std::optional<std::size_t> victim_;
};

}  // namespace

WorldReport run_tier(const WorldOptions& options) { return TierWorld(options).run(); }

}  // namespace moldau::sim
