// The settings of streams groups. Part of BrokerConfig.
#pragma once

#include <cstdint>
#include <string>

#include "base/time.h"

namespace moldau::config {

// A group may override these values, within the bounds that the _min and _max fields set.
struct StreamsGroupSettings {
  base::Milliseconds64 session_timeout{0};
  base::Milliseconds64 session_timeout_min{0};
  base::Milliseconds64 session_timeout_max{0};
  base::Milliseconds64 heartbeat_interval{0};
  base::Milliseconds64 heartbeat_interval_min{0};
  base::Milliseconds64 heartbeat_interval_max{0};
  base::Milliseconds64 assignment_interval{0};
  base::Milliseconds64 assignment_interval_min{0};
  base::Milliseconds64 assignment_interval_max{0};
  base::Milliseconds64 task_offset_interval{0};
  base::Milliseconds64 task_offset_interval_min{0};
  base::Milliseconds64 initial_delay{0};
  std::int32_t members_max = 0;
  std::int32_t standbys = 0;
  std::int32_t standbys_max = 0;
  std::int64_t acceptable_recovery_lag = 0;
  std::string rack_tags;  // separated by commas
  bool enabled = false;   // group.coordinator.rebalance.protocols lists this protocol
};

}  // namespace moldau::config
