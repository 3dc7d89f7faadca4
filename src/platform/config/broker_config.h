// The settings of one node as typed values: the outcome of its properties file, or of the defaults
// when there is none. load() reports everything that is wrong with a file at once; the struct is
// complete and consistent only when no problem is an error. Immutable after start and passed by
// const reference; any loop. Durations are as named; sizes are bytes.
// Source: AbstractKafkaConfig.java, KafkaConfig.scala (validateValues), SocketServerConfigs.java
// (4.4).
#pragma once

#include <chrono>
#include <cstdint>
#include <expected>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "config/access_settings.h"
#include "config/consumer_group_settings.h"
#include "config/intake_settings.h"
#include "config/layers.h"
#include "config/properties.h"
#include "config/relay_settings.h"
#include "config/routing_settings.h"
#include "config/streams_group_settings.h"
#include "config/token_settings.h"
#include "config/topic_config.h"
#include "config/transaction_settings.h"

namespace moldau::config {

using base::Milliseconds64;

// The numbers are those of the registration records (frozen).
enum class SecurityProtocol : std::int16_t {
  kPlaintext = 0,
  kSsl = 1,
  kSaslPlaintext = 2,
  kSaslSsl = 3,
};
[[nodiscard]] std::string_view to_string(SecurityProtocol protocol);

struct Listener {
  std::string name;  // upper case
  SecurityProtocol protocol = SecurityProtocol::kPlaintext;
  std::string host;  // empty: all addresses
  std::uint16_t port = 0;
  RoutingSettings routing{};
  RelaySettings relay{};

  friend bool operator==(const Listener&, const Listener&) = default;
};

struct HostPort {
  std::string host;
  std::uint16_t port = 0;

  friend bool operator==(const HostPort&, const HostPort&) = default;
};

struct Voter {
  base::BrokerId id{-1};
  HostPort address;

  friend bool operator==(const Voter&, const Voter&) = default;
};

// When an answer counts as durable (moldau.log.sync).
enum class LogSync : std::uint8_t {
  kAck,  // after the data is synced to the disk
  kOs,   // as Kafka: after it is in the page cache
};

// How many connections a listener takes, within the limits of the node.
struct ListenerLimits {
  std::int32_t count_max = std::numeric_limits<std::int32_t>::max();
  std::int32_t a_second_max = std::numeric_limits<std::int32_t>::max();

  friend bool operator==(const ListenerLimits&, const ListenerLimits&) = default;
};

// How many connections a node takes; may change while it runs.
struct ConnectionLimits {
  std::int32_t count_max = 0;
  std::int32_t per_address_max = 0;
  std::map<std::string, std::int32_t> per_address_overrides;
  std::int32_t a_second_max = 0;
  std::map<std::string, ListenerLimits> listeners;  // those with their own, by name as in Listener

  friend bool operator==(const ConnectionLimits&, const ConnectionLimits&) = default;
};

struct NetworkConfig {
  std::vector<Listener> broker_listeners;      // bound when the node is a broker
  std::vector<Listener> controller_listeners;  // bound when the node is a controller
  std::vector<Listener> advertised_broker_listeners;
  std::vector<Listener> advertised_controller_listeners;
  std::vector<std::string> controller_listener_names;  // the first is the one brokers talk to
  SecurityProtocol controller_protocol = SecurityProtocol::kPlaintext;
  std::string inter_broker_listener;
  SecurityProtocol inter_broker_protocol = SecurityProtocol::kPlaintext;
  std::optional<HostPort> http;      // moldau.http.listener; nothing when it is empty
  std::optional<HostPort> registry;  // moldau.registry.listener; the same
  bool http_tls = false;
  Milliseconds64 tls_reload_interval{0};  // 0: files are not watched

  std::int32_t send_buffer_bytes = 0;  // -1: what the system has
  std::int32_t receive_buffer_bytes = 0;
  std::int32_t request_bytes_max = 0;
  std::int32_t listen_backlog = 0;
  std::int32_t queued_requests_max = 0;
  std::int64_t queued_request_bytes_max = 0;              // -1: no limit of its own
  std::int64_t queued_request_bytes_default = 256 << 20;  // in force then
  std::int64_t answer_bytes_max = 0;                      // moldau.answer.bytes, for each core
  std::int32_t parked_requests_max = 0;  // moldau.parked.requests.max, for each core
  ConnectionLimits connections;
  Milliseconds64 connection_idle_max{0};  // negative: never closed for being idle
  Milliseconds64 request_timeout{0};
  Milliseconds64 connection_setup_timeout{0};
  Milliseconds64 connection_setup_timeout_max{0};
};

struct QuorumSettings {
  std::vector<Voter> voters;                // static quorum: kraft.version 0
  std::vector<HostPort> bootstrap_servers;  // dynamic quorum: kraft.version 1
  bool auto_join = false;
  Milliseconds64 election_timeout{0};
  Milliseconds64 fetch_timeout{0};
  Milliseconds64 election_backoff_max{0};
  Milliseconds64 request_timeout{0};
  Milliseconds64 retry_backoff{0};
  std::int32_t fetch_bytes_max = 0;
  std::int32_t fetch_snapshot_bytes_max = 0;
};

// More logs are never compacted at a time, whatever is stored or in the file: each looks for work
// on every loop.
inline constexpr std::int32_t kCleanerThreadsMax = 64;

// What compaction may take of the node; may change while it runs.
struct CleanerSettings {
  std::int32_t threads = 0;  // logs compacted at a time, at most kCleanerThreadsMax
  std::int64_t dedupe_bytes = 0;
  double dedupe_load_factor = 0;
  std::int32_t io_buffer_bytes = 0;
  double io_bytes_per_second = 0;
  Milliseconds64 backoff{0};

