// How the requests of key lookups and forks are routed.
#pragma once

#include "gateway/internal/split.h"

namespace moldau::broker::gateway {

[[nodiscard]] Split split_look_up_keys(const Cutting& cutting);
[[nodiscard]] Split split_plan_fork(const Cutting& cutting);
[[nodiscard]] Split split_stage_fork(const Cutting& cutting);
[[nodiscard]] Split split_compact_logs(const Cutting& cutting);
[[nodiscard]] Split split_manage_tier(const Cutting& cutting);

}  // namespace moldau::broker::gateway
