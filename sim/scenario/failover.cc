// The scenario "failover": an operator changes the writing region, and turns the clients' address.
#include <map>
#include <optional>

#include <fmt/core.h>

#include "client/link_promotion.h"
#include "client/tier_admin.h"
#include "config/protection_rules.h"
#include "link_state/promotion_history.h"
#include "link_state/topic_state.h"
#include "sim/scenario/balancer.h"
#include "sim/scenario/failover_clients.h"
#include "sim/scenario/linked_regions.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/regions.h"
#include "sim_bucket/bucket.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr int kHandovers = 3;
constexpr std::uint64_t kSeedsPerRestore = 5;
constexpr std::uint64_t kSeedsPerCompaction = 11;
constexpr std::uint64_t kSeedsPerHold = 7;
constexpr base::Duration kTwoCuts = 2200ms;  // with the time to take and to store one
constexpr base::Duration kRestWithin = 40s;

std::array<std::size_t, kRegions> failover_nodes(std::uint64_t seed) {
  return {seed % 4 == 2 ? 3U : 1U, seed % 3 == 0 ? 3U : 1U, 0};
}

Regions::Adjust failover_settings(bool tiered) {
  return [tiered](config::Properties& properties, const std::string& host) {
    const RegionSettings settings{
        {"listeners", fmt::format("PLAINTEXT://:{},CONTROLLER://:{},PUBLIC://:{}", kServerPort,
                                  kControllerPort, kRoutedPort)},
        {"advertised.listeners",
         fmt::format("PLAINTEXT://{0}:{1},CONTROLLER://{0}:{2},PUBLIC://{3}:{1}", host, kServerPort,
                     kControllerPort, kBalancerName)},
        {"listener.security.protocol.map",
         "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,PUBLIC:PLAINTEXT"},
        {"listener.name.public.moldau.routing", "any"},
        {"transaction.state.log.num.partitions", "2"},
        {"transaction.abort.timed.out.transaction.cleanup.interval.ms", "1000"},
        {"transaction.max.timeout.ms", "10000"},
        {"log.cleaner.backoff.ms", "2000"},
        {"remote.log.storage.system.enable", tiered ? "true" : "false"},
        {"moldau.tier.sync.ms", "2000"}};
    for (const auto& [key, value] : settings) properties.set(key, value);
  };
}

class FailoverWorld {
 public:
  explicit FailoverWorld(const WorldOptions& options)
      : restores_(options.seed % kSeedsPerRestore == 0),
        compacts_(!restores_ && options.seed % kSeedsPerCompaction == 0),
        held_(!restores_ && !compacts_ && options.seed % kSeedsPerHold == 3),
        regions_(options, failover_nodes(options.seed), failover_settings(restores_)),
        balancer_(
            world(), [this] { return backends(); }, rng().fork()),
        clients_(world(), ledger_, rng().fork()) {
    for (const auto& id : failover_partitions()) ++topics_[id.topic.value()];
  }

  WorldReport run() {
    bool well = begin();
    for (int round = 0; well && round < (restores_ ? 1 : kHandovers); ++round) {
      well = hand_over();
      // Two young clusters are the likeliest to give the same producer id.
      if (round == 0) clients_.add_sender();
      well = well && regions_.run_for(1500ms) && audit();
    }
    WorldReport report = regions_.report();
    report.acknowledged = ledger_.acknowledged.size();
    return report;
  }

 private:
  Simulation& world() { return regions_.world(); }
  base::Rng& rng() { return regions_.rng(); }
  [[nodiscard]] std::size_t standby() const { return 1 - writer_; }
  [[nodiscard]] std::size_t size_of(std::size_t region) const {
    return regions_.machines(region).size();
  }
  bool run_up_to(base::Duration longest) { return regions_.run_for(up_to(rng(), longest)); }

