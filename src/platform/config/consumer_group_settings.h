// The settings of groups that use the consumer rebalance protocol (KIP-848). Part of BrokerConfig.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/time.h"

namespace moldau::config {

// A group may override the first three fields, within the bounds that the _min and _max fields set.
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
  bool enabled = false;                // group.coordinator.rebalance.protocols lists this protocol
  bool upgrades = false;  // the migration policy lets a classic group become a consumer group
  // The migration policy lets a consumer group become a classic group.
  bool downgrades = false;
};

}  // namespace moldau::config
