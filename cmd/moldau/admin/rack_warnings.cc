#include "cmd/moldau/admin/rack_warnings.h"

#include <algorithm>

#include <fmt/core.h>

#include "base/text.h"
#include "cmd/moldau/common/output.h"
#include "config/rack_settings.h"
#include "metadata/rack_rules.h"
#include "survey/cluster_facts.h"
#include "survey/finding.h"

namespace moldau::cmd {
namespace {

void warn_of_leader_racks(const survey::ClusterFacts& facts, const std::string& value) {
  for (const std::string& entry : config::split_list(value)) {
    const auto matches = [&](const survey::BrokerFacts& broker) {
      return metadata::leader_rank(std::span(&entry, 1), broker.rack) == 0;
    };
    if (std::ranges::any_of(facts.brokers, matches)) continue;
    print_error(fmt::format(
        "warning: {} names {}, but no broker has that rack or region; `moldau cluster` lists them",
        config::kLeaderRacksKey, printable(entry)));
  }
}

bool has_own_value(const survey::MinIsr& settings, std::string_view key) {
  if (key == config::kMinRacksKey) return settings.own_racks;
  return key == config::kMinRegionsKey ? settings.own_regions : settings.own;
}

void warn_of_short_isrs(const survey::ClusterFacts& facts, const survey::MinIsrs& settings,
                        bool of_topic, const client::SettingChange& change) {
  // A minimum with this key alone.
  survey::MinIsr raised;
  raised.take(change.name, change.value.value_or(""), true);
  const metadata::NodeRacks racks = facts.racks();
  const metadata::RackOf rack_of = metadata::racks_of_nodes(racks);
  std::vector<std::string> stopped;
  for (const client::TopicInfo& topic : facts.topics) {
    const auto known = settings.find(topic.name);
    if (known == settings.end() || (!of_topic && has_own_value(known->second, change.name)))
      continue;
    const auto stops = [&](const client::PartitionInfo& partition) {
      return partition.leader != base::kNoBroker && partition.is_under_replicated() &&
             !metadata::can_commit(metadata::spread_of(partition.isr, rack_of), raised.minimum());
    };
    if (std::ranges::any_of(topic.partitions, stops)) stopped.push_back(topic.name.value());
  }
  if (stopped.empty()) return;
  print_error(fmt::format(
      "warning: with {}={}, acks=all fails for {} ({}) until more replicas are in sync; keep a "
      "lower value until `moldau cluster` says healthy",
      change.name, printable(change.value.value_or("")), base::counted(stopped.size(), "topic"),
      survey::some_of(stopped)));
}

}  // namespace

rt::Task<> warn_of_rack_settings(client::Cluster* cluster, std::string topic,
                                 std::vector<client::SettingChange> changes) {
  std::erase_if(changes, [](const client::SettingChange& change) {
    const bool is_minimum =
        config::is_rack_minimum_key(change.name) || change.name == survey::kMinIsrKey;
    return !change.value ||
           !(is_minimum ? change.value != "1" : change.name == config::kLeaderRacksKey);
  });
  if (changes.empty()) co_return;
  const auto facts = co_await survey::cluster_facts(*cluster, false);
  if (!facts ||
      std::ranges::count(facts->brokers, survey::kSingleViewBroker, &survey::BrokerFacts::id) > 0) {
    co_return;
  }
  std::set<base::TopicName> short_topics;
  for (const client::TopicInfo& one : facts->visible_topics()) {
    if (!topic.empty() && one.name.value() != topic) continue;
    if (std::ranges::any_of(one.partitions, &client::PartitionInfo::is_under_replicated)) {
      short_topics.insert(one.name);
    }
  }
  const auto settings = co_await survey::read_min_isrs(cluster, std::move(short_topics));
  for (const client::SettingChange& change : changes) {
    if (change.name == config::kLeaderRacksKey) {
      warn_of_leader_racks(*facts, change.value.value_or(""));
    } else if (settings) {
      warn_of_short_isrs(*facts, *settings, !topic.empty(), change);
    }
  }
}

}  // namespace moldau::cmd