  bool begin() {
    if (restores_) share_store();
    if (!regions_.heal()) return false;
    RegionSettings settings{{"internal.segment.bytes", one_of(rng(), {"3000", "100000"})}};
    if (restores_) settings.emplace_back("remote.storage.enable", "true");
    if (held_) {
      const std::string day = std::to_string(config::kLockedBackdatingMax.count());
      settings.emplace_back(config::kHoldsKey, "case");
      settings.emplace_back(config::kBackdatingKey, day);
      settings.emplace_back(config::kMinRetentionKey, day);
      settings.emplace_back(config::kRetentionLockKey, "true");
    }
    if (compacts_) {
      settings.emplace_back("cleanup.policy", "compact");
      settings.emplace_back("max.compaction.lag.ms", "2000");
      clients_.use_keys();
    }
    for (const auto& [topic, partitions] : topics_) {
      if (!regions_.create_topic(writer_, topic, partitions, settings)) return false;
    }
    clients_.start();
    if (restores_)
      return regions_.run_for(4s) &&
             run_job(writer_, client::tier_request(wire::TierCommand::kSync));
    return regions_.link(standby(), writer_, "mirror", {{"groups", ".*"}}) &&
           regions_.link(writer_, standby(), "mirror", {{"groups", ".*"}}) &&
           await_standby(wire::link_word::kMirroring) && regions_.run_for(kTwoCuts);
  }

  void share_store() {
    Bucket* store = &store_.emplace(world());
    for (const std::size_t region : {writer_, standby()}) {
      for (std::size_t node = 0; node < size_of(region); ++node) {
        regions_.process(region, node).use_stores([store](rt::Loop& loop) {
          return store->open(loop);
        });
      }
    }
  }

  // Says which topic of the standby is not in that state.
  std::string not_in(std::string_view state) {
    described_ = {};
    for (const auto& [topic, partitions] : topics_) {
      const auto told = regions_.run(linked_topic(
          &regions_.cluster(standby()), std::string(kRegionNames.at(writer_)), topic, false));
      if (told.state != state) return fmt::format("{} is {}. {}", topic, told.state, told.problem);
      described_.topics.push_back(told);
    }
    return {};
  }

  bool await_standby(std::string_view state) {
    return regions_.await(
        [&] { return not_in(state); },
        fmt::format("no rest: {} does not become {}", kRegionNames.at(standby()), state));
  }

  // --- The address

  [[nodiscard]] std::vector<Balancer::Backend> backends() const {
    std::vector<Balancer::Backend> found;
    for (std::size_t node = 0; node < size_of(addressed_); ++node) {
      found.push_back(
          {.host = region_host(addressed_, node), .process = &regions_.process(addressed_, node)});
    }
    return found;
  }

  void turn() {
    if (std::exchange(addressed_, standby()) == standby()) return;
    regions_.note(fmt::format("the address is turned to {}", kRegionNames.at(addressed_)));
    for (const Node* machine : regions_.machines(writer_)) {
      world().reset_connections(balancer_.machine(), *machine);
      world().heal(balancer_.machine(), *machine);
    }
    // Responses may be on their way from the balancer.
    turned_ = world().now() + 50ms;
  }

  bool maybe_turn_early() {
    if (!rng().chance(1, 4)) return true;
    regions_.loop().mark("failover: turned early");
    turn();
    return run_up_to(1500ms);
  }

  // --- Troubles

  bool maybe_lose_responses() {
    if (rng().chance(1, 2)) return true;
    regions_.note("the writer's responses are lost");
    for (const Node* machine : regions_.machines(writer_)) {
      world().cut_one_way(*machine, balancer_.machine());
    }
    return run_up_to(600ms);
  }

  // A node of either region crashes, and begins to start again.
  bool maybe_elect() {
    if (!rng().chance(1, 3)) return true;
    const std::size_t region = rng().below(2);
    const std::size_t node = rng().below(size_of(region));
    if (!run_up_to(500ms)) return false;
    regions_.crash(region, node);
    if (!run_up_to(2s)) return false;
    regions_.process(region, node).restart();
    return run_up_to(1s);
  }

  // Each pair of machines gets a lag of its own, so partitions and markers go at different paces.
  void slow_down(std::size_t from, std::size_t to, base::Duration longest) {
    for (const Node* one : regions_.machines(from)) {
      for (const Node* other : regions_.machines(to)) {
        if (one != other) world().clog(*one, *other, up_to(rng(), longest));
      }
    }
  }

