#include "survey/cluster_rules.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <set>

#include <fmt/core.h>

#include "config/replication_floor.h"
#include "survey/human_text.h"
#include "survey/settings_rules.h"

namespace moldau::survey {
namespace {

constexpr double kDiskAlmostFull = 0.05;
constexpr double kDiskFilling = 0.15;

std::string id_text(base::BrokerId id) { return std::to_string(id.value()); }

void brokers_away(const CheckFacts& facts, Findings& found) {
  for (const BrokerFacts& broker : facts.cluster.brokers) {
    if (broker.fenced) {
      found.push_back({.gravity = Gravity::kDanger,
                       .rule = "broker-away",
                       .where = "broker " + id_text(broker.id),
                       .what = "it is registered and not there",
                       .why = "Its replicas fall behind, and one more failure may stop partitions.",
                       .fix = "start it, or remove it for good: moldau cluster remove " +
                              id_text(broker.id) + " --execute"});
    } else if (broker.unreachable()) {
      found.push_back({.gravity = Gravity::kWarning,
                       .rule = "broker-unreachable",
                       .where = "broker " + id_text(broker.id),
                       .what = "it does not answer here: " + broker.problem,
                       .why = "Clients are told to connect to " + broker.address + ".",
                       .fix = "make that address reachable, or correct advertised.listeners"});
    }
  }
}

void disks(const CheckFacts& facts, Findings& found) {
  for (const BrokerFacts& broker : facts.cluster.brokers) {
    for (const LogDirFacts& dir : broker.dirs) {
      const std::string where = "broker " + id_text(broker.id) + ", " + dir.path;
      if (dir.failed) {
        found.push_back({.gravity = Gravity::kDanger,
                         .rule = "failed-directory",
                         .where = where,
                         .what = "the data directory is out of service",
                         .why = "A read or write failed there; its partitions are not served.",
                         .fix = "look into the broker's log and after the disk, then restart it"});
        continue;
      }
      if (dir.total_bytes <= 0) continue;
      const double part =
          static_cast<double>(dir.free_bytes) / static_cast<double>(dir.total_bytes);
      if (part >= kDiskFilling) continue;
      found.push_back(
          {.gravity = part < kDiskAlmostFull ? Gravity::kDanger : Gravity::kWarning,
           .rule = "disk-filling",
           .where = where,
           .what = fmt::format("{} of the disk are free, {:.0f} %",
                               human_bytes(static_cast<double>(dir.free_bytes)), part * 100),
           .why = "Writes are refused, or the node stops, when it is full.",
           .fix = "shorten retention (`moldau config set topic NAME retention.ms=1d`), "
                  "delete topics, or add room"});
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
    {broker::HealthKind::kNoQuorumLeader, Gravity::kDanger,
     "No leader of a partition can change, and no topic can be created.",
     "start the controllers: more than half of them must run and reach each other"},
    {broker::HealthKind::kDiskStalled, Gravity::kDanger,
     "A small write waits for seconds. The broker is fenced if others can take over.",
     "check the disk (dmesg, iostat -x); the broker returns by itself when the disk responds"},
    {broker::HealthKind::kDiskFull, Gravity::kDanger, "Records for its partitions are refused.",
     "shorten retention, delete topics, or add room; the broker goes on by itself"},
    {broker::HealthKind::kPartitionNotServed, Gravity::kDanger,
     "This broker can neither read nor write them.",
     "remove the cause; restart the broker unless its log says that it tries again"},
    {broker::HealthKind::kPartitionReadOnly, Gravity::kDanger,
     "A write has failed; what was acknowledged can still be read.",
     "remove the cause; restart the broker unless its log says that it tries again"},
    {broker::HealthKind::kUnreachable, Gravity::kDanger,
     "Followers cannot fetch from this broker, so it cannot lead.",
     "check its advertised inter-broker address and firewalls; the broker goes on by itself"},
    {broker::HealthKind::kCoordinatorFailed, Gravity::kDanger,
     "The groups of these partitions can neither join nor commit.",
     "look at the partition with `moldau log check`, then restart the broker"},
    {broker::HealthKind::kGroupMisplaced, Gravity::kDanger,
     "__consumer_offsets has got more partitions, so their consumers start over.",
     "set their offsets with `moldau group reset`; `moldau log dump` shows the old ones"},
    {broker::HealthKind::kCleanupSuspended, Gravity::kWarning,
     "No record is deleted, so the disk fills.",
     "set that key again with `moldau config set`, or remove it with `moldau config unset`"},
    {broker::HealthKind::kSettingUnreadable, Gravity::kWarning,
     "The broker goes on with the value of its file.",
     "set it again with `moldau config set broker`, or remove it with `moldau config unset`"},
    {broker::HealthKind::kCertificateExpired, Gravity::kDanger,
     "Clients and other nodes refuse new connections.",
     "replace the store; the broker takes it without a restart"},
    {broker::HealthKind::kCertificateExpiring, Gravity::kWarning,
     "From then on clients and other nodes refuse new connections.",
     "replace the store; the broker takes it without a restart"},
    {broker::HealthKind::kCertificateNotReloaded, Gravity::kWarning,
     "The broker goes on with the old ones, and may not start again.",
     "mend the store, or put the old one back"},
};

void health_of_brokers(const CheckFacts& facts, Findings& found) {
  for (const auto& [id, health] : facts.health) {
    for (const HealthRule& rule : kHealthRules) {
      if (health.of(rule.kind).count == 0) continue;
      const auto& info = broker::kHealthKinds.at(static_cast<std::size_t>(rule.kind));
      found.push_back({.gravity = rule.gravity,
                       .rule = std::string(info.name),
                       .where = "broker " + id_text(id),
                       .what = health.sentence(rule.kind),
                       .why = std::string(rule.why),
                       .fix = std::string(rule.fix)});
    }
  }
}

// What has to differ between brokers, or does no harm.
bool may_differ(std::string_view key) {
  constexpr std::array<std::string_view, 12> kOwn{"node.id",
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
      key == "transaction.state.log.replication.factor")
    return at_least(floor);
  const bool raised = key == "transaction.state.log.min.isr" && floor >= config::kSafeReplicas;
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
    std::string text;
    for (const auto& [value, brokers] : values) {
      text += (text.empty() ? "" : "; ") + (value.empty() ? "nothing" : value) + " on " +
              some_of(brokers);
    }
    found.push_back({.gravity = Gravity::kWarning,
                     .rule = "brokers-differ",
                     .where = key,
                     .what = "brokers do not agree: " + text,
                     .why = "What holds for a partition changes when its leader does.",
                     .fix = "set it for all: moldau config set broker all " + key +
                            "=..., or in each server.properties"});
  }
}

void settings_of_brokers(const CheckFacts& facts, Findings& found) {
  const bool authorizer_works = std::ranges::none_of(
      facts.unused, [](const auto& unused) { return unused.first.key == "authorizer.class.name"; });
  for (const auto& [id, broker] : facts.brokers) {
    const config::LoadedConfig loaded = config::load(broker.chosen);
    for (Finding& finding : check_settings({.config = loaded.config,
                                            .nodes = facts.cluster.brokers.size(),
                                            .authorizer_works = authorizer_works,
                                            .running = true})) {
      finding.where = "broker " + id_text(id);
      found.push_back(std::move(finding));
    }
  }
}

void settings_without_effect(const CheckFacts& facts, Findings& found) {
  for (const auto& [setting, owners] : facts.unused) {
    found.push_back({.gravity = Gravity::kNote,
                     .rule = "no-effect",
                     .where = some_of(owners),
                     .what = setting.key + " is set and has no effect: " + setting.reason,
                     .why = "The cluster keeps the setting and goes on as without it.",
                     .fix = "`moldau config unset`, unless a later version is to act on it"});
  }
}

void quorum_health(const CheckFacts& facts, Findings& found) {
  if (facts.voters.size() == 1 && facts.cluster.brokers.size() > 2) {
    found.push_back({.gravity = Gravity::kWarning,
                     .rule = "one-voter",
                     .what = "one node alone decides about the cluster's metadata",
                     .why =
                         "While it is away no leader changes and no topic is made; if its disk is "
                         "lost, so is the cluster.",
                     .fix = "have three controllers: moldau quorum add NODE"});
  }
  for (const VoterFacts& voter : facts.voters) {
    if (voter.keeps_up()) continue;
    found.push_back({.gravity = Gravity::kWarning,
                     .rule = "voter-behind",
                     .where = "node " + id_text(voter.id),
                     .what = voter.behind ? "this voter is " + human_duration(*voter.behind) +
                                                " behind in the metadata"
                                          : "this voter has never been heard of",
                     .why = "It cannot take over, so that fewer failures are borne.",
                     .fix = "see whether it runs: `moldau quorum`, its log"});
  }
}

void old_features(const CheckFacts& facts, Findings& found) {
  for (const client::FeatureLevel& feature : facts.cluster.features) {
    if (feature.name != "metadata.version" || feature.finalized >= feature.supported_max) continue;
    const std::string possible = level_text(feature.name, feature.supported_max);
    found.push_back({.gravity = Gravity::kNote,
                     .rule = "old-features",
                     .what = "the cluster works at metadata.version " +
                             level_text(feature.name, feature.finalized) + " of " + possible,
                     .why = "Its nodes can do more; there is no way back from most levels.",
                     .fix = "when all nodes are new: kafka-features.sh upgrade --release-version " +
                            possible.substr(0, possible.find('-'))});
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
    losses.lost += std::max<std::int64_t>(0, earliest - position.committed.value());
    losses.unread += std::max<std::int64_t>(0, position.offsets.latest.value() - from);
    losses.old = losses.old || position.old;
  }
  return losses;
}

void groups_left_behind(const CheckFacts& facts, Findings& found) {
  for (const GroupFacts& group : facts.groups) {
    const GroupLosses losses = losses_of(group);
    const std::string waiting =
        human_count(static_cast<std::uint64_t>(losses.unread)) + " records wait";
    if (losses.lost > 0) {
      found.push_back({.gravity = group.has_members ? Gravity::kDanger : Gravity::kWarning,
                       .rule = "group-lost-records",
                       .where = "group " + group.name,
                       .what = human_count(static_cast<std::uint64_t>(losses.lost)) +
                               " records were deleted before it read them",
                       .why = "It is further behind than its topics keep records.",
                       .fix = "add consumers or lengthen retention; `moldau group describe " +
                              group.name + "` shows where"});
    } else if (losses.old && !group.has_members) {
      found.push_back({.gravity = Gravity::kWarning,
                       .rule = "group-abandoned",
                       .where = "group " + group.name,
                       .what = "it has no members: " + waiting + ", some for over an hour",
                       .why = "Its consumers are gone, or stand still and choose their partitions "
                              "themselves; records go when their retention ends.",
                       .fix = "start its consumers; `moldau group describe " + group.name +
                              "` shows where they were"});
    } else if (losses.old) {
      found.push_back({.gravity = Gravity::kWarning,
                       .rule = "group-behind",
                       .where = "group " + group.name,
                       .what = "it is over an hour behind: " + waiting,
                       .why = "It reads more slowly than others write, or stands still.",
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
                       .fix = "look at its producer; `moldau txn abort " + txn.owner->value() +
                              "` ends it now"});
    }
  }
}

using ClusterRule = void (*)(const CheckFacts&, Findings&);
constexpr ClusterRule kClusterRules[] = {
    brokers_away,        health_of_brokers,       disks,         brokers_that_differ,
    settings_of_brokers, settings_without_effect, quorum_health, old_features,
    groups_left_behind,  transactions_held};

}  // namespace

Findings check_cluster(const CheckFacts& facts) {
  Findings found = check_topics(facts);
  for (const ClusterRule rule : kClusterRules) rule(facts, found);
  return found;
}

}  // namespace moldau::survey
