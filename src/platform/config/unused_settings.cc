#include "config/unused_settings.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "config/internal/known_values.h"
#include "config/topic_config.h"

namespace moldau::config {
namespace {

using Refusal = std::optional<std::string>;

constexpr std::string_view kPoolSizes[] = {
    "background.threads",
    "num.io.threads",
    "num.network.threads",
    "num.recovery.threads.per.data.dir",
    "num.replica.fetchers",
    "remote.log.manager.copier.thread.pool.size",
    "remote.log.manager.expiration.thread.pool.size",
    "remote.log.manager.follower.thread.pool.size",
    "remote.log.reader.threads",
};

// A pool goes to half or double its size at most.
Refusal refuse_pool_size(std::string_view key, std::int64_t now, std::int64_t wanted) {
  const std::string failed = "Dynamic thread count update validation failed for " +
                             std::string(key) + "=" + std::to_string(wanted);
  if (wanted < now / 2) {
    return failed + ", value should be at least half the current value " + std::to_string(now);
  }
  if (wanted > now * 2) {
    return failed + ", value should not be greater than double the current value " +
           std::to_string(now);
  }
  return std::nullopt;
}

std::string invalid_tier(std::string_view key, std::int64_t value, const std::string& why) {
  return "Invalid value " + std::to_string(value) + " for configuration " + std::string(key) +
         ": " + why;
}

// Of a tiered log a part stays on the disk (-2: all of it), and of that a part is not copied yet.
struct TierKeys {
  std::string_view whole;
  std::string_view local;
  std::string_view lag;
};
constexpr TierKeys kTimes{"log.retention.ms", "log.local.retention.ms", "log.remote.copy.lag.ms"};
constexpr TierKeys kSizes{"log.retention.bytes", "log.local.retention.bytes",
                          "log.remote.copy.lag.bytes"};

struct TierValues {
  std::int64_t whole;
  std::int64_t local;
  std::int64_t lag;

  friend bool operator==(const TierValues&, const TierValues&) = default;
};

// Times first, as Kafka checks them.
std::array<TierValues, 2> tiers_of(const Layers& layers) {
  const TopicConfig topic = resolve_topic(layers, {});
  const auto lag = [&](const TierKeys& keys) {
    return internal::broker_number(layers, keys.lag).value_or(0);
  };
  return {TierValues{.whole = topic.retention_time.count(),
                     .local = topic.local_retention_time.count(),
                     .lag = lag(kTimes)},
          TierValues{.whole = topic.retention_bytes,
                     .local = topic.local_retention_bytes,
                     .lag = lag(kSizes)}};
}

Refusal refuse_local_part(const TierKeys& keys, const TierValues& tier) {
  if (tier.whole < 0 || tier.local == -2) return std::nullopt;
  const std::string whole = std::to_string(tier.whole);
  if (tier.local == -1) {
    return invalid_tier(
        keys.local, tier.local,
        "Value must not be -1 as " + std::string(keys.whole) + " value is set as " + whole + ".");
  }
  if (tier.local <= tier.whole) return std::nullopt;
  return invalid_tier(
      keys.local, tier.local,
      "Value must not be more than " + std::string(keys.whole) + " property value: " + whole);
}

Refusal refuse_lag(const TierKeys& keys, const TierValues& tier) {
  const std::int64_t local = tier.local == -2 ? tier.whole : tier.local;
  if (tier.lag <= 0 || local < 0 || tier.lag <= local) return std::nullopt;
  return invalid_tier(keys.lag, tier.lag,
                      "Value must not exceed " + std::string(keys.local) +
                          " (effective value: " + std::to_string(local) + ")");
}

}  // namespace

std::expected<void, std::string> check_unused_settings(const Layers& before, const Layers& after) {
  for (const auto key : kPoolSizes) {
    const auto now = internal::broker_number(before, key);
    const auto wanted = internal::broker_number(after, key);
    if (!now || !wanted || now == wanted) continue;
    if (auto why = refuse_pool_size(key, *now, *wanted)) return std::unexpected(std::move(*why));
  }
  const auto tiers = tiers_of(after);
  if (tiers == tiers_of(before)) return {};
  for (const auto refuse : {&refuse_local_part, &refuse_lag}) {
    for (const auto& [keys, tier] : {std::pair(kTimes, tiers[0]), std::pair(kSizes, tiers[1])}) {
      if (auto why = refuse(keys, tier)) return std::unexpected(std::move(*why));
    }
  }
  return {};
}

}  // namespace moldau::config