  // So that the last cut is asked for between the markers of a transaction. One node writes them
  // almost at once.
  bool rush() {
    if (size_of(writer_) == 1) return true;
    clients_.rush(true);
    const bool well = regions_.run_for(1500ms);
    clients_.rush(false);
    return well;
  }

  void crash_writer() {
    for (std::size_t node = 0; node < size_of(writer_); ++node) regions_.crash(writer_, node);
  }

  // --- Changes of the writer

  bool hand_over() {
    handover_ = {};
    clients_.rest(false);
    slow_down(writer_, writer_, 8ms);
    if (!restores_) clients_.watch_mirror(regions_.client_options(standby()));
    if (!maybe_elect() || !regions_.recover() || !run_up_to(1s)) return false;
    if (!(restores_ ? restore() : rng().chance(2, 5) ? switch_over() : fail_over())) return false;
    writer_ = standby();
    slow_down(writer_, standby(), 1ms);
    return restores_ || (run_up_to(1s) && regions_.heal() && maybe_elect() && regions_.recover());
  }

  // An operator whose command was interrupted gives it again.
  bool finish_promotion(wire::LinkCommand command) {
    if (!maybe_elect()) return false;
    if (rng().chance(1, 4)) {
      if (!run_up_to(500ms)) return false;
      regions_.note("the command is repeated");
      const auto request = client::link_request(command, std::string(kRegionNames.at(writer_)));
      std::ignore = regions_.run(client::manage_link(&regions_.cluster(standby()), request));
    }
    if (!await_standby(wire::link_word::kPromoted)) return false;
    if ((command == wire::LinkCommand::kSwitchover && !names_no_loss()) || !run_up_to(1s))
      return false;
    turn();
    return true;
  }

  // The audit lets a switchover lose nothing, so its command has to exit with 0.
  bool names_no_loss() {
    wire::ManageLinkResponse all;
    for (const auto& topic : described_.topics) all.topics.push_back(topic.name);
    const std::vector<std::string> losses = client::switchover_look(all, described_).losses;
    return losses.empty() || regions_.fail("hindered: a switchover fails. " + losses.front());
  }

  bool switch_over() {
    regions_.loop().mark("failover: switched over");
    slow_down(writer_, standby(), 50ms);
    return maybe_lose_responses() &&
           regions_.command(standby(), writer_, wire::LinkCommand::kSwitchover) &&
           regions_.run_for(100ms) && maybe_turn_early() &&
           finish_promotion(wire::LinkCommand::kSwitchover);
  }

  bool fail_over() {
    regions_.loop().mark("failover: failed over");
    const bool healthy = rng().chance(1, 2);
    if (!healthy) slow_down(writer_, standby(), 300ms);
    if (!(healthy ? regions_.run_for(2 * kTwoCuts) : run_up_to(2s) && maybe_elect()) || !rush() ||
        !maybe_lose_responses())
      return false;
    if (healthy) handover_.loses_from = world().now() - kTwoCuts;
    regions_.cut(writer_, standby());
    if (!run_up_to(1s)) return false;
    if (rng().chance(1, 2)) crash_writer();
    const bool promoted = maybe_turn_early() &&
                          regions_.command(standby(), writer_, wire::LinkCommand::kFailover) &&
                          finish_promotion(wire::LinkCommand::kFailover);
    handover_.loses_until = turned_;
    return promoted;
  }

  bool restore() {
    regions_.loop().mark("failover: restored");
    wire::ManageTierRequest request = client::tier_request(wire::TierCommand::kRestore);
    request.from = regions_.cluster(writer_).cluster_id();
    if (!run_up_to(10s) || !maybe_lose_responses()) return false;
    crash_writer();
    if (!run_job(standby(), request)) return false;
    turn();
    handover_ = {.loses_until = turned_, .source_is_gone = true};
    return regions_.run_for(2s);
  }

  bool run_job(std::size_t region, const wire::ManageTierRequest& request) {
    const auto done = regions_.run(client::run_tier_job(&regions_.cluster(region), request));
    if (!done) return regions_.fail("a job of the tier fails: " + done.error().message);
    for (const auto& finding : done->findings) regions_.note(finding.text);
    return true;
  }

  // --- The audit

