#include "config/stored_checks.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/text.h"
#include "config/broker_config.h"
#include "config/internal/java_pattern.h"
#include "config/internal/known_values.h"
#include "config/mistakes.h"
#include "config/properties.h"
#include "config/residency.h"
#include "config/table.h"

namespace moldau::config {
namespace {

using internal::broker_number;

constexpr std::string_view kConnectionOverrides = "max.connections.per.ip.overrides";

// The names as Java prints a set of them.
std::unexpected<std::string> refuse_names(const std::string& why,
                                          const std::vector<std::string>& names) {
  return std::unexpected(why + ": [" + base::join(names) + "]");
}

template <class Bad>
std::vector<std::string> names_where(const Values& values, const Bad& bad) {
  std::vector<std::string> names;
  for (const auto& [name, text] : values) {
    if (bad(name)) names.push_back(name);
  }
  return names;
}

// --- groups ---

// The broker keys between which a group's value lies, in Kafka's order of checks. A missing one is
// no bound.
struct GroupBounds {
  std::string_view group_key;
  std::string_view min_key;
  std::string_view max_key;
};
constexpr GroupBounds kGroupBounds[] = {
    {"consumer.heartbeat.interval.ms", "group.consumer.min.heartbeat.interval.ms",
     "group.consumer.max.heartbeat.interval.ms"},
    {"consumer.session.timeout.ms", "group.consumer.min.session.timeout.ms",
     "group.consumer.max.session.timeout.ms"},
    {"consumer.assignment.interval.ms", "group.consumer.min.assignment.interval.ms",
     "group.consumer.max.assignment.interval.ms"},
    {"share.heartbeat.interval.ms", "group.share.min.heartbeat.interval.ms",
     "group.share.max.heartbeat.interval.ms"},
    {"share.session.timeout.ms", "group.share.min.session.timeout.ms",
     "group.share.max.session.timeout.ms"},
    {"share.record.lock.duration.ms", "group.share.min.record.lock.duration.ms",
     "group.share.max.record.lock.duration.ms"},
    {"share.delivery.count.limit", "group.share.min.delivery.count.limit",
     "group.share.max.delivery.count.limit"},
    {"share.partition.max.record.locks", "group.share.min.partition.max.record.locks",
     "group.share.max.partition.max.record.locks"},
    {"share.assignment.interval.ms", "group.share.min.assignment.interval.ms",
     "group.share.max.assignment.interval.ms"},
    {"streams.heartbeat.interval.ms", "group.streams.min.heartbeat.interval.ms",
     "group.streams.max.heartbeat.interval.ms"},
    {"streams.session.timeout.ms", "group.streams.min.session.timeout.ms",
     "group.streams.max.session.timeout.ms"},
    {"streams.num.standby.replicas", "", "group.streams.max.standby.replicas"},
    {"streams.assignment.interval.ms", "group.streams.min.assignment.interval.ms",
     "group.streams.max.assignment.interval.ms"},
    {"streams.task.offset.interval.ms", "group.streams.min.task.offset.interval.ms", ""},
    {"streams.num.warmup.replicas", "", "group.streams.max.warmup.replicas"},
};

std::optional<std::int64_t> group_number(const Values& values, std::string_view name) {
  const auto at = values.find(name);
  const auto value =
      at == values.end() ? std::nullopt : internal::known_value(Scope::kGroup, name, at->second);
  const auto* number = value ? std::get_if<std::int64_t>(&*value) : nullptr;
  return number == nullptr ? std::nullopt : std::optional(*number);
}

std::optional<std::string> out_of_bounds(const Layers& broker, const Values& values,
                                         const GroupBounds& bounds) {
  const auto value = group_number(values, bounds.group_key);
  if (!value) return std::nullopt;
  const auto min = broker_number(broker, bounds.min_key);
  const auto max = broker_number(broker, bounds.max_key);
  if ((!min || *value >= *min) && (!max || *value <= *max)) return std::nullopt;
  const std::string key(bounds.group_key);
  if (min && max) {
    return key + " must be in the range " + std::to_string(*min) + " to " + std::to_string(*max) +
           " inclusive.";
  }
  return min ? key + " must be greater than or equal to " + std::to_string(*min)
             : key + " must be less than or equal to " + std::to_string(*max);
}

// A member must be able to send a heartbeat before its session is over.
std::optional<std::string> session_too_short(const Layers& broker, const Values& values,
                                             const std::string& kind) {
  const std::string session = kind + ".session.timeout.ms";
  const std::string heartbeat = kind + ".heartbeat.interval.ms";
  if (!values.contains(session) && !values.contains(heartbeat)) return std::nullopt;
  const auto effective = [&](const std::string& name) {
    const auto own = group_number(values, name);
    return own ? own : broker_number(broker, "group." + name);
  };
  if (effective(session) > effective(heartbeat)) return std::nullopt;
  return session + " must be greater than " + heartbeat;
}

std::optional<std::string> unknown_assignor(const Layers& broker, const Values& values) {
  const auto chosen = values.find("streams.assignor.name");
  if (chosen == values.end()) return std::nullopt;
  const auto known = split_list(broker.get("group.streams.assignors").value_or(""));
  if (std::ranges::find(known, chosen->second) != known.end()) return std::nullopt;
  return "streams.assignor.name '" + chosen->second +
         "' is not a registered task assignor. Registered assignors are: [" + base::join(known) +
         "].";
}

// --- client metrics ---

constexpr std::string_view kInterval = "interval.ms";
constexpr std::string_view kMatchNames[] = {"client_instance_id",    "client_id",
                                            "client_software_name",  "client_software_version",
                                            "client_source_address", "client_source_port"};

// Java's split() leaves empty parts at the end out.
bool is_client_pattern(std::string_view pattern) {
  while (pattern.ends_with('=')) pattern.remove_suffix(1);
  const auto equals = pattern.find('=');
  if (equals == std::string_view::npos) return false;
  const std::string_view value = pattern.substr(equals + 1);
  return std::ranges::find(kMatchNames, base::trim(pattern.substr(0, equals))) !=
             std::end(kMatchNames) &&
         value.find('=') == std::string_view::npos && internal::is_java_pattern(base::trim(value));
}

std::expected<void, MetricsRefusal> check_interval(const std::string& text) {
  const Key* key = find_key(Scope::kClientMetrics, kInterval);
  // Its range has a message of its own.
  Key unbounded = *key;
  unbounded.check = any();
  const auto value = parse_value(unbounded, text);
  if (!value) return std::unexpected(MetricsRefusal{.message = value.error()});
  const std::int64_t interval = std::get<std::int64_t>(*value);
  if (interval >= key->check.low && interval <= key->check.high) return {};
  return std::unexpected(
      MetricsRefusal{.message = "Invalid value " + std::to_string(interval) +
                                " for interval.ms, interval must be between 100 and 3600000 "
                                "(1 hour)",
                     .invalid_request = true});
}

// --- brokers ---

// No connections at all: nobody could come and take that back. In a file it may be so.
std::optional<std::string> shuts_all_out(std::string_view name, std::string_view text) {
  const auto of_listener = split_listener_key(name);
  const std::string_view key = of_listener ? of_listener->key : name;
  if (!is_connection_limit(key)) return std::nullopt;
  const auto limit = internal::known_value(Scope::kBroker, key, text);
  if (limit != Value(std::int64_t{0})) return std::nullopt;
  return "Invalid " + std::string(key) + " 0";
}

}  // namespace

std::expected<void, std::string> check_dynamic_broker(const Values& values, bool for_all_brokers) {
  const auto fixed = names_where(
      values, [](const std::string& name) { return update_of(name) == Update::kReadOnly; });
  if (!fixed.empty()) return refuse_names("Cannot update these configs dynamically", fixed);
  const auto bare = names_where(values, is_listener_only);
  if (!bare.empty()) {
    return refuse_names(
        "These security configs can be dynamically updated only per-listener using the listener "
        "prefix",
        bare);
  }
  for (const auto& [name, text] : values) {
    const Key* key = find_broker_key(name);
    // An unknown name may belong to a plugin of another broker: stored, as Kafka does.
    if (key != nullptr) TRY(parse_value(*key, text));
    if (auto mistake = setting_mistake(name, text)) return std::unexpected(std::move(*mistake));
    if (name == kRegionBindingsKey) {
      if (auto valid = check_region_bindings(text); !valid) return valid;
    }
    if (name == kDefaultResidencyKey) {
      if (!for_all_brokers) return refuse_names("Set these configs for all brokers", {name});
      if (auto valid = Residency(text).check(name); !valid) return valid;
    }
    if (name != kConnectionOverrides) continue;
    if (auto parsed = parse_connection_overrides(text); !parsed) {
      return std::unexpected(parsed.error());
    }
  }
  if (!for_all_brokers) return {};
  const auto per_broker = names_where(
      values, [](const std::string& name) { return update_of(name) == Update::kPerBroker; });
  if (per_broker.empty()) return {};
  return refuse_names(
      "Cannot update these configs at default cluster level, broker id must be specified",
      per_broker);
}

std::optional<std::string_view> no_stored_effect(std::string_view name) {
  const Key* key = find_broker_key(name);
  // KIP-1290 proposes this name.
  if (name == "min.insync.racks") return "the setting for racks is moldau.min.insync.racks";
  if (key == nullptr) return "it is not a known configuration";
  if (!key->honoured()) return key->no_effect;
  const auto of_listener = split_listener_key(name);
  return of_listener ? no_listener_effect(*of_listener) : no_dynamic_effect(*key);
}

std::expected<void, std::string> check_running_node(const Layers& layers, const Values& set) {
  for (const auto& [name, text] : set) {
    if (auto why = shuts_all_out(name, text)) return std::unexpected(std::move(*why));
  }
  const LoadedConfig loaded = load_anew(layers);
  if (loaded.ok()) return {};
  return std::unexpected("requirement failed: " + loaded.problems.front().message);
}

std::expected<void, std::string> check_cleaners(const Layers& before, const Layers& after) {
  static constexpr std::string_view kThreads = "log.cleaner.threads";
  constexpr std::int64_t kKeyBytesMin = 1 << 20;
  const std::int64_t wanted = broker_number(after, kThreads).value_or(1);
  const auto key_bytes = [](const Layers& layers) {
    const std::int64_t threads = broker_number(layers, kThreads).value_or(1);
    const std::int64_t bytes = broker_number(layers, "log.cleaner.dedupe.buffer.size").value_or(0);
    return bytes / std::max<std::int64_t>(threads, 1);
  };
  if (key_bytes(after) != key_bytes(before) && key_bytes(after) <= kKeyBytesMin) {
    return std::unexpected(
        "requirement failed: log.cleaner.dedupe.buffer.size must be at least 1MB per cleaner "
        "thread.");
  }
  if (wanted == broker_number(before, kThreads)) return {};
  const std::int64_t now = resolve_cleaner(before).threads;
  if (wanted < 1) return std::unexpected("Log cleaner threads should be at least 1");
  if (wanted > kCleanerThreadsMax) {
    return std::unexpected("Log cleaner threads should be at most " +
                           std::to_string(kCleanerThreadsMax) +
                           ": a node compacts no more logs at a time");
  }
  if (wanted < now / 2) {
    return std::unexpected(
        "Log cleaner threads cannot be reduced to less than half the current value " +
        std::to_string(now));
  }
  if (wanted > now * 2) {
    return std::unexpected(
        "Log cleaner threads cannot be increased to more than double the current value " +
        std::to_string(now));
  }
  return {};
}

std::expected<void, std::string> check_group_bounds(const Layers& broker, const Values& values) {
  for (const GroupBounds& bounds : kGroupBounds) {
    if (auto why = out_of_bounds(broker, values, bounds)) return std::unexpected(std::move(*why));
  }
  return {};
}

std::expected<void, std::string> check_group(const Layers& broker, const Values& values) {
  if (auto valid = internal::check_values(Scope::kGroup, "group", values); !valid) return valid;
  if (auto valid = check_group_bounds(broker, values); !valid) return valid;
  if (auto why = unknown_assignor(broker, values)) return std::unexpected(std::move(*why));
  for (const char* kind : {"consumer", "share", "streams"}) {
    if (auto why = session_too_short(broker, values, kind)) return std::unexpected(std::move(*why));
  }
  const auto backoff_max = group_number(values, "moldau.share.backoff.max.ms");
  if (backoff_max && group_number(values, "moldau.share.backoff.ms") > backoff_max) {
    return std::unexpected(
        "moldau.share.backoff.max.ms must be at least moldau.share.backoff.ms, or it would cut the "
        "first wait short. Raise it, or unset it.");
  }
  const auto dead_letters = values.find("errors.deadletterqueue.topic.name");
  if (dead_letters != values.end() && dead_letters->second.starts_with("__")) {
    return std::unexpected(
        "errors.deadletterqueue.topic.name: DLQ topic name must not start with '__'");
  }
  return {};
}

std::expected<void, MetricsRefusal> check_client_metrics(const Values& values) {
  for (const auto& [name, text] : values) {
    if (find_key(Scope::kClientMetrics, name) != nullptr) continue;
    return std::unexpected(MetricsRefusal{
        .message = "Unknown client metrics configuration: " + name, .invalid_request = true});
  }
  for (const auto& [name, text] : values) {
    if (name == kInterval) continue;
    const auto value = parse_value(*find_key(Scope::kClientMetrics, name), text);
    if (!value) return std::unexpected(MetricsRefusal{.message = value.error()});
  }
  if (const auto interval = values.find(kInterval); interval != values.end()) {
    if (auto valid = check_interval(interval->second); !valid) return valid;
  }
  const auto match = values.find("match");
  if (match == values.end()) return {};
  for (const auto& pattern : split_list(match->second)) {
    if (is_client_pattern(pattern)) continue;
    return std::unexpected(
        MetricsRefusal{.message = "Illegal client matching pattern: " + pattern});
  }
  return {};
}

}  // namespace moldau::config
