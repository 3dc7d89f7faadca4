#include <algorithm>
#include <string>

#include "metrics/metrics_parts.h"

namespace moldau::console {
namespace {

using broker::ApiStats;
using broker::NodeSnapshot;
using broker::PartitionSnapshot;
using broker::ShardSnapshot;
using broker::TopicSnapshot;

void node_part(MetricsText& text, const NodeSnapshot& node) {
  text.describe("moldau_node_info", "gauge",
                "Always 1. The label state is Kafka's broker state: RUNNING when all is well.");
  text.value(
      "moldau_node_info",
      {{"node_id", node.node_id}, {"cluster_id", node.cluster_id}, {"state", node.lifecycle}}, 1);
  text.single(
      "moldau_quorum_leader", "gauge",
      "Node that leads the metadata quorum; -1 when there is none, and nothing can be changed.",
      node.quorum_leader.value());
  text.single("moldau_quorum_epoch", "gauge",
              "Epoch of the metadata quorum, which grows with each election; frequent elections "
              "mean an unsteady network or disk.",
              node.quorum_epoch.value());
  text.single(
      "moldau_metadata_offset", "gauge",
      "Last metadata offset in force here; a node that stays behind the others has stale metadata.",
      static_cast<double>(node.metadata_offset.value()));
  text.single("moldau_cluster_topics", "gauge", "Topics of the cluster.",
              static_cast<double>(node.topics));
  text.single("moldau_cluster_partitions", "gauge", "Partitions of the cluster.",
              static_cast<double>(node.partitions));
  text.describe("moldau_cluster_nodes", "gauge",
                "Nodes that the cluster should have: its registered brokers and its voters.");
  if (node.nodes) text.value("moldau_cluster_nodes", {}, static_cast<double>(*node.nodes));
}

void health_part(MetricsText& text, const broker::Health& health) {
  text.describe("moldau_problems", "gauge",
                "How many partitions, topics, groups or directories have the problem that the "
                "label kind names. moldau help KIND explains it.");
  for (const broker::HealthKindInfo& info : broker::kHealthKinds) {
    if (!info.is_problem) continue;
    text.value("moldau_problems", {{"kind", info.name}},
               static_cast<double>(health.of(info.kind).count));
  }
  text.single("moldau_partitions_not_served", "gauge",
              "Replicas on this node whose log cannot be opened or read.",
              static_cast<double>(health.of(broker::HealthKind::kPartitionNotServed).count));
}

// Only where the cluster's active controller is: one node has them.
void controller_part(MetricsText& text, const broker::ControllerSnapshot& seen) {
  text.describe("moldau_cluster_brokers", "gauge",
                "Brokers by state, active or fenced; only the active controller reports it.");
  text.value("moldau_cluster_brokers", {{"state", "active"}},
             static_cast<double>(seen.brokers_active));
  text.value("moldau_cluster_brokers", {{"state", "fenced"}},
             static_cast<double>(seen.brokers_fenced));
  text.single("moldau_cluster_partitions_offline", "gauge",
              "Partitions without a leader; only the active controller reports it.",
              static_cast<double>(seen.partitions_offline));
  text.single("moldau_cluster_partitions_not_preferred", "gauge",
              "Partitions whose leader is not their preferred (first) replica; only the active "
              "controller reports it.",
              static_cast<double>(seen.partitions_not_preferred));
}

struct ShardMetric {
  std::string_view name;
  std::string_view type;
  std::string_view help;
  double (*of)(const ShardSnapshot&);
};

constexpr ShardMetric kShardMetrics[] = {
    {"moldau_partitions", "gauge", "Partitions held here.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.partitions); }},
    {"moldau_partitions_opening", "gauge",
     "Partitions on this node whose log is being opened or removed; they are served when they are "
     "ready.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.partitions_opening); }},
    {"moldau_connections", "gauge", "Open connections of clients.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.connections); }},
    {"moldau_connections_accepted_total", "counter",
     "Connections accepted; many a second mean that clients keep reconnecting.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.connections_accepted); }},
    {"moldau_logins_total", "counter",
     "SASL logins that succeeded, renewals of a session included.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.requests.logins); }},
    {"moldau_failed_logins_total", "counter",
     "SASL logins that failed, and clients that sent a request without logging in.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.requests.failed_logins); }},
    {"moldau_requests_running", "gauge", "Requests being served, those that wait included.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.requests_running); }},
    {"moldau_requests_parked", "gauge",
     "Fetch, JoinGroup and SyncGroup requests being served, which may wait for records or for "
     "members, as in Kafka's purgatory; at most one for each connection.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.requests_parked); }},
    {"moldau_received_bytes_total", "counter", "All bytes from the network.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.loop.bytes_received); }},
    {"moldau_sent_bytes_total", "counter", "All bytes sent to the network.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.loop.bytes_sent); }},
    {"moldau_fetch_sessions", "gauge",
     "Incremental fetch sessions; at most max.incremental.fetch.session.cache.slots.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.fetch_sessions); }},
    {"moldau_groups", "gauge", "Groups that this node coordinates.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.groups.groups); }},
    {"moldau_groups_rebalancing", "gauge",
     "Groups that this node coordinates and whose members wait for each other, or for partitions.",
     [](const ShardSnapshot& s) {
       return static_cast<double>(s.groups.preparing_rebalance + s.groups.completing_rebalance +
                                  s.groups.consumer_assigning + s.groups.consumer_reconciling +
                                  s.groups.streams_assigning + s.groups.streams_reconciling);
     }},
    {"moldau_group_members", "gauge", "Members of the groups that this node coordinates.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.groups.members); }},
    {"moldau_group_offsets", "gauge", "Partitions for which a group has committed an offset.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.groups.offsets); }},
    {"moldau_group_rebalances_total", "counter",
     "Completed rebalances of classic groups, and new epochs of the other kinds of group; it keeps "
     "growing when members come and go, or are too slow for max.poll.interval.ms.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.groups.rebalances); }},
    {"moldau_offset_commits_total", "counter", "Offsets committed, by partition.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.groups.offset_commits); }},
    {"moldau_share_coordinator_partitions", "gauge",
     "Partitions of share groups whose state this node keeps.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.groups.share_states); }},
    {"moldau_share_coordinator_records_total", "counter",
     "Records that this node's share coordinator has made for __share_group_state.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.groups.share_state_records); }},
    {"moldau_transactional_ids", "gauge", "Transactional ids that this node coordinates.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.transactions.ids); }},
    {"moldau_transactions_open", "gauge",
     "Transactions that this node coordinates and that are open, or have ended but still lack "
     "their markers.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.transactions.open); }},
    {"moldau_transactions_committed_total", "counter", "Transactions committed.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.transactions.committed); }},
    {"moldau_transactions_aborted_total", "counter",
     "Transactions aborted, by their producer or by the coordinator.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.transactions.aborted); }},
    {"moldau_transactions_timed_out_total", "counter",
     "Transactions that the coordinator has aborted because they exceeded their "
     "transaction.timeout.ms.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.transactions.timed_out); }},
    {"moldau_transaction_marker_retries_total", "counter",
     "Failed attempts to write a marker; it grows while a partition has no leader or too few "
     "replicas in sync.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.transactions.marker_retries); }},
    {"moldau_appended_bytes_total", "counter",
     "Bytes of the batches from producers, as they arrived.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.requests.traffic.appended_bytes); }},
    {"moldau_appended_records_total", "counter", "Records from producers.",
     [](const ShardSnapshot& s) {
       return static_cast<double>(s.requests.traffic.appended_records);
     }},
    {"moldau_fetched_bytes_total", "counter", "Bytes of the batches sent to consumers.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.requests.traffic.read_bytes); }},
    {"moldau_log_open_files", "gauge", "Open segments and indexes.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.storage.open_files); }},
    {"moldau_log_pending_bytes", "gauge",
     "Bytes that are appended and not yet durable; from 64 MiB on producers wait.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.storage.pending_bytes); }},
    {"moldau_commit_rounds_total", "counter",
     "Group commits: rounds in which an event loop makes the pending appends of its logs durable.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.storage.rounds); }},
    {"moldau_journaled_bytes_total", "counter",
     "Bytes made durable by the journal, the file that takes small appends of many partitions with "
     "one write.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.storage.journaled_bytes); }},
    {"moldau_staged_bytes_total", "counter",
     "The part of moldau_journaled_bytes_total that was copied for the journal already when it was "
     "appended.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.storage.staged_bytes); }},
    {"moldau_synced_in_place_bytes_total", "counter",
     "Bytes made durable by a sync of their own segment file, and not through the journal.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.storage.in_place_bytes); }},
    {"moldau_written_directly_bytes_total", "counter",
     "The part of moldau_synced_in_place_bytes_total that bypassed the page cache.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.storage.direct_bytes); }},
    {"moldau_syncs_in_place_total", "counter",
     "Times that a log's own segment file was synced to make appends durable; "
     "moldau_synced_in_place_bytes_total has their bytes.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.storage.in_place_syncs); }},
    {"moldau_deferred_bytes", "gauge",
     "Bytes that are durable in the journal, and not yet written to their segments; they count as "
     "memory of the cache of the newest batches (tail_cache).",
     [](const ShardSnapshot& s) { return static_cast<double>(s.storage.deferred_bytes); }},
    {"moldau_deferred_writes_total", "counter",
     "Deferred writes: writes to a segment of bytes that were already durable in the journal.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.storage.deferred_writes); }},
    {"moldau_page_cache_returned_bytes_total", "counter",
     "Written bytes that the node has released from the page cache, because they are older than "
     "the newest moldau.page.cache.bytes, or because the node's own cache of the newest batches "
     "serves all readers.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.storage.forgotten_bytes); }},
    {"moldau_reserved_bytes_total", "counter",
     "Disk space preallocated for growing segments: a quarter of a segment's size at a time, from "
     "1 to 64 MiB, given back at a roll and at a clean stop. du shows that space. ls does not, "
     "except for up to 32 KiB of zeros after the last append.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.storage.reserved_bytes); }},
    {"moldau_reads_cached_total", "counter", "Reads answered from memory.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.storage.reads_cached); }},
    {"moldau_reads_disk_total", "counter", "Reads that needed the disk: consumers that are behind.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.storage.reads_disk); }},
    {"moldau_damaged_ranges_total", "counter",
     "Corrupt ranges of bytes that the node has moved out of segments, into files beside them; the "
     "node's log names each.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.storage.damaged_ranges); }},
    {"moldau_lost_offsets_total", "counter", "Offsets whose records were lost to damaged files.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.storage.lost_offsets); }},
    {"moldau_cleaner_runs_total", "counter", "Logs compacted.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.storage.cleaner_runs); }},
    {"moldau_cleaner_read_bytes_total", "counter", "Bytes that compaction has read.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.storage.cleaner_read_bytes); }},
    {"moldau_cleaner_written_bytes_total", "counter", "Bytes that compaction has written.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.storage.cleaner_written_bytes); }},
    {"moldau_cleaner_left_bytes", "gauge", "Bytes that the running compactions have still to read.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.storage.cleaner_left_bytes); }},
    {"moldau_cleaner_dirty_bytes", "gauge",
     "Bytes that wait for compaction, as of the last check (every log.cleaner.backoff.ms).",
     [](const ShardSnapshot& s) { return static_cast<double>(s.storage.dirty_bytes); }},
    {"moldau_cleaner_oldest_dirty_seconds", "gauge",
     "Age of the oldest record that waits for compaction. If it keeps growing, compaction does not "
     "keep up, or min.cleanable.dirty.ratio is not reached.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.storage.oldest_dirty_ms) / 1e3; }},
    {"moldau_cleaner_failed_logs", "gauge", "Logs that cannot be compacted.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.storage.uncleanable_logs); }},
    {"moldau_loop_busy_seconds_total", "counter",
     "Time in which a thread ran the event loop; its rate is how busy the loop is, 1 at most. "
     "Light loops share a thread.",
     [](const ShardSnapshot& s) { return seconds(s.loop.busy); }},
    {"moldau_loop_seconds_total", "counter", "Time since the loop started.",
     [](const ShardSnapshot& s) { return seconds(s.loop.uptime); }},
    {"moldau_loop_queue_depth", "gauge",
     "Jobs that were waiting when the event loop began its last iteration; if it is often in the "
     "thousands, the loop does not keep up.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.loop.queue_depth); }},
    {"moldau_loop_queue_depth_max", "gauge",
     "The highest value that moldau_loop_queue_depth has had.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.loop.queue_depth_max); }},
    {"moldau_disk_operations_in_flight", "gauge", "Reads, writes and syncs under way.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.loop.disk_in_flight); }},
    {"moldau_disk_operations_total", "counter", "Disk reads, writes and syncs that have finished.",
     [](const ShardSnapshot& s) { return static_cast<double>(s.loop.disk_operations); }},
};

void shard_part(MetricsText& text, const NodeSnapshot& node) {
  for (const ShardMetric& metric : kShardMetrics) {
    text.describe(metric.name, metric.type, metric.help);
    for (std::size_t i = 0; i < node.shards.size(); ++i) {
      text.value(metric.name, {{"loop", i}}, metric.of(node.shards[i]));
    }
  }
}

void memory_part(MetricsText& text, const NodeMetrics& metrics) {
  constexpr std::string_view kName = "moldau_memory_bytes";
  text.describe(
      kName, "gauge",
      "Memory by what it is for: requests being read or served, answers that clients have not "
      "taken, tail_cache (recent batches for readers who keep up), indexes that readers needed, "
      "and estimates for groups, producers, fetch_sessions, compaction and metadata.");
  for (std::size_t i = 0; i < metrics.node.shards.size(); ++i) {
    const ShardSnapshot& shard = metrics.node.shards[i];
    const auto owner = [&](std::string_view name, std::size_t bytes) {
      text.value(kName, {{"loop", i}, {"owner", name}}, static_cast<double>(bytes));
    };
    owner("requests", shard.frame_bytes);
    owner("answers", shard.answer_bytes);
    owner("tail_cache", shard.storage.tail_cache_bytes);
    owner("indexes", shard.storage.index_bytes);
    owner("groups", shard.groups.memory_bytes);
    owner("producers", shard.storage.producer_bytes);
    owner("fetch_sessions", shard.fetch_session_bytes);
    owner("compaction", shard.storage.cleaner_map_bytes);
    // All loops share it.
    if (i == 0) owner("metadata", metrics.node.metadata_bytes);
  }
  if (!metrics.process) return;
  text.describe("moldau_heap_bytes", "gauge",
                "Heap memory that the allocator has given out (used: what moldau_memory_bytes "
                "counts, and all else) and that it keeps for reuse (free).");
  text.value("moldau_heap_bytes", {{"state", "used"}},
             static_cast<double>(metrics.process->heap_used_bytes));
  text.value("moldau_heap_bytes", {{"state", "free"}},
             static_cast<double>(metrics.process->heap_free_bytes));
  text.single(
      "moldau_idle_poll_seconds_total", "counter",
      "The part of process_cpu_seconds_total that idle cores have spent polling; the rest is work.",
      seconds(metrics.process->idle_poll));
}

// Buckets end at 2^power microseconds: 64 us to 33 s.
constexpr unsigned kFirstPower = 6;
constexpr unsigned kLastPower = 25;

template <class Times>
void histogram(MetricsText& text, const std::string& name,
               std::pair<std::string_view, LabelValue> label, const Times& times) {
  for (unsigned power = kFirstPower; power <= kLastPower; ++power) {
    char bound[16];
    std::snprintf(bound, sizeof bound, "%.9g", static_cast<double>(1ULL << power) / 1e6);
    text.value(name + "_bucket", {label, {"le", bound}},
               static_cast<double>(times.below_power(power)));
  }
  text.value(name + "_bucket", {label, {"le", "+Inf"}}, static_cast<double>(times.count()));
  text.value(name + "_sum", {label}, seconds(times.total()));
  text.value(name + "_count", {label}, static_cast<double>(times.count()));
}

void commit_part(MetricsText& text, const NodeSnapshot& node) {
  storage::CommitTimes journaled;
  storage::CommitTimes in_place;
  std::uint32_t used_percent = 0;
  for (const ShardSnapshot& shard : node.shards) {
    journaled.merge(shard.storage.journaled);
    in_place.merge(shard.storage.synced_in_place);
    used_percent = std::max(used_percent, shard.storage.journal_used_percent);
  }
  text.describe("moldau_commit_seconds", "histogram",
                "Time until the batches appended to a log are on disk, which is the main part of "
                "Produce's latency. way is journal (small appends of many logs share one sync of "
                "the journal) or in_place (large appends are synced in their own segment).");
  histogram(text, "moldau_commit_seconds", {"way", "journal"}, journaled);
  histogram(text, "moldau_commit_seconds", {"way", "in_place"}, in_place);
  text.single("moldau_journal_used_ratio", "gauge",
              "How full the journal of small appends is, 0 to 1; always full means a disk that "
              "cannot keep up.",
              used_percent / 100.0);
}

struct DirectoryMetric {
  std::string_view name;
  std::string_view help;
  double (*of)(const storage::DirectorySpace&);
};

constexpr DirectoryMetric kDirectoryMetrics[] = {
    {"moldau_disk_free_bytes",
     "Free space on the disk of the log directory, less the bytes that are about to be written "
     "there.",
     [](const storage::DirectorySpace& d) { return static_cast<double>(d.free_bytes); }},
    {"moldau_disk_reserve_bytes",
     "The part of the disk's free space that records may not use: moldau.disk.reserve.bytes.",
     [](const storage::DirectorySpace& d) { return static_cast<double>(d.reserve_bytes); }},
    {"moldau_disk_full",
     "1 while records are refused because the directory's disk is full, until twice the reserve is "
     "free.",
     [](const storage::DirectorySpace& d) { return d.full ? 1.0 : 0.0; }},
};

void directory_part(MetricsText& text, const NodeSnapshot& node) {
  for (const DirectoryMetric& metric : kDirectoryMetrics) {
    text.describe(metric.name, "gauge", metric.help);
    for (const storage::DirectorySpace& directory : node.directories) {
      if (!directory.offline.empty()) continue;
      text.value(metric.name, {{"directory", directory.path}}, metric.of(directory));
    }
  }
  text.describe("moldau_directory_offline", "gauge",
                "1 when the directory's disk has failed. Nothing in the directory is served then, "
                "and it has no other metric.");
  for (const storage::DirectorySpace& directory : node.directories) {
    text.value("moldau_directory_offline", {{"directory", directory.path}},
               directory.offline.empty() ? 0 : 1);
  }
}

constexpr std::pair<broker::Phase, std::string_view> kPhaseNames[] = {
    {broker::Phase::kQueue, "queue"}, {broker::Phase::kHandle, "handle"},
    {broker::Phase::kWait, "wait"},   {broker::Phase::kOrder, "order"},
    {broker::Phase::kSend, "send"},
};

struct ApiMetric {
  std::string_view name;
  std::string_view help;
  double (*of)(const ApiStats&);
};

constexpr ApiMetric kApiMetrics[] = {
    {"moldau_slow_requests_total",
     "Requests that took longer than moldau.slow.request.ms; time in which a request waits on "
     "purpose, as a fetch does for records, does not count.",
     [](const ApiStats& a) { return static_cast<double>(a.slow); }},
    {"moldau_throttled_requests_total",
     "Requests after which the client had to pause: for a quota, or as a fetch beyond "
     "moldau.parked.requests.max.",
     [](const ApiStats& a) { return static_cast<double>(a.throttled); }},
    {"moldau_throttled_seconds_total",
     "Total time for which clients were throttled, as the responses told them.",
     [](const ApiStats& a) { return seconds(a.throttle_time); }},
    {"moldau_request_charged_bytes_total",
     "Memory that the node expected requests to take, and counted against its budget before "
     "serving them; without the records that fetches read.",
     [](const ApiStats& a) { return static_cast<double>(a.charged_bytes); }},
};

void request_part(MetricsText& text, const broker::Admin& admin, const NodeSnapshot& node) {
  broker::RequestStats total;
  for (const ShardSnapshot& shard : node.shards) total += shard.requests;
  const auto name_of = [&](const ApiStats& api) {
    return admin.api_name(static_cast<std::int16_t>(api.key));
  };
  text.describe("moldau_request_seconds", "histogram",
                "From the arrival of a request's last byte until its response is sent. Fetch, "
                "JoinGroup and SyncGroup wait on purpose.");
  for (const ApiStats& api : total.apis()) {
    histogram(text, "moldau_request_seconds", {"api", name_of(api)}, api.total);
  }
  text.describe(
      "moldau_request_phase_seconds_total", "counter",
      "Time that requests have spent in each phase. queue: waiting behind earlier requests of the "
      "connection; handle: being served; wait: a Produce waits until its records are on disk, "
      "other requests wait for records or for members of a group; order: the response waits behind "
      "earlier ones; send: until the client has taken the response.");
  for (const ApiStats& api : total.apis()) {
    for (const auto& [phase, name] : kPhaseNames) {
      text.value("moldau_request_phase_seconds_total", {{"api", name_of(api)}, {"phase", name}},
                 seconds(api.phases[static_cast<std::size_t>(phase)].total()));
    }
  }
  for (const ApiMetric& metric : kApiMetrics) {
    text.describe(metric.name, "counter", metric.help);
    for (const ApiStats& api : total.apis()) {
      text.value(metric.name, {{"api", name_of(api)}}, metric.of(api));
    }
  }
  text.describe(
      "moldau_request_errors_total", "counter",
      "Errors in responses, by Kafka's names; only codes that occurred. A response about several "
      "partitions can have several, and some are ordinary: a client that looks for a new leader.");
  for (const ApiStats& api : total.apis()) {
    for (const auto& [code, times] : api.errors.all()) {
      text.value("moldau_request_errors_total",
                 {{"api", name_of(api)}, {"error", wire::name(code)}}, static_cast<double>(times));
    }
  }
}

struct TopicMetric {
  std::string_view name;
  std::string_view type;
  std::string_view help;
  double (*of)(const TopicSnapshot&);
};

constexpr TopicMetric kTopicMetrics[] = {
    {"moldau_topic_appended_bytes_total", "counter",
     "Bytes of the batches that producers have written to the topic, as they arrived.",
     [](const TopicSnapshot& t) { return static_cast<double>(t.traffic.appended_bytes); }},
    {"moldau_topic_appended_records_total", "counter",
     "Records that producers have written to the topic.",
     [](const TopicSnapshot& t) { return static_cast<double>(t.traffic.appended_records); }},
    {"moldau_topic_appends_refused_total", "counter",
     "Batches that got an error: too large, out of order, too few replicas.",
     [](const TopicSnapshot& t) { return static_cast<double>(t.traffic.appends_refused); }},
    {"moldau_topic_fetched_bytes_total", "counter",
     "Bytes of the topic's batches sent to consumers.",
     [](const TopicSnapshot& t) { return static_cast<double>(t.traffic.read_bytes); }},
    {"moldau_topic_fetches_refused_total", "counter", "Reads of a partition that got an error.",
     [](const TopicSnapshot& t) { return static_cast<double>(t.traffic.reads_refused); }},
    {"moldau_topic_bytes", "gauge", "Size of the topic's logs on this node.",
     [](const TopicSnapshot& t) {
       double bytes = 0;
       for (const PartitionSnapshot& part : t.partitions) bytes += static_cast<double>(part.bytes);
       return bytes;
     }},
};

void topic_part(MetricsText& text, const broker::TopicsSnapshot& topics) {
  const std::size_t told = std::min(topics.topics.size(), kTopicsToldMax);
  for (const TopicMetric& metric : kTopicMetrics) {
    text.describe(metric.name, metric.type, metric.help);
    for (std::size_t i = 0; i < told; ++i) {
      const TopicSnapshot& topic = topics.topics[i];
      text.value(metric.name, {{"topic", topic.topic}}, metric.of(topic));
    }
  }
  text.single(
      "moldau_topics_left_out", "gauge",
      "Topics that have no moldau_topic_* metrics, because only the first 10,000 by name get them.",
      static_cast<double>(topics.topics.size() - told));
}

void replica_part(MetricsText& text, const broker::TopicsSnapshot& topics) {
  std::size_t led = 0;
  std::size_t lagging = 0;
  std::size_t under_min = 0;
  std::size_t moving = 0;
  std::int64_t lag_max = 0;
  for (const TopicSnapshot& topic : topics.topics) {
    for (const PartitionSnapshot& part : topic.partitions) {
      lag_max = std::max(lag_max, part.lag);
      if (!part.leads) continue;
      ++led;
      if (part.is_moving) ++moving;
      if (part.is_under_replicated()) ++lagging;
      if (part.under_min_isr) ++under_min;
    }
  }
  text.single("moldau_partitions_led", "gauge", "Partitions that this node leads.",
              static_cast<double>(led));
  text.single("moldau_partitions_under_replicated", "gauge",
              "Partitions that this node leads and that have fewer replicas in sync than their "
              "replication factor, to which a move adds nothing while it runs.",
              static_cast<double>(lagging));
  text.single("moldau_partitions_under_min_isr", "gauge",
              "Partitions that this node leads and that have fewer replicas, racks or regions in "
              "sync than a write with acks=all needs.",
              static_cast<double>(under_min));
  text.single("moldau_partitions_reassigning", "gauge",
              "Partitions that this node leads and that are being moved.",
              static_cast<double>(moving));
  text.single("moldau_follower_lag_records_max", "gauge",
              "Offsets by which this node's slowest follower replica is behind the high watermark "
              "of its leader's last response.",
              static_cast<double>(lag_max));
}

void rack_loss_part(MetricsText& text, const broker::TopicsSnapshot& topics) {
  const auto tell = [&](std::string_view name, std::string_view help, std::optional<bool> verdict) {
    if (verdict) text.single(name, "gauge", help, *verdict ? 1 : 0);
  };
  const auto seen = topics.controller.value_or(broker::ControllerSnapshot());
  tell("moldau_can_lose_a_rack",
       "1 if the cluster could lose a rack, else 0. Only the active controller reports it, and "
       "only where moldau cluster gives a verdict on racks.",
       seen.can_lose_a_rack);
  tell("moldau_can_lose_a_region",
       "1 if the cluster could lose a region, else 0. Only the active controller reports it, and "
       "only where moldau cluster gives a verdict on regions.",
       seen.can_lose_a_region);
}

void held_back_part(MetricsText& text, const broker::TopicsSnapshot& topics) {
  constexpr std::size_t kHeldPartitionsToldMax = 1000;
  std::vector<std::pair<const TopicSnapshot*, const PartitionSnapshot*>> held;
  for (const TopicSnapshot& topic : topics.topics) {
    for (const PartitionSnapshot& part : topic.partitions) {
      if (part.holder != base::kNoProducerId) held.emplace_back(&topic, &part);
    }
  }
  text.single("moldau_partitions_held_back", "gauge",
              "Partitions that this node leads and that have an open transaction.",
              static_cast<double>(held.size()));
  std::ranges::sort(held, std::ranges::greater(),
                    [](const auto& one) { return one.second->held_for; });
  held.resize(std::min(held.size(), kHeldPartitionsToldMax));
  text.describe("moldau_stable_offset_held_seconds", "gauge",
                "Age of the partition's oldest open transaction, which holds back its last stable "
                "offset; only the 1,000 oldest are reported. After a restart or a change of "
                "leaders it counts from the first scrape after the partition is used.");
  for (const auto& [topic, part] : held) {
    text.value(
        "moldau_stable_offset_held_seconds",
        {{"topic", topic->topic}, {"partition", part->partition}, {"producer_id", part->holder}},
        seconds(part->held_for));
  }
}

void group_part(MetricsText& text, const broker::GroupLags& groups) {
  const auto tell = [&](std::string_view name, const broker::GroupLag& lag, double number) {
    text.value(name,
               {{"group", lag.group},
                {"topic", lag.partition.topic},
                {"partition", lag.partition.partition}},
               number);
  };
  text.describe("moldau_group_lag_records", "gauge",
                "Records that the group has not read and that are still there, as moldau group "
                "counts; Kafka's tools also count those that retention has deleted since.");
  for (const broker::GroupLag& lag : groups.lags) {
    tell("moldau_group_lag_records", lag, static_cast<double>(lag.records));
  }
  text.describe(
      "moldau_group_lag_seconds", "gauge",
      "Age of the oldest record that the group has not read and that still exists; 0 if the group "
      "has read everything. It grows while an idle group stands still, and is what to alert on. "
      "A share group's moldau.share.delay.ms does not count. "
      "The group's coordinator reports it and moldau_group_lag_records, and waits up to 2 s for "
      "the leaders of partitions on other brokers.");
  for (const broker::GroupLag& lag : groups.lags) {
    if (lag.age) tell("moldau_group_lag_seconds", lag, seconds(*lag.age));
  }
  text.single("moldau_group_lags_left_out", "gauge",
              "Committed offsets that have neither moldau_group_lag_records nor "
              "moldau_group_lag_seconds. A node reports 10,000: first the worst lag of each group, "
              "then its worst in each topic, then the highest of the others.",
              static_cast<double>(groups.left_out));
}

void tls_part(MetricsText& text, const std::vector<broker::TlsState>& states) {
  if (states.empty()) return;
  constexpr std::string_view kExpiry = "moldau_tls_certificate_expiry_time_seconds";
  text.describe(kExpiry, "gauge",
                "When the listener's certificates expire. With store = key: the earliest expiry in "
                "its own chain, the certificate authority included. With trust: the latest expiry "
                "among the certificates that it trusts.");
  for (const broker::TlsState& of : states) {
    for (const auto& [store, until] :
         {std::pair("key", of.valid_until), std::pair("trust", of.trust_valid_until)}) {
      if (until == base::kNoTimestamp) continue;
      text.value(kExpiry, {{"listener", of.listener}, {"store", store}},
                 static_cast<double>(until.value()) / 1000);
    }
  }
  constexpr std::string_view kHandshakes = "moldau_tls_handshakes_total";
  text.describe(
      kHandshakes, "counter",
      "TLS handshakes of each listener, also of HTTP and SYSLOG; result is ok or failed.");
  for (const broker::TlsState& of : states) {
    text.value(kHandshakes, {{"listener", of.listener}, {"result", "ok"}},
               static_cast<double>(of.handshakes));
    text.value(kHandshakes, {{"listener", of.listener}, {"result", "failed"}},
               static_cast<double>(of.failed_handshakes));
  }
}

}  // namespace

void add_credential_metrics(MetricsText& text, const rt::CredentialReports& reports) {
  if (reports.empty()) return;
  constexpr std::string_view kExpiry = "moldau_credential_expiry_time_seconds";
  text.describe(
      kExpiry, "gauge",
      "When a credential in use expires; for a certificate chain, the earliest expiry in it.");
  for (const rt::CredentialReport& of : reports) {
    if (of.ends == base::kNoTimestamp) continue;
    text.value(kExpiry, {{"holder", of.holder}, {"kind", of.kind}},
               static_cast<double>(of.ends.value()) / 1000);
  }
  constexpr std::string_view kFailing = "moldau_credential_renewal_failing";
  text.describe(kFailing, "gauge",
                "1 if the node's last attempt to read a credential from its source has failed.");
  for (const rt::CredentialReport& of : reports) {
    text.value(kFailing, {{"holder", of.holder}, {"kind", of.kind}},
               of.failure.empty() ? 0.0 : 1.0);
  }
}

void add_limit_metrics(MetricsText& text, const broker::LimitUses& limits) {
  const auto write = [&](std::string_view name, std::string_view help, auto field) {
    text.describe(name, name.ends_with("_total") ? "counter" : "gauge", help);
    for (const base::LimitUse& limit : limits.of_node) {
      text.value(name, {{"limit", limit.name}}, static_cast<double>(limit.*field));
    }
    for (std::size_t i = 0; i < limits.of_loops.size(); ++i) {
      for (const base::LimitUse& limit : limits.of_loops[i]) {
        text.value(name, {{"limit", limit.name}, {"loop", i}}, static_cast<double>(limit.*field));
      }
    }
  };
  write("moldau_limit_used",
        "How much of a limit is taken by what cannot make way. It can exceed moldau_limit_max.",
        &base::LimitUse::used);
  write("moldau_limit_max",
        "The value of moldau_limit_used at which the limit first refuses a client. It can lie "
        "below the setting.",
        &base::LimitUse::max);
  write("moldau_limit_refusals_total",
        "Times that the limit has refused a client, or kept a new connection waiting. A request "
        "that only validates does not count.",
        &base::LimitUse::refusals);
}

void add_own_metrics(MetricsText& text, const broker::Admin& admin, const NodeMetrics& metrics) {
  node_part(text, metrics.node);
  text.single("moldau_names_hidden", "gauge",
              "1 if the caller may not see all topics, groups and links. A gauge then has one "
              "series without names for the hidden ones: their worst time, or else their sum.",
              metrics.visible.all ? 0 : 1);
  health_part(text, metrics.health);
  if (metrics.topics.controller) controller_part(text, *metrics.topics.controller);
  shard_part(text, metrics.node);
  add_limit_metrics(text, metrics.node.limits);
  memory_part(text, metrics);
  directory_part(text, metrics.node);
  commit_part(text, metrics.node);
  request_part(text, admin, metrics.node);
  replica_part(text, metrics.topics);
  rack_loss_part(text, metrics.topics);
  held_back_part(text, metrics.topics);
  topic_part(text, metrics.topics);
  group_part(text, metrics.groups);
  tls_part(text, metrics.node.tls);
  add_credential_metrics(text, metrics.node.credentials);
}

}  // namespace moldau::console
