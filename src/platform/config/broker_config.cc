#include "config/broker_config.h"

#include <algorithm>
#include <charconv>
#include <limits>
#include <system_error>
#include <tuple>
#include <utility>

#include "base/nearest_word.h"
#include "base/text.h"
#include "config/internal/values_reader.h"
#include "config/memory_budget.h"
#include "config/mistakes.h"
#include "config/table.h"
#include "config/tls_settings.h"

namespace moldau::config {
namespace {

using internal::ValuesReader;

// Keys that plugins of Apache Kafka read for themselves.
constexpr std::string_view kPluginPrefixes[] = {"rsm.config.", "rlmm.config."};

constexpr std::string_view kOverridesKey = "max.connections.per.ip.overrides";

Problem no_effect(const std::string& key, std::string_view why, int line) {
  return {.kind = Problem::Kind::kNoEffect,
          .key = key,
          .message = key + " has no effect: " + std::string(why),
          .line = line};
}

// A search for the nearest name takes half a millisecond, and a wrong file has many thousand lines.
constexpr std::size_t kSuggestionsMax = 100;

std::optional<Problem> judge_unknown(const std::string& key, int line, bool suggest) {
  if (key.starts_with("config.providers.")) {
    const bool known = key.ends_with(".class") || key.ends_with(".param.allowed.paths") ||
                       key.ends_with(".param.allowlist.pattern");
    if (known) return std::nullopt;
    return no_effect(key, "the built-in config providers take no such parameter", line);
  }
  for (const auto prefix : kPluginPrefixes) {
    if (key.starts_with(prefix)) return no_effect(key, "this node loads no Java classes", line);
  }
  std::string message = key + " is not a known configuration";
  if (find_key(Scope::kTopic, key) != nullptr) {
    message += ": it is set for a topic";
    const auto synonyms = broker_synonyms(key);
    if (!synonyms.empty()) {
      message += "; for all topics set " + std::string(synonyms.front().broker_key);
    }
  } else if (key.starts_with("zookeeper.")) {
    message += ": there is no ZooKeeper, the controllers keep the metadata";
  } else if (const auto nearest = suggest ? nearest_key(Scope::kBroker, key) : std::nullopt) {
    message += "; did you mean " + std::string(*nearest) + "?";
  }
  return Problem{.kind = Problem::Kind::kUnknownKey, .key = key, .message = message, .line = line};
}

// The strongest layer counts for each of a listener's limits. A value that does not parse counts as
// not set.
std::map<std::string, ListenerLimits> resolve_listeners(const Layers& layers) {
  std::map<std::string, ListenerLimits> limits;
  for (const Values* layer : {&layers.file, &layers.dynamic_default, &layers.dynamic_broker}) {
    for (const auto& [name, text] : *layer) {
      const auto split = split_listener_key(name);
      if (!split || !is_connection_limit(split->key) || no_listener_effect(*split)) continue;
      const auto value = parse_value(*find_key(Scope::kBroker, split->key), text);
      const auto* number = value ? std::get_if<std::int64_t>(&*value) : nullptr;
      if (number == nullptr) continue;
      ListenerLimits& listener = limits[base::upper(split->listener)];
      (split->key == "max.connections" ? listener.count_max : listener.a_second_max) =
          static_cast<std::int32_t>(*number);
    }
  }
  return limits;
}

// Only Kerberos logins and client metrics read these keys, so a reference in them need not resolve.
bool is_unresolved_option(std::string_view name, std::string_view text) {
  return text.contains("${") && (name == "telemetry.max.bytes" ||
                                 name.ends_with("sasl.kerberos.ticket.renew.window.factor"));
}

// What is to be said about a line of the file, other than that its value is wrong.
std::optional<Problem> judge(const std::string& name, const Property& property,
                             const BrokerConfig& config, bool suggest) {
  const NetworkConfig& network = config.network;
  const Key* key = find_broker_key(name);
  if (key == nullptr) return judge_unknown(name, property.line, suggest);
  // A reference that nothing depends on need not resolve.
  const bool unresolved = !key->honoured() && property.value.contains("${");
  if (auto parsed = parse_value(*key, property.value); !parsed && !unresolved) {
    const bool ignored = is_unresolved_option(name, property.value);
    return Problem{.kind = ignored ? Problem::Kind::kUnknownKey : Problem::Kind::kError,
                   .key = name,
                   .message = parsed.error() + (ignored ? "; the setting is ignored" : ""),
                   .line = property.line};
  }
  if (!key->honoured()) return no_effect(name, key->no_effect, property.line);
  const auto split = split_listener_key(name);
  if (!split) return std::nullopt;
  if (const auto why = no_listener_effect(*split)) return no_effect(name, *why, property.line);
  const auto is_meant = [&](const Listener& listener) {
    return listener.name == base::upper(split->listener);
  };
  if (std::ranges::any_of(network.broker_listeners, is_meant)) return std::nullopt;
  if (is_security_key(split->key)) {
    const std::string meant = base::upper(split->listener);
    const bool known = std::ranges::count(network.controller_listener_names, meant) > 0 ||
                       meant == network.inter_broker_listener ||
                       (network.http_tls && is_meant(http_tls_listener())) ||
                       (config.intake.syslog_tls() && is_meant(syslog_tls_listener()));
    if (known) return std::nullopt;
    return no_effect(name, "no listener has that name", property.line);
  }
  return no_effect(name, "no listener for clients has that name", property.line);
}

void read_node(ValuesReader& values, BrokerConfig& config) {
  config.node_id = base::BrokerId(values.int32("node.id"));
  for (const auto& role : values.list("process.roles")) {
    if (role == "broker") config.is_broker = true;
    if (role == "controller") config.is_controller = true;
  }
  if (values.is_set("broker.id") && values.is_good("node.id")) {
    values.require(values.int32("broker.id") == config.node_id.value(), "broker.id",
                   "node.id and broker.id must be set to the same value.");
  }
  config.rack = values.maybe_text("broker.rack");
  config.cores = values.int32("moldau.cores");
  config.idle_poll = values.text("moldau.idle.poll");
  config.json_log = values.text("moldau.log.format") == "json";
  config.metric_names = values.text("moldau.metrics.names");
  config.slow_request_time = values.milliseconds("moldau.slow.request.ms");
}

void read_connection_overrides(ValuesReader& values, NetworkConfig& network) {
  auto overrides = parse_connection_overrides(values.text(kOverridesKey));
  if (!overrides) return values.error(kOverridesKey, overrides.error());
  network.connections.per_address_overrides = std::move(*overrides);
}

std::optional<HostPort> optional_address(ValuesReader& values, const char* key) {
  const std::string text = values.text(key);
  if (text.empty()) return std::nullopt;
  auto address = parse_host_port(text);
  values.require(
      address.has_value(), key,
      "Invalid value " + text + " for configuration " + key + ": it is host:port, or empty");
  return address;
}

void read_network(ValuesReader& values, NetworkConfig& network) {
  network.send_buffer_bytes = values.int32("socket.send.buffer.bytes");
  network.receive_buffer_bytes = values.int32("socket.receive.buffer.bytes");
  network.request_bytes_max = values.int32("socket.request.max.bytes");
  network.listen_backlog = values.int32("socket.listen.backlog.size");
  network.queued_requests_max = values.int32("queued.max.requests");
  network.queued_request_bytes_max = values.int64("queued.max.request.bytes");
  network.answer_bytes_max = values.maybe_int64("moldau.answer.bytes").value_or(128 << 20);
  network.parked_requests_max = values.int32("moldau.parked.requests.max");
  network.connections.count_max = values.int32("max.connections");
  network.connections.per_address_max = values.int32("max.connections.per.ip");
  read_connection_overrides(values, network);
  network.connections.a_second_max = values.int32("max.connection.creation.rate");
  network.connection_idle_max = values.milliseconds("connections.max.idle.ms");
  network.request_timeout = values.milliseconds("request.timeout.ms");
  network.connection_setup_timeout = values.milliseconds("socket.connection.setup.timeout.ms");
  network.connection_setup_timeout_max =
      values.milliseconds("socket.connection.setup.timeout.max.ms");
  network.http = optional_address(values, "moldau.http.listener");
  network.registry = optional_address(values, "moldau.registry.listener");
}

void read_quorum_timing(ValuesReader& values, QuorumSettings& quorum) {
  quorum.auto_join = values.boolean("controller.quorum.auto.join.enable");
  quorum.election_timeout = values.milliseconds("controller.quorum.election.timeout.ms");
  quorum.fetch_timeout = values.milliseconds("controller.quorum.fetch.timeout.ms");
  quorum.election_backoff_max = values.milliseconds("controller.quorum.election.backoff.max.ms");
  quorum.request_timeout = values.milliseconds("controller.quorum.request.timeout.ms");
  quorum.retry_backoff = values.milliseconds("controller.quorum.retry.backoff.ms");
  quorum.fetch_bytes_max = values.int32("controller.quorum.fetch.max.bytes");
  quorum.fetch_snapshot_bytes_max = values.int32("controller.quorum.fetch.snapshot.max.bytes");
}

void read_metadata_log(ValuesReader& values, MetadataLogSettings& log) {
  log.dir = values.text("metadata.log.dir");
  log.segment_bytes = values.int32("metadata.log.segment.bytes");
  if (const auto bytes = values.maybe_int64("internal.metadata.log.segment.bytes")) {
    log.segment_bytes = static_cast<std::int32_t>(*bytes);
  }
  log.segment_ms = values.milliseconds("metadata.log.segment.ms");
  log.retention_bytes_max = values.int64("metadata.max.retention.bytes");
  log.retention_max = values.milliseconds("metadata.max.retention.ms");
  log.record_bytes_between_snapshots_max =
      values.int64("metadata.log.max.record.bytes.between.snapshots");
  log.snapshot_interval_max = values.milliseconds("metadata.log.max.snapshot.interval.ms");
  log.idle_interval_max = values.milliseconds("metadata.max.idle.interval.ms");
}

void read_log(ValuesReader& values, LogSettings& log) {
  log.dirs = values.list("log.dirs");
  if (log.dirs.empty()) log.dirs = values.list("log.dir");
  log.cordoned_dirs = values.list("cordoned.log.dirs");
  if (std::ranges::find(log.cordoned_dirs, "*") != log.cordoned_dirs.end()) {
    log.cordoned_dirs = log.dirs;
  }
  log.sync = values.text("moldau.log.sync") == "os" ? LogSync::kOs : LogSync::kAck;
  if (const auto defer = values.text("moldau.log.defer"); defer != "auto") {
    log.defers = defer == "always";
  }
  log.journal_bytes = values.int64("moldau.journal.bytes");
  log.producer_bytes = values.int64("moldau.producer.state.bytes");
  log.disk_reserve_bytes = values.int64("moldau.disk.reserve.bytes");
  log.tail_cache_bytes = values.maybe_int64("moldau.tail.cache.bytes").value_or(32 << 20);
  log.page_cache_bytes = values.int64("moldau.page.cache.bytes");
  log.retention_check_interval = values.milliseconds("log.retention.check.interval.ms");
  log.recovery_checkpoint_interval = values.milliseconds("log.flush.offset.checkpoint.interval.ms");
  log.start_offset_checkpoint_interval =
      values.milliseconds("log.flush.start.offset.checkpoint.interval.ms");
  log.high_watermark_checkpoint_interval =
      values.milliseconds("replica.high.watermark.checkpoint.interval.ms");
  log.producer_id_expiration_check_interval =
      values.milliseconds("producer.id.expiration.check.interval.ms");
  log.cleaner_enabled = values.boolean("log.cleaner.enable");
}

void read_topics(ValuesReader& values, TopicCreationSettings& topics) {
  topics.auto_create = values.boolean("auto.create.topics.enable");
  topics.delete_enabled = values.boolean("delete.topic.enable");
  topics.partitions = values.int32("num.partitions");
  topics.partitions_in_cluster_max = values.int32("moldau.partitions.max");
  topics.replication_factor = values.int32("default.replication.factor");
}

void read_replication(ValuesReader& values, ReplicationSettings& replication,
                      FetchSettings& fetch) {
  replication.lag_time_max = values.milliseconds("replica.lag.time.max.ms");
  replication.fetch_wait_max = values.milliseconds("replica.fetch.wait.max.ms");
  replication.fetch_backoff = values.milliseconds("replica.fetch.backoff.ms");
  replication.socket_timeout = values.milliseconds("replica.socket.timeout.ms");
  replication.receive_buffer_bytes = values.int32("replica.socket.receive.buffer.bytes");
  replication.fetch_bytes_max = values.int32("replica.fetch.max.bytes");
  replication.fetch_bytes_chosen = values.is_set("replica.fetch.max.bytes");
  replication.fetch_response_bytes_max = values.int32("replica.fetch.response.max.bytes");
  replication.rack_aware_reads = values.maybe_text("replica.selector.class") ==
                                 "org.apache.kafka.common.replica.RackAwareReplicaSelector";
  replication.controlled_shutdown = values.boolean("controlled.shutdown.enable");
  replication.txn_add_backoff = values.milliseconds("add.partitions.to.txn.retry.backoff.ms");
  replication.txn_add_patience = values.milliseconds("add.partitions.to.txn.retry.backoff.max.ms");
  fetch.bytes_max = values.int32("fetch.max.bytes");
  fetch.session_slots_max = values.int32("max.incremental.fetch.session.cache.slots");
  fetch.partitions_in_request_max = values.int32("max.request.partition.size.limit");
}

void read_quotas(ValuesReader& values, QuotaSettings& quotas) {
  quotas.window_count = values.int32("quota.window.num");
  quotas.window_length = std::chrono::seconds(values.int32("quota.window.size.seconds"));
  quotas.mutation_window_count = values.int32("controller.quota.window.num");
  quotas.mutation_window_length =
      std::chrono::seconds(values.int32("controller.quota.window.size.seconds"));
}

void read_controller(ValuesReader& values, ControllerSettings& controller) {
  controller.broker_session_timeout = values.milliseconds("broker.session.timeout.ms");
  controller.broker_heartbeat_interval = values.milliseconds("broker.heartbeat.interval.ms");
  if (!values.is_set("broker.session.timeout.ms")) {
    // A file that names Kafka's interval of 2 s gets Kafka's session of 9 s.
    controller.broker_session_timeout =
        std::max(controller.broker_session_timeout,
                 4 * controller.broker_heartbeat_interval + Milliseconds64(1'000));
  }
  controller.initial_registration_timeout =
      values.milliseconds("initial.broker.registration.timeout.ms");
  controller.leader_imbalance_check_interval =
      std::chrono::seconds(values.int64("leader.imbalance.check.interval.seconds"));
  controller.unclean_election_interval = values.milliseconds("unclean.leader.election.interval.ms");
  controller.auto_leader_rebalance = values.boolean("auto.leader.rebalance.enable");
  controller.metadata_bytes_max = values.int64("moldau.metadata.bytes");
}

void read_groups(ValuesReader& values, GroupSettings& groups, OffsetsSettings& offsets) {
  groups.session_timeout_min = values.milliseconds("group.min.session.timeout.ms");
  groups.session_timeout_max = values.milliseconds("group.max.session.timeout.ms");
  groups.initial_rebalance_delay = values.milliseconds("group.initial.rebalance.delay.ms");
  groups.members_max = values.int32("group.max.size");
  groups.bytes_max = values.maybe_int64("moldau.groups.bytes").value_or(kGroupBytesDefault);
  groups.count_max = values.int32("moldau.groups.max");
  offsets.topic_partitions = values.int32("offsets.topic.num.partitions");
  offsets.topic_replication_factor = values.int32("offsets.topic.replication.factor");
  // The key allows less than a topic's segment.bytes does.
  offsets.topic_segment_bytes = std::max(values.int32("offsets.topic.segment.bytes"), 1 << 20);
  offsets.topic_codec = values.int32("offsets.topic.compression.codec");
  offsets.load_bytes = values.int32("offsets.load.buffer.size");
  offsets.metadata_bytes_max = values.int32("offset.metadata.max.bytes");
  offsets.commit_timeout = values.milliseconds("offsets.commit.timeout.ms");
  offsets.retention = std::chrono::minutes(values.int64("offsets.retention.minutes"));
  offsets.retention_check_interval = values.milliseconds("offsets.retention.check.interval.ms");
}

// The other errors of such a file all follow from this one.
std::optional<Problem> zookeeper_file(const Properties& properties) {
  const auto connect = properties.entries().find("zookeeper.connect");
  if (connect == properties.entries().end() || properties.contains("process.roles")) {
    return std::nullopt;
  }
  return Problem{
      .kind = Problem::Kind::kError,
      .key = connect->first,
      .message =
          "these are the settings of a broker that uses ZooKeeper, and Moldau runs in KRaft mode "
          "only. Migrate a cluster that has data with Apache Kafka 3.9 first. For a new node, "
          "remove zookeeper.connect, add CONTROLLER://127.0.0.1:9093 to listeners, and add the "
          "lines process.roles=broker,controller, controller.listener.names=CONTROLLER and "
          "controller.quorum.bootstrap.servers=127.0.0.1:9093",
      .line = connect->second.line};
}

Layers file_layer(const Properties& properties) {
  Layers layers;
  for (const auto& [key, property] : properties.entries()) {
    if (!is_unresolved_option(key, property.value)) layers.file[key] = property.value;
  }
  // node.id and its old name stand for each other.
  const auto copy = [&](const char* from, const char* to) {
    const auto at = layers.file.find(from);
    if (at != layers.file.end()) layers.file.try_emplace(to, at->second);
  };
  copy("broker.id", "node.id");
  copy("node.id", "broker.id");
  return layers;
}

LoadedConfig read_config(const Properties& properties) {
  LoadedConfig loaded;
  BrokerConfig& config = loaded.config;
  config.layers = file_layer(properties);
  ValuesReader values(config.layers, properties);
  read_node(values, config);
  read_network(values, config.network);
  config.network.connections.listeners = resolve_listeners(config.layers);
  internal::read_quorum(values, config);
  internal::read_listeners(values, config);
  internal::read_routing(values, config);
  internal::read_relays(values, config);
  read_quorum_timing(values, config.quorum);
  read_metadata_log(values, config.metadata_log);
  read_log(values, config.log);
  if (config.metadata_log.dir.empty() && !config.log.dirs.empty()) {
    config.metadata_log.dir = config.log.dirs.front();
  }
  read_topics(values, config.topics);
  read_replication(values, config.replication, config.fetch);
  read_quotas(values, config.quotas);
  internal::read_access(values, config);
  internal::read_tokens(values, config.tokens);
  internal::read_intake(values, config);
  internal::read_tls(values, config);
  read_controller(values, config.controller);
  read_groups(values, config.groups, config.offsets);
  internal::read_consumer_groups(values, config.consumer_groups);
  internal::read_streams_groups(values, config.streams_groups);
  internal::check_share_groups(values);
  internal::read_transactions(values, config);
  config.log.topic_defaults = resolve_topic(config.layers, {});
  internal::check_settings(values, config);

  loaded.problems = values.take_problems();
  for (const auto& [name, property] : properties.entries()) {
    if (!values.is_good(name)) continue;
    auto problem = judge(name, property, config, loaded.problems.size() < kSuggestionsMax);
    if (problem) loaded.problems.push_back(std::move(*problem));
  }
  return loaded;
}

// A file that all nodes share has keys for listeners of other nodes, but its map names those.
std::optional<std::string> misspelt_listener(const std::string& name, const BrokerConfig& config) {
  const auto split = split_listener_key(name);
  if (!split || find_broker_key(name) == nullptr || !is_guard_key(split->key)) return std::nullopt;
  const std::string typed(split->listener);
  const Layers& layers = config.layers;
  std::vector<std::string> names{"http", "syslog"};
  for (const auto& entry : split_list(layers.get("listener.security.protocol.map").value_or(""))) {
    names.push_back(base::lower(base::trim(entry.substr(0, entry.find(':')))));
  }
  std::vector<std::string> own;
  for (const auto* listeners :
       {&config.network.broker_listeners, &config.network.controller_listeners}) {
    for (const Listener& listener : *listeners) own.push_back(base::lower(listener.name));
  }
  if (std::ranges::count(names, typed) + std::ranges::count(own, typed) > 0) return std::nullopt;
  for (const std::string& listener : own) {
    const std::string meant =
        "listener.name." + listener + name.substr(name.find('.', sizeof("listener.name")));
    const std::string_view word = listener;
    // By the first letter, "internal" is no mistyped "external".
    if (word.starts_with(typed.front()) && !layers.file.contains(meant) &&
        base::nearest_word(typed, {&word, 1})) {
      return name + " would guard nothing: no listener has that name; did you mean " + meant +
             "? Correct it, or delete it";
    }
  }
  return std::nullopt;
}

void refuse_mistakes(const Properties& properties, LoadedConfig& loaded) {
  std::map<std::string, Problem> problems;
  for (const Problem& problem : loaded.problems) problems[problem.key] = problem;
  for (const auto& [name, property] : properties.entries()) {
    const auto known = problems.find(name);
    // An error about the value is more exact, unless it shows a value that looks right.
    if (known != problems.end() && known->second.kind == Problem::Kind::kError &&
        !invisible_character(property.value)) {
      continue;
    }
    auto mistake = setting_mistake(name, property.value);
    if (!mistake) mistake = misspelt_listener(name, loaded.config);
    if (!mistake) continue;
    problems[name] = {.kind = Problem::Kind::kError,
                      .key = name,
                      .message = std::move(*mistake),
                      .line = property.line};
  }
  loaded.problems.clear();
  for (auto& [key, problem] : problems) loaded.problems.push_back(std::move(problem));
}

void sort_problems(std::vector<Problem>& problems) {
  std::ranges::sort(problems, {}, [](const Problem& problem) {
    return std::tuple(problem.kind != Problem::Kind::kError, problem.line, problem.key);
  });
}

}  // namespace

std::string LogSettings::absolute_path(const std::string& dir) const {
  if (dir.starts_with('/') || working_directory.empty()) return dir;
  return working_directory + (working_directory.ends_with('/') ? "" : "/") + dir;
}

bool LoadedConfig::ok() const {
  return std::ranges::none_of(
      problems, [](const Problem& problem) { return problem.kind == Problem::Kind::kError; });
}

LoadedConfig load(const Properties& properties) {
  LoadedConfig loaded = read_config(properties);
  refuse_mistakes(properties, loaded);
  if (auto problem = zookeeper_file(properties)) loaded.problems = {std::move(*problem)};
  sort_problems(loaded.problems);
  return loaded;
}

LoadedConfig load_anew(const Layers& layers) {
  Properties properties;
  for (const Values* layer : {&layers.file, &layers.dynamic_default, &layers.dynamic_broker}) {
    for (const auto& [name, text] : *layer) {
      if (layer == &layers.file || is_readable(name, text)) properties.set(name, text);
    }
  }
  // Mistakes are refused when they are set. One that is stored must not disable the other values.
  LoadedConfig loaded = read_config(properties);
  sort_problems(loaded.problems);
  return loaded;
}

std::expected<std::map<std::string, std::int32_t>, std::string> parse_connection_overrides(
    std::string_view text) {
  std::map<std::string, std::int32_t> overrides;
  for (const auto& entry : split_list(text)) {
    if (entry.empty()) continue;
    const auto colon = entry.rfind(':');
    std::int32_t count = 0;
    const std::string_view number =
        colon == std::string::npos ? std::string_view() : std::string_view(entry).substr(colon + 1);
    const auto [end, error] = std::from_chars(number.data(), number.data() + number.size(), count);
    if (number.empty() || error != std::errc() || end != number.data() + number.size() ||
        count < 0) {
      return std::unexpected("Invalid value " + entry + " for configuration " +
                             std::string(kOverridesKey) + ": each entry is address:count");
    }
    overrides[entry.substr(0, colon)] = count;
  }
  return overrides;
}

namespace {

// The value that is in force; T is what the key's type is read into.
template <class T>
T value_in_force(const Layers& layers, std::string_view name, T without) {
  const Key* key = find_key(Scope::kBroker, name);
  for (const auto& text : {layers.get(name), key->default_text()}) {
    const auto value = text ? parse_value(*key, *text) : std::unexpected(std::string());
    const auto* found = value ? std::get_if<T>(&*value) : nullptr;
    if (found != nullptr) return *found;
  }
  return without;
}

}  // namespace

CleanerSettings resolve_cleaner(const Layers& layers) {
  const auto whole = [&](std::string_view name) {
    return value_in_force<std::int64_t>(layers, name, 0);
  };
  const auto real = [&](std::string_view name) { return value_in_force<double>(layers, name, 0); };
  CleanerSettings cleaner;
  cleaner.threads = static_cast<std::int32_t>(
      std::min<std::int64_t>(whole("log.cleaner.threads"), kCleanerThreadsMax));
  cleaner.dedupe_bytes = whole("log.cleaner.dedupe.buffer.size");
  if (layers.dedupe_bytes_default && !layers.is_set("log.cleaner.dedupe.buffer.size")) {
    cleaner.dedupe_bytes = *layers.dedupe_bytes_default;
  }
  cleaner.dedupe_load_factor = real("log.cleaner.io.buffer.load.factor");
  cleaner.io_buffer_bytes = static_cast<std::int32_t>(whole("log.cleaner.io.buffer.size"));
  cleaner.io_bytes_per_second = real("log.cleaner.io.max.bytes.per.second");
  cleaner.backoff = Milliseconds64(whole("log.cleaner.backoff.ms"));
  return cleaner;
}

bool resolve_txn_verification(const Layers& layers) {
  return value_in_force<bool>(layers, "transaction.partition.verification.enable", true);
}

std::int64_t resolve_move_rate(const Layers& layers) {
  return value_in_force<std::int64_t>(layers, "replica.alter.log.dirs.io.max.bytes.per.second", 0);
}

std::int64_t resolve_leader_throttle(const Layers& layers) {
  return value_in_force<std::int64_t>(layers, "leader.replication.throttled.rate", INT64_MAX);
}

std::int64_t resolve_follower_throttle(const Layers& layers) {
  return value_in_force<std::int64_t>(layers, "follower.replication.throttled.rate", INT64_MAX);
}

ConnectionLimits resolve_connections(const Layers& layers) {
  const auto number = [&](std::string_view name) {
    return static_cast<std::int32_t>(
        value_in_force<std::int64_t>(layers, name, std::numeric_limits<std::int32_t>::max()));
  };
  ConnectionLimits limits{.count_max = number("max.connections"),
                          .per_address_max = number("max.connections.per.ip"),
                          .per_address_overrides = {},
                          .a_second_max = number("max.connection.creation.rate"),
                          .listeners = resolve_listeners(layers)};
  const auto text = layers.get(kOverridesKey);
  auto overrides = parse_connection_overrides(text.value_or(""));
  if (overrides) limits.per_address_overrides = std::move(*overrides);
  return limits;
}

Milliseconds64 resolve_slow_request_time(const Layers& layers) {
  return Milliseconds64(value_in_force<std::int64_t>(layers, "moldau.slow.request.ms", -1));
}

Properties default_properties(std::string_view data_dir) {
  Properties properties;
  properties.set("process.roles", "broker,controller");
  properties.set("node.id", "1");
  properties.set("listeners", "PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093");
  properties.set("controller.listener.names", "CONTROLLER");
  properties.set("controller.quorum.bootstrap.servers", "127.0.0.1:9093");
  properties.set("log.dirs", data_dir);
  return properties;
}

}  // namespace moldau::config