  bool audit() {
    regions_.note("the producers rest");
    clients_.rest(true);
    std::vector<std::string> problems;
    const base::Instant deadline = world().now() + kRestWithin;
    for (base::Duration pause = 1s; world().now() < deadline; pause += pause / 4) {
      if (!regions_.run_for(pause)) return false;
      RegionsAtRest found{.mirror_is_recopied = compacts_};
      const std::string unrest = look(found);
      problems =
          unrest.empty() ? ledger_.audit(found, handover_) : std::vector{"no rest: " + unrest};
      if (!problems.empty()) continue;
      ledger_.close_round(found);
      regions_.note("the books balance");
      return true;
    }
    for (std::string& problem : problems) regions_.fail(std::move(problem));
    return false;
  }

  // Says what is not at rest yet.
  std::string look(RegionsAtRest& found) {
    if (!clients_.is_at_rest()) return "a producer waits";
    std::string unrest = restores_ ? "" : not_in(wire::link_word::kMirroring);
    if (unrest.empty()) unrest = read(writer_, found.writer, found.set_aside);
    if (unrest.empty() && !restores_) unrest = read(standby(), found.mirror, found.set_aside);
    if (!unrest.empty()) return unrest;
    const broker::ImagePtr image = regions_.image(writer_);
    for (const auto& [id, records] : found.writer) {
      if (!restores_ &&
          !std::ranges::equal(records, found.mirror[id], {}, &Posting::value, &Posting::value)) {
        return "the mirror of " + id.to_string() + " differs from its source";
      }
      const auto lineage = links::PromotionHistory::of(
          image->topic(id.topic.view())->id,
          links::read_state(image->configs(metadata::ResourceType::kTopic, id.topic.view())), "");
      const auto index = static_cast<std::size_t>(id.partition.value());
      if (index >= lineage.last().starts.size()) return id.to_string() + " has begun no term";
      found.term_starts[id] = lineage.last().starts[index];
    }
    return {};
  }

  std::string read(std::size_t region, PartitionRecords& records, std::set<std::string>& aside) {
    const broker::ImagePtr image = regions_.image(region);
    for (const auto& [topic_id, topic] : image->topics()) {
      if (topic->name.view().starts_with('_')) continue;
      const auto& settings = image->configs(metadata::ResourceType::kTopic, topic->name.view());
      // Only the first writer is locked, also while it is a mirror.
      const config::Protection kept = config::protection_of(settings);
      if (held_ && (!kept.is_held() || kept.minimum != config::kLockedBackdatingMax ||
                    kept.lock_end.has_value() != (region == 0))) {
        return fmt::format("{} in {} has another protection than it was given", topic->name.value(),
                           kRegionNames.at(region));
      }
      const bool is_side = !topics_.contains(topic->name.value());
      for (const auto& [index, partition] : topic->partitions) {
        const base::TopicPartition id{topic->name, index};
        // A side topic has its records at their former offsets, and nothing before.
        const auto logs = is_side ? regions_.logs(region, id.topic.value(), index.value())
                                  : std::vector<ReplicaLog>();
        const base::Offset from = logs.empty() ? base::Offset(0) : logs.front().start;
        auto all = regions_.run(read_to_end(&regions_.cluster(region), id, from));
        if (!all)
          return fmt::format("{} in {} cannot be read to its end: {}", id.to_string(),
                             kRegionNames.at(region), all.error());
        if (is_side) {
          for (const Posting& one : *all) aside.insert(one.value);
        } else {
          records[id] = std::move(*all);
        }
      }
    }
    return records.size() == failover_partitions().size() ? "" : "a partition is missing";
  }

  bool restores_;
  bool compacts_;
  bool held_;
  std::optional<Bucket> store_;  // outlives the brokers
  Regions regions_;
  std::size_t writer_ = 0;
  std::size_t addressed_ = 0;
  base::Instant turned_;
  Balancer balancer_;
  std::map<std::string, std::int32_t> topics_;   // with their numbers of partitions
  wire::DescribeLinksResponse::Link described_;  // the standby's topics, at the last look
  FailoverLedger ledger_;
  Handover handover_;
  FailoverClients clients_;
};

}  // namespace

WorldReport run_failover(const WorldOptions& options) { return FailoverWorld(options).run(); }

}  // namespace moldau::sim
