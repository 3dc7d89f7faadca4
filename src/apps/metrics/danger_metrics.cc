// The dangers of `moldau check` that are no problems of the node (apis/health.h). The node puts
// what it knows into the facts of that command, whose rules decide.
#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "config/guards.h"
#include "config/table.h"
#include "config/topic_config.h"
#include "config/value.h"
#include "metrics/metrics_parts.h"
#include "survey/cluster_rules.h"
#include "survey/settings_rules.h"

namespace moldau::console {
namespace {

void add_registered_brokers(const NodeMetrics& metrics, survey::CheckFacts& facts) {
  for (const auto& [id, registered] : metrics.check_inputs.image->brokers()) {
    survey::BrokerFacts& told = facts.cluster.brokers.emplace_back();
    told.id = id;
    told.fenced = registered.fenced;
    // A client may come through any listener, and one that reaches other machines finds the most.
    for (const metadata::Endpoint& endpoint : registered.endpoints) {
      told.endpoint = {.host = endpoint.host, .port = endpoint.port};
      if (!survey::is_loopback(endpoint.host)) break;
    }
    if (id != metrics.node.node_id) continue;
    for (const std::string& path : metrics.check_inputs.log_dirs) {
      told.dirs.push_back({.path = path});
    }
  }
}

survey::BrokerSettings settings_of_layers(const config::Layers& layers) {
  survey::BrokerSettings settings;
  for (const auto* values : {&layers.file, &layers.dynamic_default, &layers.dynamic_broker}) {
    for (const auto& [key, value] : *values) settings.chosen.set(key, value);
  }
  for (const auto& [key, property] : settings.chosen.entries()) {
    if (config::unenforced_guard(key, property.value)) settings.ignored.insert(key);
  }
  return settings;
}

// The rules read a value as DescribeConfigs shows it, and the image has it as a client wrote it.
std::string described_topic_value(const std::string& name, const std::string& text) {
  const config::Key* key = config::find_key(config::Scope::kTopic, name);
  if (key == nullptr) return text;
  const auto value = config::parse_value(*key, text);
  return value ? config::canonical_text(*value).value_or(text) : text;
}

// What a topic inherits is judged in the settings of each broker.
void add_settings_on_topics(const metadata::Image& image, survey::CheckFacts& facts) {
  for (const auto& [name, id] : image.topic_names()) {
    const metadata::ConfigValues& own = image.configs(metadata::ResourceType::kTopic, name);
    if (own.empty()) continue;
    facts.cluster.topics.push_back({.name = base::TopicName(name)});
    for (const auto& [key, value] : own) {
      facts.topics[name][key] = described_topic_value(key, value);
      facts.set_on_topics.emplace(name, key);
    }
  }
}

void add_coordinated_groups(const broker::GroupLags& groups, survey::CheckFacts& facts) {
  std::map<base::GroupId, std::vector<survey::GroupPosition>> positions;
  for (const broker::GroupLag& lag : groups.lags) {
    positions[lag.group].push_back(
        {.partition = lag.partition,
         .committed = lag.committed,
         .offsets = {.earliest = lag.start, .latest = lag.end},
         .unfinished = std::max<std::int64_t>(0, lag.end - lag.committed - lag.finished)});
  }
  for (auto& [group, of_group] : positions) {
    const auto members = groups.members.find(group);
    facts.groups.push_back({.name = group.value(),
                            .has_members = members != groups.members.end() && members->second > 0,
                            .positions = std::move(of_group)});
  }
}

survey::Findings findings_of_node(const NodeMetrics& metrics) {
  const broker::CheckInputs& inputs = metrics.check_inputs;
  if (inputs.image == nullptr) return {};
  survey::CheckFacts facts;
  add_registered_brokers(metrics, facts);
  if (inputs.image->broker(metrics.node.node_id) != nullptr) {
    facts.brokers[metrics.node.node_id] = settings_of_layers(inputs.settings);
  }
  add_settings_on_topics(*inputs.image, facts);
  add_coordinated_groups(metrics.groups, facts);
  facts.residency.topics = inputs.residency;
  return survey::check_cluster(facts);
}

void disk_space_part(MetricsText& text, const broker::DiskSpaces& disks) {
  constexpr std::string_view kSize = "moldau_disk_size_bytes";
  text.describe(kSize, "gauge",
                "Size of the data directory's disk. It is missing while a disk of the node hangs.");
  for (const auto& [path, space] : disks) {
    text.value(kSize, {{"directory", path}}, static_cast<double>(space.total_bytes));
  }
  constexpr std::string_view kFilling = "moldau_disk_filling";
  text.describe(
      kFilling, "gauge",
      "1 while the data directory's disk is so full that moldau check calls it a danger.");
  for (const auto& [path, space] : disks) {
    const auto found = survey::filling_finding(static_cast<std::int64_t>(space.total_bytes),
                                               static_cast<std::int64_t>(space.free_bytes));
    const bool is_danger = found && found->gravity == survey::Gravity::kDanger;
    text.value(kFilling, {{"directory", path}}, is_danger ? 1 : 0);
  }
}

}  // namespace

void add_danger_metrics(MetricsText& text, const NodeMetrics& metrics) {
  disk_space_part(text, metrics.disks);
  const survey::Findings findings = findings_of_node(metrics);
  constexpr std::string_view kDangers = "moldau_dangers";
  text.describe(kDangers, "gauge",
                "Dangers of moldau check that moldau_problems does not count. A node judges the "
                "cluster's metadata, its own settings and the groups that it coordinates.");
  for (const survey::Rule& rule : survey::kRules) {
    if (rule.cover.alert != survey::kByDanger.alert) continue;
    const auto count = std::ranges::count_if(findings, [&](const survey::Finding& finding) {
      return finding.rule == rule.name && finding.gravity == survey::Gravity::kDanger;
    });
    text.value(kDangers, {{"finding", rule.name}}, static_cast<double>(count));
  }
}

}  // namespace moldau::console
