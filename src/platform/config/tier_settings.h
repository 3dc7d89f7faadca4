// The settings of tiered storage, of a broker and of a topic. Those of the store itself are in
// objects/settings.h. Pure; any loop.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "base/time.h"
#include "config/layers.h"
#include "config/topic_config.h"

namespace moldau::config {

// This cluster-wide setting holds the id in the marker object that identifies the cluster's object
// store. The first broker sets it.
inline constexpr std::string_view kTierIdKey = "moldau.tier.id";

struct TierSettings {
  // The value of remote.log.storage.system.enable, but false if that is meant for a plug-in of
  // Apache Kafka.
  bool enabled = false;
  std::string region;
  base::Milliseconds64 sync_time{300'000};
  // remote.log.manager.task.interval.ms, but no more than a quarter of `sync_time`.
  base::Milliseconds64 look_interval{30'000};
  base::Milliseconds64 fetch_wait{500};
  base::Milliseconds64 search_timeout{30'000};
  std::int64_t copy_bytes_a_second = INT64_MAX;
  std::int64_t fetch_bytes_a_second = INT64_MAX;

  friend bool operator==(const TierSettings&, const TierSettings&) = default;
};
[[nodiscard]] TierSettings resolve_tier(const Layers& layers);

// Reports whether the topic uses tiered storage. `tier_enabled` is the broker's
// TierSettings::enabled.
[[nodiscard]] bool is_tiered(std::string_view name, const TopicConfig& topic, bool tier_enabled);

// These return local.retention.bytes and local.retention.ms, with -2 resolved, and capped at the
// retention of the whole log. -1 means no limit.
[[nodiscard]] std::int64_t local_bytes_of(const TopicConfig& topic);
[[nodiscard]] base::Milliseconds64 local_time_of(const TopicConfig& topic);
// These return remote.copy.lag.bytes and remote.copy.lag.ms. For -1 they return the local
// retention, or INT64_MAX if that has no limit.
[[nodiscard]] std::int64_t copy_lag_bytes_of(const TopicConfig& topic);
[[nodiscard]] base::Milliseconds64 copy_lag_time_of(const TopicConfig& topic);

// Refuses a change of a topic's settings that would give up records in the object store, or that
// needs tiered storage while it is off.
[[nodiscard]] std::expected<void, std::string> check_tier_change(const Layers& broker,
                                                                 const Values& overrides,
                                                                 const Values& before);
// The part of check_topic() that concerns tiered storage: check_tier_change(), and a check for
// limits that contradict each other.
[[nodiscard]] std::expected<void, std::string> check_tiering(const Layers& broker,
                                                             const Values& overrides,
                                                             const Values& before);

}  // namespace moldau::config
