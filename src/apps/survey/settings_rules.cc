#include "survey/settings_rules.h"

#include <algorithm>
#include <array>
#include <utility>

#include "config/guards.h"
#include "config/replication_floor.h"
#include "config/table.h"
#include "survey/mismatch_rules.h"
#include "survey/remedies.h"
#include "survey/units.h"

namespace moldau::survey {
namespace {

using config::BrokerConfig;

constexpr std::array<std::string_view, 4> kFleetingFolders{"/tmp/", "/var/tmp/", "/dev/shm/",
                                                           "/run/"};
constexpr std::int64_t kHourMs = 3'600'000;
constexpr std::int32_t kLargeMessage = 10 << 20;
constexpr std::int32_t kSmallSegment = 16 << 20;
constexpr std::int32_t kSmallSocketBuffer = 1 << 20;
constexpr std::int32_t kHeartbeatsInASession = 3;

std::string line(std::string_view key, std::int64_t value) {
  return std::string(key) + "=" + std::to_string(value);
}

std::string milliseconds(std::int64_t value) {
  const std::string spoken = spoken_value(".ms", std::to_string(value));
  return spoken.empty() ? std::to_string(value) + " ms" : spoken;
}

const config::Listener* listener_named(const std::vector<config::Listener>& listeners,
                                       const std::string& name) {
  const auto found = std::ranges::find(listeners, name, &config::Listener::name);
  return found == listeners.end() ? nullptr : &*found;
}

std::string setting_fix(const NodeSettings& node, const std::string& setting) {
  if (!node.running) return setting;
  const bool own = node.own.contains(setting.substr(0, setting.find('=')));
  return own ? broker_setting_fix(setting, node.id) : broker_setting_fix(setting);
}

// Several nodes that neither listen to nor dial another machine, as `start --cluster` makes them.
// A production node with a loopback listener by mistake still has its controllers elsewhere.
bool is_local_cluster(const NodeSettings& node) {
  const auto local = [](const auto& addresses) {
    return std::ranges::all_of(addresses, [](const auto& each) { return is_loopback(each.host); });
  };
  const BrokerConfig& own = node.config;
  return node.nodes > 1 && !node.remote_brokers && local(own.network.broker_listeners) &&
         local(own.network.controller_listeners) &&
         std::ranges::all_of(
             own.quorum.voters,
             [](const config::Voter& voter) { return is_loopback(voter.address.host); }) &&
         local(own.quorum.bootstrap_servers);
}

void data_in_a_fleeting_folder(const NodeSettings& node, Findings& found) {
  // Only the running broker knows the working directory that a relative log.dirs starts from.
  const auto& dirs = node.reported_dirs.empty() ? node.config.log.dirs : node.reported_dirs;
  for (const std::string& dir : dirs) {
    const std::string path = dir + "/";
    const bool fleeting = std::ranges::any_of(
        kFleetingFolders, [&](std::string_view folder) { return path.starts_with(folder); });
    if (!fleeting) continue;
    found.push_back({.gravity = is_local_cluster(node) ? Gravity::kWarning : Gravity::kDanger,
                     .rule = "data-in-tmp",
                     .what = "the data is in " + dir,
                     .why = "Many systems empty that folder at a reboot or after some days. That "
                            "deletes the node's records and metadata.",
                     .fix = "stop the node, move the folder, and set log.dirs=/var/lib/moldau"});
  }
}

void oddly_named_directories(const NodeSettings& node, Findings& found) {
  for (const std::string& dir : node.config.log.dirs) {
    const auto add = [&](Gravity gravity, const char* why, const char* fix) {
      found.push_back({.gravity = gravity,
                       .rule = "odd-directory",
                       .what = "the data directory is called \"" + dir + "\"",
                       .why = why,
                       .fix = fix});
    };
    if (dir.size() > 1 && dir[1] == ':') {
      add(Gravity::kWarning,
          "That looks like a path of Windows; a properties file drops its backslashes.",
          "name a path of this machine: log.dirs=/var/lib/moldau");
    } else if (dir.contains(" #") || dir.contains("\t#")) {
      add(Gravity::kWarning,
          "In a properties file, # begins a comment only at the start of a line.",
          "move the comment to a line of its own, and rename the directory if it has data");
    } else if (dir.starts_with('~') || dir.starts_with('"') || dir.starts_with('\'')) {
      add(Gravity::kWarning, "No shell reads the file: ~ and quotes are part of the name.",
          "write the absolute path without quotes, and move the directory if it has data");
    } else if (std::ranges::any_of(dir, [](char c) { return (c & 0x80) != 0; })) {
      add(Gravity::kNote, "Apache Kafka reads its file as Latin-1, and may use another directory.",
          "write the characters as \\uXXXX, which both read alike, or use an ASCII name");
    }
  }
}

void advertised_to_itself(const NodeSettings& node, Findings& found) {
  for (const config::Listener& listener : node.config.network.advertised_broker_listeners) {
    const config::Listener* bound =
        listener_named(node.config.network.broker_listeners, listener.name);
    const bool bound_outside = bound == nullptr || !is_loopback(bound->host);
    if (!is_loopback(listener.host) || (!bound_outside && node.nodes == 1)) continue;
    if (is_local_cluster(node)) {
      found.push_back({.gravity = Gravity::kNote,
                       .rule = "advertised-loopback",
                       .what = "only clients on this machine can connect",
                       .why = "All listeners and controllers have loopback addresses.",
                       .fix = "to serve other machines, set listeners and advertised.listeners"});
      return;
    }
    found.push_back(
        {.gravity = node.nodes > 1 ? Gravity::kDanger : Gravity::kWarning,
         .rule = "advertised-loopback",
         .what = "listener " + listener.name + " tells clients to connect to " + listener.host,
         .why = "Clients and brokers on other machines get this address in the metadata, and then "
                "connect to their own machine.",
         .fix = "advertised.listeners=" + listener.name +
                "://<a name that clients can resolve>:" + std::to_string(listener.port)});
  }
}

void open_to_everybody(const NodeSettings& node, Findings& found) {
  const bool has_authorizer = node.config.layers.get("authorizer.class.name").value_or("") != "";
  const bool anonymous_rules =
      std::ranges::count(node.config.access.super_users, "User:ANONYMOUS") > 0;
  if (has_authorizer && node.authorizer_works && !anonymous_rules) return;
  std::string cause = "no authorizer is set.";
  if (has_authorizer) {
    cause = node.authorizer_works ? "its clients are User:ANONYMOUS, which is in super.users."
                                  : "authorizer.class.name has no effect in this release.";
  }
  for (const config::Listener& listener : node.config.network.broker_listeners) {
    if (listener.protocol != config::SecurityProtocol::kPlaintext || is_loopback(listener.host)) {
      continue;
    }
    found.push_back({.gravity = has_authorizer ? Gravity::kDanger : Gravity::kWarning,
                     .rule = "open-listener",
                     .what = "anyone who reaches port " + std::to_string(listener.port) +
                             " may read, write and delete everything",
                     .why = "Listener " + listener.name + " is PLAINTEXT, and " + cause,
                     .fix = "let only trusted networks reach the port, or set up TLS, logins and "
                            "ACLs with `moldau security init FOLDER`"});
  }
}

void unclean_elections(const NodeSettings& node, Findings& found) {
  if (!node.config.log.topic_defaults.unclean_leader_election) return;
  found.push_back(
      {.gravity = Gravity::kDanger,
       .rule = "unclean-election",
       .what = "unclean leader election is enabled",
       .why =
           "An out-of-sync replica may become leader, which silently loses acknowledged records.",
       .fix = setting_fix(node, "unclean.leader.election.enable=false")});
}

std::int64_t copies_with_floor(const NodeSettings& node, std::int64_t copies) {
  return std::max(copies, std::min<std::int64_t>(config::replication_floor(node.config.layers),
                                                 static_cast<std::int64_t>(node.nodes)));
}

// What a key gives a new topic. Unset, it is three as far as there are brokers.
std::int64_t copies_by(const NodeSettings& node, std::string_view key) {
  if (!node.config.layers.is_set(key)) {
    return std::clamp<std::int64_t>(static_cast<std::int64_t>(node.nodes), 1,
                                    config::kSafeReplicas);
  }
  const std::string text(node.config.layers.get(key).value_or("1"));
  return copies_with_floor(node, std::strtoll(text.c_str(), nullptr, 10));
}

// The command needs no restart. Apache Kafka still needs the line.
std::string replicate_or(const NodeSettings& node, const std::string& file_line) {
  if (!node.running || node.nodes < config::kSafeReplicas) return setting_fix(node, file_line);
  return std::string(kReplicateCommand) + ", or in each server.properties " + file_line;
}

void copies_of_new_topics(const NodeSettings& node, Findings& found) {
  const std::int64_t copies = copies_by(node, config::kDefaultReplicasKey);
  const std::int32_t in_sync = node.config.log.topic_defaults.min_insync_replicas;
  const std::string key = "min.insync.replicas";
  // A running cluster has stored its value, and that of a file has no effect.
  const std::string level = node.own.contains(key) ? std::to_string(node.id.value()) : "all";
  const std::string set = node.running ? "moldau config set broker " + level + " " : "";
  if (copies == 1 && node.nodes > 1) {
    found.push_back({.gravity = Gravity::kWarning,
                     .rule = "one-copy",
                     .what = "new topics have one replica in a cluster of " +
                             std::to_string(node.nodes) + " nodes",
                     .why = "A partition is offline while its broker is down. If that broker's "
                            "disk is lost, the records are lost.",
                     .fix = replicate_or(node, line("default.replication.factor",
                                                    static_cast<std::int64_t>(
                                                        std::min<std::size_t>(node.nodes, 3))))});
  }
  if (in_sync > copies) {
    found.push_back(
        {.gravity = Gravity::kWarning,
         .rule = "min-isr-too-high",
         .what = "new topics have fewer replicas than min.insync.replicas",
         .why = line(key, in_sync) + ", but the replication factor is " + std::to_string(copies) +
                ". Writes with acks=all need every replica, and get no more copies than that.",
         .fix = copies < config::kSafeReplicas && node.nodes >= config::kSafeReplicas
                    ? replicate_or(node, line("default.replication.factor", 3))
                    : set + line(key, sound_min_isr(copies))});
  } else if (in_sync == copies && copies > 1) {
    found.push_back({.gravity = Gravity::kWarning,
                     .rule = "min-isr-is-all",
                     .what = "new topics reject writes with acks=all while one replica is down",
                     .why = key + " is as high as default.replication.factor.",
                     .fix = copies == 2 ? replicate_or(node, line("default.replication.factor", 3))
                                        : set + line(key, sound_min_isr(copies))});
  } else if (in_sync == 1 && copies > 2 && node.config.layers.is_set(key)) {
    found.push_back(
        {.gravity = Gravity::kWarning,
         .rule = "min-isr-is-one",
         .what = "min.insync.replicas is 1",
         .why = "When the followers fall behind, acks=all acknowledges records that "
                "only the leader has.",
         .fix = node.running && !node.own.contains(key) ? kReplicateCommand : set + line(key, 2)});
  }
}

void copies_of_internal_topics(const NodeSettings& node, Findings& found) {
  struct Internal {
    std::string_view key;
    std::string_view without;
  };
  constexpr std::array<Internal, 3> kInternal{
      {{.key = "offsets.topic.replication.factor", .without = "consumer groups may be unavailable"},
       {.key = "transaction.state.log.replication.factor",
        .without = "transactions may be unavailable"},
       {.key = "share.coordinator.state.topic.replication.factor",
        .without = "share groups may be unavailable"}}};
  for (const Internal& internal : kInternal) {
    // Unless they are set, the other factors follow that of offsets: one fix mends all.
    if (&internal != kInternal.data() && !node.config.layers.file.contains(internal.key)) continue;
    const std::int64_t copies = copies_by(node, internal.key);
    const auto nodes = static_cast<std::int64_t>(node.nodes);
    if (copies == 1 && nodes > 1) {
      found.push_back(
          {.gravity = Gravity::kWarning,
           .rule = "one-copy-internal",
           .what = std::string(internal.without) + " while one broker is down",
           .why = std::string(internal.key) + "=1 in a cluster of " + std::to_string(nodes) +
                  " nodes. The setting applies when the internal topic is created.",
           .fix = replicate_or(node, line(internal.key, std::min<std::int64_t>(nodes, 3)))});
    } else if (copies > nodes && !node.maybe_more) {
      found.push_back({.gravity = Gravity::kWarning,
                       .rule = "too-few-brokers",
                       .what = std::string(internal.without) + " until there are " +
                               std::to_string(copies) + " brokers",
                       .why = std::string(internal.key) + "=" + std::to_string(copies) +
                              ", and the cluster has " + std::to_string(nodes) + ".",
                       .fix = setting_fix(node, line(internal.key, nodes))});
    }
  }
}

void odd_retention(const NodeSettings& node, Findings& found) {
  const config::TopicConfig& topic = node.config.log.topic_defaults;
  const std::int64_t time = topic.retention_time.count();
  const auto note = [&](Gravity gravity, RuleName rule, std::string what, std::string why,
                        std::string fix) {
    found.push_back({.gravity = gravity,
                     .rule = rule,
                     .what = std::move(what),
                     .why = std::move(why),
                     .fix = std::move(fix)});
  };
  const std::string week = setting_fix(node, kWeekOfRetention);
  constexpr const char* kSooner = "this deletes records sooner once they are beyond the retention";
  if (!topic.cleanup_delete) return;
  if (time < 0 && topic.retention_bytes < 0) {
    note(Gravity::kWarning, "endless-retention", "records are kept for ever",
         "Topics have no retention limit by default, so the disk fills and writes then fail.",
         deleting_fix(kLossAfterWeek, week));
  } else if (time >= 0 && time < kHourMs) {
    const bool shortens_others =
        node.longer_retention_elsewhere && !node.own.contains("log.retention.ms");
    note(Gravity::kWarning, "short-retention", "records are deleted after " + milliseconds(time),
         "A consumer that is down for longer misses records.",
         shortens_others ? deleting_fix(kLossAfterWeek, week) : week);
  } else if (time >= 0 && time < topic.segment_time.count()) {
    note(
        Gravity::kNote, "late-retention",
        "records may outlive the retention of " + milliseconds(time),
        "Only whole segments are deleted, and a segment stays active for up to " +
            milliseconds(topic.segment_time.count()) + ".",
        deleting_fix(kSooner, setting_fix(node, line("log.roll.ms", std::max(kHourMs, time / 4)))));
  }
  if (topic.retention_bytes >= 0 && topic.retention_bytes < topic.segment_bytes) {
    const std::int64_t segment = std::max<std::int64_t>(1 << 20, topic.retention_bytes / 4);
    note(Gravity::kNote, "retention-below-segment",
         "a partition can grow beyond log.retention.bytes",
         "Only whole segments are deleted, and log.segment.bytes is larger.",
         deleting_fix(kSooner, setting_fix(node, line("log.segment.bytes", segment)),
                      "retention.bytes=-1"));
  }
}

void large_messages(const NodeSettings& node, Findings& found) {
  const std::int32_t most = node.config.log.topic_defaults.message_bytes_max;
  if (most > node.config.network.request_bytes_max) {
    found.push_back(
        {.gravity = Gravity::kDanger,
         .rule = "message-above-request",
         .what = "message.max.bytes is larger than socket.request.max.bytes",
         .why = "The broker closes the connection of a producer that sends a batch of that size.",
         .fix =
             setting_fix(node, line("socket.request.max.bytes", std::int64_t{most} + (1 << 20)))});
  } else if (most > kLargeMessage) {
    found.push_back(
        {.gravity = Gravity::kNote,
         .rule = "large-messages",
         .what = "message.max.bytes allows batches of " + std::to_string(most >> 20) + " MiB",
         .why = "Brokers, followers and consumers hold a batch in memory as a whole, "
                "and a fetch returns at least one, whatever its limits.",
         .fix = "store large payloads elsewhere, and send references to them"});
  }
}

void quorum_of_an_even_number(const NodeSettings& node, Findings& found) {
  const std::size_t voters = node.config.quorum.voters.size();
  if (voters == 0 || voters % 2 != 0) return;
  found.push_back(
      {.gravity = voters == 2 ? Gravity::kWarning : Gravity::kNote,
       .rule = "even-quorum",
       .what = std::to_string(voters) + " voters tolerate no more failures than " +
               std::to_string(voters - 1),
       .why = "The quorum needs more than half of its voters.",
       .fix = "have " + std::to_string(voters + 1) + " voters, or " + std::to_string(voters - 1)});
}

// Kafka's sample files set the first two to 102400.
void small_socket_buffers(const NodeSettings& node, Findings& found) {
  const BrokerConfig& own = node.config;
  const bool far = own.layers.get("broker.rack").value_or("").contains('/') ||
                   std::ranges::any_of(own.network.broker_listeners, [](const auto& listener) {
                     return !listener.relay.edges.empty();
                   });
  const std::array<std::pair<std::string_view, std::int32_t>, 3> buffers{
      {{"socket.send.buffer.bytes", own.network.send_buffer_bytes},
       {"socket.receive.buffer.bytes", own.network.receive_buffer_bytes},
       {"replica.socket.receive.buffer.bytes", own.replication.receive_buffer_bytes}}};
  for (const auto& [key, bytes] : buffers) {
    if (bytes <= 0 || bytes >= kSmallSocketBuffer) continue;
    found.push_back({.gravity = far ? Gravity::kWarning : Gravity::kNote,
                     .rule = "small-socket-buffer",
                     .what = line(key, bytes) + " slows connections over a long distance",
                     .why = "A connection moves about one buffer in each round trip. Without the "
                            "setting the system lets the buffer grow with the distance.",
                     .fix = setting_fix(node, line(key, -1))});
  }
}

void disabled_cleaner(const NodeSettings& node, Findings& found) {
  if (node.config.log.cleaner_enabled) return;
  found.push_back(
      {.gravity = Gravity::kDanger,
       .rule = "no-cleaner",
       .what = "compacted topics grow for ever",
       .why = "log.cleaner.enable=false: __consumer_offsets is one of them, and a node "
              "that starts reads all of it.",
       .fix = deleting_fix(
           "compaction deletes all but the last record of each key in compacted topics",
           setting_fix(node, "log.cleaner.enable=true"), "min.compaction.lag.ms=DURATION")});
}

void hasty_sessions(const NodeSettings& node, Findings& found) {
  const auto& controller = node.config.controller;
  if (controller.broker_session_timeout >=
      controller.broker_heartbeat_interval * kHeartbeatsInASession) {
    return;
  }
  found.push_back(
      {.gravity = Gravity::kWarning,
       .rule = "hasty-sessions",
       .what = "a broker is fenced after one or two late heartbeats",
       .why = "broker.session.timeout.ms is less than three times "
              "broker.heartbeat.interval.ms.",
       .fix = setting_fix(node, line("broker.session.timeout.ms",
                                     controller.broker_heartbeat_interval.count() * 4))});
}

void unsynced_single_copy(const NodeSettings& node, Findings& found) {
  if (node.config.log.sync != config::LogSync::kOs ||
      copies_by(node, config::kDefaultReplicasKey) > 1) {
    return;
  }
  found.push_back({.gravity = Gravity::kWarning,
                   .rule = "no-sync",
                   .what = "a power failure can lose acknowledged records",
                   .why = "moldau.log.sync=os acknowledges records before fsync, and new topics "
                          "have only one replica.",
                   .fix = setting_fix(node, "moldau.log.sync=ack")});
}

void odd_habits(const NodeSettings& node, Findings& found) {
  const config::TopicConfig& topic = node.config.log.topic_defaults;
  if (node.config.topics.auto_create) {
    found.push_back({.gravity = Gravity::kNote,
                     .rule = "auto-create",
                     .what = "a misspelt topic name creates a new topic",
                     .why = "auto.create.topics.enable is true, which is the default.",
                     .fix = setting_fix(node, "auto.create.topics.enable=false")});
  }
  if (topic.compression_type != config::CompressionType::kProducer) {
    found.push_back(
        {.gravity = Gravity::kNote,
         .rule = "recompression",
         .what = "brokers recompress batches that arrive with another codec",
         .why = "compression.type is not producer. Recompression costs CPU on the brokers.",
         .fix = setting_fix(node, "compression.type=producer")});
  }
  if (topic.segment_bytes < kSmallSegment) {
    found.push_back({.gravity = Gravity::kNote,
                     .rule = "small-segments",
                     .what = "log segments are small",
                     .why = "log.segment.bytes=" + std::to_string(topic.segment_bytes) +
                            ": each segment adds three files, and many files slow the start.",
                     .fix = setting_fix(node, "log.segment.bytes=1073741824")});
  }
}

using SettingsRule = void (*)(const NodeSettings&, Findings&);
constexpr SettingsRule kSettingsRules[] = {data_in_a_fleeting_folder,
                                           oddly_named_directories,
                                           advertised_to_itself,
                                           open_to_everybody,
                                           unmatched_principals,
                                           unclean_elections,
                                           copies_of_new_topics,
                                           copies_of_internal_topics,
                                           odd_retention,
                                           large_messages,
                                           quorum_of_an_even_number,
                                           small_socket_buffers,
                                           disabled_cleaner,
                                           hasty_sessions,
                                           unsynced_single_copy,
                                           odd_habits};

}  // namespace

bool is_loopback(const std::string& host) {
  return host == "localhost" || host.starts_with("127.") || host == "::1";
}

std::string broker_setting_fix(const std::string& setting, std::optional<base::BrokerId> owner) {
  const std::string name = setting.substr(0, setting.find('='));
  const config::Key* key = config::find_broker_key(name);
  const bool dynamic = key != nullptr && !config::no_dynamic_effect(*key) &&
                       config::update_of(name) == config::Update::kClusterWide;
  const std::string level = owner ? std::to_string(owner->value()) : "all";
  if (dynamic) return "moldau config set broker " + level + " " + setting;
  const std::string unset =
      owner ? "run `moldau config unset broker " + level + " " + name + "`, " : "";
  return unset + "set " + setting + " in server.properties, and restart the nodes one at a time";
}

std::optional<Finding> guard_finding(const std::string& key, std::string_view value) {
  const auto consequence = config::unenforced_guard(key, value);
  if (!consequence) return std::nullopt;
  return Finding{.gravity = Gravity::kDanger,
                 .rule = "guard-not-enforced",
                 .what = key + " is not enforced: Moldau loads no Java classes",
                 .why = std::string(*consequence),
                 .fix =
                     "get the same protection from ACLs, quotas or the trust store, and then "
                     "remove the setting"};
}

Findings check_settings(const NodeSettings& node) {
  Findings found;
  for (const SettingsRule rule : kSettingsRules) rule(node, found);
  return found;
}

}  // namespace moldau::survey
