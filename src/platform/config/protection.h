// What keeps a topic's records from being removed: holds, a minimum age, and a lock on that
// minimum. Only a topic has these settings, and the brokers have no default for them. Values; any
// loop.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "config/value.h"

namespace moldau::config {

// The names of the keys are frozen.
inline constexpr std::string_view kHoldsKey = "moldau.retention.holds";
inline constexpr std::string_view kMinRetentionKey = "moldau.retention.min.ms";
inline constexpr std::string_view kRetentionLockKey = "moldau.retention.lock";
// Each refusal by a topic's protection has this in its message. Only that text reaches the broker
// that audits the refusal.
inline constexpr std::string_view kProtectionKeyPrefix = "moldau.retention.";
static_assert(kHoldsKey.starts_with(kProtectionKeyPrefix) &&
              kMinRetentionKey.starts_with(kProtectionKeyPrefix) &&
              kRetentionLockKey.starts_with(kProtectionKeyPrefix));

// No setting. If DescribeConfigs names it among a topic's keys, a broker answers REQUEST_TIMED_OUT
// for the topic while one of its leaders may still remove records that the protection bars.
inline constexpr std::string_view kProtectionInForceKey = "moldau.retention.in.force";

[[nodiscard]] constexpr bool is_protection_key(std::string_view key) {
  return key == kHoldsKey || key == kMinRetentionKey || key == kRetentionLockKey;
}

// The end of a lock that has none.
inline constexpr base::Timestamp kEndlessLock{INT64_MAX};

struct Protection {
  std::vector<std::string> holds;
  // -1: none. 0 keeps no record from retention or compaction, but prevents deletion and trims.
  base::Milliseconds64 minimum{-1};
  std::optional<base::Timestamp> lock_end;  // nothing: the topic has no lock

  [[nodiscard]] bool is_held() const { return !holds.empty(); }
  [[nodiscard]] bool is_protected() const { return is_held() || minimum.count() >= 0; }
  [[nodiscard]] bool is_locked(base::Timestamp now) const { return lock_end && now < *lock_end; }
  // The age up to which no record may be removed: 0 without protection, the maximum under a hold.
  [[nodiscard]] base::Milliseconds64 protected_age() const {
    if (is_held()) return base::Milliseconds64::max();
    return minimum.count() < 0 ? base::Milliseconds64(0) : minimum;
  }
  // What is in force of a topic's retention.ms and of its retention.bytes. -1 deletes nothing.
  [[nodiscard]] std::int64_t retention_ms(std::int64_t stored) const {
    return is_held() || stored < 0 ? -1 : std::max(stored, minimum.count());
  }
  [[nodiscard]] std::int64_t retention_bytes(std::int64_t stored) const {
    return protected_age().count() == 0 ? stored : -1;
  }

  friend bool operator==(const Protection&, const Protection&) = default;
};

// Reads the protection from the settings that are set on a topic. A minimum or a lock that cannot
// be read counts as endless.
[[nodiscard]] Protection protection_of(const Values& topic);

}  // namespace moldau::config
