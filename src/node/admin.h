// Admin is what a node shows of itself to its HTTP console: a snapshot of its state and totals,
// taken loop by loop, and Kafka clients for all else. Called on loop 0, from before the node starts
// until before it stops: what is not there yet is left empty.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "apis/health.h"
#include "apis/metric_family.h"
#include "apis/security/tls_state.h"
#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "config/layers.h"
#include "metadata/image.h"
#include "node/http_caller.h"
#include "quorum/quorum_stats.h"
#include "rt/credential_report.h"
#include "rt/disk.h"
#include "rt/loop_stats.h"
#include "rt/task.h"
#include "server/listener_tls.h"
#include "server/local_client.h"
#include "server/request_stats.h"
#include "storage/data_directory.h"
#include "storage/log_store.h"
#include "tunnel/tunnel_stats.h"
#include "wire/describe_residency_response.h"

namespace moldau::broker {

// Committed offsets whose lag one look tells: 2 MB of metrics.
inline constexpr std::size_t kGroupLagsMax = 10'000;

// Of the coordinators that are on this loop; totals are since the start of the node.
struct GroupsSnapshot {
  std::uint64_t groups = 0;
  std::uint64_t empty = 0;  // this and the next three: classic groups
  std::uint64_t preparing_rebalance = 0;
  std::uint64_t completing_rebalance = 0;
  std::uint64_t stable = 0;
  std::uint64_t consumer_empty = 0;  // this and the next three: of the consumer protocol
  std::uint64_t consumer_assigning = 0;
  std::uint64_t consumer_reconciling = 0;
  std::uint64_t consumer_stable = 0;
  std::uint64_t share_empty = 0;  // this and the next: share groups
  std::uint64_t share_stable = 0;
  std::uint64_t share_states = 0;  // this and the next: of the share coordinators
  std::uint64_t share_state_records = 0;
  std::uint64_t streams_empty = 0;  // this and the next four: streams groups
  std::uint64_t streams_not_ready = 0;
  std::uint64_t streams_assigning = 0;
  std::uint64_t streams_reconciling = 0;
  std::uint64_t streams_stable = 0;
  std::uint64_t members = 0;
  std::uint64_t offsets = 0;
  std::uint64_t rebalances = 0;  // of all kinds of group
  std::uint64_t offset_commits = 0;
  std::uint64_t memory_bytes = 0;
};

// Of the transaction coordinators that are on this loop; totals are since the start of the node.
struct CoordinatedTransactions {
  std::uint64_t ids = 0;
  std::uint64_t open = 0;
  std::uint64_t committed = 0;
  std::uint64_t aborted = 0;
  std::uint64_t timed_out = 0;
  std::uint64_t marker_retries = 0;
};

struct ShardSnapshot {
  RequestStats requests;
  storage::LogStoreStats storage;
  rt::LoopStats loop;
  std::size_t partitions = 0;
  std::size_t partitions_opening = 0;
  std::size_t partitions_waiting = 0;  // of these: for space, or for files that may be opened
  // Of those that the node had before its start: opened since, and all.
  std::size_t partitions_recovered = 0;
  std::size_t partitions_to_recover = 0;
  std::size_t connections = 0;
  std::uint64_t connections_accepted = 0;
  StatsByListener listeners;
  std::size_t responses_waiting = 0;
  std::size_t requests_running = 0;
  std::size_t requests_parked = 0;  // of these: they may wait for what others do
  std::size_t frame_bytes = 0;
  std::size_t answer_bytes = 0;
  std::size_t fetch_sessions = 0;
  std::size_t follower_sessions = 0;
  std::uint64_t fetch_session_evictions = 0;
  std::size_t fetch_session_bytes = 0;
  tunnel::TunnelStats dialled_links;  // to other brokers
  tunnel::TunnelStats served_links;   // of other brokers and of edges
  GroupsSnapshot groups;
  CoordinatedTransactions transactions;
};

struct NodeSnapshot {
  base::BrokerId node_id{-1};
  bool is_broker = true;
  bool is_controller = true;
  std::string cluster_id;
  std::string address;                 // of a broker: the first that it has registered
  std::optional<std::size_t> brokers;  // that are not fenced; unknown until the node serves
  std::optional<std::size_t> nodes;    // registered brokers and voters; likewise
  std::string_view lifecycle;
  base::BrokerEpoch broker_epoch{-1};
  base::BrokerId quorum_leader{-1};
  base::LeaderEpoch quorum_epoch{-1};
  QuorumStats quorum;
  std::uint64_t unclean_elections = 0;  // that it has made as the active controller
  base::Offset metadata_offset{-1};
  base::Offset metadata_high_watermark{-1};
  base::Offset metadata_end{-1};  // of the log: what is not committed yet included
  std::size_t topics = 0;
  std::size_t partitions = 0;  // of the cluster
  std::size_t metadata_bytes = 0;
  std::vector<storage::DirectorySpace> directories;
  std::vector<ShardSnapshot> shards;
  LimitUses limits;
  std::vector<TlsState> tls;
  rt::CredentialReports credentials;
};

struct PartitionSnapshot {
  base::PartitionIndex partition{0};
  bool leads = false;
  bool leader_is_preferred = false;  // whoever leads: it is the first replica
  bool is_moving = false;
  bool is_offline = false;  // this replica
  std::size_t replicas = 0;
  std::size_t adding = 0;  // of these: a move adds them
  std::size_t in_sync = 0;
  bool under_min_isr = false;  // The ISR cannot commit.
  bool at_min_isr = false;     // It can, but the loss of one member could end that.
  base::Offset log_start{0};
  base::Offset log_end{0};
  base::Offset high_watermark{0};
  std::uint64_t bytes = 0;  // on disk
  // Of a follower that has had a response: its leader, and the offsets that it is behind.
  base::BrokerId follows = base::kNoBroker;
  std::int64_t lag = 0;
  // Of a leader: from the last stable offset to the high watermark, and the oldest open
  // transaction.
  std::int64_t unstable_offsets = 0;
  base::ProducerId holder = base::kNoProducerId;
  base::Duration held_for{0};

