// The names that public dashboards for Kafka ask for, as far as we have something to say: a list to
// hold on to, so that none is lost. Each needs a value on a node that is in use.
#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "metrics/fake_admin_test.h"
#include "metrics/metrics.h"

namespace moldau::console {
namespace {

// kafka_exporter's own dashboard (7589 at grafana.com), and Strimzi's "Kafka Exporter".
constexpr std::string_view kAskedOfKafkaExporter[] = {
    "kafka_broker_info",
    "kafka_cluster_partition_atminisr",
    "kafka_cluster_partition_underminisr",
    "kafka_consumergroup_current_offset",
    "kafka_consumergroup_lag",
    "kafka_topic_partition_current_offset",
    "kafka_topic_partition_in_sync_replica",
    "kafka_topic_partition_leader_is_preferred",
    "kafka_topic_partition_oldest_offset",
    "kafka_topic_partition_replicas",
    "kafka_topic_partition_under_replicated_partition",
    "kafka_topic_partitions",
};

// Strimzi's "Kafka" and "KRaft", over the JMX exporter.
constexpr std::string_view kAskedByStrimzi[] = {
    "kafka_cluster_partition_replicascount",
    "kafka_controller_controllerstats_uncleanleaderelections_total",
    "kafka_controller_kafkacontroller_activecontrollercount",
    "kafka_controller_kafkacontroller_offlinepartitionscount",
    "kafka_log_log_size",
    "kafka_network_socketserver_networkprocessoravgidle_percent",
    "kafka_server_brokertopicmetrics_bytesin_total",
    "kafka_server_brokertopicmetrics_bytesout_total",
    "kafka_server_brokertopicmetrics_failedfetchrequests_total",
    "kafka_server_brokertopicmetrics_failedproducerequests_total",
    "kafka_server_brokertopicmetrics_messagesin_total",
    "kafka_server_brokertopicmetrics_totalfetchrequests_total",
    "kafka_server_brokertopicmetrics_totalproducerequests_total",
    "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent",
    "kafka_server_kafkaserver_linux_disk_read_bytes",
    "kafka_server_kafkaserver_linux_disk_write_bytes",
    "kafka_server_raftchannelmetrics_incoming_byte_total",
    "kafka_server_raftchannelmetrics_outgoing_byte_total",
    "kafka_server_raftchannelmetrics_request_total",
    "kafka_server_raftchannelmetrics_response_total",
    "kafka_server_raftmetrics_current_epoch",
    "kafka_server_raftmetrics_current_leader",
    "kafka_server_raftmetrics_current_state",
    "kafka_server_raftmetrics_current_vote",
    "kafka_server_raftmetrics_high_watermark",
    "kafka_server_raftmetrics_log_end_offset",
    "kafka_server_replicamanager_leadercount",
    "kafka_server_replicamanager_partitioncount",
    "kafka_server_replicamanager_underreplicatedpartitions",
    "kafka_server_socket_server_metrics_connection_count",
    "process_open_fds",
};

// Confluent's "Kafka cluster", "Kafka topics", "KRaft" and "Confluent Platform", over the same.
constexpr std::string_view kAskedByConfluent[] = {
    "kafka_controller_controllerstats_uncleanleaderelectionspersec",
    "kafka_controller_kafkacontroller_activebrokercount",
    "kafka_controller_kafkacontroller_fencedbrokercount",
    "kafka_controller_kafkacontroller_globalpartitioncount",
    "kafka_controller_kafkacontroller_globaltopiccount",
    "kafka_controller_kafkacontroller_preferredreplicaimbalancecount",
    "kafka_coordinator_group_groupmetadatamanager_numgroups",
    "kafka_coordinator_group_groupmetadatamanager_numgroupscompletingrebalance",
    "kafka_coordinator_group_groupmetadatamanager_numgroupsdead",
    "kafka_coordinator_group_groupmetadatamanager_numgroupsempty",
    "kafka_coordinator_group_groupmetadatamanager_numgroupspreparingrebalance",
    "kafka_coordinator_group_groupmetadatamanager_numgroupsstable",
    "kafka_log_log_logendoffset",
    "kafka_log_log_logstartoffset",
    "kafka_network_requestchannel_requestqueuesize",
    "kafka_network_requestmetrics_errorspersec",
    "kafka_network_requestmetrics_localtimems",
    "kafka_network_requestmetrics_remotetimems",
    "kafka_network_requestmetrics_requestqueuetimems",
    "kafka_network_requestmetrics_requestspersec",
    "kafka_network_requestmetrics_responsequeuetimems",
    "kafka_network_requestmetrics_responsesendtimems",
    "kafka_network_requestmetrics_totaltimems",
    "kafka_network_socketserver_networkprocessoravgidlepercent",
    "kafka_server_brokertopicmetrics_bytesinpersec",
    "kafka_server_brokertopicmetrics_bytesoutpersec",
    "kafka_server_brokertopicmetrics_messagesinpersec",
    "kafka_server_brokertopicmetrics_totalfetchrequestspersec",
    "kafka_server_brokertopicmetrics_totalproducerequestspersec",
    "kafka_server_fetchsessioncache_numincrementalfetchsessions",
    "kafka_server_kafkarequesthandlerpool_requesthandleravgidlepercent_oneminuterate",
    "kafka_server_kafkaserver_brokerstate",
    "kafka_server_raft_metrics_current_epoch",
    "kafka_server_raft_metrics_current_leader",
    "kafka_server_raft_metrics_high_watermark",
    "kafka_server_replicamanager_isrexpandspersec",
    "kafka_server_replicamanager_isrshrinkspersec",
    "kafka_server_socketservermetrics_connection_count",
    "process_cpu_seconds_total",
};

// One partition that is led here and one that is not, a group, and a request that got an error.
NodeMetrics node_in_use() {
  NodeMetrics metrics;
  metrics.node.node_id = base::BrokerId(1);
  metrics.node.quorum_leader = base::BrokerId(1);
  metrics.node.shards.resize(1);
  metrics.node.shards[0].listeners["CLIENTS"].accepted = 1;
  broker::ApiStats& produce = metrics.node.shards[0].requests.of(wire::ApiKey::kProduce);
  produce.count({});
  produce.errors.add(wire::ErrorCode::kNotLeaderOrFollower, 1);
  metrics.load.requests = metrics.node.shards[0].requests;
  metrics.topics.topics = {{.topic = base::TopicName("t"),
                            .traffic = {},
                            .partitions = {{.partition = base::PartitionIndex(0),
                                            .leads = true,
                                            .leader_is_preferred = true,
                                            .replicas = 1,
                                            .in_sync = 1,
                                            .log_start = base::Offset(3),
                                            .log_end = base::Offset(8),
                                            .high_watermark = base::Offset(7)},
                                           {.partition = base::PartitionIndex(1)}},
                            .partition_count = 3}};
  metrics.groups.lags = {
      {.group = base::GroupId("g"),
       .partition = {.topic = base::TopicName("t"), .partition = base::PartitionIndex(0)},
       .committed = base::Offset(5),
       .records = 2}};
  metrics.process = rt::ProcessStats{.disk_read_bytes = 11, .disk_written_bytes = 12};
  return metrics;
}

std::string kafka_text(const NodeMetrics& metrics) {
  return metrics_text("kafka", FakeAdmin(), metrics).value_or("");
}

TEST(KafkaDashboardsTest, FindEveryNameTheyAskFor) {
  const std::string text = kafka_text(node_in_use());
  const auto check = [&](std::string_view name) {
    const std::string line = "\n" + std::string(name);
    EXPECT_TRUE(text.contains(line + " ") || text.contains(line + "{")) << name;
  };
  for (const std::string_view name : kAskedOfKafkaExporter) check(name);
  for (const std::string_view name : kAskedByStrimzi) check(name);
  for (const std::string_view name : kAskedByConfluent) check(name);
}

TEST(KafkaDashboardsTest, TopicsAreToldAsKafkaExporterTellsThem) {
  const std::string text = kafka_text(node_in_use());
  for (const std::string_view line :
       {"\nkafka_topic_partitions{topic=\"t\"} 3\n",
        "\nkafka_topic_partition_current_offset{topic=\"t\",partition=\"0\"} 7\n",
        "\nkafka_topic_partition_oldest_offset{topic=\"t\",partition=\"0\"} 3\n",
        "\nkafka_topic_partition_leader_is_preferred{topic=\"t\",partition=\"0\"} 1\n",
        "\nkafka_topic_partition_under_replicated_partition{topic=\"t\",partition=\"0\"} 0\n",
        "\nkafka_consumergroup_lag{consumergroup=\"g\",topic=\"t\",partition=\"0\"} 2\n"}) {
    EXPECT_TRUE(text.contains(line)) << line << text;
  }
  EXPECT_FALSE(text.contains("kafka_topic_partition_current_offset{topic=\"t\",partition=\"1\"}"))
      << "its leader tells";
}

TEST(KafkaDashboardsTest, SumsAreByGroupAndTopic) {
  NodeMetrics metrics = node_in_use();
  auto& lags = metrics.groups.lags;
  const broker::GroupLag first = lags.front();
  lags.assign(4, first);
  lags[1].group = base::GroupId("h");
  lags[2].partition.topic = base::TopicName("u");
  lags[3].partition.partition = base::PartitionIndex(1);
  const std::string text = kafka_text(metrics);
  for (const std::string_view line :
       {"\nkafka_consumergroup_lag_sum{consumergroup=\"g\",topic=\"t\"} 4\n",
        "\nkafka_consumergroup_lag_sum{consumergroup=\"g\",topic=\"u\"} 2\n",
        "\nkafka_consumergroup_lag_sum{consumergroup=\"h\",topic=\"t\"} 2\n",
        "\nkafka_consumergroup_current_offset_sum{consumergroup=\"g\",topic=\"t\"} 10\n"}) {
    EXPECT_TRUE(text.contains(line)) << line << text;
  }
}

TEST(KafkaDashboardsTest, ANodeThatStartsDoesNotClaimThatBrokersAreGone) {
  EXPECT_FALSE(kafka_text(node_in_use()).contains("\nkafka_brokers "));
}

// Both configurations of the JMX exporter give one number.
TEST(KafkaDashboardsTest, ConfluentsNamesSayTheSame) {
  NodeMetrics metrics = node_in_use();
  metrics.topics.topics[0].traffic.count_append(100, 9);
  const std::string text = kafka_text(metrics);
  for (const std::string_view end : {"_total", "persec"}) {
    const std::string messages = "\nkafka_server_brokertopicmetrics_messagesin" + std::string(end);
    EXPECT_TRUE(text.contains(messages + "{topic=\"t\"} 9\n")) << end;
    EXPECT_TRUE(text.contains("\nkafka_network_requestmetrics_requests" + std::string(end) +
                              "{request=\"Produce\"} 1\n"))
        << end;
  }
  EXPECT_TRUE(text.contains("\nkafka_server_kafkaserver_linux_disk_write_bytes 12\n"));
}

// More partitions than are told: a scrape has an end.
TEST(KafkaDashboardsTest, PartitionsBeyondTheLimitAreLeftOut) {
  NodeMetrics metrics = node_in_use();
  auto& partitions = metrics.topics.topics[0].partitions;
  partitions.assign(kPartitionsToldMax + 2, partitions[0]);
  const std::string text = kafka_text(metrics);
  const std::string name = "\nkafka_topic_partition_current_offset{";
  std::size_t told = 0;
  for (std::size_t at = text.find(name); at != std::string::npos; at = text.find(name, at + 1)) {
    ++told;
  }
  EXPECT_EQ(told, kPartitionsToldMax);
  EXPECT_TRUE(text.contains("\nkafka_server_replicamanager_leadercount " +
                            std::to_string(kPartitionsToldMax + 2) + "\n"));
}

}  // namespace
}  // namespace moldau::console
