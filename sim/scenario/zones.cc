// The script of the scenario zones. Two traps come first, each of which loses records if one rule
// of the controller is missing. Then brokers die, join and are killed while replicas move.
#include "sim/scenario/zones.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include <fmt/core.h>

#include "sim/scenario/cluster_world.h"
#include "sim/scenario/modes.h"
#include "sim/scenario/operations.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/silent_connections.h"
#include "sim/scenario/site_watch.h"
#include "sim_runtime/file_system.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kZonesStream = 0x7A6F6E6573000000ULL;
constexpr std::size_t kZoneSites = 3;
constexpr base::Duration kZonesLimit = 1min;
// The producers' buffers hold no more, so a dead leader has no longer tail of its own.
constexpr std::uint64_t kStrayTailBytesMax = 16'000;

class ZonesWorld {
 public:
  explicit ZonesWorld(const WorldOptions& options)
      : seed_(options.seed),
        rng_(options.seed ^ kZonesStream),
        by_regions_(rng_.chance(1, 2)),
        key_(by_regions_ ? "moldau.min.insync.regions" : "moldau.min.insync.racks"),
        world_(options, shape()),
        partition_(world_.any_partition()),
        watch_(trial(), partition_.topic, key_) {}

  WorldReport run() {
    return world_.run_then([this] { return script(); }, [] {});
  }

 private:
  // The servers of the sites a, b and c. The first of each site votes, and kC2 is added later.
  enum Server : std::size_t { kA1, kB1, kC1, kA2, kB2, kC2 };
  enum class Victim : std::uint8_t { kController, kSource, kTarget };
  using Holds = std::function<bool(const metadata::Partition&)>;

  Trial& trial() { return world_.trial(); }
  Servers& servers() { return world_.servers(); }

  [[nodiscard]] std::string rack_of(std::size_t server) const {
    const char site = "abc"[server % kZoneSites];
    return by_regions_ ? fmt::format("{}/{}", site, server + 1) : std::string(1, site);
  }

  // A leader misses a follower before it misses the controller.
  ClusterShape shape() {
    ClusterShape shape{.replica_lag_ms = 1'000,
                       .dynamic_quorum = rng_.chance(1, 2),
                       .light_load = true,
                       .more = {{"controller.quorum.fetch.timeout.ms", "2500"},
                                {"broker.session.timeout.ms", "2000"},
                                {"broker.heartbeat.interval.ms", "500"}}};
    if (rng_.chance(1, 6)) shape.bank = BankHabits();
    for (std::size_t server = kA1; server < kC2; ++server) shape.racks.push_back(rack_of(server));
    return shape;
  }

  bool reached(std::string_view mark) {
    trial().mark(mark);
    return true;
  }

  bool await(const Holds& holds, const std::string& otherwise) {
    const auto missing = [&] {
      return holds(world_.registration(partition_)) ? "" : partition_.to_string();
    };
    return trial().run_while(missing, kZonesLimit, otherwise);
  }

  bool await_all(const Holds& holds, const std::string& otherwise) {
    const auto missing = [&]() -> std::string {
      const auto image = servers().newest_image();
      for (const auto& [id, topic] : image->topics()) {
        for (const auto& [index, partition] : topic->partitions) {
          if (!holds(partition)) return fmt::format("{}-{}", topic->name.view(), index.value());
        }
      }
      return {};
    };
    return trial().run_while(missing, kZonesLimit, otherwise);
  }

  bool await_in_sync(std::size_t server) {
    return await([=](const auto& now) { return now.isr.contains(id_of_server(server)); },
                 "a new replica does not join the ISR");
  }

  bool await_promise() {
    return trial().run_while([this] { return watch_.has_promised() ? "" : key_; }, kZonesLimit,
                             "a partition commits nothing under its rule") &&
           reached("commit under a rule of sites");
  }

  bool move_to(std::initializer_list<std::size_t> target) {
    std::vector<base::BrokerId> replicas;
    for (const std::size_t server : target) replicas.push_back(id_of_server(server));
    return reassign(world_, partition_, replicas);
  }

  // The first of them leads.
  bool place_on(std::initializer_list<std::size_t> target) {
    const base::BrokerId first = id_of_server(*target.begin());
    return move_to(target) && trial().run_for(100ms) && trial().wait_until_serving() &&
           elect_preferred(world_, partition_) &&
           await([=](const auto& now) { return now.leader == first; }, "an election fails") &&
           await_promise();
  }

  // The server would forward the operator's requests long after they were given up.
  void hide_from_operator(std::size_t server) {
    trial().world().cut(world_.operator_machine(), servers().machine(server));
  }

  bool take_away(std::size_t server) {
    world_.isolate({server});
    hide_from_operator(server);
    return world_.await_absence(server);
  }

  bool heal() {
    for (const Node* machine : servers().machines()) {
      trial().world().heal(world_.operator_machine(), *machine);
    }
    return world_.heal();
  }

