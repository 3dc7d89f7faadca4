// The calendar of the scenario year, its clients, and the account of their records.
#include "sim/scenario/year.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <string>
#include <utility>

#include <fmt/core.h>

#include "client/group_admin.h"
#include "coord/group_partition.h"
#include "sim/scenario/levels.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/quiet_rule.h"
#include "sim/scenario/regions.h"
#include "sim/scenario/served_topic.h"
#include "sim/scenario/short_clients.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr int kYearDays = 365;
// Less than the week for which a group's offsets stay.
constexpr int kLeapDays = 5;
constexpr int kRetainedDays = 7;
// A segment takes records for a week, and each step of its way out may wait for the next leap.
constexpr int kRetainedDaysMax = 2 * kRetainedDays + 3 * kLeapDays;
constexpr base::Duration kDriftInDay = 500ms;
constexpr int kWeekendLeaps = 4;
constexpr base::Duration kWeekendLeap = 16h;
constexpr std::int32_t kEventPartitions = 3;
// More than is free on a disk, so that no node can keep the archive twice.
constexpr int kArchiveKeys = 80;
constexpr std::size_t kArchiveValueBytes = 100'000;

// Of a region's settings only the addresses stay, and the two sizes that suit its small disks.
void keep_defaults(config::Properties& properties, const std::string& /*host*/) {
  config::Properties kept;
  for (const char* key :
       {"node.id", "process.roles", "listeners", "advertised.listeners", "log.dirs",
        "controller.listener.names", "controller.quorum.voters", "moldau.http.listener",
        "moldau.journal.bytes", "moldau.disk.reserve.bytes"}) {
    kept.set(key, properties.get(key).value_or(""));
  }
  properties = std::move(kept);
}

class YearWorld {
 public:
  explicit YearWorld(const WorldOptions& options)
      : world_(options, {std::max(options.nodes, kClusterNodesMin), 0, 0}, keep_defaults),
        nodes_(world_.nodes(0)),
        steady_(rng().below(nodes_.size())),
        drifting_(rng().below(nodes_.size())),
        drifts_ahead_(options.seed % 2 == 0),
        weekend_(kLeapDays * static_cast<int>(rng().between(30, 50))) {}

  WorldReport run() {
    bool well = begin();
    while (well && day_ < kYearDays) well = work() && audit() && maybe_restart() && pass_days();
    if (well && audit_table("archive")) {
      for (std::string& problem : levels_.growing()) world_.fail(std::move(problem));
    }
    WorldReport report = world_.report();
    report.acknowledged = acknowledged_;
    if (!well) report.problems.push_back(fmt::format("that was on day {}", day_));
    return report;
  }

 private:
  using Table = std::map<std::string, std::string>;

  base::Rng& rng() { return world_.rng(); }
  client::Cluster* client() { return &world_.cluster(0); }
  [[nodiscard]] std::string named(std::string_view stem, int days_ago = 0) const {
    return fmt::format("{}{:03}", stem, day_ - days_ago);
  }

  // The few ids of a day share two partitions of their coordinators' topic. Spread over all, they
  // would take the whole year to give each its first files.
  [[nodiscard]] std::string new_id(std::string_view stem) const {
    constexpr std::int32_t kDefaultPartitions = 50;
    for (int suffix = 1'000;; ++suffix) {
      const base::GroupId id(fmt::format("{}-{}", named(stem), suffix));
      if (coord::partition_of_group(id, kDefaultPartitions).value() < 2) return id.value();
    }
  }

  // --- Clients

  bool demand(std::string_view what, ShortClient task) {
    const auto done = world_.run(std::move(task));
    return done ||
           world_.fail(fmt::format("{} is refused: {} {}", what, done.error().message, finding()));
  }

  bool create(const std::string& topic, std::int32_t partitions, Regions::Settings settings = {}) {
    return demand("topic " + topic, ensure_topic(client(), {.name = base::TopicName(topic),
                                                            .partitions = partitions,
                                                            .replication_factor = 3,
                                                            .configs = std::move(settings)}));
  }

  bool produce(const ShortLoad& load) {
    acknowledged_ += load.records.size();
    return demand("a producer of " + load.topic, produce_once(client(), load));
  }