  friend bool operator==(const CleanerSettings&, const CleanerSettings&) = default;
};

struct MetadataLogSettings {
  std::string dir;
  std::int32_t segment_bytes = 0;
  Milliseconds64 segment_ms{0};
  std::int64_t retention_bytes_max = 0;
  Milliseconds64 retention_max{0};
  std::int64_t record_bytes_between_snapshots_max = 0;
  Milliseconds64 snapshot_interval_max{0};
  Milliseconds64 idle_interval_max{0};  // 0: no NoOp records
};

struct LogSettings {
  std::vector<std::string> dirs;
  std::string working_directory;  // of the process; empty when it is not known
  std::vector<std::string> cordoned_dirs;
  LogSync sync = LogSync::kAck;
  std::optional<bool> defers;           // moldau.log.defer; nothing for auto
  std::int64_t deferred_bytes = 0;      // for each core; 0: the store's own limit
  std::int64_t journal_bytes = 0;       // moldau.journal.bytes, for each data directory
  std::int64_t disk_reserve_bytes = 0;  // moldau.disk.reserve.bytes, the same
  std::int64_t tail_cache_bytes = 0;    // moldau.tail.cache.bytes, for each core
  std::int64_t unsynced_bytes =
      0;  // appended and not yet durable, for each core; 0: the store's own limit
  std::int64_t producer_bytes = 0;    // moldau.producer.state.bytes, all cores
  std::int64_t page_cache_bytes = 0;  // moldau.page.cache.bytes, all cores; -1 for no limit
  Milliseconds64 retention_check_interval{0};
  Milliseconds64 recovery_checkpoint_interval{0};
  Milliseconds64 start_offset_checkpoint_interval{0};
  Milliseconds64 high_watermark_checkpoint_interval{0};
  Milliseconds64 producer_id_expiration_check_interval{0};
  bool cleaner_enabled = true;
  TopicConfig topic_defaults;  // of topics without overrides

  // An entry of `dirs` as Kafka's clients know it.
  [[nodiscard]] std::string absolute_path(const std::string& dir) const;
};

struct TopicCreationSettings {
  bool auto_create = true;
  bool delete_enabled = true;
  std::int32_t partitions = 1;
  std::int32_t replication_factor = 1;
  std::int32_t partitions_in_cluster_max = std::numeric_limits<std::int32_t>::max();
};

struct ReplicationSettings {
  Milliseconds64 lag_time_max{0};
  Milliseconds64 fetch_wait_max{0};
  Milliseconds64 fetch_backoff{0};
  Milliseconds64 socket_timeout{0};
  std::int32_t receive_buffer_bytes = -1;
  std::int32_t fetch_bytes_max = 0;
  bool fetch_bytes_chosen = false;  // by the user; else a follower asks a far leader for more
  std::int32_t fetch_response_bytes_max = 0;
  bool rack_aware_reads = false;  // replica.selector.class
  bool controlled_shutdown = true;
  // When a partition cannot be added to a transaction because the previous one is still ending.
  Milliseconds64 txn_add_backoff{0};
  Milliseconds64 txn_add_patience{0};
};

struct FetchSettings {
  std::int32_t bytes_max = 0;
  std::int32_t session_slots_max = 0;
  std::int32_t partitions_in_request_max = 0;  // DescribeTopicPartitions
};

// Of clients.
struct QuotaSettings {
  std::int32_t window_count = 0;
  Milliseconds64 window_length{0};
  // Of partitions created and deleted.
  std::int32_t mutation_window_count = 0;
  Milliseconds64 mutation_window_length{0};
};

struct ControllerSettings {
  Milliseconds64 broker_session_timeout{0};
  Milliseconds64 broker_heartbeat_interval{0};
  Milliseconds64 initial_registration_timeout{0};
  Milliseconds64 leader_imbalance_check_interval{0};
  Milliseconds64 unclean_election_interval{0};
  bool auto_leader_rebalance = true;
  std::int64_t metadata_bytes_max = std::numeric_limits<std::int64_t>::max();
};

// Classic groups.
struct GroupSettings {
  Milliseconds64 session_timeout_min{0};
  Milliseconds64 session_timeout_max{0};
  Milliseconds64 initial_rebalance_delay{0};
  std::int32_t members_max = 0;
  std::int32_t count_max = 0;  // of the cluster
  std::int64_t bytes_max = 0;  // of the node
};

// Committed offsets, and the topic that keeps them.
struct OffsetsSettings {
  std::int32_t topic_partitions = 0;
  std::int32_t topic_replication_factor = 0;
  std::int32_t topic_segment_bytes = 0;
  std::int32_t topic_codec = 0;  // as the attributes of a batch have it
  std::int32_t load_bytes = 0;   // read at a time
  std::int32_t metadata_bytes_max = 0;
  Milliseconds64 commit_timeout{0};
  Milliseconds64 retention{0};
  Milliseconds64 retention_check_interval{0};
};

struct BrokerConfig {
  base::BrokerId node_id{-1};
  bool is_broker = false;
  bool is_controller = false;
  std::optional<std::string> rack;
  std::int32_t cores = 0;  // moldau.cores; 0: what the cgroup and affinity allow
  std::string idle_poll;   // moldau.idle.poll

