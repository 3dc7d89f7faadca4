#include "survey/remedies.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "base/text.h"
#include "survey/settings_rules.h"

namespace moldau::survey {
namespace {

void append_command(std::string& commands, const std::string& command) {
  base::append_listed(commands, command, " && ");
}

// `cluster remove` also takes the node's vote, which needs a dynamic quorum and a majority of the
// voters that stay.
bool quorum_allows_removal(const CheckFacts& facts, base::BrokerId broker) {
  if (facts.voters.empty()) return false;
  if (std::ranges::count(facts.voters, broker, &VoterFacts::id) == 0) return true;
  const bool is_static = std::ranges::any_of(facts.cluster.features, [](const auto& feature) {
    return feature.name == "kraft.version" && feature.finalized == 0;
  });
  const auto current = std::ranges::count_if(facts.voters, [broker](const VoterFacts& voter) {
    return voter.id != broker && voter.keeps_up();
  });
  return !is_static && std::cmp_greater(current, (facts.voters.size() - 1) / 2);
}

bool has_spare_broker(const ClusterFacts& cluster, const client::PartitionInfo& partition) {
  return std::ranges::any_of(cluster.brokers, [&](const BrokerFacts& other) {
    return !other.fenced && std::ranges::count(partition.replicas, other.id) == 0;
  });
}

}  // namespace

std::string deleting_fix(std::string_view loss, std::string_view fix, std::string_view sparing) {
  return fmt::format("{}. To spare a topic, first run `moldau config set topic NAME {}`. Then: {}",
                     loss, sparing, fix);
}

std::string inherited_setting_fix(const CheckFacts& facts, const std::string& setting,
                                  bool (*faulty)(const config::TopicConfig&)) {
  const std::string key = setting.substr(0, setting.find('='));
  std::string commands;
  bool for_all = false;
  for (const auto& [id, broker] : facts.brokers) {
    if (!faulty(config::load(broker.chosen).config.log.topic_defaults)) continue;
    if (broker.own.contains(key)) {
      append_command(commands, broker_setting_fix(setting, id));
    } else {
      for_all = true;
    }
  }
  if (for_all || commands.empty()) append_command(commands, broker_setting_fix(setting));
  return commands;
}

std::string same_value_fix(const CheckFacts& facts, const std::string& key) {
  std::string unset;
  for (const auto& [id, broker] : facts.brokers) {
    if (!broker.own.contains(key)) continue;
    append_command(unset, fmt::format("moldau config unset broker {} {}", id.value(), key));
  }
  std::string fix = broker_setting_fix(key + "=VALUE");
  // The common value goes first, so that no broker falls back to a third value in between.
  if (!unset.empty()) fix += (fix.starts_with("moldau ") ? " && " : "; then run ") + unset;
  if (key.starts_with("log.retention.")) {
    return deleting_fix("a broker whose limit gets lower deletes the records beyond it", fix,
                        key.ends_with(".bytes") ? "retention.bytes=-1" : "retention.ms=-1");
  }
  if (key != "log.cleanup.policy") return fix;
  return deleting_fix("another policy may delete records", fix, "cleanup.policy=POLICY");
}

std::string fenced_broker_fix(const CheckFacts& facts, base::BrokerId broker) {
  if (!quorum_allows_removal(facts, broker)) return "start the broker";
  bool needs_replacement = false;
  for (const client::TopicInfo& topic : facts.cluster.topics) {
    for (const client::PartitionInfo& partition : topic.partitions) {
      if (std::ranges::count(partition.replicas, broker) == 0) continue;
      // A new replica copies from the leader.
      if (partition.leader == base::kNoBroker) return "start the broker";
      needs_replacement = needs_replacement || !has_spare_broker(facts.cluster, partition);
    }
  }
  const std::string remove = fmt::format("moldau cluster remove {} --execute", broker.value());
  if (!needs_replacement) return "start the broker, or remove it for good: " + remove;
  return "start the broker. If it is lost for good, first add a broker that can take its "
         "replicas, then run `" +
         remove + "`";
}

}  // namespace moldau::survey