  bool update(const ShortLoad& load) {
    for (const ShortLoad::Record& one : load.records) {
      tables_[load.topic].erase(one.key);
      if (one.value) tables_[load.topic].emplace(one.key, *one.value);
    }
    return produce(load);
  }

  ShortLoad new_events(bool count) {
    ShortLoad load{.topic = "events"};
    for (std::int32_t i = 0; i < kEventPartitions; ++i) {
      load.records.push_back({.key = fmt::format("{:05}", ++events_), .value = "", .partition = i});
      if (count) written_on_[load.records.back().key] = day_;
    }
    return load;
  }

  bool transact(std::string_view stem, Ending ending) {
    return demand(
        "transactional id " + new_id(stem),
        transact_once(client(), new_id(stem), new_events(ending == Ending::kCommit), ending));
  }

  bool use_groups() {
    client::GroupAdmin admin(*client());
    const auto had = world_.run(admin.committed(base::GroupId("lasting")));
    if (!had) return world_.fail("OffsetFetch is refused: " + had.error().message);
    if (day_ > 0 && (had->empty() || had->front().offset != base::Offset(day_ - kLeapDays))) {
      return world_.fail("the group lasting has lost its last offset");
    }
    return demand("a commit", commit_once(client(), "lasting", "events", base::Offset(day_))) &&
           demand("a commit",
                  commit_once(client(), "lasting", named("passing"), base::Offset(1))) &&
           demand("a consumer group", join_consumer_once(client(), new_id("modern"), "events")) &&
           demand("a classic group", join_classic_once(client(), new_id("classic"), "events"));
  }

  bool work() {
    world_.note(named("day "));
    if (day_ > 0 && !demand("DeleteTopics", drop_topic(client(), named("passing", kLeapDays)))) {
      return false;
    }
    return create(named("passing"), 1) &&
           produce({.topic = named("passing"), .records = {{.value = "passing"}}}) &&
           produce(new_events(true)) &&
           update({.topic = "table",
                   .records = {{.key = named("key"), .value = "new"},
                               {.key = named("key", 2 * kLeapDays)},
                               {.key = "today", .value = named("day")}}}) &&
           transact("committed", Ending::kCommit) && transact("aborted", Ending::kAbort) &&
           transact("abandoned", Ending::kLeaveOpen) && use_groups() &&
           demand("a fetch session", open_session_once(client(), named("passing")));
  }

  // --- The calendar

  bool begin() {
    ShortLoad archive{.topic = "archive"};
    for (int i = 0; i < kArchiveKeys; ++i) {
      archive.records.push_back(
          {.key = std::to_string(i), .value = std::string(kArchiveValueBytes, 'a')});
    }
    const bool well = world_.heal() && create("events", kEventPartitions) &&
                      create("table", 1, {{"cleanup.policy", "compact"}}) &&
                      create("archive", 1,
                             {{"cleanup.policy", "compact"},
                              {"segment.bytes", "1048576"},
                              {"max.compaction.lag.ms", "3600000"}}) &&
                      update(archive);
    world_.loop().mark(drifts_ahead_ ? "clock drifts ahead" : "clock drifts behind");
    return well;
  }

  // One process lasts all year, because a restart would hide what it leaks.
  std::size_t any_but_steady() {
    return (steady_ + 1 + rng().below(nodes_.size() - 1)) % nodes_.size();
  }

  bool maybe_restart() {
    if (!rng().chance(1, 12)) return true;
    const std::size_t node = any_but_steady();
    if (rng().chance(1, 2)) {
      world_.note(nodes_[node]->machine().name() + " is stopped");
      nodes_[node]->stop();
    } else {
      world_.crash(0, node);
    }
    return world_.recover();
  }

  // The others compact a tombstone away that the absent node has never seen.
  bool pass_weekend() {
    world_.crash(0, any_but_steady());
    for (int i = 0; i < kWeekendLeaps; ++i) {
      if (!update({.topic = "archive", .records = {{.key = std::to_string(i)}}})) return false;
      if (!produce(new_events(true))) return false;
      leap(nodes_, kWeekendLeap);
      if (!world_.run_for(5s)) return false;
    }
    // The audit brings the idle archive's indexes into a cache, where they may stay as long as
    // their segments do. The next compaction replaces those, so that a step in that size is a leak.
    return (world_.recover() || world_.fail(finding())) && audit_table("archive") &&
           update({.topic = "archive", .records = {{.key = "0", .value = "back"}}});
  }

