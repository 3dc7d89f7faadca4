#include "survey/replace_rules.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <tuple>
#include <utility>

#include "base/text.h"
#include "metadata/kafka_tier.h"
#include "metadata/metadata_version.h"
#include "survey/node_loss.h"

namespace moldau::survey {
namespace {

// What Kafka 4.0 supports: the oldest release that the tests replace.
constexpr std::int16_t kOldestTestedKafka = 25;
constexpr std::string_view kCopyInstead =
    "copy the topics to a new cluster with `moldau link create NAME --source HOST:PORT --topics "
    "PATTERN`";

// Kafka hides the value of a key that it does not know.
bool runs_moldau(const CheckFacts& facts, base::BrokerId id) {
  const auto broker = facts.brokers.find(id);
  return broker != facts.brokers.end() && broker->second.in_force.contains("moldau.log.sync");
}

void unserved_levels(const ReplaceFacts& facts, Findings& found) {
  for (const client::FeatureLevel& feature : facts.check.cluster.features) {
    const metadata::FeatureRange served = metadata::supported_range(feature.name);
    if (feature.finalized == 0 || served.contains(feature.finalized)) continue;
    std::string what = feature.name + " is " + level_text(feature.name, feature.finalized) +
                       ", which this version of Moldau does not serve";
    std::string fix = "use a newer Moldau, or " + std::string(kCopyInstead);
    if (feature.finalized < served.min) {
      fix = "upgrade Kafka, then: moldau cluster features upgrade " + feature.name + "=" +
            std::to_string(served.min);
    } else if (feature.name != metadata::kMetadataVersionFeature) {
      fix = "if nothing needs the feature: moldau cluster features downgrade " + feature.name +
            "=" + std::to_string(served.max);
    }
    found.push_back({.gravity = Gravity::kDanger,
                     .rule = "level-not-served",
                     .what = std::move(what),
                     .why = "A node of Moldau ends when it reads that level.",
                     .fix = std::move(fix)});
  }
}

void untested_release(const ReplaceFacts& facts, Findings& found) {
  for (const client::FeatureLevel& feature : facts.check.cluster.features) {
    if (feature.name != metadata::kMetadataVersionFeature) continue;
    const bool old = feature.supported_max < kOldestTestedKafka;
    if (!old && feature.supported_max <= metadata::kKnownMetadataVersionMax) continue;
    found.push_back(
        {.gravity = Gravity::kWarning,
         .rule = "release-not-tested",
         .what = old ? "a broker runs a Kafka before 4.0" : "a broker runs a Kafka after 4.4",
         .why = "Replacing nodes is tested with Kafka 4.0 and 4.4.",
         .fix = std::string(old ? "upgrade to Kafka 4" : "use a newer Moldau") + ", or " +
                std::string(kCopyInstead)});
  }
}

void topics_in_kafkas_tier(const ReplaceFacts& facts, Findings& found) {
  const CheckFacts& check = facts.check;
  const bool replaced = std::ranges::all_of(
      check.cluster.brokers, [&](const BrokerFacts& each) { return runs_moldau(check, each.id); });
  std::vector<std::string> tiered;
  for (const auto& [name, settings] : check.topics) {
    const auto value = settings.find(metadata::kRemoteStorageKey);
    if (value != settings.end() && metadata::enables_tier(value->second)) tiered.push_back(name);
  }
  if (replaced || tiered.empty()) return;
  found.push_back(
      {.gravity = Gravity::kDanger,
       .rule = "tiered-topic",
       .where = some_of(tiered),
       .what =
           base::counted(tiered.size(), "topic is", "topics are") + " in Kafka's tiered storage",
       .why = "Moldau cannot read Kafka's remote segments. A broker with a replica of such a topic "
              "does not start.",
       .fix = "keep their replicas on brokers that stay Kafka, or " + std::string(kCopyInstead)});
}

void nodes_that_are_down(const ReplaceFacts& facts, Findings& found) {
  for (const BrokerFacts& broker : facts.check.cluster.brokers) {
    const bool failed = std::ranges::any_of(broker.dirs, &LogDirFacts::failed);
    if (!broker.fenced && !broker.unreachable() && !failed) continue;
    found.push_back({.gravity = Gravity::kDanger,
                     .rule = "broker-away",
                     .where = "broker " + std::to_string(broker.id.value()),
                     .what = failed ? "a data directory is offline" : "a broker does not serve",
                     .why = "Stopping a second one may stop partitions.",
                     .fix = "bring it back first; `moldau check` has the details"});
  }
}

void unsafe_restarts(const ReplaceFacts& facts, Findings& found) {
  const CheckFacts& check = facts.check;
  const MinIsrs min_isrs = min_isrs_of(check);
  for (NodeLossRisk& risk : judge_node_loss(check.cluster, min_isrs, check.voters).risks) {
    found.push_back({.gravity = Gravity::kWarning,
                     .rule = "restart-not-safe",
                     .what = std::move(risk.what),
                     .why = "Each node is down for the time of its replacement.",
                     .fix = std::move(risk.fix)});
  }
  const std::size_t behind = check.cluster.partitions().short_of_replicas;
  if (behind == 0) return;
  found.push_back(
      {.gravity = Gravity::kWarning,
       .rule = "under-replicated",
       .what = base::counted(behind, "partition is", "partitions are") + " under-replicated",
       .why = "A replica is catching up, or is being moved.",
       .fix = "wait, and check again before you stop the next node"});
}

void client_metrics(const ReplaceFacts& facts, Findings& found) {
  if (facts.metrics_subscriptions.empty()) return;
  found.push_back(
      {.gravity = Gravity::kWarning,
       .rule = "client-metrics",
       .where = some_of(facts.metrics_subscriptions),
       .what = "the cluster has subscriptions to the metrics of clients",
       .why = "Moldau keeps them, and writes the metrics to a topic instead of a plug-in.",
       .fix = "set moldau.client.metrics.topic on each new broker, and read that topic"});
}

void settings_of_kafka_brokers(const ReplaceFacts& facts, Findings& found) {
  for (const auto& [id, broker] : facts.check.brokers) {
    if (runs_moldau(facts.check, id)) continue;
    for (Finding& finding : check_kafka_settings(broker.chosen)) {
      finding.where = "broker " + std::to_string(id.value());
      found.push_back(std::move(finding));
    }
  }
}

// Whoever drops an authorizer that Moldau cannot load opens that broker to everybody.
void brokers_without_authorizer(const ReplaceFacts& facts, Findings& found) {
  std::vector<std::string> open;
  for (const auto& [id, broker] : facts.check.brokers) {
    const auto name = broker.in_force.find("authorizer.class.name");
    if (name == broker.in_force.end() || name->second.empty()) {
      open.push_back(std::to_string(id.value()));
    }
  }
  if (open.empty() || open.size() == facts.check.brokers.size()) return;
  found.push_back({.gravity = Gravity::kDanger,
                   .rule = "authorizer-differs",
                   .where = "broker " + some_of(open),
                   .what = "only some brokers have an authorizer",
                   .why = "A broker without one refuses nobody. If it runs Moldau, it may pass "
                          "requests of HTTP and syslog to Kafka's brokers with its own login.",
                   .fix = "give all nodes the same authorizer.class.name and super.users"});
}

// Brokers first, which is the easiest step to take back. The active controller goes last, so that
// the quorum elects only once.
std::vector<ReplaceStep> replacement_order(const ReplaceFacts& facts) {
  std::map<base::BrokerId, ReplaceStep> nodes;
  for (const BrokerFacts& broker : facts.check.cluster.brokers) nodes[broker.id].broker = true;
  for (const VoterFacts& voter : facts.check.voters) nodes[voter.id].voter = true;
  std::vector<ReplaceStep> order;
  for (auto& [id, step] : nodes) {
    step.node = id;
    step.active_controller = id == facts.active_controller;
    step.done = runs_moldau(facts.check, id);
    order.push_back(step);
  }
  std::ranges::sort(order, {}, [](const ReplaceStep& step) {
    return std::tuple(!step.done, step.active_controller, step.voter, step.node);
  });
  return order;
}

std::vector<std::string> beyond_requests(const std::vector<ReplaceStep>& order) {
  std::vector<std::string> controllers;
  for (const ReplaceStep& step : order) {
    if (!step.broker) controllers.push_back(std::to_string(step.node.value()));
  }
  std::vector<std::string> lines;
  if (!controllers.empty()) {
    lines.push_back("the settings of the controllers that are no brokers (" + some_of(controllers) +
                    "), unless you name their files: moldau check --replace FILE");
  }
  lines.emplace_back(
      "certificates, passwords, JAAS files and config providers, which Kafka does not show; a node "
      "that cannot use them ends at its start, and Kafka can start there again");
  lines.emplace_back("topics that this user may not describe, which a broker does not list");
  lines.emplace_back("options and agents of the JVM, and whatever reads JMX or Kafka's log files");
  lines.emplace_back(
      "records in the formats from before Kafka 0.11, which a leader of Moldau does not copy to a "
      "new follower");
  return lines;
}

}  // namespace

bool uses_zookeeper(const ClusterFacts& cluster) {
  return std::ranges::none_of(cluster.features, [](const client::FeatureLevel& feature) {
    return feature.name == metadata::kMetadataVersionFeature && feature.finalized > 0;
  });
}

ReplaceVerdict judge_replacement(const ReplaceFacts& facts) {
  ReplaceVerdict verdict;
  if (uses_zookeeper(facts.check.cluster)) {
    verdict.findings.push_back(
        {.gravity = Gravity::kDanger,
         .rule = "zookeeper",
         .what =
             "the cluster has no metadata.version: it runs with ZooKeeper, or is older than 3.3",
         .why = "Moldau joins only a KRaft quorum.",
         .fix = "migrate to KRaft with Kafka 3.9 and upgrade to Kafka 4, or " +
                std::string(kCopyInstead)});
    verdict.not_checked.emplace_back("everything else");
    return verdict;
  }
  for (const auto rule : {&unserved_levels, &untested_release, &topics_in_kafkas_tier,
                          &nodes_that_are_down, &unsafe_restarts, &client_metrics,
                          &brokers_without_authorizer, &settings_of_kafka_brokers}) {
    rule(facts, verdict.findings);
  }
  verdict.order = replacement_order(facts);
  verdict.not_checked = beyond_requests(verdict.order);
  return verdict;
}

}  // namespace moldau::survey
