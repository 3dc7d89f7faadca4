// The settings of groups of the consumer protocol. Part of BrokerConfig.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/time.h"

namespace moldau::config {

// A group may have its own value of the first three, within the bounds.
struct ConsumerGroupSettings {
  base::Milliseconds64 session_timeout{0};
  base::Milliseconds64 heartbeat_interval{0};
  base::Milliseconds64 assignment_interval{0};
  base::Milliseconds64 session_timeout_min{0};
  base::Milliseconds64 session_timeout_max{0};
  base::Milliseconds64 heartbeat_interval_min{0};
  base::Milliseconds64 heartbeat_interval_max{0};
  base::Milliseconds64 assignment_interval_min{0};
  base::Milliseconds64 assignment_interval_max{0};
  base::Milliseconds64 regex_refresh{0};
  std::int32_t members_max = 0;
  std::vector<std::string> assignors;  // "uniform" and "range"; not empty
  bool enabled = false;                // by group.coordinator.rebalance.protocols
  bool upgrades = false;               // this and the next: the migration policy
  bool downgrades = false;
};

}  // namespace moldau::config