  bool pass_days() {
    if (day_ == 0) {
      for (const BrokerProcess* node : nodes_) tighten_disk(*node);
    }
    base::Duration left = kLeapDays * 24h;
    if (day_ == weekend_) {
      if (!pass_weekend()) return false;
      left -= kWeekendLeaps * kWeekendLeap;
    }
    leap(nodes_, left);
    day_ += kLeapDays;
    const int sign = drifts_ahead_ ? 1 : -1;
    nodes_[drifting_]->machine().shift_wall_clock(sign * kLeapDays * kDriftInDay);
    return world_.run_for(1s) && world_.recover();
  }

  // --- Rules

  std::string finding() {
    for (BrokerProcess* node : nodes_) {
      if (!node->serving()) continue;
      const auto health =
          run_task(world_.world(), node->machine().loop(0), node->broker().health());
      for (const broker::HealthKindInfo& info : broker::kHealthKinds) {
        if (!info.is_problem || health.of(info.kind).count == 0) continue;
        if (info.kind == broker::HealthKind::kClockWrong && node == nodes_[drifting_]) continue;
        return node->machine().name() + " says that " + health.sentence(info.kind);
      }
    }
    return {};
  }

  // A record that is missing may be behind a transaction whose markers are on their way.
  std::string missing_event() {
    const auto served = world_.run(read_served(client(), "events", true));
    if (!served) return served.error().message;
    std::set<std::string> seen;
    for (const ReplicaLog& log : *served) {
      for (const LoggedRecord& one : log.records) {
        const auto day = written_on_.find(one.key);
        if (day == written_on_.end() || !seen.insert(one.key).second) {
          world_.fail("event " + one.key + " is served twice, or was not committed");
        } else if (day_ - day->second > kRetainedDaysMax) {
          world_.fail(fmt::format("retention leaves event {} of day {}", one.key, day->second));
        }
      }
    }
    for (const auto& [key, day] : written_on_) {
      if (day_ - day < kRetainedDays && !seen.contains(key)) {
        return fmt::format("event {} of day {} is missing", key, day);
      }
    }
    return {};
  }

  std::string wrong_key(const std::string& topic) {
    const std::vector<ReplicaLog> logs = world_.logs(0, topic, 0);
    if (logs.size() < 3) return "a replica cannot be read";
    for (const ReplicaLog& log : logs) {
      Table held;
      for (const LoggedRecord& one : log.records) {
        held.erase(one.key);
        if (one.value) held.emplace(one.key, *one.value);
      }
      const auto [is, due] = std::ranges::mismatch(held, tables_[topic]);
      if (is != held.end()) return "a replica differs at or before key " + is->first;
      if (due != tables_[topic].end()) return "a replica lacks key " + due->first;
    }
    return {};
  }

  bool audit_table(const std::string& topic) {
    return world_.await([&] { return wrong_key(topic); }, "topic " + topic);
  }

  bool audit() {
    if (!world_.await([this] { return missing_event(); }, "topic events") ||
        !audit_table("table") || !world_.await([this] { return finding(); }, "a problem lasts")) {
      return false;
    }
    Levels::Sample sample = Levels::measure(nodes_);
    std::string line = "levels";
    for (const auto& [name, size] : sample) line += fmt::format("; {}: {}", name, size);
    world_.note(line);
    levels_.add(std::move(sample));
    return true;
  }

  Regions world_;
  ClusterNodes nodes_;
  std::size_t steady_;
  std::size_t drifting_;
  bool drifts_ahead_;
  int weekend_;  // its day
  int day_ = 0;
  int events_ = 0;
  std::uint64_t acknowledged_ = 0;
  std::map<std::string, int> written_on_;  // the day of each event that was committed
  std::map<std::string, Table> tables_;    // by topic
  Levels levels_;
};

}  // namespace

WorldReport run_year(const WorldOptions& options) { return YearWorld(options).run(); }

}  // namespace moldau::sim
