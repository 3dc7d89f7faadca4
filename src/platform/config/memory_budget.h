// Divides one budget, moldau.memory.bytes, among the limits whose own keys are not set. Pure: the
// caller says what the machine has. Sizes are bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "config/broker_config.h"

namespace moldau::config {

// Groups are state, not buffers: without any limit they get what moldau.groups.max small ones take.
inline constexpr std::int64_t kGroupBytesDefault = std::int64_t{320} << 20;

struct Machine {
  std::size_t cores = 1;
  std::optional<std::int64_t> memory_limit;  // of the process's cgroup
};

// Returns the budget.
std::int64_t apply_memory_budget(BrokerConfig& config, const Machine& machine);

}  // namespace moldau::config
