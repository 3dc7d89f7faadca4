// The metrics of kafka_exporter, which sees topics and groups as a client does: once for the
// cluster. Here each node tells of the partitions that it leads, so that sums over nodes are right.
#include <map>
#include <string>
#include <utility>

#include "metrics/metrics_parts.h"

namespace moldau::console {
namespace {

using broker::GroupLag;
using broker::PartitionSnapshot;
using broker::TopicSnapshot;

void exporter_topics(MetricsText& text, const NodeMetrics& metrics) {
  constexpr std::string_view kPartitions = "kafka_topic_partitions";
  text.describe(kPartitions, "gauge",
                "Partitions of the topic. One node reports it: the leader of the first partition "
                "that has one.");
  std::size_t told = 0;
  for (const TopicSnapshot& topic : metrics.topics.topics) {
    if (!topic.partition_count) continue;
    if (told++ == kTopicsToldMax) break;
    text.value(kPartitions, {{"topic", topic.topic}}, static_cast<double>(*topic.partition_count));
  }
}

struct PartitionMetric {
  std::string_view name;
  std::string_view help;
  double (*of)(const PartitionSnapshot&);
};

constexpr PartitionMetric kPartitionMetrics[] = {
    {"kafka_topic_partition_current_offset",
     "High watermark of the partition; only its leader reports it.",
     [](const PartitionSnapshot& p) { return static_cast<double>(p.high_watermark.value()); }},
    {"kafka_topic_partition_oldest_offset",
     "The partition's first offset; only its leader reports it.",
     [](const PartitionSnapshot& p) { return static_cast<double>(p.log_start.value()); }},
    {"kafka_topic_partition_replicas", "Replicas of the partition; only its leader reports it.",
     [](const PartitionSnapshot& p) { return static_cast<double>(p.replicas); }},
    {"kafka_topic_partition_in_sync_replica",
     "In-sync replicas of the partition; only its leader reports it.",
     [](const PartitionSnapshot& p) { return static_cast<double>(p.in_sync); }},
    {"kafka_topic_partition_under_replicated_partition",
     "1 if a replica of the partition is out of sync, as in kafka_exporter also one that a move is "
     "adding; only its leader reports it.",
     [](const PartitionSnapshot& p) { return p.in_sync < p.replicas ? 1.0 : 0.0; }},
    {"kafka_topic_partition_leader_is_preferred",
     "1 if the partition's first replica leads it; only the leader reports it.",
     [](const PartitionSnapshot& p) { return p.leader_is_preferred ? 1.0 : 0.0; }},
};

void exporter_partitions(MetricsText& text, const NodeMetrics& metrics, std::string_view name,
                         std::string_view help, auto of) {
  text.describe(name, "gauge", help);
  std::size_t told = 0;
  for (const TopicSnapshot& topic : metrics.topics.topics) {
    for (const PartitionSnapshot& partition : topic.partitions) {
      if (!partition.leads) continue;
      if (told++ >= kPartitionsToldMax) {
        text.nameless_value(name, of(partition));
        continue;
      }
      text.value(name, {{"topic", topic.topic}, {"partition", partition.partition}}, of(partition));
    }
  }
}

void exporter_groups(MetricsText& text, const NodeMetrics& metrics) {
  const auto tell = [&](std::string_view name, std::string_view help, auto of) {
    text.describe(name, "gauge", help);
    std::map<std::pair<std::string_view, std::string_view>, double> sums;
    for (const GroupLag& lag : metrics.groups.lags) {
      text.value(name,
                 {{"consumergroup", lag.group},
                  {"topic", lag.partition.topic},
                  {"partition", lag.partition.partition}},
                 static_cast<double>(of(lag)));
      sums[{lag.group.view(), lag.partition.topic.view()}] += static_cast<double>(of(lag));
    }
    const std::string sum_name = std::string(name) + "_sum";
    text.describe(
        sum_name, "gauge",
        "Sum of " + std::string(name) + " over the topic's partitions that have a leader.");
    for (const auto& [key, sum] : sums) {
      text.value(sum_name, {{"consumergroup", key.first}, {"topic", key.second}}, sum);
    }
  };
  tell("kafka_consumergroup_lag", "Records that the group has not read and that are still there.",
       [](const GroupLag& lag) { return lag.records; });
  tell("kafka_consumergroup_current_offset", "The group's committed offset.",
       [](const GroupLag& lag) { return lag.committed.value(); });
  constexpr std::string_view kMembers = "kafka_consumergroup_members";
  text.describe(
      kMembers, "gauge",
      "Members of the group, for up to 10,000 groups of any type that this node coordinates.");
  for (const auto& [group, members] : metrics.groups.members) {
    text.value(kMembers, {{"consumergroup", group}}, static_cast<double>(members));
  }
}

}  // namespace

void add_kafka_exporter_metrics(MetricsText& text, const NodeMetrics& metrics) {
  const broker::NodeSnapshot& node = metrics.node;
  // Every node tells it, so that an alert keeps firing when the active controller dies too.
  text.describe("kafka_brokers", "gauge",
                "Brokers that are not fenced. Every node tells the cluster's number, so take min, "
                "not sum. A node that has not reached the quorum's leader for some seconds counts "
                "only itself, or 0 if it is no broker.");
  if (node.brokers) text.value("kafka_brokers", {}, static_cast<double>(*node.brokers));
  if (!node.is_broker) return;
  text.describe("kafka_broker_info", "gauge",
                "Always 1. The address is that of the broker's first listener.");
  text.value("kafka_broker_info", {{"id", node.node_id}, {"address", node.address}}, 1);
  exporter_topics(text, metrics);
  for (const PartitionMetric& metric : kPartitionMetrics)
    exporter_partitions(text, metrics, metric.name, metric.help, metric.of);
  exporter_partitions(
      text, metrics, "kafka_topic_partition_leader",
      "Id of the partition's leader, which alone reports it. A partition without a leader has no "
      "kafka_topic_partition_* series: alert on "
      "kafka_controller_kafkacontroller_offlinepartitionscount.",
      [&](const PartitionSnapshot&) { return static_cast<double>(node.node_id.value()); });
  exporter_groups(text, metrics);
}

}  // namespace moldau::console
