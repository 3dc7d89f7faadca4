#include "config/tier_settings.h"

#include <algorithm>
#include <variant>

#include "base/result.h"
#include "config/internal/known_values.h"

namespace moldau::config {
namespace {

constexpr std::int64_t kAsWholeLog = -2;
constexpr std::int64_t kLooksInSync = 4;

std::int64_t local_limit(std::int64_t local, std::int64_t whole) {
  if (local == kAsWholeLog || (local < 0 && whole >= 0)) return std::max<std::int64_t>(whole, -1);
  return whole < 0 ? local : std::min(local, whole);
}

std::int64_t lag_limit(std::int64_t lag, std::int64_t local) {
  if (lag >= 0) return lag;
  return local < 0 ? INT64_MAX : local;
}

// Of times or of sizes.
struct TierLimits {
  std::string unit;  // the end of the keys' names
  std::int64_t whole;
  std::int64_t local;
  std::int64_t lag;
};

std::expected<void, std::string> check_tier_limits(const TierLimits& limits, bool copy_disabled) {
  const std::string whole = "retention." + limits.unit;
  const std::string local = "local." + whole;
  const auto invalid = [](const std::string& key, std::int64_t value, const std::string& why) {
    return std::unexpected("Invalid value " + std::to_string(value) + " for configuration " + key +
                           ": " + why);
  };
  if (limits.whole >= 0 && limits.local == -1) {
    return invalid(local, limits.local,
                   "Value must not be -1 as " + whole + " value is set as " +
                       std::to_string(limits.whole) + ".");
  }
  if (limits.whole >= 0 && limits.local > limits.whole) {
    return invalid(local, limits.local,
                   "Value must not be more than " + whole +
                       " property value: " + std::to_string(limits.whole));
  }
  if (copy_disabled && limits.local != kAsWholeLog && limits.local != limits.whole) {
    return std::unexpected("With remote.log.copy.disable=true nothing more goes to the store, so " +
                           local + " must be -2 or equal to " + whole + ".");
  }
  const std::int64_t effective = local_limit(limits.local, limits.whole);
  if (effective >= 0 && limits.lag > effective) {
    return invalid(
        "remote.copy.lag." + limits.unit, limits.lag,
        "Value must not exceed " + local + " (effective value: " + std::to_string(effective) + ")");
  }
  return {};
}

std::expected<void, std::string> check_compacted(const TopicConfig& topic,
                                                 const Values& overrides) {
  if ((overrides.contains("local.retention.ms") &&
       topic.local_retention_time.count() != kAsWholeLog) ||
      (overrides.contains("local.retention.bytes") && topic.local_retention_bytes != kAsWholeLog)) {
    return std::unexpected(
        "A compacted topic keeps its whole log on the disk, and the store is its backup. Leave "
        "local.retention.ms and local.retention.bytes unset.");
  }
  return {};
}

}  // namespace

TierSettings resolve_tier(const Layers& layers) {
  const auto number = [&](std::string_view name) {
    return internal::broker_number(layers, name).value_or(1);
  };
  const auto has_text = [&](std::string_view name) {
    return !layers.get(name).value_or("").empty();
  };
  constexpr std::string_view kEnableKey = "remote.log.storage.system.enable";
  const auto enable =
      internal::known_value(Scope::kBroker, kEnableKey, layers.get(kEnableKey).value_or("false"));
  TierSettings tier;
  tier.enabled =
      enable && *enable == Value(true) &&
      (has_text("moldau.tier.url") || !has_text("remote.log.storage.manager.class.name"));
  tier.region = layers.get("moldau.tier.region").value_or("");
  tier.sync_time = base::Milliseconds64(number("moldau.tier.sync.ms"));
  tier.look_interval = std::min(base::Milliseconds64(number("remote.log.manager.task.interval.ms")),
                                tier.sync_time / kLooksInSync);
  tier.fetch_wait = base::Milliseconds64(number("remote.fetch.max.wait.ms"));
  tier.search_timeout = base::Milliseconds64(
      std::min<std::int64_t>(number("remote.list.offsets.request.timeout.ms"), INT32_MAX));
  tier.copy_bytes_a_second = number("remote.log.manager.copy.max.bytes.per.second");
  tier.fetch_bytes_a_second = number("remote.log.manager.fetch.max.bytes.per.second");
  return tier;
}

// A stored value that cannot be read must not give up the records in the store.
bool is_tiered(std::string_view name, const TopicConfig& topic, bool tier_enabled) {
  return topic.remote_storage || topic.unreadable_key == "remote.storage.enable" ||
         (tier_enabled && name == "_schemas" && topic.cleanup_compact);
}

std::int64_t local_bytes_of(const TopicConfig& topic) {
  return local_limit(topic.local_retention_bytes,
                     topic.cleanup_delete ? topic.retention_bytes : -1);
}

base::Milliseconds64 local_time_of(const TopicConfig& topic) {
  return base::Milliseconds64(
      local_limit(topic.local_retention_time.count(),
                  topic.cleanup_delete ? topic.retention_time.count() : -1));
}

std::int64_t copy_lag_bytes_of(const TopicConfig& topic) {
  return lag_limit(topic.remote_copy_lag_bytes, local_bytes_of(topic));
}

base::Milliseconds64 copy_lag_time_of(const TopicConfig& topic) {
  return base::Milliseconds64(
      lag_limit(topic.remote_copy_lag_time.count(), local_time_of(topic).count()));
}

std::expected<void, std::string> check_tier_change(const Layers& broker, const Values& overrides,
                                                   const Values& before) {
  const TopicConfig topic = resolve_topic(broker, overrides);
  const TopicConfig was = resolve_topic(broker, before);
  if (!topic.remote_storage) {
    if (!was.remote_storage || topic.remote_delete_on_disable) return {};
    return std::unexpected(
        "It is invalid to disable remote storage without deleting remote data. To keep the data "
        "and copy no more, set remote.log.copy.disable=true. To delete it, set "
        "remote.log.delete.on.disable=true with remote.storage.enable=false.");
  }
  if (!was.remote_storage && !resolve_tier(broker).enabled) {
    return std::unexpected(
        "Tiered Storage functionality is disabled in the broker. Topic cannot be configured with "
        "remote log storage.");
  }
  if (topic.cleanup_compact && was.remote_storage && !was.cleanup_compact) {
    return std::unexpected(
        "A tiered topic cannot become compacted: its older records are only in the store, where "
        "nothing compacts them. Copy it into a new compacted topic.");
  }
  return {};
}

std::expected<void, std::string> check_tiering(const Layers& broker, const Values& overrides,
                                               const Values& before) {
  TRY(check_tier_change(broker, overrides, before));
  const TopicConfig topic = resolve_topic(broker, overrides);
  if (!topic.remote_storage) return {};
  if (topic.cleanup_compact) return check_compacted(topic, overrides);
  TRY(check_tier_limits(
      {"bytes", topic.retention_bytes, topic.local_retention_bytes, topic.remote_copy_lag_bytes},
      topic.remote_copy_disabled));
  return check_tier_limits({"ms", topic.retention_time.count(), topic.local_retention_time.count(),
                            topic.remote_copy_lag_time.count()},
                           topic.remote_copy_disabled);
}

}  // namespace moldau::config
