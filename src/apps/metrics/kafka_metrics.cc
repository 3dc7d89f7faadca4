// The metrics of Apache Kafka, as the JMX exporter's configurations for it name them, as far as a
// node of ours has something to say: Strimzi's, and where Confluent's dashboards ask for another
// name, that too. A name is there only on the roles that have it in Kafka; tests/kafka/metrics
// compares them all with Kafka's. What is left out stands in tools/metrics_left_out.md.
#include <algorithm>
#include <array>
#include <functional>
#include <limits>
#include <string>

#include "metrics/metrics_parts.h"

namespace moldau::console {
namespace {

using broker::NodeSnapshot;
using broker::PartitionSnapshot;
using broker::Phase;
using broker::ShardSnapshot;
using broker::TopicSnapshot;
using broker::Traffic;

double sum(const NodeSnapshot& node, std::uint64_t (*of)(const ShardSnapshot&)) {
  std::uint64_t total = 0;
  for (const ShardSnapshot& shard : node.shards) total += of(shard);
  return static_cast<double>(total);
}

// What Kafka counts "PerSec", as Strimzi and as Confluent name it.
std::array<std::string, 2> counter_names(std::string_view metric) {
  return {std::string(metric) + "_total", std::string(metric) + "persec"};
}

// --- kafka.server -------------------------------------------------------------------------------

struct TrafficMetric {
  std::string_view name;
  std::string_view help;
  std::uint64_t (*of)(const Traffic&);
};

constexpr TrafficMetric kTrafficMetrics[] = {
    {"messagesin", "Records from producers, coordinators and links",
     [](const Traffic& t) { return t.appended_records + t.own_records; }},
    {"bytesin", "Bytes from producers, coordinators and links",
     [](const Traffic& t) { return t.appended_bytes + t.own_bytes; }},
    {"bytesout", "Bytes sent to consumers", [](const Traffic& t) { return t.read_bytes; }},
    {"bytesrejected", "Bytes of batches that were too large",
     [](const Traffic& t) { return t.rejected_bytes; }},
    {"totalproducerequests", "Produce requests, counted for each partition",
     [](const Traffic& t) { return t.appends; }},
    {"failedproducerequests",
     "Batches refused for a reason other than a change of leaders, their size, their checksum or a "
     "failed disk",
     [](const Traffic& t) { return t.appends_failed; }},
    {"totalfetchrequests",
     "Reads of a partition by consumers and followers. Unlike Kafka, a broker does not read an "
     "idle partition for each fetch",
     [](const Traffic& t) { return t.reads; }},
    {"failedfetchrequests",
     "Reads that failed for a reason other than a change of leaders, their offset or a failed disk",
     [](const Traffic& t) { return t.reads_failed; }},
};

void kafka_topics(MetricsText& text, const NodeMetrics& metrics) {
  Traffic all;
  for (const ShardSnapshot& shard : metrics.node.shards) all += shard.requests.traffic;
  const std::size_t told = std::min(metrics.topics.topics.size(), kTopicsToldMax);
  for (const TrafficMetric& metric : kTrafficMetrics) {
    for (const std::string& name :
         counter_names("kafka_server_brokertopicmetrics_" + std::string(metric.name))) {
      text.describe(name, "counter",
                    std::string(metric.help) +
                        ": one series for each topic, and one without a label for all topics.");
      text.value(name, {}, static_cast<double>(metric.of(all)));
      for (std::size_t i = 0; i < told; ++i) {
        const TopicSnapshot& topic = metrics.topics.topics[i];
        text.value(name, {{"topic", topic.topic}}, static_cast<double>(metric.of(topic.traffic)));
      }
    }
  }
}

struct KafkaPartitionMetric {
  std::string_view name;
  std::string_view total;  // over the partitions that the node leads; empty: none
  std::string_view help;
  bool leader_only;
  double (*of)(const PartitionSnapshot&);
};

constexpr KafkaPartitionMetric kKafkaPartitionMetrics[] = {
    {"kafka_log_log_size", "", "Bytes of the partition's log on this node.", false,
     [](const PartitionSnapshot& p) { return static_cast<double>(p.bytes); }},
    {"kafka_log_log_logstartoffset", "", "First offset of the partition's log on this node.", false,
     [](const PartitionSnapshot& p) { return static_cast<double>(p.log_start.value()); }},
    {"kafka_log_log_logendoffset", "",
     "Offset of the next record of the partition's log on this node.", false,
     [](const PartitionSnapshot& p) { return static_cast<double>(p.log_end.value()); }},
    {"kafka_cluster_partition_replicascount", "",
     "Replicas of the partition, without those that a move is adding; only its leader reports it.",
     true, [](const PartitionSnapshot& p) { return static_cast<double>(p.replication_factor()); }},
    {"kafka_cluster_partition_insyncreplicascount", "",
     "In-sync replicas of the partition; only its leader reports it.", true,
     [](const PartitionSnapshot& p) { return static_cast<double>(p.in_sync); }},
    {"kafka_cluster_partition_underreplicated",
     "kafka_server_replicamanager_underreplicatedpartitions",
     "1 if fewer replicas are in sync than kafka_cluster_partition_replicascount; only its leader "
     "reports it.",
     true, [](const PartitionSnapshot& p) { return p.is_under_replicated() ? 1.0 : 0.0; }},
    {"kafka_cluster_partition_underminisr", "kafka_server_replicamanager_underminisrpartitioncount",
     "1 if too few replicas, racks or regions are in sync for acks=all; only the partition's "
     "leader reports it.",
     true, [](const PartitionSnapshot& p) { return p.under_min_isr ? 1.0 : 0.0; }},
    {"kafka_cluster_partition_atminisr", "kafka_server_replicamanager_atminisrpartitioncount",
     "1 if the loss of one in-sync replica could stop writes with acks=all; only the partition's "
     "leader reports it.",
     true, [](const PartitionSnapshot& p) { return p.at_min_isr ? 1.0 : 0.0; }},
    {"kafka_cluster_partition_laststableoffsetlag", "",
     "Offsets that read_committed consumers cannot read yet; only the partition's leader reports "
     "it.",
     true, [](const PartitionSnapshot& p) { return static_cast<double>(p.unstable_offsets); }},
};

void partition_metric(MetricsText& text, const NodeMetrics& metrics,
                      const KafkaPartitionMetric& metric) {
  double total = 0;
  std::size_t told = 0;
  text.describe(metric.name, "gauge", metric.help);
  for (const TopicSnapshot& topic : metrics.topics.topics) {
    for (const PartitionSnapshot& partition : topic.partitions) {
      const double number = metric.of(partition);
      if (partition.leads) total += number;
      if (told == kPartitionsToldMax || (metric.leader_only && !partition.leads)) continue;
      ++told;
      text.value(metric.name, {{"topic", topic.topic}, {"partition", partition.partition}}, number);
    }
  }
  if (!metric.total.empty()) {
    text.single(
        metric.total, "gauge",
        "Partitions that this node leads and for which " + std::string(metric.name) + " is 1.",
        total);
  }
}

void kafka_partitions(MetricsText& text, const NodeMetrics& metrics) {
  for (const KafkaPartitionMetric& metric : kKafkaPartitionMetrics)
    partition_metric(text, metrics, metric);
  const auto count = [&](std::string_view name, std::string_view help, auto counts) {
    std::ptrdiff_t found = 0;
    for (const TopicSnapshot& topic : metrics.topics.topics) {
      found += std::ranges::count_if(topic.partitions, counts);
    }
    text.single("kafka_server_replicamanager_" + std::string(name), "gauge", help,
                static_cast<double>(found));
  };
  count("partitioncount", "Partitions on this broker.", [](const auto&) { return true; });
  count("leadercount", "Partitions that this broker leads.", &PartitionSnapshot::leads);
  count("reassigningpartitions", "Partitions that this broker leads and that are being moved.",
        [](const PartitionSnapshot& p) { return p.leads && p.is_moving; });
  count("offlinereplicacount",
        "Replicas on this broker whose disk has failed, or whose log cannot be used.",
        &PartitionSnapshot::is_offline);
}

// Strimzi's configuration keeps the capital of the label clientId, and Confluent's does not.
void kafka_followers(MetricsText& text, const NodeMetrics& metrics) {
  constexpr std::string_view kLag = "kafka_server_fetcherlagmetrics_consumerlag";
  text.describe(kLag, "gauge",
                "Offsets by which a follower replica is behind the high watermark of its leader's "
                "last response.");
  std::int64_t most = 0;
  std::size_t told = 0;
  for (const TopicSnapshot& topic : metrics.topics.topics) {
    for (const PartitionSnapshot& partition : topic.partitions) {
      most = std::max(most, partition.lag);
      if (partition.follows == base::kNoBroker || told++ >= kPartitionsToldMax) continue;
      const std::string id = "ReplicaFetcherThread-0-" + std::to_string(partition.follows.value());
      text.value(kLag,
                 {{"clientId", id},
                  {"clientid", id},
                  {"topic", topic.topic},
                  {"partition", partition.partition}},
                 static_cast<double>(partition.lag));
    }
  }
  constexpr std::string_view kMost = "kafka_server_replicafetchermanager_maxlag";
  text.describe(kMost, "gauge", "The highest " + std::string(kLag) + " of this broker.");
  text.value(kMost, {{"clientId", "Replica"}, {"clientid", "Replica"}}, static_cast<double>(most));
}

// Kafka's numbers of its BrokerState.
double broker_state(std::string_view state) {
  constexpr std::pair<std::string_view, int> kStates[] = {{"STARTING", 1},
                                                          {"RECOVERY", 2},
                                                          {"RUNNING", 3},
                                                          {"PENDING_CONTROLLED_SHUTDOWN", 6},
                                                          {"SHUTTING_DOWN", 7}};
  for (const auto& [name, number] : kStates) {
    if (name == state) return number;
  }
  return 0;
}

void kafka_server(MetricsText& text, const NodeMetrics& metrics) {
  const NodeSnapshot& node = metrics.node;
  text.single("kafka_server_kafkaserver_brokerstate", "gauge",
              "The number of Kafka's broker state; 3 is running.", broker_state(node.lifecycle));
  text.single("kafka_server_fetchsessioncache_numincrementalfetchsessions", "gauge",
              "Incremental fetch sessions of consumers and followers.",
              sum(node, [](const ShardSnapshot& s) -> std::uint64_t {
                return s.fetch_sessions + s.follower_sessions;
              }));
  for (const std::string& name :
       counter_names("kafka_server_fetchsessioncache_incrementalfetchsessionevictions")) {
    text.single(name, "counter", "Fetch sessions of consumers that have made way for new ones.",
                sum(node, [](const ShardSnapshot& s) { return s.fetch_session_evictions; }));
  }
  text.single("kafka_log_logcleanermanager_uncleanable_partitions_count", "gauge",
              "Logs that cannot be compacted, of all directories.",
              sum(node, [](const ShardSnapshot& s) -> std::uint64_t {
                return s.storage.uncleanable_logs;
              }));
  const auto offline = std::ranges::count_if(
      node.directories,
      [](const storage::DirectorySpace& directory) { return !directory.offline.empty(); });
  text.single("kafka_log_logmanager_offlinelogdirectorycount", "gauge",
              "Data directories whose disk has failed.", static_cast<double>(offline));
}

// `server` is Kafka's name of a role's part of the process.
void kafka_process(MetricsText& text, const NodeMetrics& metrics, std::string_view server) {
  if (!metrics.process) return;
  const std::string family = "kafka_server_" + std::string(server) + "_linux_disk_";
  text.single(family + "read_bytes", "gauge",
              "Bytes that the process has read from disks, as the kernel counts them; reads from "
              "the page cache do not count.",
              static_cast<double>(metrics.process->disk_read_bytes));
  text.single(family + "write_bytes", "gauge",
              "Bytes that the process has written to disks, as the kernel counts them.",
              static_cast<double>(metrics.process->disk_written_bytes));
}

// As in Kafka, what has no sample is not a number.
double millis_of(std::optional<base::Duration> time) {
  return time ? seconds(*time) * 1e3 : std::numeric_limits<double>::quiet_NaN();
}

void kafka_quorum(MetricsText& text, const NodeMetrics& metrics) {
  const NodeSnapshot& node = metrics.node;
  const auto tell = [&](std::string_view name, std::string_view help, auto number) {
    for (const std::string_view group :
         {"kafka_server_raftmetrics_", "kafka_server_raft_metrics_"}) {
      text.single(std::string(group) + std::string(name), "gauge", help,
                  static_cast<double>(number));
    }
  };
  tell("current_leader", "Leader of the metadata quorum, or -1 without one.",
       node.quorum_leader.value());
  tell("current_epoch", "Epoch of the metadata quorum.", node.quorum_epoch.value());
  tell("high_watermark", "High watermark of the metadata log.",
       node.metadata_high_watermark.value());
  tell("log_end_offset", "End of the metadata log.", node.metadata_end.value());
  tell("current_vote", "The node for which this one has voted in the current epoch, or -1.",
       node.quorum.voted.value());
  tell("append_records_rate", "Metadata records a second that this node appends as the leader.",
       metrics.load.appended_rate);
  tell("fetch_records_rate", "Metadata records a second that this node fetches from the leader.",
       metrics.load.fetched_rate);
  tell("commit_latency_avg",
       "Mean milliseconds from the leader's append of metadata to its commit; NaN without a recent "
       "one.",
       millis_of(metrics.load.commit_time));
  tell("election_latency_max",
       "Milliseconds of the longest election in which this node has stood in the last minute; NaN "
       "without one.",
       millis_of(node.quorum.election_time));
  constexpr std::string_view kState = "kafka_server_raftmetrics_current_state";
  text.describe(kState, "gauge",
                "Always 1; the label is the node's state in the quorum, such as leader, follower "
                "or observer.");
  text.value(kState, {{"current_state", node.quorum.state}}, 1);
  const auto count = [&](std::string_view name, std::string_view help, std::uint64_t number) {
    text.single("kafka_server_raftchannelmetrics_" + std::string(name) + "_total", "counter", help,
                static_cast<double>(number));
  };
  const broker::QuorumTraffic& traffic = node.quorum.traffic;
  count("request", "Requests that this node has sent to others of the quorum.", traffic.requests);
  count("response", "Responses to this node's requests to the quorum.", traffic.responses);
  count("outgoing_byte", "Bytes of this node's requests to the quorum, without headers.",
        traffic.sent_bytes);
  count("incoming_byte", "Bytes of the quorum's responses to this node, without headers.",
        traffic.received_bytes);
}

constexpr TrafficMetric kReplicationMetrics[] = {
    {"kafka_server_replicamanager_isrshrinks",
     "Times that a leader on this broker has taken followers out of its ISR. What the controller "
     "does for a fenced broker or a move does not count.",
     [](const Traffic& t) { return t.isr_shrinks; }},
    {"kafka_server_replicamanager_isrexpands",
     "Times that a leader on this broker has added followers to its ISR.",
     [](const Traffic& t) { return t.isr_expands; }},
    {"kafka_server_brokertopicmetrics_replicationbytesin", "Bytes fetched from leaders.",
     [](const Traffic& t) { return t.replicated_in_bytes; }},
    {"kafka_server_brokertopicmetrics_replicationbytesout", "Bytes sent to followers.",
     [](const Traffic& t) { return t.replicated_out_bytes; }},
};

void kafka_replication(MetricsText& text, const NodeMetrics& metrics) {
  Traffic all;
  for (const ShardSnapshot& shard : metrics.node.shards) all += shard.requests.traffic;
  for (const TrafficMetric& metric : kReplicationMetrics) {
    for (const std::string& name : counter_names(metric.name)) {
      text.single(name, "counter", metric.help, static_cast<double>(metric.of(all)));
    }
  }
}

// --- kafka.controller, kafka.coordinator --------------------------------------------------------

void kafka_controller(MetricsText& text, const NodeMetrics& metrics) {
  const bool active = metrics.topics.controller.has_value();
  const broker::ControllerSnapshot seen = metrics.topics.controller.value_or(
      metrics.topics.standby.value_or(broker::ControllerSnapshot{}));
  const auto tell = [&](std::string_view name, std::string_view help, std::size_t number) {
    text.single("kafka_controller_kafkacontroller_" + std::string(name), "gauge", help,
                static_cast<double>(number));
  };
  tell("activecontrollercount", "1 on the active controller.", active ? 1 : 0);
  tell("globaltopiccount", "Topics of the cluster.", metrics.node.topics);
  tell("globalpartitioncount", "Partitions of the cluster.", metrics.node.partitions);
  tell("activebrokercount", "Brokers that are not fenced; each controller reports it.",
       seen.brokers_active);
  tell("fencedbrokercount", "Fenced brokers; each controller reports it.", seen.brokers_fenced);
  tell("offlinepartitionscount", "Partitions without a leader; each controller reports it.",
       seen.partitions_offline);
  tell("preferredreplicaimbalancecount",
       "Partitions whose leader is not their preferred replica; each controller reports it.",
       seen.partitions_not_preferred);
  for (const std::string& name :
       counter_names("kafka_controller_controllerstats_uncleanleaderelections")) {
    text.single(name, "counter",
                "Unclean elections that this node has made as the active controller.",
                static_cast<double>(metrics.node.unclean_elections));
  }
}

struct GroupsMetric {
  std::string_view name;
  std::uint64_t (*of)(const ShardSnapshot&);
  std::string_view help = {};  // not of a state, which is a label
};

std::uint64_t classic_groups(const ShardSnapshot& s) {
  return s.groups.empty + s.groups.preparing_rebalance + s.groups.completing_rebalance +
         s.groups.stable;
}

constexpr GroupsMetric kConsumerGroupStates[] = {
    {"empty", [](const ShardSnapshot& s) { return s.groups.consumer_empty; }},
    {"assigning", [](const ShardSnapshot& s) { return s.groups.consumer_assigning; }},
    {"reconciling", [](const ShardSnapshot& s) { return s.groups.consumer_reconciling; }},
    {"stable", [](const ShardSnapshot& s) { return s.groups.consumer_stable; }},
};

constexpr GroupsMetric kShareGroupStates[] = {
    {"empty", [](const ShardSnapshot& s) { return s.groups.share_empty; }},
    {"stable", [](const ShardSnapshot& s) { return s.groups.share_stable; }},
};

constexpr GroupsMetric kStreamsGroupsByState[] = {
    {"empty", [](const ShardSnapshot& s) { return s.groups.streams_empty; }},
    {"not_ready", [](const ShardSnapshot& s) { return s.groups.streams_not_ready; }},
    {"assigning", [](const ShardSnapshot& s) { return s.groups.streams_assigning; }},
    {"reconciling", [](const ShardSnapshot& s) { return s.groups.streams_reconciling; }},
    {"stable", [](const ShardSnapshot& s) { return s.groups.streams_stable; }},
};

constexpr GroupsMetric kGroupsMetrics[] = {
    {"numgroups", &classic_groups, "Classic groups that this node coordinates."},
    {"numgroupsempty", [](const ShardSnapshot& s) { return s.groups.empty; },
     "Classic groups in the state Empty."},
    {"numgroupspreparingrebalance",
     [](const ShardSnapshot& s) { return s.groups.preparing_rebalance; },
     "Classic groups in the state PreparingRebalance."},
    {"numgroupscompletingrebalance",
     [](const ShardSnapshot& s) { return s.groups.completing_rebalance; },
     "Classic groups in the state CompletingRebalance."},
    {"numgroupsstable", [](const ShardSnapshot& s) { return s.groups.stable; },
     "Classic groups in the state Stable."},
    {"numgroupsdead", [](const ShardSnapshot&) -> std::uint64_t { return 0; },
     "Always 0: a classic group that ends is removed at once."},
    {"numoffsets", [](const ShardSnapshot& s) { return s.groups.offsets; },
     "Committed offsets of the groups that this node coordinates."},
};

void kafka_groups(MetricsText& text, const NodeMetrics& metrics) {
  for (const GroupsMetric& metric : kGroupsMetrics) {
    text.single("kafka_coordinator_group_groupmetadatamanager_" + std::string(metric.name), "gauge",
                metric.help, sum(metrics.node, metric.of));
  }
  constexpr std::string_view kSharesByState =
      "kafka_server_group_coordinator_metrics_share_group_count";
  text.describe(kSharesByState, "gauge", "Share groups.");
  for (const GroupsMetric& state : kShareGroupStates) {
    text.value(kSharesByState, {{"state", state.name}}, sum(metrics.node, state.of));
  }
  constexpr std::string_view kByState =
      "kafka_server_group_coordinator_metrics_consumer_group_count";
  text.describe(kByState, "gauge", "Groups of the consumer protocol.");
  for (const GroupsMetric& state : kConsumerGroupStates) {
    text.value(kByState, {{"state", state.name}}, sum(metrics.node, state.of));
  }
  constexpr std::string_view kOfStreams =
      "kafka_server_group_coordinator_metrics_streams_group_count";
  text.describe(kOfStreams, "gauge", "Streams groups.");
  for (const GroupsMetric& state : kStreamsGroupsByState) {
    text.value(kOfStreams, {{"state", state.name}}, sum(metrics.node, state.of));
  }
}

// --- kafka.network ------------------------------------------------------------------------------

struct TimesMetric {
  std::string_view name;
  std::optional<Phase> phase;  // none: the whole time
  std::string_view help;
};

constexpr TimesMetric kTimesMetrics[] = {
    {"totaltimems", std::nullopt, "The whole time of a request"},
    {"requestqueuetimems", Phase::kQueue,
     "Time that a request waits behind earlier ones of its connection"},
    {"localtimems", Phase::kHandle, "Time in which a request is being served"},
    {"remotetimems", Phase::kWait,
     "Time that a request waits for the disk, for records or for a group's members"},
    {"responsequeuetimems", Phase::kOrder, "Time that a response waits behind earlier ones"},
    {"responsesendtimems", Phase::kSend, "Time until the client has taken a response"},
};

constexpr std::pair<std::string_view, std::uint64_t> kQuantiles[] = {
    {"0.50", 500}, {"0.75", 750}, {"0.95", 950}, {"0.98", 980}, {"0.99", 990}, {"0.999", 999}};

const broker::RequestTimes& times_of(const broker::ApiStats& api, const TimesMetric& metric) {
  return metric.phase ? api.phases[static_cast<std::size_t>(*metric.phase)] : api.total;
}

// Kafka counts each fetch twice: as Fetch, and by who has sent it.
void for_each_request(const broker::Admin& admin, const broker::RequestStats& stats, auto tell) {
  for (const broker::ApiStats& api : stats.apis()) {
    tell(admin.api_name(static_cast<std::int16_t>(api.key)), api);
    if (api.key != wire::ApiKey::kFetch) continue;
    broker::ApiStats of_consumers = api;
    of_consumers.subtract_times(stats.follower_fetches);
    tell("FetchConsumer", of_consumers);
    tell("FetchFollower", stats.follower_fetches);
  }
}

void kafka_errors(MetricsText& text, const broker::Admin& admin,
                  const broker::RequestStats& total) {
  for (const std::string& metric : counter_names("kafka_network_requestmetrics_errors")) {
    text.describe(metric, "counter", "Errors in responses; there is no series for NONE.");
    for (const broker::ApiStats& api : total.apis()) {
      for (const auto& [code, times] : api.errors.all()) {
        text.value(metric,
                   {{"request", admin.api_name(static_cast<std::int16_t>(api.key))},
                    {"error", wire::name(code)}},
                   static_cast<double>(times));
      }
    }
  }
}

void kafka_requests(MetricsText& text, const broker::Admin& admin, const NodeMetrics& metrics) {
  broker::RequestStats total;
  for (const ShardSnapshot& shard : metrics.node.shards) total += shard.requests;
  kafka_errors(text, admin, total);
  for (const std::string& metric : counter_names("kafka_network_requestmetrics_requests")) {
    text.describe(
        metric, "counter",
        "Requests that got a response. A fetch counts as Fetch, and as FetchConsumer or "
        "FetchFollower. A relayed request counts at the broker that its client has reached.");
    for_each_request(admin, total, [&](std::string_view name, const broker::ApiStats& api) {
      text.value(metric, {{"request", name}}, static_cast<double>(api.total.count() - api.relayed));
    });
  }
  for (const TimesMetric& metric : kTimesMetrics) {
    const std::string family = "kafka_network_requestmetrics_" + std::string(metric.name);
    text.describe(family, "summary",
                  std::string(metric.help) +
                      ", in milliseconds. Quantiles are of the last one to two minutes.");
    for_each_request(admin, metrics.load.requests,
                     [&](std::string_view name, const broker::ApiStats& api) {
                       for (const auto& [quantile, per_mille] : kQuantiles) {
                         text.value(family, {{"request", name}, {"quantile", quantile}},
                                    seconds(times_of(api, metric).percentile(per_mille)) * 1e3);
                       }
                     });
    for_each_request(admin, total, [&](std::string_view name, const broker::ApiStats& api) {
      text.value(family + "_count", {{"request", name}},
                 static_cast<double>(times_of(api, metric).count()));
    });
  }
}

// The two configurations spell the family and the label of the processor differently.
void connection_metric(MetricsText& text, std::string_view name, std::string_view help,
                       const auto& by_loop, auto of) {
  for (const std::string_view family :
       {"kafka_server_socket_server_metrics_", "kafka_server_socketservermetrics_"}) {
    const std::string metric = std::string(family) + std::string(name);
    text.describe(metric, name.ends_with("_total") ? "counter" : "gauge", help);
    for (std::size_t i = 0; i < by_loop.size(); ++i) {
      for (const auto& [listener, stats] : by_loop[i]) {
        text.value(metric,
                   {{"listener", listener}, {"networkProcessor", i}, {"network_processor", i}},
                   static_cast<double>(std::invoke(of, stats)));
      }
    }
  }
}

void kafka_connections(MetricsText& text, const NodeMetrics& metrics) {
  using broker::ListenerStats;
  std::vector<broker::StatsByListener> totals;
  totals.reserve(metrics.node.shards.size());
  for (const ShardSnapshot& shard : metrics.node.shards) totals.push_back(shard.listeners);
  connection_metric(text, "connection_count",
                    "Open connections; the processor is the number of the event loop.", totals,
                    [](const ListenerStats& stats) { return stats.accepted - stats.closed; });
  connection_metric(text, "connection_creation_total", "Connections accepted.", totals,
                    &ListenerStats::accepted);
  connection_metric(text, "connection_close_total", "Connections that have ended.", totals,
                    &ListenerStats::closed);
  connection_metric(text, "failed_authentication_total",
                    "Logins that have failed, with SASL or with a certificate.", totals,
                    &ListenerStats::failed_logins);
  connection_metric(text, "connection_creation_rate", "Connections accepted a second.",
                    metrics.load.connections, &ConnectionRates::accepted);
  connection_metric(text, "connection_close_rate", "Connections that end a second.",
                    metrics.load.connections, &ConnectionRates::closed);
}

void kafka_network(MetricsText& text, const NodeMetrics& metrics) {
  for (const std::string_view name :
       {"kafka_network_socketserver_networkprocessoravgidle_percent",
        "kafka_network_socketserver_networkprocessoravgidlepercent",
        "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent",
        "kafka_server_kafkarequesthandlerpool_requesthandleravgidlepercent_oneminuterate"}) {
    text.single(name, "gauge",
                "Share of the last one to two minutes in which the event loops were idle, 0 to 1. "
                "They do the work of Kafka's network and handler threads.",
                metrics.load.idle);
  }
  text.single("kafka_network_requestchannel_requestqueuesize", "gauge",
              "Jobs that wait for an event loop.",
              sum(metrics.node, [](const ShardSnapshot& s) { return s.loop.queue_depth; }));
  text.single("kafka_network_requestchannel_responsequeuesize", "gauge",
              "Responses that are ready, and not yet sent.",
              sum(metrics.node,
                  [](const ShardSnapshot& s) -> std::uint64_t { return s.responses_waiting; }));
}

}  // namespace

void add_kafka_metrics(MetricsText& text, const broker::Admin& admin, const NodeMetrics& metrics) {
  if (metrics.node.is_broker) {
    kafka_topics(text, metrics);
    kafka_partitions(text, metrics);
    kafka_followers(text, metrics);
    kafka_server(text, metrics);
    kafka_replication(text, metrics);
    kafka_groups(text, metrics);
    kafka_process(text, metrics, "kafkaserver");
  }
  if (metrics.node.is_controller) {
    kafka_controller(text, metrics);
    kafka_process(text, metrics, "controllerserver");
  }
  kafka_quorum(text, metrics);
  kafka_requests(text, admin, metrics);
  kafka_connections(text, metrics);
  kafka_network(text, metrics);
}

}  // namespace moldau::console