  bool json_log = false;                // moldau.log.format
  std::string metric_names;             // moldau.metrics.names
  Milliseconds64 slow_request_time{0};  // moldau.slow.request.ms; negative: never

  NetworkConfig network;
  QuorumSettings quorum;
  MetadataLogSettings metadata_log;
  LogSettings log;
  TopicCreationSettings topics;
  ReplicationSettings replication;
  FetchSettings fetch;
  QuotaSettings quotas;
  AccessSettings access;
  TokenSettings tokens;
  IntakeSettings intake;
  ControllerSettings controller;
  GroupSettings groups;
  ConsumerGroupSettings consumer_groups;
  StreamsGroupSettings streams_groups;
  OffsetsSettings offsets;
  TransactionSettings transactions;

  // Every value as it was set, for DescribeConfigs and for resolving topics.
  Layers layers;

  [[nodiscard]] bool combined() const { return is_broker && is_controller; }
};

struct Problem {
  enum class Kind : std::uint8_t {
    kError,       // the node must not start
    kNoEffect,    // a known key that this node does not act on
    kUnknownKey,  // ignored
  };
  Kind kind;
  std::string key;
  std::string message;  // whole: names the key, the value and what is allowed
  int line = 0;         // of the file; 0 when there is none
};

struct LoadedConfig {
  BrokerConfig config;
  std::vector<Problem> problems;   // errors first, then by line
  std::vector<std::string> notes;  // for the log; they stop no start, not even a strict one

  [[nodiscard]] bool ok() const;
};

// Reads a node's settings. A key that is not there has Kafka's default.
[[nodiscard]] LoadedConfig load(const Properties& properties);
// What a node would start with if its file had what these layers have in force.
[[nodiscard]] LoadedConfig load_anew(const Layers& layers);

// The limits in force under these layers: the file's, and what was set while running. A stored
// value that does not parse counts as not set.
[[nodiscard]] ConnectionLimits resolve_connections(const Layers& layers);
[[nodiscard]] Milliseconds64 resolve_slow_request_time(const Layers& layers);
// The same for transaction.partition.verification.enable.
[[nodiscard]] bool resolve_txn_verification(const Layers& layers);
// The same for compaction.
[[nodiscard]] CleanerSettings resolve_cleaner(const Layers& layers);
// Bytes a second that moves of replicas between data directories may write.
[[nodiscard]] std::int64_t resolve_move_rate(const Layers& layers);
// Bytes a second that this broker sends to, and takes as, throttled replicas.
[[nodiscard]] std::int64_t resolve_leader_throttle(const Layers& layers);
[[nodiscard]] std::int64_t resolve_follower_throttle(const Layers& layers);

// "address:count,..."; the error is a whole message.
[[nodiscard]] std::expected<std::map<std::string, std::int32_t>, std::string>
parse_connection_overrides(std::string_view text);

// What a node without a file runs with: broker and controller 1 on 127.0.0.1, ports 9092 and 9093,
// data in `data_dir`. Committed offsets have one replica, as in the files that Kafka comes with.
[[nodiscard]] Properties default_properties(std::string_view data_dir);

// "host:port", "[::1]:port", ":port". Nothing when it is neither.
[[nodiscard]] std::optional<HostPort> parse_host_port(std::string_view text);

}  // namespace moldau::config
