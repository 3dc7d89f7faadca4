// The scenario holds: an operator tries every way to remove protected records, while nodes crash
// and leaders change, and again in a cluster that is restored from the store.
#pragma once

#include <array>
#include <string_view>

#include "sim/scenario/scenario.h"

namespace moldau::sim {

inline constexpr std::array<std::string_view, 7> kHoldMarks = {
    "a compacted topic is held",
    "an expiring topic is held",
    "refused",
    "a hold is released beside another",
    "a restored cluster protects the records",
    "a hold races with an expiry",
    "a take-over keeps the lock"};

[[nodiscard]] WorldReport run_holds(const WorldOptions& options);

}  // namespace moldau::sim