  // All servers of the site stay down. The others reach each other again, or they had no quorum.
  bool destroy_site_of(std::size_t member) {
    world_.note("the site of " + servers().machine(member).name() + " is destroyed");
    for (std::size_t i = member % kZoneSites; i < servers().size(); i += kZoneSites) {
      world_.crash(i, CrashKind::kPower);
      for (const Node* other : servers().machines()) {
        trial().world().reset_connections(servers().machine(i), *other);
      }
    }
    watch_.await_new_commits();
    heal_between(trial().world(), servers().machines());
    for (std::size_t i = member % kZoneSites; i < servers().size(); i += kZoneSites) {
      if (!world_.replace_disk(i)) return false;
    }
    return true;
  }

  bool set_minimum(const std::string& key, const char* value) {
    return on_topic_ ? set_topic_config(world_, partition_.topic, key, value)
                     : set_cluster_config(world_, key, value);
  }

  // --- Traps ---

  // Two replicas are enough for min.insync.replicas, so only the rule makes the third eligible.
  bool lose_the_larger_site() {
    const auto leads = [](const auto& now) { return now.leader == id_of_server(kB2); };
    return place_on({kA2, kA1, kB2}) && take_away(kB2) && destroy_site_of(kA1) &&
           await(leads, "the site that is left does not lead") &&
           reached("eligible replica outlives a site");
  }

  // The absent replica must not stay eligible while the others commit.
  bool lower_with_a_site_away() {
    return place_on({kA2, kA1, kB2}) && take_away(kB2) && set_minimum(key_, "1") &&
           world_.progress(kZonesLimit) && reached("minimum lowered with a site away") && heal() &&
           set_minimum(key_, "2");
  }

  // The leader asks for a smaller ISR by the old minimum, and the controller judges by the new one.
  bool raise_behind_the_leader(const std::string& key, const char* value) {
    constexpr base::Duration kLastFetchEnds = 550ms;
    constexpr base::Duration kStaleFor = 2500ms;
    Simulation& network = trial().world();
    const Node* leader = &servers().machine(kA2);
    world_.note(leader->name() + " fetches nothing, and loses a follower");
    hide_from_operator(kA2);
    network.cut(*leader, servers().machine(kB2));
    network.silence_connections([=](const Node& from, const Node&, base::Bytes bytes) {
      const bool is_hit = &from == leader && api_key_of_frame(bytes) == wire::ApiKey::kFetch;
      return is_hit ? std::optional(Silence{.length = kStaleFor}) : std::nullopt;
    });
    const bool well = trial().run_for(kLastFetchEnds) && set_minimum(key, value) &&
                      trial().run_for(kStaleFor - kLastFetchEnds);
    network.silence_connections({});
    return well && reached("leader misses a raised minimum") && heal();
  }

  bool raise_the_sites() {
    return place_on({kA2, kA1, kB2}) && set_minimum(key_, "1") && world_.progress() &&
           raise_behind_the_leader(key_, "2");
  }

  bool raise_the_replicas() {
    return place_on({kA2, kC1, kB2}) && raise_behind_the_leader("min.insync.replicas", "3") &&
           set_minimum("min.insync.replicas", "2");
  }

  // The move would remove the only replica of the second site that has the records.
  bool move_out_of_a_site() {
    if (!place_on({kA1, kB1, kB2}) || !take_away(kB2) || !move_to({kA1, kA2, kB2}) ||
        !await_in_sync(kA2) || !trial().run_for(500ms)) {
      return false;
    }
    if (world_.registration(partition_).reassigning()) trial().mark("move waits for a site");
    if (rng_.chance(1, 2) && !reassign(world_, partition_, std::nullopt)) return false;
    return destroy_site_of(kA1);
  }

  // The cancel would do so. The absent kC1 holds the move open.
  bool cancel_out_of_a_site() {
    if (!place_on({kA1, kA2, kB2}) || !take_away(kB2) || !take_away(kC1) ||
        !move_to({kA1, kB1, kC1}) || !await_in_sync(kB1) || !trial().run_for(500ms)) {
      return false;
    }
    if (is_cancel_refused(world_, partition_)) trial().mark("cancel refused");
    return trial().run_for(100ms) && destroy_site_of(kA1);
  }

  // The seeds take the first trap in turn.
  bool run_traps() {
    constexpr std::array kTraps = {
        &ZonesWorld::lose_the_larger_site, &ZonesWorld::lower_with_a_site_away,
        &ZonesWorld::raise_the_sites,      &ZonesWorld::raise_the_replicas,
        &ZonesWorld::move_out_of_a_site,   &ZonesWorld::cancel_out_of_a_site};
    return place_by_hand(world_, partition_.topic, [&] {
      return (this->*kTraps[(seed_ - 1) % kTraps.size()])() && heal() &&
             (this->*kTraps[rng_.below(kTraps.size())])() && heal();
    });
  }

  // --- What balancing has to do by itself ---

  bool await_spread() {
    const auto is_spread = [this](const metadata::Partition& now) {
      return !now.reassigning() &&
             sites_among(*servers().newest_image(), now.replicas.span()) == kZoneSites;
    };
    return await_all(is_spread, "balancing does not repair the sites") &&
           reached("replicas spread over all sites");
  }