  [[nodiscard]] std::size_t replication_factor() const { return replicas - adding; }
  [[nodiscard]] bool is_under_replicated() const { return in_sync < replication_factor(); }
};

// A topic as far as this node holds it, or has held it.
struct TopicSnapshot {
  base::TopicName topic;
  Traffic traffic;
  std::vector<PartitionSnapshot> partitions;
  // All that the topic has, on one node of the cluster: the leader of the first that has a leader.
  std::optional<std::size_t> partition_count = std::nullopt;
};

// What a controller sees of its cluster.
struct ControllerSnapshot {
  std::size_t brokers_active = 0;
  std::size_t brokers_fenced = 0;
  std::size_t partitions_offline = 0;        // without a leader
  std::size_t partitions_not_preferred = 0;  // led by another replica than the first
  std::optional<bool> can_lose_a_rack = std::nullopt;
  std::optional<bool> can_lose_a_region = std::nullopt;
};

struct TopicsSnapshot {
  std::vector<TopicSnapshot> topics;                         // by name
  std::optional<ControllerSnapshot> controller;              // of the active one
  std::optional<ControllerSnapshot> standby = std::nullopt;  // of another, without verdicts
};

// How far a consumer group is behind in a partition.
struct GroupLag {
  base::GroupId group;
  base::TopicPartition partition;
  base::Offset committed{0};
  std::int64_t records = 0;  // not read and still there
  // Of the oldest record that it has not read and that is still there; 0 when there is none, and
  // nothing when records have no time.
  std::optional<base::Duration> age;
  base::Offset start{0};  // of the log
  base::Offset end{0};
  std::int64_t finished = 0;  // of a share group, behind `committed`, which is its start offset
  // Of a share group that has one. `age` counts from its end.
  std::optional<base::Milliseconds64> delay{};
};

struct GroupLags {
  std::vector<GroupLag> lags;
  std::size_t left_out = 0;                      // beyond kGroupLagsMax: the least behind
  std::map<base::GroupId, std::size_t> members;  // of kGroupLagsMax groups at most
};

// What the rules of `moldau check` judge, beyond the snapshots above.
struct CheckInputs {
  std::shared_ptr<const metadata::Image> image;  // null until the node serves
  config::Layers settings;
  std::vector<std::string> log_dirs;  // absolute
  std::vector<wire::DescribeResidencyResponse::Topic> residency;
};

using DiskSpaces = std::map<std::string, rt::DiskSpace>;  // by DirectorySpace::path

class Admin {
 public:
  virtual ~Admin() = default;
  [[nodiscard]] virtual rt::Task<NodeSnapshot> snapshot() = 0;
  // Nothing until the node serves. Looks at logs that nobody has used yet on the disk, once.
  [[nodiscard]] virtual rt::Task<TopicsSnapshot> topics() = 0;
  // Of the groups that this node coordinates.
  [[nodiscard]] virtual rt::Task<GroupLags> group_lags() = 0;
  [[nodiscard]] virtual rt::Task<MetricFamilies> feature_metrics() = 0;
  // What is not served, or is at risk.
  [[nodiscard]] virtual rt::Task<Health> health() = 0;
  [[nodiscard]] virtual rt::Task<CheckInputs> check_inputs() = 0;
  // Asks the disks of the directories that are not offline, as DescribeLogDirs does.
  [[nodiscard]] virtual rt::Task<DiskSpaces> disk_spaces() = 0;
  // Syslog lies above the node, which reports its limit with its own. Null ends that.
  virtual void set_syslog_limit(const std::function<base::LimitUse()>& /*use*/) {}
  // Logs the caller in and asks the ACLs: each route but the health checks begins with this.
  [[nodiscard]] virtual rt::Task<HttpAdmission> admit(HttpCaller caller,
                                                      std::vector<HttpRight> rights) = 0;
  // In place of admit(), for /metrics and /readyz.
  [[nodiscard]] virtual rt::Task<MetricsAdmission> admit_to_metrics(HttpCaller caller) = 0;
  // A login by a certificate, for the audit trail; `failure` is empty when it has succeeded. Called
  // on the connection's loop, which may be any.
  virtual void audit_tls_login(rt::Loop& loop, std::string_view listener, const LocalClient& who,
                               std::string_view failure) = 0;
  // Workers have spent that time for a caller of HTTP. It counts for request_percentage. Loop 0.
  virtual void count_time(const LocalClient& /*who*/, base::Duration /*spent*/) {}
  // An admission may be remembered only while this stays the same (server/logins.h).
  [[nodiscard]] virtual std::uint64_t logins_version() const = 0;
  // For a Kafka client that speaks for `who` to every broker (gateway/local_clients.h). Nothing on
  // a node without a broker. Called on the client's loop, which may be any.
  [[nodiscard]] virtual std::optional<client::ClusterOptions> client_options(
      rt::Loop& loop, const LocalClient& who) = 0;
  // The topic's max.message.bytes, or what a new topic would have.
  [[nodiscard]] virtual std::size_t batch_bytes_max(const base::TopicName& topic) = 0;
  // The time for a record that this node writes (membership/clock_standing.h). Called on any loop,
  // which passes itself.
  [[nodiscard]] virtual base::Timestamp stamp_time(const rt::Loop& on) const = 0;
  // Clients are served; a node without a broker takes part in its quorum.
  [[nodiscard]] virtual bool ready() const = 0;
  // This node's replicas that are out of sync with a leader that they can follow. One that a
  // reassignment adds does not count.
  [[nodiscard]] virtual std::size_t replicas_behind() const = 0;
  // What the node is at until then: "opening the data directories".
  [[nodiscard]] virtual std::string_view stage() const = 0;
  // Name of an API for a label; empty when there is none with that key. From any thread.
  [[nodiscard]] virtual std::string_view api_name(std::int16_t key) const = 0;
};

}  // namespace moldau::broker
