// The settings moldau.balance.*, which control the automatic moves of replicas. Values; any loop.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "config/layers.h"

namespace moldau::config {

inline constexpr std::string_view kBalanceEnableKey = "moldau.balance.enable";

struct BalanceSettings {
  bool enabled = false;
  base::Milliseconds64 interval{0};
  base::Milliseconds64 down_time{0};
  std::int32_t disk_percent = 0;
  std::int64_t rate = 0;  // bytes a second
  std::vector<std::string> excluded_topics;

  [[nodiscard]] bool excludes(std::string_view topic) const;

  friend bool operator==(const BalanceSettings&, const BalanceSettings&) = default;
};

// Returns the settings in force. Only moldau.balance.rate may be set for a single broker. The
// others take the value for all brokers, so that the planned moves do not depend on which node is
// the active controller. A stored value that does not parse is skipped in favour of the next layer.
[[nodiscard]] BalanceSettings resolve_balance(const Layers& layers);
// Returns resolve_balance().enabled, cheaply enough for each heartbeat.
[[nodiscard]] bool is_balance_enabled(const Layers& layers);

}  // namespace moldau::config
