#include "survey/cluster_rules.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <set>

#include <fmt/core.h>

#include "base/text.h"
#include "config/protection.h"
#include "config/replication_floor.h"
#include "metadata/metadata_version.h"
#include "survey/human_text.h"
#include "survey/mismatch_rules.h"
#include "survey/rack_verdict.h"
#include "survey/remedies.h"
#include "survey/settings_rules.h"

namespace moldau::survey {
namespace {

constexpr double kDiskAlmostFull = 0.05;
constexpr double kDiskFilling = 0.15;
constexpr std::string_view kFreeSpaceFix =
    "add disk space, or move any *.dropped, *.unconfirmed, *.damaged and *-stray out of the data "
    "directory. Only then delete records for good: `moldau config set topic NAME retention.ms=1d` "
    "deletes that topic's records older than a day, and spares the other topics";

std::string id_text(base::BrokerId id) { return std::to_string(id.value()); }

void brokers_away(const CheckFacts& facts, Findings& found) {
  for (const BrokerFacts& broker : facts.cluster.brokers) {
    if (broker.id == kSingleViewBroker) {
      found.push_back({.gravity = Gravity::kNote,
                       .rule = "single-view",
                       .what = "this listener shows the cluster as one broker",
                       .why = "It hides which brokers are down, and which lead.",
                       .fix = "connect to a listener without moldau.routing.view=single"});
    }
    if (broker.fenced) {
      found.push_back({.gravity = Gravity::kDanger,
                       .rule = "broker-away",
                       .where = "broker " + id_text(broker.id),
                       .what = "broker " + id_text(broker.id) + " is down or fenced",
                       .why = "Its replicas fall behind, and one more failure may stop partitions.",
                       .fix = fenced_broker_fix(facts, broker.id)});
    } else if (broker.unreachable()) {
      found.push_back(
          {.gravity = Gravity::kWarning,
           .rule = "broker-unreachable",
           .where = "broker " + id_text(broker.id),
           .what = "broker " + id_text(broker.id) + " does not respond: " + broker.problem,
           .why = "The broker advertises the address " + broker.address + ".",
           .fix = "start the broker; if it runs, check firewalls and advertised.listeners"});
    }
  }
}

bool is_retired(const LogDirFacts& dir) { return dir.cordoned && dir.partitions == 0; }

void disks(const CheckFacts& facts, Findings& found) {
  for (const BrokerFacts& broker : facts.cluster.brokers) {
    // A drain leaves its broker so, and a rolling restart must go on beside it.
    const bool drained = std::ranges::all_of(broker.dirs, is_retired);
    for (const LogDirFacts& dir : broker.dirs) {
      const std::string where = "broker " + id_text(broker.id) + ", " + dir.path;
      if (dir.failed) {
        found.push_back({.gravity = Gravity::kDanger,
                         .rule = "failed-directory",
                         .where = where,
                         .what = "the data directory is offline",
                         .why = "A read or write failed there; its partitions are not served.",
                         .fix = "read the broker's log, repair the disk, then restart the broker"});
        continue;
      }
      if (is_retired(dir)) {
        found.push_back(
            {.gravity = drained ? Gravity::kNote : Gravity::kWarning,
             .rule = "cordoned-directory",
             .where = where,
             .what = "the data directory is cordoned and holds no partition",
             .why = "The directory gets no new partitions, so the broker does not use this disk.",
             .fix = "finish removing the disk or the broker, or use the disk again: moldau config "
                    "unset broker " +
                    id_text(broker.id) + " cordoned.log.dirs"});
      }
      if (auto filling = filling_finding(dir.total_bytes, dir.free_bytes)) {
        filling->where = where;
        found.push_back(std::move(*filling));
      }
    }
  }
}

struct HealthRule {
  broker::HealthKind kind;
  Gravity gravity;
  std::string_view why;
  std::string_view fix;
};

// The other kinds have rules of their own, which also work for Apache Kafka.
constexpr HealthRule kHealthRules[] = {
    {broker::HealthKind::kDiskStalled, Gravity::kDanger,
     "A small write waits for seconds. The broker is fenced if others can take over.",
     "check the disk (dmesg, iostat -x); the broker returns by itself when the disk responds"},
    {broker::HealthKind::kDiskFull, Gravity::kDanger,
     "The broker rejects writes to the partitions in that directory, and resumes by itself when "
     "there is space.",
     kFreeSpaceFix},
    {broker::HealthKind::kPartitionNotServed, Gravity::kDanger,
     "This broker can neither read nor write these partitions.",
     "remove the cause; restart the broker unless its log says that it tries again"},
    {broker::HealthKind::kPartitionReadOnly, Gravity::kDanger,
     "A write has failed; acknowledged records can still be read.",
     "remove the cause; restart the broker unless its log says that it tries again"},
    {broker::HealthKind::kUnreachable, Gravity::kDanger,
     "Followers cannot fetch from this broker, so it cannot lead.",
     "check its advertised inter-broker address and firewalls; the broker goes on by itself"},
    {broker::HealthKind::kCoordinatorFailed, Gravity::kDanger,
     "The groups of these partitions can neither join nor commit.",
     "stop the broker, run `moldau log check DIRECTORY` on its data, then start it"},
    {broker::HealthKind::kLimitReached, Gravity::kDanger,
     "The node refuses what does not fit. This finding ends 5 minutes after the last refusal.",
     "stop the application that fills the limit, or raise the setting of that name. A limit "
     "without a setting may need more memory or open files"},
    {broker::HealthKind::kGroupMisplaced, Gravity::kDanger,
     "Partitions were added to __consumer_offsets, so the consumers of these groups fall back to "
     "auto.offset.reset.",
     "find the old offsets with `moldau log dump DIRECTORY --records`, then run `moldau group "
     "reset NAME --file FILE --execute`"},
    {broker::HealthKind::kRegistryFailed, Gravity::kDanger,
     "Producers cannot register a new schema.", "remove the cause; the registry goes on by itself"},
    {broker::HealthKind::kDeadLettersWaiting, Gravity::kDanger,
     "The group gets no new records of these partitions once too many letters wait.",
     "remove the cause; the broker goes on by itself"},
    {broker::HealthKind::kShareWaitingLimit, Gravity::kDanger,
     "Later records of these partitions wait too, even if they are due and their key is free.",
     "see why records wait with `moldau group describe GROUP`. Repair the failing key, add members "
     "or "
     "partitions, or give jobs for much later their own topic. Add memory if that is short"},
    {broker::HealthKind::kTierStore, Gravity::kDanger,
     "While the store fails, nothing is copied and no local record of a tiered topic is deleted, "
     "so the disks fill. Consumers of older records wait. While deletions are on hold, expired and "
     "deleted records stay in the store.",
     "remove the cause; the broker goes on by itself. `moldau tier status` shows what is not "
     "copied, and `moldau tier check` what is damaged"},
    {broker::HealthKind::kTierLag, Gravity::kWarning,
     "A restore would lack more than moldau.tier.sync.ms of these partitions.",
     "see `moldau tier status`; check the store's speed, and "
     "remote.log.manager.copy.max.bytes.per.second"},
    {broker::HealthKind::kTierBackup, Gravity::kWarning,
     "A restore would bring back older settings, users, ACLs and groups' offsets.",
     "remove the cause, then run `moldau tier sync`"},
    {broker::HealthKind::kClockWrong, Gravity::kDanger,
     "The node expires only what is old by both its clock and the cluster's, so disks can fill.",
     "set the clocks of all nodes right (timedatectl, chronyc tracking), and start or remove the "
     "nodes that are away"},
    {broker::HealthKind::kRecordsDropped, Gravity::kWarning,
     "The replica followed a leader that lacked them, was damaged, or a link has copied its table "
     "afresh; or the journal that had them was discarded. No consumer gets them from these files, "
     "which may be their only copy.",
     "read each file on that broker with `moldau log dump FILE --records`, produce again what the "
     "topic lacks, then remove the file"},
    {broker::HealthKind::kRecordsUnconfirmed, Gravity::kNote,
     "A failover leaves such records, and their producers got no acknowledgement with acks=all. "
     "After an unclean election or a restore they may have got one.",
     "nothing: the broker removes the files after 7 days. If records are missing, copy the files "
     "and read them with `moldau log dump FILE --records`"},
    {broker::HealthKind::kClientMetricsLost, Gravity::kWarning,
     "The clients go on, and their metrics have gaps.",
     "remove the cause; a dropped push is reported for 5 minutes"},
    {broker::HealthKind::kDeletionOwed, Gravity::kNote,
     "No consumer gets these records, but whoever reads the disk or the store does.",
     "a -stray directory may be the only copy of records: read it with `moldau log dump FILE` "
     "first. The broker deletes the others when it can use the disk and the store; `moldau "
     "tier check` lists what the store owes"},
    {broker::HealthKind::kCleanupSuspended, Gravity::kWarning,
     "No record is deleted, so the disk fills.",
     "with a readable value the broker deletes old records again; retention.ms=-1 on the topic "
     "spares them from deletion by age. Run `moldau config set topic NAME KEY=VALUE`, or `moldau "
     "config unset topic NAME KEY`"},
    {broker::HealthKind::kSettingUnreadable, Gravity::kWarning,
     "The broker uses the value in its server.properties.",
     "if the key is about retention, its new value may delete records; retention.ms=-1 on a topic "
     "spares them from deletion by age. Run `moldau config set broker NAME KEY=VALUE`, or `moldau "
     "config unset broker NAME KEY`; NAME is a broker id or all"},
    {broker::HealthKind::kCertificateExpired, Gravity::kDanger,
     "Clients and other nodes refuse new connections.",
     "replace the keystore or truststore; the broker reloads it without a restart. A link keeps a "
     "copy: run `moldau link alter NAME --source-tls-cert FILE --source-tls-ca FILE`"},
    {broker::HealthKind::kCertificateExpiring, Gravity::kWarning,
     "After the expiry, clients and other nodes refuse new connections.",
     "replace the keystore or truststore; the broker reloads it without a restart. A link keeps a "
     "copy: run `moldau link alter NAME --source-tls-cert FILE --source-tls-ca FILE`"},
    {broker::HealthKind::kCertificateNotReloaded, Gravity::kWarning,
     "The broker keeps using the old certificates, and may fail at its next start.",
     "repair the keystore or truststore, or restore the old file"},
    {broker::HealthKind::kCredentialExpired, Gravity::kDanger, "New logins with it fail.",
     "repair its source, which the node reads again by itself. A token in the settings of a link "
     "or a node has no source: replace it there. Delete a link that you no longer need"},
    {broker::HealthKind::kCredentialExpiring, Gravity::kWarning,
     "After the expiry, new logins with it fail.",
     "replace the token in the settings of the link or the node, or name a token endpoint there"},
    {broker::HealthKind::kCredentialNotRenewed, Gravity::kWarning,
     "The node uses the last one, if it has any, until that expires.",
     "repair the file or the server that the cause names; the node tries again by itself"},
};

void missing_quorum_leader(const CheckFacts& facts, Findings& found) {
  const bool lost = quorum_is_lost(facts);
  for (const auto& [id, health] : facts.health) {
    const broker::HealthFinding& reported = health.of(broker::HealthKind::kNoQuorumLeader);
    if (reported.count == 0) continue;
    const std::string name = "broker " + id_text(id);
    Finding finding{.gravity = Gravity::kDanger, .rule = "no-quorum-leader", .where = name};
    if (lost) {
      finding.what = reported.cause.empty() ? "the metadata quorum has no leader" : reported.cause;
      finding.why =
          "No partition can get a new leader, no topic can be created, and retention frees no "
          "space. The leaders and in-sync replicas that brokers report may be out of date.";
      finding.fix = "start the controllers: more than half of them must run and reach each other";
    } else {
      finding.what = name + " cannot reach the active controller";
      if (!reported.cause.empty()) finding.what += ": " + reported.cause;
      finding.why = "The broker gets no new metadata, and the controller fences it.";
      finding.fix =
          "check the network between the broker and the voters that `moldau quorum` lists";
    }
    found.push_back(std::move(finding));
  }
}

// A shorter retention frees no space in these.
std::string protected_topics_on(const CheckFacts& facts, base::BrokerId broker) {
  const auto is_here = [broker](const client::PartitionInfo& partition) {
    return std::ranges::count(partition.replicas, broker) > 0;
  };
  std::vector<std::string> names;
  for (const client::TopicInfo& topic : facts.cluster.topics) {
    const auto settings = facts.topics.find(topic.name.view());
    if (settings != facts.topics.end() && std::ranges::any_of(topic.partitions, is_here) &&
        config::protection_of(settings->second).is_protected()) {
      names.push_back(topic.name.value());
    }
  }
  return names.empty() ? "" : " These protected topics keep their records: " + some_of(names) + ".";
}

void health_of_brokers(const CheckFacts& facts, Findings& found) {
  for (const auto& [id, health] : facts.health) {
    const bool only_controller =
        std::ranges::count(facts.voters, id, &VoterFacts::id) > 0 &&
        std::ranges::count(facts.cluster.brokers, id, &BrokerFacts::id) == 0;
    for (const HealthRule& rule : kHealthRules) {
      if (health.of(rule.kind).count == 0) continue;
      const auto& info = broker::kHealthKinds.at(static_cast<std::size_t>(rule.kind));
      found.push_back({.gravity = rule.gravity,
                       .rule = RuleName(rule_named(info.name)),
                       .where = (only_controller ? "controller " : "broker ") + id_text(id),
                       .what = health.sentence(rule.kind),
                       .why = std::string(rule.why),
                       .fix = std::string(rule.fix)});
      if (rule.kind == broker::HealthKind::kDiskFull)
        found.back().why += protected_topics_on(facts, id);
    }
  }
}

// What has to differ between brokers, or does no harm.
bool may_differ(std::string_view key) {
  constexpr std::array<std::string_view, 13> kOwn{"node.id",
                                                  "broker.id",
                                                  "broker.rack",
                                                  "log.dir",
                                                  "log.dirs",
                                                  "metadata.log.dir",
                                                  "listeners",
                                                  "advertised.listeners",
                                                  "process.roles",
                                                  "cordoned.log.dirs",
                                                  "moldau.http.listener",
                                                  "moldau.registry.listener",
                                                  "early.start.listeners"};
  return std::ranges::find(kOwn, key) != kOwn.end() || key.find("ssl.") != std::string_view::npos;
}

// Values below moldau.replication.floor have no effect, and so may differ.
std::string with_floor(const config::Values& in_force, std::string_view key,
                       const std::string& value) {
  const auto set = in_force.find(config::kReplicationFloorKey);
  if (set == in_force.end()) return value;
  const std::int64_t floor = std::strtoll(set->second.c_str(), nullptr, 10);
  const auto at_least = [&](std::int64_t least) {
    return std::to_string(std::max<std::int64_t>(least, std::strtoll(value.c_str(), nullptr, 10)));
  };
  if (key == "default.replication.factor" || key == "offsets.topic.replication.factor" ||
      key == "transaction.state.log.replication.factor" ||
      key == "share.coordinator.state.topic.replication.factor")
    return at_least(floor);
  const bool raised =
      (key == "transaction.state.log.min.isr" || key == "share.coordinator.state.topic.min.isr") &&
      floor >= config::kSafeReplicas;
  return raised ? at_least(config::kSafeMinIsr) : value;
}

void brokers_that_differ(const CheckFacts& facts, Findings& found) {
  std::map<std::string, std::map<std::string, std::vector<std::string>>> keys;  // value: brokers
  for (const auto& [id, broker] : facts.brokers) {
    for (const auto& [key, value] : broker.in_force) {
      // Unless they are set, these follow each broker's machine.
      const bool derived =
          key.starts_with("moldau.") && key.ends_with(".bytes") && !broker.chosen.contains(key);
      if (derived || may_differ(key)) continue;
      keys[key][with_floor(broker.in_force, key, value)].push_back(id_text(id));
    }
  }
  for (const auto& [key, values] : keys) {
    if (values.size() < 2) continue;
    const std::string text = base::join(values, "; ", [](const auto& each) {
      const auto& [value, brokers] = each;
      return (value.empty() ? "empty" : value) + " on " + base::plural(brokers.size(), "broker") +
             " " + some_of(brokers);
    });
    found.push_back(
        {.gravity = Gravity::kWarning,
         .rule = "brokers-differ",
         .where = key,
         .what = key + " differs between brokers: " + text,
         .why = "The cluster behaves differently depending on which broker serves a request.",
         .fix = same_value_fix(facts, key)});
  }
}

std::vector<std::string> reported_dirs(const ClusterFacts& cluster, base::BrokerId id) {
  std::vector<std::string> paths;
  const auto broker = std::ranges::find(cluster.brokers, id, &BrokerFacts::id);
  if (broker == cluster.brokers.end()) return paths;
  paths.reserve(broker->dirs.size());
  for (const LogDirFacts& dir : broker->dirs) paths.push_back(dir.path);
  return paths;
}

// These defaults depend on the cluster, and Apache Kafka has others, so the broker's word counts.
config::Properties with_default_copies(const BrokerSettings& broker) {
  config::Properties settings = broker.chosen;
  for (const std::string_view key :
       {config::kDefaultReplicasKey, config::kOffsetsReplicasKey, config::kMinIsrKey}) {
    const auto shown = broker.in_force.find(key);
    if (shown != broker.in_force.end()) settings.set(key, shown->second);
  }
  return settings;
}

void settings_of_brokers(const CheckFacts& facts, Findings& found) {
  const bool remote_brokers =
      std::ranges::any_of(facts.cluster.brokers,
                          [](const BrokerFacts& each) { return !is_loopback(each.endpoint.host); });
  const bool authorizer_works = std::ranges::none_of(
      facts.unused, [](const auto& unused) { return unused.first.key == "authorizer.class.name"; });
  const bool long_retention = std::ranges::any_of(facts.brokers, [](const auto& entry) {
    const auto time = config::load(entry.second.chosen).config.log.topic_defaults.retention_time;
    return time.count() < 0 || time > std::chrono::days(7);
  });
  for (const auto& [id, broker] : facts.brokers) {
    for (const std::string& key : broker.ignored) {
      auto guard = guard_finding(key, broker.chosen.get(key).value_or(""));
      if (!guard) continue;
      guard->where = "broker " + id_text(id);
      found.push_back(std::move(*guard));
    }
    const config::LoadedConfig loaded = config::load(with_default_copies(broker));
    for (Finding& finding : check_settings({.config = loaded.config,
                                            .nodes = facts.cluster.brokers.size(),
                                            .authorizer_works = authorizer_works,
                                            .running = true,
                                            .remote_brokers = remote_brokers,
                                            .id = id,
                                            .own = broker.own,
                                            .longer_retention_elsewhere = long_retention,
                                            .reported_dirs = reported_dirs(facts.cluster, id)})) {
      finding.where = "broker " + id_text(id);
      found.push_back(std::move(finding));
    }
  }
}

void settings_without_effect(const CheckFacts& facts, Findings& found) {
  for (const auto& [setting, owners] : facts.unused) {
    found.push_back(
        {.gravity = Gravity::kNote,
         .rule = "no-effect",
         .where = some_of(owners),
         .what = setting.key + " is set and has no effect: " + setting.reason,
         .why = "The cluster stores the setting and ignores it.",
         .fix = "remove the setting: `moldau config unset KIND NAME " + setting.key + "`"});
  }
}

void quorum_health(const CheckFacts& facts, Findings& found) {
  if (facts.voters.size() == 1 && facts.cluster.brokers.size() > 2) {
    found.push_back(
        {.gravity = Gravity::kWarning,
         .rule = "one-voter",
         .what = "the metadata quorum has only one controller",
         .why = "While that controller is down, no partition can get a new leader and no topic can "
                "be created. If its disk is lost, the cluster's metadata is lost.",
         .fix = "start two more controllers, and add each: moldau quorum add NODE"});
  }
  const auto current = std::ranges::count_if(facts.voters, &VoterFacts::keeps_up);
  const auto majority = std::ssize(facts.voters) / 2 + 1;
  for (const VoterFacts& voter : facts.voters) {
    if (voter.keeps_up()) continue;
    if (voter.replaced) {
      const std::string id = id_text(voter.id);
      found.push_back(
          {.gravity = Gravity::kDanger,
           .rule = "voter-replaced",
           .where = "node " + id,
           .what = "node " + id + " runs with another metadata directory than voter " + id +
                   " had, and does not vote",
           .why = "The quorum still counts the old voter, and so tolerates one failure fewer.",
           .fix = "run `moldau quorum remove " + id + "`, then `moldau quorum add " + id + "`"});
      continue;
    }
    const char* lag = voter.silent ? " does not fetch the metadata log"
                                   : " has not caught up with the quorum's leader";
    const bool is_late = voter.behind && *voter.behind >= kVoterLate;
    found.push_back(
        {.gravity = Gravity::kWarning,
         .rule = "voter-behind",
         .where = "node " + id_text(voter.id),
         .what =
             "controller " + id_text(voter.id) +
             (is_late ? " is " + human_duration(*voter.behind) + " behind the metadata log" : lag),
         .why = current > majority
                    ? fmt::format("{} controllers are caught up, and the quorum needs {}.", current,
                                  majority)
                    : "If one more controller fails, the cluster may have no quorum.",
         .fix = "start the controller, or read its log; `moldau quorum` shows its lag"});
  }
}

// An observer that is no broker is a controller. Beside one voter, a combined node is meant to vote
// only if it names several controllers.
bool should_vote(const CheckFacts& facts, base::BrokerId id) {
  if (std::ranges::count(facts.cluster.brokers, id, &BrokerFacts::id) == 0) {
    return std::ranges::count(facts.cluster.brokers, kSingleViewBroker, &BrokerFacts::id) == 0;
  }
  const auto broker = facts.brokers.find(id);
  if (broker == facts.brokers.end()) return false;
  const config::Properties& chosen = broker->second.chosen;
  return chosen.get("process.roles").value_or("").contains("controller") &&
         (facts.voters.size() > 1 ||
          chosen.get("controller.quorum.bootstrap.servers").value_or("").contains(','));
}

void controllers_without_vote(const CheckFacts& facts, Findings& found) {
  if (!may_lack_voters(facts)) return;
  for (const base::BrokerId id : facts.observers) {
    if (!should_vote(facts, id)) continue;
    found.push_back({.gravity = Gravity::kWarning,
                     .rule = "controller-not-voter",
                     .where = "node " + id_text(id),
                     .what = "controller " + id_text(id) + " runs and is no voter",
                     .why = fmt::format("The quorum has {}, of which {} may fail.",
                                        base::counted(facts.voters.size(), "voter"),
                                        (facts.voters.size() - 1) / 2),
                     .fix = "moldau quorum add " + id_text(id)});
  }
}

void silent_quorum(const CheckFacts& facts, Findings& found) {
  if (facts.quorum_silence.empty()) return;
  found.push_back({.gravity = Gravity::kWarning,
                   .rule = "quorum-silent",
                   .what = "no leader of the metadata quorum has responded",
                   .why = facts.quorum_silence,
                   .fix = "try again after the election, or start the controllers that are down"});
}

void old_features(const CheckFacts& facts, Findings& found) {
  for (const client::FeatureLevel& feature : facts.cluster.features) {
    if (feature.name != "metadata.version" || feature.finalized >= feature.supported_max) continue;
    const std::string possible = level_text(feature.name, feature.supported_max);
    found.push_back(
        {.gravity = Gravity::kNote,
         .rule = "old-features",
         .what = "the cluster uses metadata.version " +
                 level_text(feature.name, feature.finalized) + ", and a broker supports " +
                 possible,
         .why = "Newer features stay off until the level is raised. Most upgrades cannot be rolled "
                "back.",
         .fix = "when all nodes are upgraded: moldau cluster features upgrade " +
                (feature.supported_max > metadata::kKnownMetadataVersionMax
                     ? "metadata.version=" + possible
                     : "--release-version " + possible)});
  }
}

struct GroupLosses {
  std::int64_t lost = 0;    // deleted before the group read them
  std::int64_t unread = 0;  // still there
  bool old = false;
};

GroupLosses losses_of(const GroupFacts& group) {
  GroupLosses losses;
  for (const GroupPosition& position : group.positions) {
    const std::int64_t earliest = position.offsets.earliest.value();
    const std::int64_t from = std::max(position.committed.value(), earliest);
    const std::int64_t gone = std::max<std::int64_t>(0, earliest - position.committed.value());
    const std::int64_t left = std::max<std::int64_t>(0, position.offsets.latest.value() - from);
    // A share group may have finished records behind its start offset: no more than these count.
    const std::int64_t unfinished = position.unfinished.value_or(gone + left);
    losses.lost += std::clamp<std::int64_t>(unfinished - left, 0, gone);
    losses.unread += std::min(unfinished, left);
    losses.old = losses.old || position.old;
  }
  return losses;
}

void groups_left_behind(const CheckFacts& facts, Findings& found) {
  for (const GroupFacts& group : facts.groups) {
    const GroupLosses losses = losses_of(group);
    const std::string waiting =
        human_count(static_cast<std::uint64_t>(losses.unread)) + " records are unread";
    if (losses.lost > 0) {
      found.push_back({.gravity = group.has_members ? Gravity::kDanger : Gravity::kWarning,
                       .rule = "group-lost-records",
                       .where = "group " + group.name,
                       .what = human_count(static_cast<std::uint64_t>(losses.lost)) +
                               " records were deleted before the group read them",
                       .why = "The group's committed offsets are below the log start offsets.",
                       .fix = "add consumers or lengthen retention; `moldau group describe " +
                              group.name + "` shows the partitions"});
    } else if (losses.old && !group.has_members) {
      found.push_back({.gravity = Gravity::kWarning,
                       .rule = "group-abandoned",
                       .where = "group " + group.name,
                       .what = "the group has no members: " + waiting + ", some for over an hour",
                       .why = "The consumers have stopped, or assign their own partitions and are "
                              "behind. Retention also deletes unread records.",
                       .fix = "start the consumers; `moldau group describe " + group.name +
                              "` shows the committed offsets"});
    } else if (losses.old) {
      found.push_back({.gravity = Gravity::kWarning,
                       .rule = "group-behind",
                       .where = "group " + group.name,
                       .what = "the group is over an hour behind: " + waiting,
                       .why = "The consumers are slower than the producers, or are stuck.",
                       .fix = "`moldau group describe " + group.name + "` shows which partitions"});
    }
  }
}

// Only the first transaction of a partition holds it back, but one that hangs is going to.
void transactions_held(const CheckFacts& facts, Findings& found) {
  constexpr base::Duration kLongTransaction = std::chrono::minutes(5);
  std::set<base::TransactionalId> told;
  const base::TopicPartition* before = nullptr;
  for (const client::OpenTransaction& txn : facts.open_transactions) {
    if (is_in_mirror(facts, txn)) continue;
    const bool first = before == nullptr || *before != txn.partition;
    before = &txn.partition;
    const base::Duration age = std::chrono::milliseconds(
        txn.since < base::Timestamp(0)
            ? 0
            : std::clamp<std::int64_t>(facts.now - txn.since, 0, facts.now.value()));
    const std::string producer = "producer " + std::to_string(txn.producer_id.value());
    const std::string offset = std::to_string(txn.first_offset.value());
    if (!txn.owner) {
      found.push_back({.gravity = Gravity::kDanger,
                       .rule = "transaction-hangs",
                       .where = txn.partition.to_string(),
                       .what = producer + " has a transaction open from offset " + offset +
                               " that no coordinator will end; its last record is " +
                               human_duration(age) + " old",
                       .why = "Consumers with read_committed never get past that offset, and "
                              "compaction stops there.",
                       .fix = "moldau txn abort --topic " + txn.partition.topic.value() +
                              " --partition " + std::to_string(txn.partition.partition.value()) +
                              " --offset " + offset});
    } else if (first && age >= kLongTransaction && told.insert(*txn.owner).second) {
      found.push_back({.gravity = Gravity::kWarning,
                       .rule = "transaction-long",
                       .where = "transactional id " + txn.owner->value(),
                       .what = producer + " has held " + txn.partition.to_string() + " at offset " +
                               offset + " for " + human_duration(age),
                       .why = "Consumers with read_committed wait there until the transaction ends "
                              "or reaches its timeout of " +
                              human_duration(txn.timeout) + ".",
                       .fix = "check the producer; `moldau txn abort " + txn.owner->value() +
                              "` aborts the transaction now"});
    }
  }
}

// These are notes, so that a cluster whose racks are mere labels keeps the exit code of `check`.
void risks_of_racks(const CheckFacts& facts, Findings& found) {
  const RackVerdict verdict = judge_rack_loss(facts);
  const auto note = [&](RuleName rule, const NodeLossRisk& risk, const char* why) {
    found.push_back({.rule = rule, .what = risk.what, .why = why, .fix = risk.fix});
  };
  for (const NodeLossRisk& risk : verdict.risks) {
    note("rack-loss", risk, "All nodes of a rack or a region can fail at once.");
  }
  if (verdict.unknown_racks) {
    note("rack-unknown", *verdict.unknown_racks,
         "Whether the cluster could lose a rack is not checked.");
  }
}

void blocked_balancing(const CheckFacts& facts, Findings& found) {
  if (!facts.balancing) return;
  for (Finding& finding : balance_findings(*facts.balancing)) found.push_back(std::move(finding));
}

using ClusterRule = void (*)(const CheckFacts&, Findings&);
constexpr ClusterRule kClusterRules[] = {
    missing_quorum_leader, brokers_away,        health_of_brokers,       disks,
    brokers_that_differ,   settings_of_brokers, settings_without_effect, quorum_health,
    old_features,          groups_left_behind,  transactions_held,       controllers_without_vote,
    silent_quorum,         risks_of_racks,      blocked_balancing,       unmatched_denials,
    unmatched_quotas};

}  // namespace

std::optional<Finding> filling_finding(std::int64_t total_bytes, std::int64_t free_bytes) {
  if (total_bytes <= 0) return std::nullopt;
  const double part = static_cast<double>(free_bytes) / static_cast<double>(total_bytes);
  if (part >= kDiskFilling) return std::nullopt;
  return Finding{.gravity = part < kDiskAlmostFull ? Gravity::kDanger : Gravity::kWarning,
                 .rule = "disk-filling",
                 .what = fmt::format("the disk has only {} free ({:.0f} %)",
                                     human_bytes(static_cast<double>(free_bytes)), part * 100),
                 .why = "When the disk is full, writes fail or the node stops.",
                 .fix = std::string(kFreeSpaceFix)};
}

Findings balance_findings(const wire::BalanceStatus& status) {
  Findings found;
  for (const wire::BalanceStatus::Obstacle& obstacle : status.obstacles) {
    found.push_back({.gravity = Gravity::kWarning,
                     .rule = "balance-blocked",
                     .what = obstacle.what,
                     .why = "The controller cannot repair this by itself.",
                     .fix = obstacle.fix});
  }
  return found;
}

bool may_lack_voters(const CheckFacts& facts) {
  const std::size_t voters = facts.voters.size();
  return !facts.observers.empty() && voters > 0 && (voters == 1 || voters % 2 == 0);
}

bool quorum_is_lost(const CheckFacts& facts) {
  if (!facts.voters.empty()) return false;  // Only a leader describes the quorum.
  bool reported = false;
  for (const BrokerFacts& member : facts.cluster.brokers) {
    const auto health = facts.health.find(member.id);
    if (health == facts.health.end()) continue;
    if (health->second.of(broker::HealthKind::kNoQuorumLeader).count > 0) {
      reported = true;
    } else if (!member.fenced && health->second.of(broker::HealthKind::kDiskStalled).count == 0) {
      return false;  // This broker reaches a leader.
    }
  }
  return reported;
}

Findings check_cluster(const CheckFacts& facts) {
  Findings found = check_topics(facts);
  for (const ClusterRule rule : kClusterRules) rule(facts, found);
  return found;
}

}  // namespace moldau::survey
