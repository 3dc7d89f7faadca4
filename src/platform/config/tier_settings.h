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

// Of the whole cluster: the id in the marker of its store. The first broker sets it.
inline constexpr std::string_view kTierIdKey = "moldau.tier.id";

struct TierSettings {
  // remote.log.storage.system.enable, unless it is meant for a plug-in of Apache Kafka.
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

// On a broker whose tier is on or off.
[[nodiscard]] bool is_tiered(std::string_view name, const TopicConfig& topic, bool tier_enabled);

// With -2 resolved, and no more than the whole log may have; -1 for no limit.
[[nodiscard]] std::int64_t local_bytes_of(const TopicConfig& topic);
[[nodiscard]] base::Milliseconds64 local_time_of(const TopicConfig& topic);
// With -1 resolved.
[[nodiscard]] std::int64_t copy_lag_bytes_of(const TopicConfig& topic);
[[nodiscard]] base::Milliseconds64 copy_lag_time_of(const TopicConfig& topic);

// Refuses a change that would give up records in the store, or needs a tier that is off.
[[nodiscard]] std::expected<void, std::string> check_tier_change(const Layers& broker,
                                                                 const Values& overrides,
                                                                 const Values& before);
// The part of check_topic() that is about tiers: that, and limits that contradict each other.
[[nodiscard]] std::expected<void, std::string> check_tiering(const Layers& broker,
                                                             const Values& overrides,
                                                             const Values& before);

}  // namespace moldau::config