  bool await_rebuild(std::size_t dead) {
    return await_all([=](const auto& now) { return !now.replicas.contains(id_of_server(dead)); },
                     "balancing does not replace a dead replica") &&
           await_spread();
  }

  std::uint64_t stray_bytes(std::size_t server) {
    Node& machine = servers().machine(server);
    std::uint64_t bytes = 0;
    for (const std::string& disk : servers().setup().servers[server].disks) {
      for (const std::string& path : machine.files(disk)) {
        if (!path.contains("-stray/") || !path.ends_with(".log")) continue;
        if (!path.contains(partition_.topic.view())) continue;
        bytes += (*machine.file_system().find(path))->content.size();
      }
    }
    return bytes;
  }

  bool return_after_rebuild() {
    const metadata::Replicas replicas = world_.registration(partition_).replicas;
    const std::size_t dead = replicas.contains(id_of_server(kA1)) ? kA1 : kA2;
    world_.crash(dead, power_or_process(rng_));
    const auto missing = [&] {
      const std::uint64_t bytes = stray_bytes(dead);
      return bytes <= kStrayTailBytesMax ? "" : fmt::format("{} bytes", bytes);
    };
    return await_rebuild(dead) && heal() &&
           trial().run_while(missing, kZonesLimit, "a broker keeps replicas that were moved") &&
           reached("dead broker returns without its strays");
  }

  bool add_broker() {
    const bool replaces = seed_ % kZoneSites != 0;
    if (replaces && !destroy_site_of(kC1)) return false;
    world_.note("a broker is added");
    servers().add_broker(rack_of(kC2));
    servers().start(kC2);
    if (replaces && modes_of(seed_).balances) {
      if (!await_rebuild(kC1)) return false;
      trial().mark("new broker takes over a site");
    }
    trial().start();
    return trial().wait_until_serving();
  }

  // --- Faults amid a move ---

  std::optional<metadata::Partition> running_move() {
    const auto image = servers().newest_image();
    for (const auto& [index, partition] : image->topic(partition_.topic.view())->partitions) {
      if (!partition.adding_replicas.empty() && partition.has_leader()) return partition;
    }
    return std::nullopt;
  }

  // Any three brokers span two sites. The target stands still, or the move would be over at once.
  bool begin_move() {
    const metadata::Replicas replicas = world_.registration(partition_).replicas;
    std::size_t target = rng_.below(servers().size());
    while (replicas.contains(id_of_server(target)) || servers().controller() == target) {
      target = (target + 1) % servers().size();
    }
    hide_from_operator(target);
    servers().machine(target).pause(700ms);
    return move_to({target, server_of(replicas[rng_.below(2)]), server_of(replicas[2])});
  }

  // The operator begins a move if balancing has none to make.
  bool await_move() {
    const auto moves = [this] { return running_move().has_value(); };
    if (modes_of(seed_).balances && !trial().run_for(3 * kBalanceInterval, moves)) return false;
    return moves() || (begin_move() && trial().run_for(100ms, moves));
  }

  bool kill_amid_move(Victim victim) {
    if (!await_move()) return false;
    const std::optional<metadata::Partition> move = running_move();
    if (!move) return heal();
    const auto kill = [this](std::size_t server, std::string_view mark) {
      trial().mark(mark);
      world_.crash(server, power_or_process(rng_));
    };
    if (victim == Victim::kController) {
      kill(servers().controller().value_or(kA1), "controller killed amid a move");
    } else if (victim == Victim::kSource) {
      kill(server_of(move->leader), "source killed amid a move");
    } else {
      kill(server_of(move->adding_replicas[0]), "target killed amid a move");
      if (seed_ % 2 == 0 && is_cancel_refused(world_, partition_)) trial().mark("cancel refused");
    }
    return world_.run_up_to(5s) && heal();
  }

  bool script() {
    constexpr std::array kVictims = {Victim::kController, Victim::kSource, Victim::kTarget};
    if (!set_cluster_config(world_, key_, "2") || !run_traps()) return false;
    if (modes_of(seed_).balances && !(await_spread() && return_after_rebuild())) return false;
    if (!add_broker()) return false;
    const std::size_t first = rng_.below(kVictims.size());
    for (std::size_t i = 0; i < kVictims.size(); ++i) {
      if (!kill_amid_move(kVictims[(first + i) % kVictims.size()])) return false;
    }
    if (!await_promise() || !await_move()) return false;
    if (running_move()) trial().mark("site destroyed amid a move");
    return destroy_site_of(rng_.below(kZoneSites)) && world_.run_up_to(3s) && heal();
  }

  std::uint64_t seed_;
  base::Rng rng_;
  bool by_regions_;
  bool on_topic_ = rng_.chance(1, 2);  // the traps change the topic's minimums, or the cluster's
  std::string key_;
  ClusterWorld world_;
  base::TopicPartition partition_;  // of the traps
  SiteWatch watch_;
};

}  // namespace

WorldReport run_zones(const WorldOptions& options) {
  WorldOptions five = options;
  five.nodes = kClusterNodesMax;
  return ZonesWorld(five).run();
}

}  // namespace moldau::sim
